# Runs .ci/daily, checks advisories and public specs, and fuzzes the targets in .ci/data/fuzz-targets.toml.
# Each campaign is cached, and its report and failures are artifacts. The containers use Debian 12's
# server packages.
name: Nightly checks and fuzzing
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  daily:
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - uses: ./.github/actions/compilers
      - run: .ci/daily
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: step-times-${{ github.run_attempt }}
          path: target/step-times
  advisories:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: .ci/setup cargo-deny
      - run: source .ci/environment && cargo deny --locked check advisories
  public-specs:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/compilers
      - run: .ci/setup tlc quint
      - run: .ci/public-specs
  targets:
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/compilers
      - id: list
        shell: bash
        run: .ci/campaign --list | jq -Rnr '"names=\([inputs])"' >>"$GITHUB_OUTPUT"
  fuzz:
    needs: targets
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        target: ${{ fromJSON(needs.targets.outputs.names) }}
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - uses: ./.github/actions/compilers
      - run: .ci/setup systems further-systems
      - run: cargo install --path . --locked
      - uses: actions/cache/restore@v6
        id: restore
        with:
          path: nightly
          key: campaign-${{ matrix.target }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: campaign-${{ matrix.target }}-
      - run: .ci/campaign ${{ matrix.target }} nightly 7200
        env:
          # This lets schedules preempt tokio's tasks.
          RUSTFLAGS: --cfg=tokio_unstable
      - if: always() && steps.restore.outcome == 'success'
        uses: actions/cache/save@v6
        with:
          path: nightly
          key: campaign-${{ matrix.target }}-${{ github.run_id }}-${{ github.run_attempt }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}-${{ github.run_attempt }}
          path: |
            nightly/report
            nightly/failures
          if-no-files-found: ignore

# Checks every change. Slower checks run daily, weekly or before a release.
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        # .ci/test_steps.py checks that these jobs cover all steps of .ci/run.
        include:
          - name: lint
            command: .ci/run setup lint scripts package book
          - name: tests
            command: .ci/run setup tests schedules workflows readme
          # These steps are too slow for .ci/run, but on their own machines they delay nothing.
          - name: documents
            command: .ci/daily setup documents
          - name: servers
            command: .ci/daily setup installed servers
          - name: other-builds
            command: .ci/daily setup tracing && .ci/weekly go-runtime automerge
    runs-on: ubuntu-latest
    # The stored server failures need Debian 12's package versions. Some tests create namespaces.
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      # A test clones the checkout, which belongs to another user.
      - run: git config --global --add safe.directory '*'
      - uses: ./.github/actions/compilers
      - id: rust
        run: echo "version=$(rustc --version | cut -d ' ' -f 2)" >>"$GITHUB_OUTPUT"
      # The checkout is newer than the cache, so cargo reuses only the dependencies.
      - uses: actions/cache@v5
        with:
          path: |
            /usr/local/cargo/registry
            ~/.cache/go-build
            ~/go/pkg/mod
            target/debug
            target/release
            target/tools
          key: ${{ matrix.name }}-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', '.ci/setup') }}
      - run: ${{ matrix.command }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: step-times-${{ matrix.name }}-${{ github.run_attempt }}
          path: target/step-times

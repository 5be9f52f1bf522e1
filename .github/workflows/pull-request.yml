# Briefly fuzzes the targets that a pull request affects.
name: Fuzz the pull request
on: pull_request
permissions:
  contents: read
jobs:
  fuzz:
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - uses: ./.github/actions/compilers
      - run: .ci/setup systems further-systems
      - run: cargo install --path . --locked
      - run: .ci/pull-request "origin/$GITHUB_BASE_REF"
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failures
          path: |
            fuzz/artifacts/pull-request/*/failures
            fuzz/artifacts/pull-request/*/report
          if-no-files-found: ignore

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
    runs-on: ubuntu-latest
    # .ci/setup installs Debian 12's packages. Some tests create namespaces.
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      # A test clones the checkout, which belongs to another user.
      - run: git config --global --add safe.directory '*'
      - uses: ./.github/actions/compilers
      - id: rust
        run: echo "version=$(rustc --version | cut -d ' ' -f 2)" >>"$GITHUB_OUTPUT"
      # The checkout is newer than the cache, so cargo reuses only the dependencies.
      - uses: actions/cache@v6
        with:
          path: |
            /usr/local/cargo/registry
            ~/.cache/go-build
            ~/go/pkg/mod
            target/debug
            target/release
            target/tools
          key: check-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', '.ci/setup') }}
      - run: .ci/run
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: step-times-${{ github.run_attempt }}
          path: target/step-times

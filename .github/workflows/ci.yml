# Checks every change. Slower checks run at night.
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-latest
    # The stored failures of servers need the versions of Debian 12. Some tests create namespaces.
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      # A test clones the checkout, which belongs to another user.
      - run: git config --global --add safe.directory '*'
      - run: .ci/run

# Builds and tests the archives of the program. For a tag such as v0.1.0, it also creates a draft of the release.
name: Release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  crates:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: .ci/setup
      - run: .ci/package --build
  archives:
    strategy:
      fail-fast: false
      matrix:
        # A program for Linux needs at least the glibc of the machine that built it.
        machine: [ubuntu-22.04, ubuntu-22.04-arm, macos-latest, windows-latest]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      # The program includes files that are links, and its templates must keep their line endings.
      - run: git config --global core.symlinks true && git config --global core.autocrlf false
      - uses: actions/checkout@v4
      - run: .ci/release "$TAG"
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.machine }}
          path: target/dist/*.tar.gz
          if-no-files-found: error
  draft:
    if: github.ref_type == 'tag'
    needs: [crates, archives]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum -- *.tar.gz >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --notes "See CHANGELOG.md." -- *.tar.gz SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

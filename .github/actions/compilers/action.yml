name: Compilers
description: Installs the compilers that CONTRIBUTING.md lists, which are newer than those of Debian 12
runs:
  using: composite
  steps:
    # This also installs micromamba, which supplies GCC, the oldest Rust and some servers.
    - uses: ./.github/actions/python
    - uses: actions/setup-go@v7
      with:
        go-version-file: sdk/go/go.mod
        cache: false
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    # conda-forge's GCC finds the system's libraries only if it is told where they are.
    - shell: bash
      run: |
        prefix=$RUNNER_TEMP/compilers
        micromamba create --quiet --yes --prefix "$prefix" --channel conda-forge gcc=16 gxx=16
        mkdir "$prefix/commands"
        for name in cc c++ gcc g++; do
          printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$prefix/bin/$name" >"$prefix/commands/$name"
          chmod +x "$prefix/commands/$name"
        done
        echo "$prefix/commands" >>"$GITHUB_PATH"

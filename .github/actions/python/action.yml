name: Python
description: Installs micromamba and Python. The builds of actions/setup-python need a newer glibc than Debian 12 has
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    # Only Python goes on the PATH, because the environment's other programs would hide the system's.
    - shell: bash
      run: |
        prefix=$RUNNER_TEMP/python
        micromamba create --quiet --yes --prefix "$prefix" --channel conda-forge "python=$(cat .python-version)"
        mkdir "$prefix/commands"
        ln -s "$prefix"/bin/{python,python3} "$prefix/commands"
        echo "$prefix/commands" >>"$GITHUB_PATH"

# Runs each step of a script in .ci on a machine of its own.
name: Steps
on:
  workflow_call:
    inputs:
      script:
        type: string
        required: true
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash
        run: ${{ inputs.script }} --list | jq -Rnr '"names=\([inputs] - ["setup"])"' >>"$GITHUB_OUTPUT"
  step:
    needs: list
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      options: --init --security-opt seccomp=unconfined --security-opt apparmor=unconfined
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        name: ${{ fromJSON(needs.list.outputs.names) }}
    steps:
      - uses: actions/checkout@v7
        with:
          # .ci/steps/semver needs the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: ./.github/actions/compilers
      - run: ${{ inputs.script }} setup ${{ matrix.name }}

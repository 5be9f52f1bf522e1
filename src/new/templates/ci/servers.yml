# Runs one round of a campaign for every cluster file each night. The campaign is kept in the GitHub
# Actions cache, and its report and failures are uploaded as artifacts.
name: Nightly server fuzzing
on:
  schedule:
    - cron: "41 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
# Each round continues the previous one.
concurrency: modelfuzz-servers
env:
  INSTALL_SERVERS: |
    echo "Replace this with the commands that build or install your servers."
  INSTALL_MODELFUZZ: cargo install --locked @source@ modelfuzz-cli
jobs:
  worker:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        cluster:
@clusters@
        worker: [0, 1, 2, 3]
    env:
      CLUSTER: ${{ matrix.cluster }}
    steps:
      - uses: actions/checkout@v7
      - run: bash -ec "$INSTALL_SERVERS"
      - run: bash -ec "$INSTALL_MODELFUZZ"
      - run: echo "NAME=$(sha256sum <<<"$CLUSTER" | cut -c -16)" >>"$GITHUB_ENV"
      - uses: actions/cache/restore@v6
        with:
          path: modelfuzz-campaign
          key: modelfuzz-${{ env.NAME }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: modelfuzz-${{ env.NAME }}-
      - run: modelfuzz campaign server modelfuzz-campaign --cluster="$CLUSTER" --seconds=3600 --worker=${{ matrix.worker }}
      # The machines share no directory, so each worker's results travel as an artifact.
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: worker-${{ env.NAME }}-${{ matrix.worker }}
          overwrite: true
          retention-days: 1
          path: |
            modelfuzz-campaign/CAMPAIGN.txt
            modelfuzz-campaign/workers
  merge:
    needs: worker
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        cluster:
@clusters@
    env:
      CLUSTER: ${{ matrix.cluster }}
    steps:
      - uses: actions/checkout@v7
      - run: bash -ec "$INSTALL_SERVERS"
      - run: bash -ec "$INSTALL_MODELFUZZ"
      - run: echo "NAME=$(sha256sum <<<"$CLUSTER" | cut -c -16)" >>"$GITHUB_ENV"
      - uses: actions/cache/restore@v6
        with:
          path: modelfuzz-campaign
          key: modelfuzz-${{ env.NAME }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: modelfuzz-${{ env.NAME }}-
      - uses: actions/download-artifact@v8
        with:
          pattern: worker-${{ env.NAME }}-*
          merge-multiple: true
          path: modelfuzz-campaign
      - run: modelfuzz campaign server modelfuzz-campaign --cluster="$CLUSTER" --seconds=1800 --jobs=4 --merge
      - uses: actions/cache/save@v6
        if: ${{ !cancelled() }}
        with:
          path: modelfuzz-campaign
          key: modelfuzz-${{ env.NAME }}-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report-${{ strategy.job-index }}-${{ github.run_attempt }}
          path: |
            modelfuzz-campaign/failures
            modelfuzz-campaign/report

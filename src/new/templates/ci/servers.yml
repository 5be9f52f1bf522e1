# Fuzzes every cluster file nightly, keeping the corpus in the GitHub Actions cache. Failures are uploaded
# as artifacts; reproduce one with `modelfuzz replay server --cluster=CLUSTER FILE`.
name: Nightly server fuzzing
on:
  schedule:
    - cron: "41 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        cluster:
@clusters@
    steps:
      - uses: actions/checkout@v4
      - name: Install the servers
        run: echo "Replace this with the commands that build or install your servers."
      - name: Install modelfuzz
        run: cargo install --locked @source@ modelfuzz-cli
      - uses: actions/cache/restore@v4
        with:
          path: modelfuzz-corpus
          key: modelfuzz-${{ matrix.cluster }}-${{ github.run_id }}
          restore-keys: modelfuzz-${{ matrix.cluster }}-
      - name: Fuzz for one hour
        run: |
          mkdir -p modelfuzz-corpus modelfuzz-found
          modelfuzz run server --cluster="$CLUSTER" --keep-going --seconds=3600 \
            -artifact_prefix=modelfuzz-found/ modelfuzz-corpus
        env:
          CLUSTER: ${{ matrix.cluster }}
      # The next run loads the whole corpus before it searches.
      - name: Prune the corpus
        if: ${{ !cancelled() }}
        run: |
          modelfuzz merge server --cluster="$CLUSTER" --max-schedules=500 modelfuzz-merged modelfuzz-corpus
          rm -r modelfuzz-corpus
          mv modelfuzz-merged modelfuzz-corpus
        env:
          CLUSTER: ${{ matrix.cluster }}
      - uses: actions/cache/save@v4
        if: ${{ !cancelled() }}
        with:
          path: modelfuzz-corpus
          key: modelfuzz-${{ matrix.cluster }}-${{ github.run_id }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failures-${{ strategy.job-index }}
          path: modelfuzz-found

# Fuzzes all targets every night with ClusterFuzzLite. Each machine starts from the corpus on the
# `fuzz-corpus` branch and pushes its new schedules there. Failures are uploaded as artifacts;
# reproduce one with `modelfuzz replay TARGET FILE`. An empty file stands for an error or an
# "unknown" verdict, which the `.summary` file beside it explains.
name: Nightly fuzzing
on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:
permissions:
  actions: read
  contents: write
# Pruning replaces the corpus, so two runs must not overlap.
concurrency: modelfuzz-nightly
env:
  # To keep the corpus out of your clones, use a separate repository and a token with write access.
  CORPUS_REPOSITORY: https://x-access-token:${{ secrets.GITHUB_TOKEN }}@github.com/${{ github.repository }}.git
  CORPUS_BRANCH: fuzz-corpus
jobs:
  # ClusterFuzzLite would start the branch with a copy of all your files.
  branch:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - name: Create an empty branch for the corpus
        run: |
          found=$(git ls-remote "$CORPUS_REPOSITORY" "refs/heads/$CORPUS_BRANCH")
          if [ -z "$found" ]; then
            git init --quiet
            git -c user.name=modelfuzz -c user.email=modelfuzz@localhost commit --allow-empty --message="Start the corpus"
            git push "$CORPUS_REPOSITORY" "HEAD:refs/heads/$CORPUS_BRANCH"
          fi
  fuzz:
    needs: branch
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        machine: [1, 2, 3, 4]
    steps:
      - uses: google/clusterfuzzlite/actions/build_fuzzers@v1
        with:
          language: rust
          github-token: ${{ secrets.GITHUB_TOKEN }}
          # By default, the build passes even if a few targets fail to start.
          allowed-broken-targets-percentage: 0
        env:
          # Keeps the last 100 seconds of each target's share free for reporting a hang or a verdict.
          CFL_EXTRA_GRACE_PERIOD: true
      # A target passes its unused grace period on to the others, so the hour needs only one. With more
      # than 23 targets, the run takes longer so that each still gets a minute.
      - name: Allot an hour to the targets
        id: time
        run: |
          targets=(build-out/*.options)
          least=$(( ${#targets[@]} * (60 + 100) ))
          hour=$(( 3600 + 100 ))
          echo "seconds=$(( least > hour ? least : hour ))" >>"$GITHUB_OUTPUT"
      - uses: google/clusterfuzzlite/actions/run_fuzzers@v1
        with:
          language: rust
          mode: batch
          fuzz-seconds: ${{ steps.time.outputs.seconds }}
          # ClusterFuzzLite cannot reproduce an "unknown" verdict, or a hang of over 30 seconds.
          report-unreproducible-crashes: true
          github-token: ${{ secrets.GITHUB_TOKEN }}
          storage-repo: ${{ env.CORPUS_REPOSITORY }}
          storage-repo-branch: ${{ env.CORPUS_BRANCH }}
        env:
          # Hangs are ignored by default, and this version of the action has no input for them.
          REPORT_TIMEOUTS: true
      # ClusterFuzzLite gives every machine's upload the same name, so only the first would be kept.
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failures-${{ matrix.machine }}
          path: out/artifacts
  prune:
    needs: [branch, fuzz]
    if: ${{ !cancelled() && needs.branch.result == 'success' }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: google/clusterfuzzlite/actions/build_fuzzers@v1
        with:
          language: rust
          github-token: ${{ secrets.GITHUB_TOKEN }}
      - uses: google/clusterfuzzlite/actions/run_fuzzers@v1
        with:
          language: rust
          mode: prune
          fuzz-seconds: 1800
          github-token: ${{ secrets.GITHUB_TOKEN }}
          storage-repo: ${{ env.CORPUS_REPOSITORY }}
          storage-repo-branch: ${{ env.CORPUS_BRANCH }}
      # ClusterFuzzLite drops a schedule that has started to fail or hang, and reports nothing.
      - name: Check that every schedule has passed
        run: test -z "$(find out/artifacts -type f ! -name 'slow-unit-*')"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failures-while-pruning
          path: out/artifacts

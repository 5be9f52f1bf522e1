# Replays the stored failures and the committed corpus, and runs a short search for each pull request.
name: Fuzz the pull request
on: pull_request
permissions:
  contents: read
jobs:
  search:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
@go@      - uses: actions/setup-go@v7
@go@        with:
@go@          go-version: "@go_version@"
@go@          cache: false
@cargo@      - name: Test the project
@cargo@        run: cargo test
@cargo@        working-directory: "@directory@"
      - name: Test the fuzz package
        run: cargo test
        working-directory: "@directory@/fuzz"
      # A test stores its failure in a new file. To reproduce it, unpack the archive in your checkout.
      - name: Collect the failures
        if: failure()
        run: git ls-files -z --others --exclude-standard | tar --null --files-from=- -czf "$RUNNER_TEMP/failures.tar.gz"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failures
          path: ${{ runner.temp }}/failures.tar.gz

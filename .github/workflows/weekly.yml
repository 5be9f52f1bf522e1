# Runs the searches, and the replays that need long builds.
name: Weekly checks
on:
  schedule:
    - cron: "43 8 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  checks:
    uses: ./.github/workflows/steps.yml
    with:
      script: .ci/weekly

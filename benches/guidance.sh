#!/usr/bin/env bash
# Compares guided runs with other configurations: benches/guidance.sh [TRIALS] [PART ...]
#
# The parts are rare, blind, deep, known, coverage and feedback. The results are in $RESULTS, or in
# target/guidance. `benches/measure.py guidance` runs this script and updates docs/measurements.md.
set -euo pipefail
cd "$(dirname "$0")/.."

trials=${1:-20}
shift || true
parts=${*:-rare blind deep known coverage feedback}

novelty=(--contender "novelty: random --scheduler=novelty")
random=(
  --contender "random: random"
  --contender "uniform: random --scheduler=uniform"
  --contender "pct: random --scheduler=pct:3"
)
without_model=(
  --contender "random: random --no-model"
  --contender "uniform: random --no-model --scheduler=uniform"
  --contender "pct: random --no-model --scheduler=pct:3"
  "--options=--oracles=agreement,quorum,commit,leader,durability,linearizability"
)

# instrument TARGET: builds a binary with code coverage, and sets `code` to its contender.
instrument() {
  cargo fuzz build --sanitizer none --features "$1" "$1"
  code="code: --coverage=code --binary=target/$(rustc --print host-tuple)/release/$1"
}

# compare NAME TARGET ARGUMENTS...: compares the default configuration with others.
compare() {
  python3 benches/compare.py "$2" --contender "guided:" "${@:3}" \
    --trials "$trials" --jobs "${JOBS:-1}" --out "${RESULTS:-target/guidance}/$1"
}

for part in $parts; do
  case $part in
  rare)
    instrument micro_raft
    compare rare micro_raft "${random[@]}" "${novelty[@]}" --contender "$code" --seconds 10 \
      --inject old_snapshot_installed,duplicates_forgotten,duplicates_after_snapshot,batch_trusted
    ;;
  blind)
    instrument micro_raft
    compare blind micro_raft "${without_model[@]}" --contender "$code --no-model" --seconds 5 \
      --inject term_not_persisted,commit_past_log
    ;;
  deep)
    instrument micro_raft
    compare deep micro_raft "${without_model[@]}" --contender "$code --no-model" --seconds 25 \
      --inject matches_kept
    ;;
  known)
    instrument raft_rs
    compare raft_rs raft_rs "${random[@]}" "${novelty[@]}" --contender "$code" --seconds 10 \
      --known B3

    instrument c_raft
    compare c_raft c_raft "${random[@]}" --contender "$code" --seconds 5 --known B2-figure-8
    ;;
  coverage)
    instrument micro_raft
    compare micro_raft micro_raft --contender "random: random" --contender "$code" \
      --options="--choices=60 --check=all" --runs 10000

    instrument raft_rs
    compare coverage_raft_rs raft_rs --contender "random: random" --contender "$code" \
      --options="--choices=60 --check=all --ignore-bug=next_index_not_above_match" --runs 10000

    instrument two_phase_commit
    compare two_phase_commit two_phase_commit --contender "random: random" --contender "$code" \
      --options="--choices=20 --check=all" --runs 1000000
    ;;
  feedback)
    compare feedback_micro_raft micro_raft "${novelty[@]}" \
      --options="--choices=60 --check=all" --runs 10000
    compare feedback_two_phase_commit two_phase_commit "${novelty[@]}" \
      --options="--choices=20 --check=all" --runs 100000
    ;;
  *)
    echo "error: unknown part '$part': use rare, blind, deep, known, coverage or feedback" >&2
    exit 2
    ;;
  esac
done

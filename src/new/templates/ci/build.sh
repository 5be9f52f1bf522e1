#!/bin/bash
# Builds all fuzz targets for ClusterFuzzLite, which sets SRC, OUT and SANITIZER.
set -euo pipefail
cd "$SRC/repository/@directory@"

# Debug assertions and overflow checks help to expose bugs.
build=${CARGO_TARGET_DIR:-$PWD/fuzz/target}
cargo fuzz build --fuzz-dir fuzz --target-dir "$build" --release --debug-assertions --sanitizer "$SANITIZER"

targets=$(cargo fuzz list --fuzz-dir fuzz)
for target in $targets; do
  cp "$build/x86_64-unknown-linux-gnu/release/$target" "$OUT/"

  # Seed the first run with the target's corpus, if it has one.
  seeds=("corpus/$target"/*)
  if [ -e "${seeds[0]}" ]; then
    python3 -m zipfile -c "$OUT/${target}_seed_corpus.zip" "${seeds[@]}"
  fi
done

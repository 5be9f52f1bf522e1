#!/bin/bash
# Builds all fuzz targets for ClusterFuzzLite, which sets the variables SRC, OUT and SANITIZER.
set -euo pipefail
cd "$SRC/repository/@directory@"

# Debug assertions and overflow checks find bugs, too.
build=${CARGO_TARGET_DIR:-$PWD/fuzz/target}
cargo fuzz build --fuzz-dir fuzz --target-dir "$build" --release --debug-assertions --sanitizer "$SANITIZER"

targets=$(cargo fuzz list --fuzz-dir fuzz)
for target in $targets; do
  cp "$build/x86_64-unknown-linux-gnu/release/$target" "$OUT/"

  # The first run starts with the seeds of the target, if there are any.
  seeds=("corpus/$target"/*)
  if [ -e "${seeds[0]}" ]; then
    python3 -m zipfile -c "$OUT/${target}_seed_corpus.zip" "${seeds[@]}"
  fi
done

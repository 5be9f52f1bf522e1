#!/bin/bash
# Builds all fuzz targets for ClusterFuzzLite or OSS-Fuzz, which set SRC, OUT and SANITIZER.
set -euo pipefail
cd "$SRC/repository/@directory@"

# modelfuzz targets have a `main` of their own, and the service's libFuzzer cannot be linked without its `main`.
export RUSTFLAGS="${RUSTFLAGS:-} -Clink-arg=-Wl,--allow-multiple-definition"
# This lets schedules preempt tokio's tasks. RUSTFLAGS overrides the flags in .cargo/config.toml.
RUSTFLAGS+=" --cfg=tokio_unstable"

build=${CARGO_TARGET_DIR:-$PWD/fuzz/target}
if [ "$SANITIZER" = coverage ]; then
  # The service cannot read the profiles that Rust's own runtime writes.
  runtime=$(mktemp --suffix=.o)
  "$CC" -std=gnu23 -fPIC -c "$SRC/repository/.clusterfuzzlite/profile.c" -o "$runtime"
  RUSTFLAGS+=" -Zno-profiler-runtime -Clink-arg=$runtime"

  # The service's wrapper would drop the options of `cargo fuzz build`.
  cargo build --manifest-path fuzz/Cargo.toml --bins --target-dir "$build" --target x86_64-unknown-linux-gnu
  profile=debug
else
  # Debug assertions and overflow checks help to expose bugs.
  cargo fuzz build --fuzz-dir fuzz --target-dir "$build" --release --debug-assertions --sanitizer "$SANITIZER"
  profile=release
fi

targets=$(cargo fuzz list --fuzz-dir fuzz)
for target in $targets; do
  cp "$build/x86_64-unknown-linux-gnu/$profile/$target" "$OUT/"
  cp "$SRC/repository/.clusterfuzzlite/target.options" "$OUT/$target.options"

  # ClusterFuzzLite never forks, but any `fork` option turns 100 seconds of a target's share into a
  # grace period, and makes a shorter share an error. The nightly workflow allows for that.
  if [ -n "${CIFUZZ:-}" ] && [ -z "${CFL_EXTRA_GRACE_PERIOD:-}" ]; then
    sed -i '/^fork\b/d' "$OUT/$target.options"
  fi

  # Seed the first run with the target's corpus, if it has one.
  seeds=("corpus/$target"/*)
  if [ -e "${seeds[0]}" ]; then
    python3 -m zipfile -c "$OUT/${target}_seed_corpus.zip" "${seeds[@]}"
  fi
done

#!/bin/bash -eu
# Copyright the modelfuzz authors. Licensed under the Apache License, Version 2.0:
# http://www.apache.org/licenses/LICENSE-2.0
#
# Builds the fuzz targets for OSS-Fuzz and ClusterFuzzLite, and copies their binaries, seeds and
# options to $OUT. Expects the OSS-Fuzz environment variables, such as $SRC, $OUT and $SANITIZER.
cd "$SRC/modelfuzz"

# modelfuzz targets have a `main` of their own, and the service's libFuzzer cannot be linked without its `main`.
export RUSTFLAGS="${RUSTFLAGS:-} -Clink-arg=-Wl,--allow-multiple-definition"
# This lets schedules preempt tokio's tasks.
RUSTFLAGS+=" --cfg=tokio_unstable"

# The service cannot read the profiles that Rust's own runtime writes.
if [ "$SANITIZER" = coverage ]; then
  runtime=$(mktemp --suffix=.o)
  "$CC" -std=gnu23 -fPIC -c src/new/templates/ci/profile.c -o "$runtime"
  RUSTFLAGS+=" -Zno-profiler-runtime -Clink-arg=$runtime"
fi

# build CARGO_OPTION...: builds some targets into the directory $built.
build() {
  if [ "$SANITIZER" = coverage ]; then
    # The service's wrapper would drop the options of `cargo fuzz build`.
    cargo build --package modelfuzz-fuzz --bins --target x86_64-unknown-linux-gnu "$@"
    built=target/x86_64-unknown-linux-gnu/debug
  else
    cargo fuzz build --release --sanitizer "$SANITIZER" "$@"
    built=target/x86_64-unknown-linux-gnu/release
  fi
}

build --features all
# These targets fuzz modelfuzz itself, which is not instrumented in the others.
build --no-default-features --features tla

# Shared libraries available on every OSS-Fuzz machine.
everywhere='linux-vdso|ld-linux|libc\.so|libm\.so|libdl\.so|librt\.so|libpthread\.so|libgcc_s\.so|libstdc\+\+\.so|libresolv\.so'

# why_not BINARY: prints the reason if a target cannot run on these machines.
why_not() {
  # If the build does not contain the system, the binary exits with an error.
  if ! "$1" -runs=0 >"$log" 2>&1; then
    grep -m 1 error "$log" || head -n 1 "$log"
    return
  fi
  local needs
  needs=$(ldd "$1" | awk '{ print $1 }' | grep -vE "$everywhere" | xargs)
  [ -z "$needs" ] || echo "it needs the shared library $needs"
}

# add NAME BINARY: copies a binary with its options, its dictionary and its seeds.
add() {
  cp "$2" "$OUT/$1"
  cp fuzz/oss-fuzz/target.options "$OUT/$1.options"
  # ClusterFuzzLite never forks, but any `fork` option takes 100 seconds from a target's share of
  # the time, and makes a shorter share an error.
  [ -z "${CIFUZZ:-}" ] || sed -i '/^fork\b/d' "$OUT/$1.options"

  [ ! -f "fuzz/oss-fuzz/$1.modelfuzz" ] || cp "fuzz/oss-fuzz/$1.modelfuzz" "$OUT/"
  [ ! -f "dictionaries/$1.dict" ] || cp "dictionaries/$1.dict" "$OUT/"
  [ ! -d "corpus/$1" ] || python3 -m zipfile -c "$OUT/${1}_seed_corpus.zip" "corpus/$1"/*
}

log=$(mktemp)
for source in fuzz/fuzz_targets/*.rs; do
  name=$(basename "$source" .rs)

  # The example has an injected bug, and the other two targets have no system of their own.
  case $name in gossip | ordinary | server | shared_library) continue ;; esac
  # These targets fail within seconds because of known bugs.
  case $name in chitchat | smoltcp) continue ;; esac
  # Its spec belongs to another project.
  [ "$name" != malachite ] || continue
  # The `all` feature omits this target, which takes minutes to compile.
  [ "$name" != hashicorp_raft ] || continue

  why=$(why_not "$built/$name")
  if [ -n "$why" ]; then
    echo "$name is skipped: $why"
    case $name in
    c_raft | etcd_raft | redis_raft) continue ;;
    *) exit 1 ;;
    esac
  fi
  add "$name" "$built/$name"
done
rm -f "$log"

# A server target is a copy of the `server` binary. etcd.modelfuzz specifies its cluster file and
# executable.
if program=$(command -v etcd); then
  add etcd "$built/server"
  mkdir -p "$OUT/etcd_files"
  cp "$program" targets/servers/etcd/*.{cfg,tla,toml} "$OUT/etcd_files"
else
  echo "etcd is skipped: its program is not installed"
fi

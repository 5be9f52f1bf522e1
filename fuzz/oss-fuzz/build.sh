#!/bin/bash -eu
# Builds the fuzz targets for OSS-Fuzz and ClusterFuzzLite. Copies their binaries, seeds and options to $OUT. The caller
# sets the environment variables of OSS-Fuzz, such as $SRC, $OUT and $SANITIZER.
cd "$SRC/modelfuzz"

sanitizer=${SANITIZER:-address}
[ "$sanitizer" != coverage ] || sanitizer=none
cargo fuzz build --release --features all --sanitizer "$sanitizer"
built=target/x86_64-unknown-linux-gnu/release

# Shared libraries that exist on all machines of OSS-Fuzz.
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

# known_bug TARGET: prints the bug of the system that would end each run of a target.
known_bug() {
  case $1 in
  openraft) echo late_entries ;;
  raft_rs) echo next_index_not_above_match ;;
  esac
}

log=$(mktemp)
for source in fuzz/fuzz_targets/*.rs; do
  name=$(basename "$source" .rs)
  # The feature `all` leaves out targets that take minutes to compile.
  [ -e "$built/$name" ] || continue
  why=$(why_not "$built/$name")
  if [ -n "$why" ]; then
    echo "$name is left out: $why"
    case $name in
    c_raft | etcd_raft | redis_raft | server | shared_library) continue ;;
    *) exit 1 ;;
    esac
  fi
  cp "$built/$name" "$OUT/"
  cp fuzz/oss-fuzz/target.options "$OUT/$name.options"

  # OSS-Fuzz puts one dash before each key, so this key becomes an option of the target.
  bug=$(known_bug "$name")
  [ -z "$bug" ] || echo "-ignore-bug = $bug" >>"$OUT/$name.options"

  [ ! -f "dictionaries/$name.dict" ] || cp "dictionaries/$name.dict" "$OUT/"
  [ ! -d "corpus/$name" ] || python3 -m zipfile -c "$OUT/${name}_seed_corpus.zip" "corpus/$name"/*
done
rm -f "$log"

#!/bin/sh
# Written by modelfuzz. Runs rustc, but compiles a test as a binary if an argument asks for it.
case " $* " in
*" --modelfuzz-binary "*) ;;
*) exec "$@" ;;
esac

has_harness=
for argument; do
  shift
  case $argument in
  --test) has_harness=yes ;;
  --modelfuzz-binary) ;;
  *) set -- "$@" "$argument" ;;
  esac
done

if [ -z "$has_harness" ]; then
  echo "error: a test with 'harness = false' cannot also be a fuzz target: remove that setting" >&2
  exit 1
fi
exec "$@"

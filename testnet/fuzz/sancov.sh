#!/bin/sh
# Calls the compiler for a crate of the workspace with the coverage flags of run.sh. A build script
# is not linked with the fuzzer, and gets none.
compiler=$1
shift
case "$*" in *"--crate-name build_script_"*) HUNDI_FUZZ_FLAGS= ;; esac
# shellcheck disable=SC2086 # The flags are words.
exec "$compiler" "$@" $HUNDI_FUZZ_FLAGS

#!/usr/bin/env bash
# Fails if tests would compile a dependency a second time, with other features than the programs use: either the tests of the whole
# workspace, or those of one package (`cargo test -p`).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

features() {
    cargo tree "$@" --prefix none --format '{p} {f}' --color never | sed 's/ (\*)$//' | sort -u
}

programs=$(features --workspace --edges normal,build)
status=0
# check SELECTION: ignores the selected package itself, and hundi-api, each edit to which would rebuild every test if hundi-features
# depended on it.
check() {
    local twice
    twice=$(features "$1" --edges normal,build,dev | comm -13 <(echo "$programs") - | sed "/^hundi-api /d; /^${1#*=} /d")
    [ -n "$twice" ] || return 0
    printf '%s\n' "cargo test $1 compiles these again. See testnet/features/src/lib.rs:" "$twice" >&2
    status=1
}

check --workspace
for package in $(features --workspace --depth 0 | cut -d' ' -f1); do
    check "--package=$package"
done
exit $status

#!/usr/bin/env bash
# Fails if a dev-dependency, even an indirect one, changes the features of a crate that the programs use.
# Cargo would compile that crate and its dependants twice: once for the programs, and once for the tests.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

features() {
    cargo tree --workspace --edges "$1" --prefix none --format '{p} {f}' --color never | sed 's/ (\*)$//' | sort -u
}

programs=$(features normal,build)
tests=$(features normal,build,dev)
twice=$(comm -23 <(echo "$programs") <(echo "$tests") | cut -d' ' -f1,2)
[ -n "$twice" ] || exit 0
echo "Tests add features to these crates. Enable them in testnet/Cargo.toml too:" >&2
grep -Fw "$twice" <<<"$tests" >&2
exit 1

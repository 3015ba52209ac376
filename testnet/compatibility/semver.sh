#!/usr/bin/env bash
# semver.sh [CRATE...]: fails if a library crate breaks the public API of the previous release. Checks all crates outside testnet,
# or the named ones. Needs `bash testnet/install.sh semver-checks`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=/dev/null
. testnet/compatibility/previous.sh

target=${CARGO_TARGET_DIR:-$PWD/target}
tools=${TOOLS:-$target/tools}
checker=$tools/cargo-semver-checks/bin/cargo-semver-checks
previous=$tools/previous-api
[ -x "$checker" ] || { echo "$checker is missing: run bash testnet/install.sh semver-checks" >&2 && exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work" "$previous/source"' EXIT

# One run of rustdoc per release: cargo-semver-checks itself would compile the dependencies again for each crate. The whole workspace
# is selected so that the dependencies have the features with which Clippy has already checked them.
DOCUMENT=(doc --locked --workspace --lib --no-deps)
export RUSTDOC=$PWD/testnet/compatibility/rustdoc-json.sh
export RUSTDOCFLAGS="-Z unstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow"

# The previous release's public libraries, so that a removed crate fails and a new one is skipped.
libraries() {
    git ls-tree -r --name-only "$PREVIOUS_RELEASE" | sed -n '/^testnet\//d; s|/src/lib\.rs$||p' | while read -r dir; do
        git show "$PREVIOUS_RELEASE:$dir/Cargo.toml" | sed -n '0,/^name = /s/^name = "\(.*\)"/\1/p'
    done | grep -vE '^hundi-(gateway|node)-'
}

# api DIR CRATE: prints the crate's API, including what it re-exports from its internal crates, which are named CRATE-*.
# Old paths remain as hidden re-exports, which cargo-semver-checks would treat as removed, and later not check at all.
api() {
    local stem=$1/${2//-/_} internal
    mapfile -t internal < <(compgen -G "${stem}_*.json")
    python3 -B testnet/compatibility/inline_crates.py "$stem.json" "${internal[@]}" | sed 's/"#\[doc(hidden)\]"/"#[doc(inline)]"/g'
}

require_previous_release
[ $# != 0 ] || mapfile -t crates < <(libraries)
crates+=("$@")
[ ${#crates[@]} != 0 ]

cargo "${DOCUMENT[@]}"
versions="$PREVIOUS_RELEASE $(rustdoc --version) $RUSTDOCFLAGS"
if [ "$(cat "$previous/.versions" 2>/dev/null)" != "$versions" ]; then
    rm -rf "$previous"
    previous_cargo "$previous/source" "${DOCUMENT[@]}"
    mv "$previous"/source/target/doc/*.json "$previous"
    echo "$versions" >"$previous/.versions"
fi

failed=()
for crate in "${crates[@]}"; do
    echo "== $crate"
    # This fails for a removed crate, whose JSON an earlier run may have left behind.
    cargo pkgid --offline "$crate" >/dev/null || { failed+=("$crate") && continue; }
    api "$previous" "$crate" >"$work/previous.json"
    api "$target/doc" "$crate" >"$work/current.json"
    # Version numbers never change here, so the release type is given: a minor release may add, but not break.
    "$checker" semver-checks --release-type minor --baseline-rustdoc "$work/previous.json" --current-rustdoc "$work/current.json" ||
        failed+=("$crate")
done
[ ${#failed[@]} = 0 ] || { echo "Incompatible with ${PREVIOUS_RELEASE:0:8}: ${failed[*]}" >&2 && exit 1; }
echo "Compatible with ${PREVIOUS_RELEASE:0:8}: ${crates[*]}"

# shellcheck shell=bash
# Names the previous release, and runs Cargo on its source. install.sh sources this at the repository's root.

# docs/internals/how-to/keep-a-release.md says when to change it.
PREVIOUS_RELEASE=6cba154ca2f3820b84958273d43c6d2ba9e840a4

require_previous_release() {
    git cat-file -e "$PREVIOUS_RELEASE^{commit}" 2>/dev/null && return
    cat >&2 <<END
The previous release, commit $PREVIOUS_RELEASE, is not in this repository.
In a shallow clone, run: git fetch --unshallow
In a source archive, clone the repository instead.
END
    return 1
}

# previous_cargo DIR ARGUMENT...: unpacks the previous release into DIR, replacing it, and runs Cargo there. The results are in DIR/target.
#
# Both releases' crates have the same names and hashes, so in a shared target directory they would overwrite each other. Instead, the
# new directory starts with a copy of the compiled third-party crates. Cargo rebuilds those whose version or features differ.
previous_cargo() {
    local dir=$1 built=${CARGO_TARGET_DIR:-$PWD/target}/debug/build
    shift
    require_previous_release
    rm -rf "$dir"
    mkdir -p "$dir/target/debug/build"
    git archive "$PREVIOUS_RELEASE" | tar -x -C "$dir"
    # Not hard links: Cargo rewrites some files in place.
    [ ! -d "$built" ] || find "$built" -mindepth 1 -maxdepth 1 ! -name 'hundi*' -exec cp -a --reflink=auto -t "$dir/target/debug/build" {} +
    (cd "$dir" && CARGO_TARGET_DIR=$PWD/target CARGO_INCREMENTAL=0 cargo "$@")
}

#!/usr/bin/env bash
# notices.sh TARGET[,TARGET…] CARGO-ARGUMENT…: prints the licences and notices of the third-party code in a program, such as
# `bash testnet/notices.sh x86_64-unknown-linux-gnu --package hundi-node`. Identical texts are printed once.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."

IFS=, read -ra targets <<<"${1:?usage: bash testnet/notices.sh TARGET[,TARGET...] --package NAME...}"
shift
registry=${CARGO_HOME:-$HOME/.cargo}/registry/src
# Our own crates are listed with their path, in brackets.
crates=$(cargo tree --locked --quiet --edges normal,no-proc-macro --prefix none --format '{p}|{l}' "${targets[@]/#/--target=}" "$@" |
    sed -n 's/ (\*)$//; s/^\([^ ]*\) v\([^ ]*\)|/\1|\2|/p' | sort -u)

declare -A file_of users_of
digests=()

# add USER FILE: records that the text in FILE applies to USER.
add() {
    local digest
    digest=$(tr -d '[:space:]' <"$2" | sha256sum)
    [ -n "${file_of[$digest]:-}" ] || digests+=("$digest")
    file_of[$digest]=$2
    users_of[$digest]+="$1"$'\n'
}

cat <<'END'
Third-party software in hundi

hundi is licensed under Apache-2.0. This program also contains the software below.
Each crate's source is at https://crates.io/crates/NAME/VERSION. We use all of them
unchanged, including those under MPL-2.0. Where a licence offers a choice, we take a
permissive one; libdbus, which libdbus-sys links statically, is used under AFL-2.1.
The packages' licence files follow the list. For a package without one, the list names
its authors, and the licence's standard text applies: see https://spdx.org/licenses/.

END
while IFS='|' read -r name version licence; do
    folders=("$registry"/*/"$name-$version")
    [ -d "${folders[0]}" ] || { echo "error: $name $version is not in $registry: run \`cargo fetch\` without vendored sources" >&2 && exit 1; }
    # The search is recursive, to include bundled C libraries.
    files=$(find "${folders[0]}" -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'copyright*' -o -iname 'notice*' \
        -o -ipath '*/licenses/*' \) ! -name '*.rs' ! -name '*.cmake' ! -path '*/tests/*' | sort)
    echo "$name $version: ${licence:-see its licence file}"
    if [ -z "$files" ]; then
        authors=$(tr -d '\n' <"${folders[0]}/Cargo.toml" | sed -n 's/.*authors = \[\([^]]*\)\].*/\1/p' | tr -d '"' | tr -s ' ')
        echo "    Copyright ${authors:-its authors}"
    else
        while read -r file; do add "$name $version, ${file#"${folders[0]}"/}" "$file"; done <<<"$files"
    fi
done <<<"$crates"

printf '\nThe Rust standard library: MIT OR Apache-2.0, copyright The Rust Project Developers\n\n'
[[ $crates != *utoipa-swagger-ui* ]] || printf 'Swagger UI: Apache-2.0, copyright SmartBear Software Inc. See /docs/NOTICE\n\n'
cat node/page/vendor/PACKAGES.txt
for file in node/page/vendor/*.LICENSE; do add "$(basename "$file" .LICENSE), in the web pages" "$file"; done

for digest in "${digests[@]}"; do
    printf '\n%s\n%s\n' "$(printf '=%.0s' {1..79})" "${users_of[$digest]}"
    cat "${file_of[$digest]}"
done

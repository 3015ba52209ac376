#!/usr/bin/env bash
# scripts.sh TOOLS: lints the JavaScript, Python and shell files below the current folder, tests included, and type-checks those that
# are not tests. Files in exempt.txt and in vendor folders are left alone. TOOLS is where install.sh has put the linters.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
node_modules=$1/js-linters/node_modules
export NODE_PATH=$node_modules PYTHONPATH=$1/python-linters
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

find . \( -name .git -o -name target -o -name node_modules -o -name vendor \) -prune -o -type f -printf '%P\n' |
    { grep -vxFf "$here/exempt.txt" || true; } | sort >"$work/new"
TESTS='(^|/)(tests?/|test_[^/]*$)|[._]test\.[a-z]+$'
JAVASCRIPT='\.[cm]?js$'
status=0

# on_files PATTERN EXCEPT COMMAND...: runs the command on the new files that match, if there are any.
on_files() {
    local files
    mapfile -t files < <(grep -E "$1" "$work/new" | grep -vE "$2")
    echo "${3##*/}: ${#files[@]} files"
    [ ${#files[@]} = 0 ] || "${@:3}" "${files[@]}" || status=1
}

# tsc also reads the exempt and vendored files that new ones import. Their errors are dropped.
# shellcheck disable=SC2317,SC2329 # on_files calls it.
tsc() {
    local files
    files=$(printf '"%s",' "${@/#/$PWD/}")
    cat >"$work/tsconfig.json" <<END
{
  "files": [$files],
  "compilerOptions": {
    "checkJs": true, "strict": true, "noEmit": true, "skipLibCheck": true,
    "target": "es2023", "module": "preserve", "moduleDetection": "force",
    "typeRoots": ["$node_modules/@types"],
    "paths": {
      "/page/vendor/preact.js": ["$here/preact.d.ts"],
      "/page/groups/*": ["$PWD/node/groups/page/*"],
      "/page/*": ["$PWD/node/browser/page/*", "$PWD/node/page/*", "$PWD/node/android/page/*"],
      "/*": ["$PWD/settlement-gateway/*"],
      "*": ["$node_modules/*"]
    }
  }
}
END
    "$node_modules/.bin/tsc" --project "$work" --pretty false >"$work/tsc" && return
    grep -q 'error TS' "$work/tsc" || return
    ! awk -F '(' 'NR == FNR { exempt[$0]; next } /^[^ ]/ { is_shown = !($1 in exempt || $1 ~ /\/vendor\//) } is_shown' "$here/exempt.txt" "$work/tsc" | grep .
}

on_files '\.(ba)?sh$|^\.ci/' '^$' shellcheck
on_files "$JAVASCRIPT" '^$' "$node_modules/.bin/eslint" --config "$here/eslint.config.cjs" --max-warnings 0
on_files "$JAVASCRIPT|\.ts$" "$TESTS" tsc
# The emulated machine has Debian's Python.
on_files '\.py$' '^$' "$PYTHONPATH/bin/ruff" check --no-cache --isolated --extend-select B,I,UP --target-version py315 \
    --config 'per-file-target-version = { "testnet/ble/foreign/*.py" = "py311" }'
# The example shops import generated code, so the suite "clients" type-checks them.
on_files '\.py$' "$TESTS|/clients/python/" "$PYTHONPATH/bin/mypy" --strict --follow-imports silent --explicit-package-bases --cache-dir /dev/null
exit $status

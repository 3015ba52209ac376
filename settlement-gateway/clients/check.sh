#!/usr/bin/env bash
# check.sh LANGUAGE DIR: for the test suite "clients". Generates a client for $HUNDI_URL in DIR, checks the example shop against it
# with the linters in $TOOLS, and runs the shop. Only the shop writes to standard output.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cd "$2"
python3 "$here/generate.py" "$HUNDI_URL" --language "$1" --out . >&2

if [ "$1" = python ]; then
    export PYTHONPATH=$PWD/python:$TOOLS/python-client:$TOOLS/python-linters
    python3 -m mypy --strict --cache-dir /dev/null "$here/python/shop.py" >&2
    exec python3 "$here/python/shop.py"
fi

cp "$here"/typescript/{shop.mts,tsconfig.json} .
mkdir node_modules
ln -s "$TOOLS"/typescript-client/node_modules/{@types,standardwebhooks,typescript} node_modules
ln -s ../typescript node_modules/hundi-client
node node_modules/typescript/bin/tsc >&2
linters=$TOOLS/js-linters/node_modules
NODE_PATH=$linters "$linters/.bin/eslint" --config "$here/../../testnet/lint/eslint.config.cjs" --max-warnings 0 target/shop.mjs >&2
exec node target/shop.mjs

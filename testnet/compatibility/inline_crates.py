"""Usage: inline_crates.py CRATE.json [INTERNAL.json...]

Prints a crate's rustdoc JSON with the items of its internal crates merged in. cargo-semver-checks
reads one file, and would report an item that is re-exported from another crate as removed.
"""

import gc
import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

# Fields whose integers are item ids.
ID_FIELDS = {"id", "items", "impls", "implementations", "fields", "variants", "tuple", "parent"}
# Each crate's ids are moved to a range of this size.
IDS_MAX = 10_000_000


def renumber(value: Any, new_id: Callable[[int], int], is_id: bool = False) -> Any:
    if isinstance(value, dict):
        return {key: renumber(it, new_id, key in ID_FIELDS) for key, it in value.items()}
    if isinstance(value, list):
        return [renumber(it, new_id, is_id) for it in value]
    return new_id(value) if is_id and type(value) is int else value


def merge(crates: list[Any]) -> Any:
    """Merges the crates into the first. An item has the same path and kind in each of them."""
    defined = {
        (it["kind"], *it["path"]): number * IDS_MAX + int(old)
        for number, crate in enumerate(crates)
        for old, it in crate["paths"].items()
        if it["crate_id"] == 0
    }
    index: dict[int, Any] = {}
    paths: dict[int, Any] = {}
    for number, crate in enumerate(crates):

        def new_id(old: int, crate: Any = crate, start: int = number * IDS_MAX) -> int:
            it = crate["paths"].get(str(old))
            if it is None or it["crate_id"] == 0:
                return start + old
            return defined.get((it["kind"], *it["path"]), start + old)

        for table, merged in (("index", index), ("paths", paths)):
            for old, it in crate[table].items():
                new = new_id(int(old))
                # A reference to another of these crates must not replace the definition.
                if new // IDS_MAX == number:
                    merged[new] = renumber(it, new_id)
    return {**crates[0], "index": index, "paths": paths}


if __name__ == "__main__":
    # JSON has no cycles, and the collector would scan its millions of objects again and again.
    gc.disable()
    print(json.dumps(merge([json.loads(Path(it).read_bytes()) for it in sys.argv[1:]])))

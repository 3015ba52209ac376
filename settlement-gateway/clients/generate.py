"""Generates Python and TypeScript packages for the customer API from a gateway's OpenAPI document.

The generators are openapi-python-client and Hey API. testnet/install.sh pins their versions and installs them into
target/tools.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
TOOLS = Path(os.environ.get("TOOLS", TARGET / "tools")).resolve()
PACKAGE = "hundi-client"
VERSION = "1.0.0"

# Method names, by operationId, where the rule of `method_name` reads badly.
NAMES = {
    "get_business": "get_business",
    "get_business_gstr1": "export_gstr1",
    "get_family_digests_id": "get_family_digest_by_id",
    "get_me_details": "get_details",
    "get_settlements_day_export": "export_settlement",
    "get_statements_view_export": "export_statement",
    "post_business": "set_business",
    "post_checkout_id_offline": "pay_checkout_offline",
    "post_delegations_id_offline-key": "create_delegation_offline_key",
    "post_delegations_id_policy": "set_delegation_policy",
    "post_keys_id_end": "revoke_key",
    "post_logins_code": "create_login_code",
    "post_me_details": "update_details",
    "post_minors_id_policy": "set_minor_policy",
    "post_orders_id_return-surplus": "return_order_surplus",
    "post_payees": "find_payee",
    "post_sandbox_key": "get_sandbox_key",
    "post_wards_id_allowance": "set_ward_allowance",
}
# Type names for schemas whose published names are unclear.
TYPES = {"AddWebhook": "NewWebhook", "AskFor": "NewPaymentRequest", "GiveBack": "NewRefund", "ProgramKey": "ApiKey", "ProgramKeys": "ApiKeys"}


def method_name(method: str, path: str) -> str:
    """Names an operation after its route, which never changes: list_orders, get_order, capture_order, create_order_refund."""
    segments = re.sub(r"[-.]", "_", path.removeprefix("/v1/")).split("/")
    *parents, last = [re.sub(r"(?<=as|sh)es$|s$", "", it) for it in segments if not it.startswith("{")]
    is_read = method == "get"
    if segments[-1].startswith("{"):
        words = ["get" if is_read else "update", *parents, last]
    elif segments[-1].endswith("s"):
        words = ["list", *parents, segments[-1]] if is_read else ["create", *parents, last]
    else:
        words = ["get", *parents, last] if is_read else [last, *parents]
    return "_".join(words)


def load(source: str) -> str:
    """Reads the document from a gateway or a file, and returns it with readable method and type names."""
    if source.startswith(("http://", "https://")):
        with urllib.request.urlopen(f"{source.rstrip('/')}/v1/openapi.json", timeout=30) as response:
            document = json.load(response)
    else:
        document = json.loads(Path(source).read_bytes())
    taken: set[str] = set()
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            name = NAMES.get(operation["operationId"]) or method_name(method, path)
            # A newer gateway may have routes whose names collide. The later one keeps its operationId.
            if name not in taken:
                taken.add(name)
                operation["operationId"] = name
    components = document["components"]
    components["schemas"] = {TYPES.get(name, name): schema for name, schema in components["schemas"].items()}
    return re.sub(r"(?<=#/components/schemas/)\w+", lambda name: TYPES.get(name[0], name[0]), json.dumps(document))


def generate_python(document: Path, out: Path) -> None:
    tools = TOOLS / "python-client"
    config = document.with_name("python.json")
    config.write_text(json.dumps({"project_name_override": PACKAGE, "package_version_override": VERSION, "literal_enums": True}))
    environment = {**os.environ, "PYTHONPATH": str(tools), "PATH": f"{tools / 'bin'}{os.pathsep}{os.environ['PATH']}"}
    # A warning means that a route or schema was left out.
    options = [f"--path={document}", f"--config={config}", f"--output-path={out}", "--overwrite", "--fail-on-warning"]
    subprocess.run([sys.executable, "-m", "openapi_python_client", "generate", *options], env=environment, check=True)
    accept_dicts(out / "hundi_client/models", document)


def accept_dicts(models: Path, document: Path) -> None:
    """Lets a request take a plain dict for any nested object, such as `metadata`. The generated classes keep working."""
    operations = [it for path in json.loads(document.read_text())["paths"].values() for it in path.values()]
    requests = set(re.findall(r"#/components/schemas/(\w+)", json.dumps([it.get("requestBody") for it in operations])))
    sources = {path: path.read_text(encoding="utf-8") for path in models.glob("*.py")}
    # A free-form object's class has only a docstring before its additional properties.
    free_form = r'^class (\w+):\n\s+"""(?:(?!""").)*"""\s+additional_properties: (dict\[[^=]*\]) ='
    dicts = dict(re.findall(free_form, "".join(sources.values()), re.MULTILINE | re.DOTALL))
    for path, source in sources.items():
        source = re.sub(r"= ([\w.]+)\.to_dict\(\)", r"= \1 if isinstance(\1, dict) else \1.to_dict()", source)
        if requests.intersection(re.findall(r"^class (\w+):", source, re.MULTILINE)):
            for name, plain in dicts.items():
                source = re.sub(rf"^    \w+: .*\b{name}\b", rf"\g<0> | {plain}", source, flags=re.MULTILINE)
        path.write_text(source, encoding="utf-8")


def generate_typescript(document: Path, out: Path) -> None:
    programs = TOOLS / "typescript-client/node_modules/.bin"
    exports = {".": "./dist/index.js", "./client": "./dist/client/index.js"}
    compiler = {"strict": True, "declaration": True, "target": "es2022", "module": "nodenext", "rootDir": "src", "outDir": "dist"}
    (out / "package.json").write_text(json.dumps({"name": PACKAGE, "version": VERSION, "type": "module", "exports": exports}, indent=2))
    (out / "tsconfig.json").write_text(json.dumps({"compilerOptions": compiler, "include": ["src"]}, indent=2))
    config = document.with_name("typescript.json")
    output = {"path": str(out / "src"), "tsConfigPath": str(out / "tsconfig.json")}
    config.write_text(json.dumps({"input": str(document), "output": output}))
    subprocess.run([programs / "openapi-ts", "--file", config, "--no-log-file"], cwd=out, check=True)
    subprocess.run([programs / "tsc"], cwd=out, check=True)


def main() -> None:
    generators = {"python": generate_python, "typescript": generate_typescript}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", nargs="?", default="http://127.0.0.1:8000", help="public URL or OpenAPI file (default: %(default)s)")
    parser.add_argument("--language", choices=generators, help="generate only this client")
    parser.add_argument("--out", type=Path, default=ROOT / "target/clients", help="parent of the packages (default: target/clients)")
    args = parser.parse_args()
    try:
        text = load(args.source)
    except (OSError, ValueError, KeyError) as error:
        sys.exit(f"no OpenAPI document at {args.source} ({error}): start `hundi-gateway sandbox`, or give a gateway's public URL")
    with tempfile.TemporaryDirectory() as work:
        document = Path(work, "openapi.json")
        document.write_text(text)
        for language in [args.language] if args.language else generators:
            out = args.out.resolve() / language
            try:
                out.mkdir(parents=True, exist_ok=True)
                subprocess.run(["bash", ROOT / "testnet/install.sh", f"{language}-client"], check=True)
                generators[language](document, out)
            except (OSError, subprocess.CalledProcessError) as error:
                sys.exit(f"cannot generate the {language} client: {error}")
            print(f"The {language} package {PACKAGE} is in {out}", flush=True)


if __name__ == "__main__":
    main()

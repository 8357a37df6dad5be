"""Prints the licences of the third-party code in the server, from the sources that a build leaves.

The list follows the lock files, so it also has crates that only other platforms or features need.
"""

import json
import os
import pathlib
import re
import sys
import tomllib

ROOT = pathlib.Path(__file__).parents[2]
REGISTRY = pathlib.Path(os.environ.get("CARGO_HOME") or pathlib.Path.home() / ".cargo") / "registry/src"
NOTICE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)(?!.*\.(rs|js|mjs|py|sh|json|map)$)", re.I)
# Crates such as librocksdb-sys keep the licence of a bundled library in its folder.
PATTERNS = ("*", "*/*", "*/*/*")


def read_toml(path):
    return tomllib.loads(path.read_text())


def crates():
    """Yields the name, version, licence and folder of each crate on which the server depends."""
    locked = read_toml(ROOT / "Cargo.lock")["package"]
    members = [read_toml(ROOT / member / "Cargo.toml") for member in read_toml(ROOT / "Cargo.toml")["workspace"]["members"]]
    # The lock file does not tell which dependencies of our own crates are only for tests.
    for_tests = {member["package"]["name"]: set(member.get("dev-dependencies", ())) - set(member.get("dependencies", ()))
                 for member in members}
    pending, found = ["estafette-main"], {}
    while pending:
        name, *version = pending.pop().split()[:2]
        crate = next(crate for crate in locked if crate["name"] == name and version in ([], [crate["version"]]))
        if (name, crate["version"]) not in found:
            found[name, crate["version"]] = crate
            pending += [other for other in crate.get("dependencies", ()) if other.split()[0] not in for_tests.get(name, ())]
    for name, version in sorted(key for key, crate in found.items() if "source" in crate):
        folder = next(REGISTRY.glob(f"*/{name}-{version}"), None)
        if folder is None:
            sys.exit(f"the sources of {name} {version} are not in {REGISTRY}; run `cargo fetch --locked`")
        manifest = read_toml(folder / "Cargo.toml")["package"]
        # Some crates contain no licence file, and name their authors only here.
        authors = f" (by {', '.join(manifest['authors'])})" if manifest.get("authors") else ""
        yield name, version, manifest.get("license", "see its files") + authors, folder


def npm_packages():
    """Yields the name, version, licence and folder of each package that can reach the web pages."""
    if not (ROOT / "node_modules").exists():
        print("node_modules is missing, so the notices lack the licence texts of the web pages", file=sys.stderr)
    for path, package in json.loads((ROOT / "package-lock.json").read_text())["packages"].items():
        if path and not package.get("dev"):
            yield path.rpartition("node_modules/")[2], package["version"], package["license"], ROOT / path


def main():
    texts = {}
    print("Third-party software in Estafette. The numbers refer to the texts after this list.\n")
    for name, version, licence, folder in [*crates(), *npm_packages()]:
        files = sorted(path for pattern in PATTERNS for path in folder.glob(pattern) if NOTICE.match(path.name) and path.is_file())
        numbers = {texts.setdefault(path.read_text(errors="replace").strip(), len(texts) + 1) for path in files}
        print(f"{name} {version}: {licence}", *(f"[{number}]" for number in sorted(numbers)))
    for text, number in texts.items():
        print(f"\n{'=' * 36} [{number}] {'=' * 36}\n\n{text}")


if __name__ == "__main__":
    main()

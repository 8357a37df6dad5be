"""Generates the reference pages for the settings, the command line and the HTTP API.

- The settings come from deploy/estafette.example.toml. Tests in engine/server check that this file
  lists every setting with its default.
- The command line and the manual page come from the program itself.
- The API comes from the router and the handlers in engine/api, and from the types in
  engine/api-types, with their doc comments.
"""

import collections
import os
import pathlib
import re
import subprocess
import textwrap

from nodes import PROGRAM

ROOT = pathlib.Path(__file__).parents[2]
UPDATE = "ESTAFETTE_UPDATE_DOCS=1 deploy/test client test_reference.py"
API_PREFIX = "/api/v1"

# Consecutive doc comment lines, and the attributes after them.
DOC = r"((?:^ *///.*\n)*)((?:^ *#\[.*\n)*)"
SCALARS = {"String": "string", "bool": "boolean", "f64": "number"}

Endpoint = collections.namedtuple("Endpoint", "method path module handler")


def marker(source):
    return f"<!-- Generated from {source}. To update: {UPDATE} -->"


def fill(text):
    return textwrap.fill(text, 100, break_long_words=False, break_on_hyphens=False)


def page(blocks):
    return "\n\n".join(blocks) + "\n"


def table(headings, rows):
    lines = [headings, ["---"] * len(headings), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines)


def run(*arguments):
    environment = {name: value for name, value in os.environ.items() if name != "ESTAFETTE_DATA"}
    return subprocess.run([PROGRAM, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          check=True, timeout=60, env=environment | {"COLUMNS": "100", "NO_COLOR": "1"}).stdout


def settings():
    introduction, *entries = (ROOT / "deploy/estafette.example.toml").read_text().strip().split("\n\n")
    paragraphs = [" ".join(line[2:] for line in part.splitlines()) for part in introduction.split("\n#\n")]
    blocks = ["# Settings", marker("deploy/estafette.example.toml"),
              fill("`estafette serve --config FILE` reads its settings from a TOML file at startup. Every setting is "
                   "optional, and an unknown key is an error. `estafette config check FILE` validates a file. "
                   "[The example file](../../deploy/estafette.example.toml) is a starting point."),
              *map(fill, paragraphs[2:])]
    for entry in entries:
        *comment, last = entry.splitlines()
        # Markdown would read the asterisks of wildcards as emphasis.
        text = re.sub(r'"[^"]*"', r"`\g<0>`", " ".join(line[2:] for line in comment))
        if heading := re.fullmatch(r"#?(\[+([\w.]+)\]+)", last):
            section, label = heading[2], "Example" if last.startswith("#") else "Default"
            blocks += [f"## `{heading[1]}`", fill(text)]
        else:
            key, value = last.removeprefix("#").split(" = ", 1)
            blocks += [f"### `{section}.{key}`", fill(text), f"{label}: `{value}`"]
    return page(blocks)


def commands(path=()):
    """Yields the path and the help text of a command and of all its subcommands."""
    text = run(*path, "--help")
    yield path, "\n".join(line.rstrip() for line in text.splitlines())
    if listed := re.search(r"^Commands:\n(.*?)\n\n", text, re.M | re.S):
        for name in re.findall(r"^  (\S+)", listed[1], re.M):
            yield from commands((*path, name))


def command_line():
    blocks = ["# Command line", marker("the help of the program"),
              "The options `--data`, `--json` and `--help` apply to every command, and are listed only once."]
    for path, text in commands():
        if path:
            entries = re.split(r"^(?= {2,6}-)", text, flags=re.M)
            text = "".join(entry for entry in entries if not re.match(r" +(-h, )?--(data|json|help)\b", entry))
            text = text.rstrip().removesuffix("Options:").rstrip()
        level = "###" if len(path) > 1 else "##"
        blocks += [f"{level} `{' '.join(('estafette', *path))}`", f"```text\n{text}\n```"]
    return page(blocks)


def manual_page():
    return run("man")


def endpoints():
    """Returns the endpoints of the router. Those in the function `router` itself have no prefix."""
    source = (ROOT / "engine/api/src/lib.rs").read_text()
    top = re.search(r"^pub\(crate\) fn router\(.*?^}", source, re.M | re.S)
    routes = list(re.finditer(r'\.route\(\s*"([^"]+)",((?:\s*\.?\w+\(\w+::\w+\))+),?\s*\)', source))
    assert len(routes) == source.count(".route("), "a route has a form that this generator cannot read"
    return [Endpoint(method.upper(), ("" if top.start() < route.start() < top.end() else API_PREFIX) + route[1], *handler)
            for route in routes for method, *handler in re.findall(r"(\w+)\((\w+)::(\w+)\)", route[2])]


def prose(doc):
    """Converts a doc comment to one line of Markdown."""
    text = " ".join(line.strip().removeprefix("///").strip() for line in doc.splitlines())
    return re.sub(r"\[(`[^`]+`)\]", r"\1", " ".join(text.split()))


def type_name(rust):
    """Describes the JSON form of a Rust type."""
    rust = rust.replace("wire::", "")
    if not (generic := re.fullmatch(r"(\w+)<(?:String, )?(.+)>", rust)):
        if re.fullmatch(r"[iu](\d+|size)", rust):
            return "integer"
        return SCALARS.get(rust) or ("entry" if rust == "T" else f"[{rust}](#{rust.lower()})")
    inner = type_name(generic[2])
    if generic[1] == "Option":
        return inner.removesuffix(" or null") + " or null"
    return {"Vec": "array", "BTreeSet": "array", "BTreeMap": "map", "Page": "[Page](#page)"}[generic[1]] + f" of {inner}"


def endpoint_row(endpoint):
    module = ROOT / "engine/api/src" / endpoint.module
    source = (module / "mod.rs" if module.is_dir() else module.with_suffix(".rs")).read_text()
    found = re.search(DOC + rf"^pub\(super\) async fn {endpoint.handler}\(([^{{]*(?:\{{ \w+ \}}[^{{]*)?)\{{\n", source, re.M)
    assert found and found[1], f"the handler {endpoint.module}::{endpoint.handler} has no doc comment"
    arguments, _, result = found[3].partition("->")
    labels = {"JsonBody": "body", "QueryParams": "query", "Form": "form"}
    request = [f"{labels[kind]}: {type_name(name)}"
               for kind, name in re.findall(rf"({'|'.join(labels)})<(wire::\w+)>", arguments)]
    response = re.search(r"Json<(wire::\w+(?:<wire::\w+>)?)>", result)
    return [f"`{endpoint.method} {endpoint.path}`", prose(found[1]), "; ".join(request),
            type_name(response[1]) if response else ""]


def wire_name(name, attributes):
    renamed = re.search(r'rename = "(\w+)"', attributes)
    return renamed[1] if renamed else name


def schema(doc, attributes, kind, name, body):
    blocks = [f"### {name}", fill(prose(doc))]
    if kind == "struct":
        rows = [["(all its fields)" if "flatten" in options else f"`{wire_name(field, options)}`", type_name(rust), prose(text)]
                for text, options, field, rust in re.findall(DOC + r"^ +pub (\w+): (.+),$", body, re.M)]
        return blocks + ([table(["Field", "Type", "Description"], rows)] if rows else [])
    rows = []
    for text, _, variant, content in re.findall(DOC + r"^ +(\w+)(?:\((\w+)\))?,$", body, re.M):
        value = re.sub(r"(?<!^)(?=[A-Z])", "-" if "kebab" in attributes else "_", variant).lower()
        rows.append([type_name(content) if "untagged" in attributes else f"`{value}`", prose(text)])
    if tagged := re.search(r'tag = "(\w+)", content = "(\w+)"', attributes):
        blocks.append(f"An object with the value in the field `{tagged[1]}`, and any number in `{tagged[2]}`.")
    return blocks + [table(["Value", "Description"], rows)]


def schemas():
    found = []
    for path in (ROOT / "engine/api-types/src").glob("*.rs"):
        items = re.findall(DOC + r"^pub (struct|enum) (\w+)(?:<T>)? \{((?:\n .*)*\n?)\}", path.read_text(), re.M)
        found += [item for item in items if "Serialize" in item[1]]
    return [block for item in sorted(found, key=lambda item: item[3]) for block in schema(*item)]


def api():
    """Keeps the hand-written introduction of the page, and generates everything after the marker."""
    introduction = (ROOT / "docs/reference/api.md").read_text().split("<!-- Generated")[0].rstrip()
    groups = collections.defaultdict(list)
    for endpoint in endpoints():
        groups[endpoint.path.removeprefix(API_PREFIX).split("/")[1]].append(endpoint_row(endpoint))
    blocks = [introduction, marker("engine/api and engine/api-types"), "## Endpoints"]
    for name, rows in sorted(groups.items()):
        blocks += [f"### Endpoints under `/{name}`", table(["Endpoint", "Description", "Request", "Response"], rows)]
    return page([*blocks, "## Types", *schemas()])


PAGES = {
    "docs/reference/settings.md": settings,
    "docs/reference/cli.md": command_line,
    "docs/reference/api.md": api,
    "deploy/estafette.1": manual_page,
}

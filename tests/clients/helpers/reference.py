"""Generates the reference pages for the settings, the command line and the HTTP API.

- The example file comes from the declarations of the settings in the program, and their page from that.
- The command line and the manual page come from the program itself.
- The API comes from the program's OpenAPI document, which is derived from the declarations of the
  operations and from their types, in engine/types.
"""

import collections
import functools
import json
import os
import pathlib
import re
import subprocess
import textwrap

from nodes import PROGRAM

ROOT = pathlib.Path(__file__).parents[3]
UPDATE = "ESTAFETTE_UPDATE_DOCS=1 deploy/test client test_reference.py"
METHODS = ("get", "post", "put", "patch", "delete")

Endpoint = collections.namedtuple("Endpoint", "method path operation")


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


def example_file():
    return run("config", "example")


def settings():
    introduction, body = example_file().split("\n\n", 1)
    paragraphs = [" ".join(line[2:] for line in part.splitlines()) for part in introduction.split("\n#\n")]
    blocks = ["# Settings", marker("the declarations of the settings"),
              fill("`estafette serve --config FILE` reads its settings from a TOML file at startup. Every setting is "
                   "optional, and an unknown key is an error. `estafette config check FILE` validates a file. "
                   "[The example file](../../deploy/estafette.example.toml) is a starting point."),
              *map(fill, paragraphs[2:])]
    comment = []
    for line in filter(None, body.splitlines()):
        if line.startswith("# "):
            comment.append(line[2:])
            continue
        assert comment, f"the example file has no comment before {line}"
        # Markdown would read the asterisks of wildcards as emphasis.
        text, comment = fill(re.sub(r'"[^"]*"', r"`\g<0>`", " ".join(comment))), []
        if heading := re.fullmatch(r"#?(\[+([\w.]+)\]+)", line):
            section, label = heading[2], "Example" if line.startswith("#") else "Default"
            blocks += [f"## `{heading[1]}`", text]
        else:
            setting = re.fullmatch(r"#(\w+) = (.+)", line)
            assert setting, f"this line of the example file is no comment, section or setting: {line}"
            blocks += [f"### `{section}.{setting[1]}`", text, f"{label}: `{setting[2]}`"]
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


@functools.cache
def openapi_text():
    return run("openapi")


def openapi():
    return json.loads(openapi_text())


def endpoints():
    """Returns the operations of the OpenAPI document, with their full paths."""
    document = openapi()
    return [Endpoint(method.upper(), item.get("servers", document["servers"])[0]["url"].rstrip("/") + path, item[method])
            for path, item in document["paths"].items() for method in METHODS if method in item]


def prose(*texts):
    """Converts doc comments to one line of Markdown."""
    return re.sub(r"\[(`[^`]+`)\](?!\()", r"\1", " ".join(" ".join(filter(None, texts)).split()))


def described(schema):
    """Returns the description of a schema. That of an optional reference is inside `oneOf`."""
    return prose(schema.get("description") or next(filter(None, (part.get("description") for part in schema.get("oneOf", []))), ""))


def type_name(schema):
    """Describes the JSON form of a schema in a few words."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        entry = name.removeprefix("Page_")
        return ("" if entry == name else "[page](#lists) of ") + f"[{entry}](#{entry.lower()})"
    if choices := schema.get("oneOf") or schema.get("allOf"):
        return " or ".join(sorted(map(type_name, choices), key=lambda name: name == "null"))
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    kinds = schema.get("type", "any")
    names = {"array": lambda: f"array of {type_name(schema.get('items') or {})}",
             "object": lambda: f"map of {type_name(values)}" if (values := schema.get("additionalProperties")) else "object"}
    return " or ".join(names[kind]() if kind in names else kind for kind in ([kinds] if isinstance(kinds, str) else kinds))


def content(holder):
    """Describes the body of a request or a response."""
    return " or ".join(type_name(media["schema"]) if kind == "application/json" else f"`{kind}`"
                       for kind, media in holder.get("content", {}).items()) or "no body"


def endpoint_blocks(endpoint):
    operation = endpoint.operation
    facts = [f"- Request: {content(operation['requestBody'])}"] if "requestBody" in operation else []
    facts += [f"- Response {status}: {content(response)}" for status, response in operation["responses"].items()
              if status != "default"]
    facts += [f"- {rule}" for rule in operation["x-access"]]
    rows = [[f"`{parameter['name']}`" + (" (required)" if parameter["required"] else ""), type_name(parameter["schema"]),
             prose(parameter.get("description"))] for parameter in operation.get("parameters", []) if parameter["in"] == "query"]
    return [f"### `{endpoint.method} {endpoint.path}`", fill(prose(operation.get("summary"), operation.get("description"))),
            "\n".join(facts), *([table(["Query parameter", "Type", "Description"], rows)] if rows else [])]


def field_rows(schema):
    if "$ref" in schema:
        return [["(all its fields)", type_name(schema), described(schema)]]
    return [row for part in schema.get("allOf", []) for row in field_rows(part)] + [
        [f"`{name}`" + ("" if name in schema.get("required", []) else " (optional)"), type_name(field), described(field)]
        for name, field in schema.get("properties", {}).items()]


def choice_name(schema):
    fields = [f"`{name}`: {type_name(field)}" for name, field in schema.get("properties", {}).items()]
    return "an object with " + ", ".join(fields) if fields else type_name(schema)


def schema_blocks(name, schema):
    blocks = [f"### {name}", fill(prose(schema.get("description")))]
    if rows := field_rows(schema):
        blocks.append(table(["Field", "Type", "Description"], rows))
    elif "oneOf" in schema:
        blocks.append(table(["Value", "Description"], [[choice_name(part), described(part)] for part in schema["oneOf"]]))
    elif "enum" in schema:
        blocks.append(fill(f"One of {type_name(schema)}."))
    return list(filter(None, blocks))


def api():
    """Keeps the hand-written introduction of the page, and generates everything after the marker."""
    introduction = (ROOT / "docs/reference/api.md").read_text().split("<!-- Generated")[0].rstrip()
    groups = collections.defaultdict(list)
    for endpoint in endpoints():
        groups[endpoint.operation["tags"][0]] += endpoint_blocks(endpoint)
    blocks = [introduction, marker("the OpenAPI document")]
    for tag, group in sorted(groups.items()):
        blocks += [f"## Endpoints: {tag.replace('-', ' ')}", *group]
    schemas = sorted(openapi()["components"]["schemas"].items())
    return page([*blocks, "## Types",
                 *(block for name, schema in schemas if not name.startswith("Page_") for block in schema_blocks(name, schema))])


PAGES = {
    "deploy/estafette.example.toml": example_file,
    "docs/reference/settings.md": settings,
    "docs/reference/cli.md": command_line,
    "docs/reference/api.md": api,
    "docs/reference/openapi.json": openapi_text,
    "deploy/estafette.1": manual_page,
}

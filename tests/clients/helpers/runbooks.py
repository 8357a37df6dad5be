"""Reads the commands of the guides that an operator follows after a fault."""

import re
import shlex

from reference import ROOT


def commands(guide, section=None):
    """Lists the `estafette` and `systemctl` commands of a guide or of one section, inline or indented."""
    text = (ROOT / "docs/guides" / guide).read_text()
    if section:
        text = re.search(rf"^#+ {section}\n(.*?)(?=^#|\Z)", text, re.M | re.S)[1]
    found = re.findall(r"`((?:estafette|systemctl)\s[^`]+)`|^ {4,}((?:estafette|systemctl) .*)", text, re.M)
    return [" ".join((inline or indented).split()) for inline, indented in found]


def run(node, line, **values):
    """Runs an `estafette` command with values for its placeholders."""
    return node.command(*(str(values[word]) if word.isupper() else word for word in shlex.split(line)[1:]), check=False)

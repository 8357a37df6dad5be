"""The mark `tier`, by which a client test says where it runs. `deploy/test` selects by its words.

    pytestmark = pytest.mark.tier("default", "three_nodes")    # for the tests of a file

    @pytest.mark.tier("full", "serial")                        # replaces the mark of the file
    def test_...

The words of a mark name exactly one tier, and any number of traits.
"""

import re

import pytest

TIERS = {
    "default": "runs in every tier",
    "full": "runs in the tiers full and long",
    "long": "runs only in the tier long",
}
TRAITS = {
    "serial": "measures memory or time, so no other test runs beside it",
    "slow": "takes far longer than most tests, so its file is started first",
    "cluster": "starts a cluster of its own, so it is not repeated for each I/O driver",
    "containers": "runs a real Docker or Kubernetes, in a step of its own in the tier long",
    "any_driver": "does not depend on the I/O driver, so only the tier long repeats it on epoll",
    "smoke": "the default tier repeats it on epoll and on three nodes",
    "three_nodes": "depends on the number of nodes, so the tiers full and long repeat it on three",
    "any_nodes": "does not depend on the number of nodes, so only the tier long repeats it on three",
    "five_nodes": "the tiers full and long repeat it on five nodes, and full then leaves out three",
}
OPERATORS = {"and", "or", "not"}


def may_match(path, expression):
    """Returns False if no mark `tier` in a file matches the expression of `-m`.

    Each worker of each step collects anew, and reading a file costs far less than importing it.
    """
    known = TIERS.keys() | TRAITS.keys()
    names = set(re.findall(r"[^\s()]+", expression)) - OPERATORS
    marks = [set(re.findall(r"\w+", words)) for words in re.findall(r"mark\.tier\((.*?)\)", path.read_text(), re.DOTALL)]
    # A file whose marks are missing or wrong is collected, so that `words_of` reports it.
    are_valid = marks and all(words <= known and words & TIERS.keys() for words in marks)
    if not are_valid or not names or not names <= known:
        return True
    # With only these names and operators, an expression of pytest is also one of Python.
    return any(eval(expression, {name: name in words for name in known}) for words in marks)


def words_of(item):
    """Returns the tier and the traits of a collected test, and fails unless it has exactly one tier."""
    # A file that repeats the tests of another file decides where they run.
    is_imported = item.function.__module__ != item.module.__name__
    for node in [item.parent] if is_imported else [item, item.parent]:
        words = [word for mark in node.own_markers if mark.name == "tier" for word in mark.args]
        if words:
            break
    if unknown := set(words) - TIERS.keys() - TRAITS.keys():
        raise pytest.UsageError(f"the mark `tier` of {item.nodeid} has {sorted(unknown)}; see helpers/tiers.py")
    if sum(word in TIERS for word in words) != 1:
        raise pytest.UsageError(f"{item.nodeid} needs a mark `tier` with exactly one of {', '.join(TIERS)}")
    if any(item.get_closest_marker(name) for name in TIERS):
        raise pytest.UsageError(f"{item.nodeid} names a tier outside the mark `tier`; see helpers/tiers.py")
    return words

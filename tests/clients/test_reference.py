"""Tests that the generated reference pages match the code. ESTAFETTE_UPDATE_DOCS=1 rewrites them.
"""

import collections
import os
import re

import pytest

import reference
from api import UnixConnection


@pytest.mark.parametrize("name", reference.PAGES)
def test_the_reference_is_current(name):
    path, generated = reference.ROOT / name, reference.PAGES[name]()
    if os.environ.get("ESTAFETTE_UPDATE_DOCS") == "1":
        path.write_text(generated)
    assert path.read_text() == generated, f"{name} is out of date; run {reference.UPDATE}"


def test_the_server_routes_the_documented_endpoints(server):
    """No endpoint supports TRACE, so the `Allow` header of the 405 response lists the methods of a path."""
    documented = collections.defaultdict(set)
    for endpoint in reference.endpoints():
        documented[endpoint.path].add(endpoint.method)
    assert len(documented) > 50
    for path, methods in documented.items():
        concrete = re.sub(r"\{\w+\}", "1", path.replace("{account}", server.accounts[0]["username"]))
        connection = UnixConnection(server.data / "control.sock")
        connection.request("TRACE", concrete)
        response = connection.getresponse()
        assert response.status == 405, path
        assert set(response.getheader("allow").split(",")) - {"HEAD"} == methods, path
        connection.close()

"""Tests that reports of spam affect other customers only once two customers agree."""

import pytest

from tenants import Tenant
from test_filter import until
from test_filter_defaults import await_clawbacks, is_clawed_back, names, places, report, results, send, start, unique_text  # noqa: F401
from test_filter_senders import key  # noqa: F401

pytestmark = pytest.mark.tier("default", "any_driver")


@pytest.fixture(scope="module")
def node(tmp_path_factory, names):
    made = start(tmp_path_factory.mktemp("customers"), names, "greylist = false", accounts=30)
    yield made
    made.stop()


def test_the_reports_of_one_customer_affect_only_its_own_mail(node):
    reporting = Tenant(node)
    reporters = [reporting.ann, reporting.bob, reporting.create("carl")]
    colleague = reporting.create("dora")
    agreeing = Tenant(node).ann
    text = unique_text()
    to_others, to_reporters, to_colleague, to_agreeing = (
        send(node, people, "news@company.test", text) for people in (node.accounts, reporters, [colleague], [agreeing]))
    assert set(places(node, to_reporters) + places(node, to_colleague)) == {"inbox"}

    report(node, reporters, to_reporters)
    assert is_clawed_back(node, to_colleague)
    assert places(node, send(node, [colleague], "news@company.test", text)) == ["junk"]
    await_clawbacks(node)
    later = send(node, node.accounts[:1], "news@company.test", text)
    assert set(places(node, to_others) + places(node, later)) == {"inbox"}
    assert not {"reputation", "reported_hash"} & results(node, later).keys()

    report(node, [agreeing], to_agreeing)
    assert is_clawed_back(node, to_others)
    assert until(lambda: places(node, send(node, node.accounts[:1], "news@company.test", text)) == ["junk"])

"""Tests the completion of addresses, and destinations as people type and paste them."""

from urllib.parse import urlencode

import pytest

from tenants import Tenant, call, console, home

pytestmark = pytest.mark.tier("default", "any_nodes", "any_driver")


def with_marie(server):
    made = Tenant(server)
    made.marie = made.create("marie", real_name="Marie Dupré", password=None)
    console(server, "PUT", f"{home(made.marie)}/addresses/private")
    console(server, "POST", "/aliases", {"address": f"market@{made.name}", "destinations": [made.ann["address"]]})
    return made


@pytest.fixture(scope="module")
def tenant(server):
    return with_marie(server)


@pytest.fixture(scope="module")
def other(server):
    return with_marie(server)


def offered(server, caller, search, **query):
    path = f"/address-suggestions?{urlencode({'search': search, **query})}"
    status, page = call(server, caller, "GET", path) if caller else (200, console(server, "GET", path))
    assert status == 200, page
    return [item["address"] for item in page["items"]]


def test_each_caller_is_offered_what_it_may_see(server, tenant, other):
    marie, market, private = (f"{name}@{tenant.name}" for name in ("marie", "market", "private"))
    assert offered(server, tenant.admin, "mar") == [marie, market]
    assert offered(server, tenant.admin, "mar", accounts_only="true") == [marie]
    assert offered(server, tenant.admin, "priv") == [private]
    assert offered(server, None, "mar", domain=tenant.name) == [marie, market]
    for search in "mar", "DUPRE", "marie@ten":
        assert offered(server, tenant.ann, search) == [marie]
    # The index knows further addresses and usernames, and the address book does not.
    for search in "priv", tenant.marie["username"]:
        assert offered(server, tenant.ann, search) == []
    for caller in tenant.admin, tenant.ann:
        assert offered(server, caller, f"marie@{other.name}") == []
        assert offered(server, caller, "mar", domain=other.name) == []


def test_a_hidden_address_book_offers_nothing_to_owners(server, other):
    console(server, "PATCH", f"/domains/{other.name}", {"address_book": False})
    assert offered(server, other.ann, "mar") == offered(server, other.ann, "mar", domain=other.name) == []
    assert other.marie["address"] in offered(server, other.admin, "mar")


def test_local_parts_and_display_names_are_understood(server, tenant):
    ann, bob, marie = (one["address"] for one in (tenant.ann, tenant.bob, tenant.marie))

    def create(*destinations):
        body = {"address": f"team@{tenant.name}", "destinations": destinations}
        return call(server, tenant.admin, "POST", "/aliases", body)

    for text in "nobody", f"Ann <{ann}> Bob <{bob}>", f"marie, Ann <{ann}>":
        status, error = create(text)
        assert (status, error["code"], error["values"]) == (422, "unknown-destination", {"text": text})
    status, alias = create("marie", "market", f'Front Desk <{ann}>, "Roy, Bob" <{bob}>')
    assert (status, alias["destinations"]) == (201, [marie, f"market@{tenant.name}", ann, bob])
    assert call(server, tenant.bob, "PUT", f"{home(tenant.bob)}/forward", {"to": ["marie"]})[1]["forward_to"] == [marie]
    assert call(server, tenant.admin, "PUT", f"/domains/{tenant.name}/catch-all", {"to": "marie"})[0] == 200


def test_a_local_part_never_takes_the_place_of_a_username(server, tenant):
    name = tenant.ann["username"]
    tenant.create(name, password=None)
    body = {"address": f"named@{tenant.name}", "destinations": [name]}
    assert console(server, "POST", "/aliases", body)["destinations"] == [name]

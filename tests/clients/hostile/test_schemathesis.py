"""Sends requests that schemathesis generates from the OpenAPI document, valid and invalid ones.

No response may have a 5xx status, and every response must conform to the document.
ESTAFETTE_TEST_EXAMPLES sets the number of requests for each operation and role.
"""

import os

import pytest

import reference
from tenants import Tenant, console

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

EXAMPLES = int(os.environ.get("ESTAFETTE_TEST_EXAMPLES", 3))


@pytest.mark.parametrize("role", ["operator", "owner"])
def test_no_request_breaks_the_server_or_the_document(new_server, role):
    # These libraries are slow to import, and the default tier collects this file too.
    import hypothesis
    import schemathesis
    from schemathesis.checks import not_a_server_error
    from schemathesis.core.failures import FailureGroup
    from schemathesis.specs.openapi.checks import content_type_conformance, response_schema_conformance, status_code_conformance

    checks = [not_a_server_error, status_code_conformance, content_type_conformance, response_schema_conformance]
    node = new_server(accounts=1, config='[login]\nfailure_delay = "1ms"\nfailures_per_address = 10000\n')
    tenant = Tenant(node)
    console(node, "POST", "/aliases", {"address": f"sales@{tenant.name}", "destinations": [tenant.ann["address"]]})
    operator = console(node, "POST", "/operators", {"username": "tester"})
    login = ("tester", operator["password"]) if role == "operator" else (tenant.ann["username"], tenant.ann["password"])
    # Generated names would nearly always be unknown.
    known = {"customer": tenant.name, "domain": tenant.name, "account": tenant.ann["username"], "alias": f"sales@{tenant.name}", "plan": "large"}
    document = reference.openapi()
    origin = "http://%s:%d" % node.address("http")
    failures, succeeded = {}, set()

    def restore_login():
        """Undoes what would make all later requests fail alike."""
        console(node, "PATCH", f"/domains/{tenant.name}", {"suspended": False})
        console(node, "PATCH", f"/accounts/{login[0]}", {"disabled": False})
        console(node, "PUT", f"/accounts/{login[0]}/password", {"password": login[1]})

    def exercise(operation):
        base_url = origin + document["paths"][operation.path].get("servers", document["servers"])[0]["url"].rstrip("/")
        valid, invalid = (operation.as_strategy(generation_mode=mode) for mode in schemathesis.GenerationMode)

        @hypothesis.settings(max_examples=EXAMPLES, deadline=None, database=None, derandomize=True,
                             phases=[hypothesis.Phase.generate], suppress_health_check=list(hypothesis.HealthCheck))
        @hypothesis.given(valid | invalid if operation.query or operation.body else valid)
        def send(case):
            case.path_parameters = {name: known.get(name, value) for name, value in (case.path_parameters or {}).items()}
            # Generated credentials are dropped. The sign-in routes need the header of the pages.
            case.headers = {"X-Requested-With": "estafette"} if operation.path.split("/")[1] == "session" else {}
            case.cookies = {}
            response = case.call(base_url=base_url, auth=login, timeout=60)
            try:
                case.validate_response(response, checks=checks)
            except FailureGroup as group:
                failures[operation.label] = f"{case.query} {case.body!r:.300}: {group.exceptions[0]!s:.600} {response.text:.300}"
            if response.status_code < 300:
                succeeded.add(operation.label)
                if operation.method.upper() != "GET" and any(word in operation.path for word in ("password", "invitation")):
                    restore_login()

        send()
        if operation.label in ("PATCH /domains/{domain}", "PATCH /accounts/{account}"):
            restore_login()

    schema = schemathesis.openapi.from_dict(document)
    for media_type in ("message/rfc822", "application/sieve", "application/x-estafette-messages", "text/csv"):
        schemathesis.serializer(media_type)(lambda _, value: str(value).encode(errors="replace"))
    operations = [result.ok() for result in schema.get_all_operations()]
    assert len(operations) == len(reference.endpoints())
    # Deletions come last, so that the other operations find their objects.
    for operation in sorted(operations, key=lambda operation: (operation.method.upper() == "DELETE", -len(operation.path))):
        exercise(operation)
    assert not failures, "\n\n".join(f"{label} {failure}" for label, failure in failures.items())
    assert len(succeeded) > (80 if role == "operator" else 25), sorted(succeeded)

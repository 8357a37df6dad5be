"""Routes that speak LMTP, with Dovecot as the mail store. `test_mailman.py` has a list server."""

import json

import pytest

import dovecot_peer
import mail
from nodes import Node, free_port
from old_server import OldServer
from programs import fixture_needs
from tenants import console
from test_forwarding import drain
from test_migration_mail import rcpt, write
from test_relay import queued, send

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")

DOMAIN = "store.test"
DOVECOT = """
protocols = imap pop3 lmtp
postmaster_address = postmaster@store.test
service lmtp {{
  inet_listener lmtp {{
    port = {port}
  }}
}}
"""


class Store(OldServer):
    """A Dovecot with three users."""

    def __init__(self):
        super().__init__("".join(f"{name}@{DOMAIN}:{{PLAIN}}x\n" for name in ("ann", "bob", "eve")))
        self.port = free_port("127.0.0.1")

    def settings(self):
        return super().settings() + DOVECOT.format(port=self.port)

    def messages(self, name):
        return [path.read_bytes() for path in self.maildir(name).glob("new/*")]


@pytest.fixture
@fixture_needs(*dovecot_peer.PROGRAMS, "/usr/lib/dovecot/lmtp")
def store():
    made = Store().start()
    yield made
    made.stop()


def route(port, protocol="lmtp"):
    return f'[{{recipient_domains = ["{DOMAIN}"], host = "127.0.0.1:{port}", protocol = "{protocol}"}}]'


def test_each_recipient_gets_its_own_result(new_server, store):
    node = new_server()
    node.command("config", "set", "relay.routes", route(store.port))
    # Dovecot accepts this user at RCPT, and fails after the data.
    obstacle = store.maildir("eve").parent
    obstacle.touch()
    account = send(node, [f"{name}@{DOMAIN}" for name in ("ann", "eve", "nobody", "bob")])
    with mail.imap(node, account) as client:
        report, = mail.wait_for(lambda: mail.bodies(client, "INBOX"), "the DSN")
    assert b"Status: 5.1.1" in report and report.count(b"Action: failed") == 1
    mail.wait_for(lambda: store.messages("ann") and store.messages("bob") and "451" in json.dumps(queued(node)), "the results")
    obstacle.unlink()
    node.command("queue", "retry", "--all")
    drain(node)
    assert [len(store.messages(name)) for name in ("ann", "eve", "bob")] == [1, 1, 1]


def test_the_recipients_of_a_hosted_domain_are_verified(new_server, store):
    node = new_server(config=f"[relay]\nroutes = {route(store.port)}\n")
    console(node, "POST", "/domains", {"name": DOMAIN, "plan": "large"})
    write(node, f"ann@{DOMAIN}", f"bob@{DOMAIN}")
    drain(node)
    assert len(store.messages("ann")) == len(store.messages("bob")) == 1
    assert rcpt(node, f"nobody@{DOMAIN}") == "550 5.1.1"


def test_the_test_of_the_relay_covers_routes_and_names_the_wrong_protocol(server, store):
    def test(routes):
        done = server.command("config", "test", "relay", f"relay.routes={routes}", check=False)
        return done.returncode, done.stdout + done.stderr

    status, text = test(route(store.port))
    assert status == 0 and f"127.0.0.1:{store.port} by LMTP" in text
    status, text = test(route(store.port, "smtp"))
    assert status != 0 and "speaks SMTP or LMTP" in text
    status, text = test(route(server.address("smtp")[1]))
    assert status != 0 and "speaks SMTP or LMTP" in text
    assert "needs a host" in test('[{recipient_domains = ["a.test"], protocol = "lmtp"}]')[1]


@pytest.mark.tier("full", "any_driver")
def test_a_route_of_the_file_works_before_the_cluster_format_is_active(tmp_path, store):
    node = Node(tmp_path, config=f"[relay]\nroutes = {route(store.port)}\n[cluster]\nmax_format = 3\n").start()
    try:
        refused = node.command("config", "set", "relay.routes", route(1), "--json", check=False)
        assert json.loads(refused.stderr)["code"] == "settings-not-shared-yet"
        send(node, [f"ann@{DOMAIN}"])
        mail.wait_for(lambda: store.messages("ann") and not queued(node), "the delivery")
    finally:
        node.stop()

"""Tests JMAP with aerc and meli, and the requests in which they depart from the RFCs."""

import json
import shutil
from urllib.parse import quote

import pytest

import programs
from clustered import deliver
from conftest import needs
from jmap import USING, Jmap
from nodes import Server
from tenants import Tenant
from terminal import terminal
from test_jmap import message

pytestmark = pytest.mark.tier("full", "any_nodes", "any_driver")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("jmap-clients"), accounts=1, shards=1).start()
    yield made
    made.stop()


@pytest.fixture
def tenant(server):
    return Tenant(server)


@pytest.mark.tier("default", "any_driver")
def test_the_departures_of_aerc_and_meli_are_accepted(server, tenant):
    ann, own, to = Jmap(server, tenant.ann), tenant.ann["address"], tenant.bob["address"]
    ann.using = USING[1:]
    assert ann("Core/echo", text="a")["text"] == "a"
    assert ann.json("POST", f"/jmap/upload/{ann.id}", b"x")[0] == 200
    departures = {
        "aerc": {"envelope": {"mailfrom": {"email": own}, "rcptTo": [{"email": to}]}},
        "meli": {"envelope": None, "undoStatus": "final"},
        "whole": {"id": "", "threadId": "", "undoStatus": "pending", "deliveryStatus": {}, "dsnBlobIds": [], "mdnBlobIds": []},
    }
    for subject, properties in departures.items():
        assert ann.submit(ann.draft(own, to, subject), **properties)["undoStatus"] == "final"
    # To ignore these would send a message that the user has not asked to send now.
    for name, value in [("undoStatus", "canceled"), ("sendAt", "2099-01-01T00:00:00Z")]:
        assert ann.submit(ann.draft(own, to, name), **{name: value})["properties"] == [name]
    assert sorted(Jmap(server, tenant.bob).subjects()) == sorted(departures)
    assert len(ann("Email/get", properties=["subject"])["list"]) == 5


def home(folder):
    """The environment that keeps a program away from the files of the user who runs the tests."""
    return {"HOME": folder} | {f"XDG_{kind}_HOME": folder / kind.lower() for kind in ("CONFIG", "DATA", "CACHE", "STATE")}


@needs("aerc", "tmux")
def test_aerc_follows_its_inbox_and_sends(server, tenant, tmp_path):
    ann, bob, (host, port) = tenant.ann, Jmap(server, tenant.bob), server.address("https")
    login = ":".join(quote(ann[name], safe="") for name in ("address", "password"))
    config = tmp_path / "config/aerc"
    config.mkdir(parents=True)
    (config / "accounts.conf").write_text(f"[test]\nsource = jmap://{login}@{host}:{port}/.well-known/jmap\n"
                                          f"outgoing = jmap://\ndefault = Inbox\nfrom = {ann['address']}\n")
    (config / "accounts.conf").chmod(0o600)
    (config / "aerc.conf").write_text("[general]\ndisable-ipc = true\n[compose]\neditor = true\n")
    (config / "binds.conf").write_text("[compose::review]\ny = :send<Enter>\n")
    (tmp_path / "data").mkdir()
    (tmp_path / "data/aerc").symlink_to(programs.folder("aerc") / "usr/share/aerc")
    deliver(server, ann, message("Already here"))
    with terminal([shutil.which("aerc")], SSL_CERT_FILE=server.ca, **home(tmp_path)) as aerc:
        aerc.shows("Already here")
        # aerc then calls Email/get without IDs.
        deliver(server, ann, message("Just arrived"))
        aerc.shows("Just arrived")
        aerc.enter(f":compose -H 'To: {tenant.bob['address']}' -H 'Subject: From aerc' Hello")
        aerc.shows("Send this email?")
        aerc.press("y")
        aerc.until(lambda: bob.subjects() == ["From aerc"], "the arrival")
        aerc.shows("Message sent")
    assert [Jmap(server, ann).subjects(role) for role in ("sent", "drafts")] == [["From aerc"], []]


@needs("meli", "tmux")
def test_meli_reads_and_sends(server, tenant, tmp_path):
    ann, bob, (host, port) = tenant.ann, Jmap(server, tenant.bob), server.address("https")
    account = {"format": "jmap", "root_mailbox": "INBOX", "identity": ann["address"], "send_mail": "server_submission",
               "server_url": f"https://{host}:{port}", "server_username": ann["address"], "server_password": ann["password"],
               # meli reads only the system's file of authorities.
               "danger_accept_invalid_certs": True, "composing.store_sent_mail": False}
    config = tmp_path / "meli.toml"
    config.write_text("[accounts.test]\n" + "".join(f"{name} = {json.dumps(value)}\n" for name, value in account.items()))
    deliver(server, ann, message("Already here"))
    with terminal([shutil.which("meli"), "-c", config], **home(tmp_path)) as meli:
        meli.shows("Already here")
        meli.press(":")
        meli.shows("COMMAND")
        meli.enter(f"mailto mailto:{tenant.bob['address']}?subject=From%20meli&body=Hello")
        meli.shows("COMPOSING MESSAGE")
        meli.press("s")
        meli.shows("send mail?")
        meli.press("Enter")
        # meli reports success whatever the server has answered.
        meli.until(lambda: bob.subjects() == ["From meli"], "the arrival")
        meli.until(lambda: Jmap(server, ann).subjects("sent") == ["From meli"], "the copy in Sent")

"""Tests the phishing stage in a running server: verdicts, the X-Impersonation header, the waivers
for authenticated senders, and the operator's file.
"""

import email
import email.utils
import io
import itertools
import os
import zipfile
from email.message import EmailMessage
from email.policy import SMTP

import pytest

import mail
from nodes import Server
from tenants import console
from test_filter import ask
from test_filter_stages import trace_of
from zones import Zones

SUBJECTS = (f"note {number:04}" for number in itertools.count())
ZONE = """
github.com.   60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
github.com.   60 IN MX 10 mx.test.
gitlab.com.   60 IN MX 10 mx.test.
outside.test. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
outside.test. 60 IN MX 10 mx.test.
"""
COLLEAGUE = "colleague; claimed=Zoe%20Martin; sender={}"


@pytest.fixture(scope="module")
def data_file(tmp_path_factory):
    path = tmp_path_factory.mktemp("data") / "phishing.toml"
    path.write_text("")
    return path


@pytest.fixture(scope="module")
def node(tmp_path_factory, data_file):
    with Zones(ZONE) as names:
        config = f'[filter]\ngreylist = false\ndns = ["127.0.0.1:{names.port}"]\nphishing = "{data_file}"\n'
        node = Server(tmp_path_factory.mktemp("phishing"), accounts=3, config=config).start()
        ask(node, "PATCH", f"/accounts/{node.accounts[2]['username']}", {"real_name": "Zoé Martin"})
        yield node
        node.stop()


def deliver(node, author, accounts=None, headers=(), file=None):
    """Sends a message. Returns the folder and the X-Impersonation headers for each recipient."""
    accounts = accounts or node.accounts[:1]
    message = EmailMessage(SMTP)
    message["From"], message["To"], message["Subject"] = author, accounts[0]["address"], (subject := next(SUBJECTS))
    message["Date"], message["Message-ID"] = email.utils.formatdate(), email.utils.make_msgid(domain="outside.test")
    for name, value in headers:
        message[name] = value
    message.set_content(f"Here is {subject}.")
    if file:
        message.add_attachment(file[1], "application", "octet-stream", filename=file[0])
    with mail.smtp(node) as client:
        client.ehlo("mail.outside.test")
        client.sendmail(email.utils.parseaddr(author)[1], [account["address"] for account in accounts], message.as_bytes())
    return [found for account in accounts for found in copies(node, account, subject)]


def copies(node, account, subject):
    with mail.imap(node, account) as client:
        stored = [(folder, email.message_from_bytes(body)) for folder in ("INBOX", "Junk") for body in mail.bodies(client, folder)]
    return [(folder, message.get_all("X-Impersonation", [])) for folder, message in stored if message["Subject"] == subject]


def test_impersonation_is_marked_below_the_threshold(node):
    assert deliver(node, "PayPal <a@outside.test>") == [("INBOX", ["brand; claimed=PayPal; sender=outside.test"])]
    assert deliver(node, "Zoe Martin <a@outside.test>") == [("INBOX", [COLLEAGUE.format("outside.test")])]
    results = {result["stage"]: result["description"] for result in trace_of(node, "a@outside.test")["results"]}
    assert results["phishing"].startswith("an outside sender uses the name of a colleague: Zoe Martin [COLLEAGUE_NAME")


def test_a_sender_can_neither_write_nor_suppress_the_header(node):
    forged = [("X-Impersonation", "brand; claimed=A; sender=b"), ("List-Post", "<mailto:a@gitlab.com>"),
              ("Authentication-Results", "mx.test; dmarc=pass header.from=gitlab.com")]
    assert deliver(node, "a@outside.test", headers=forged) == [("INBOX", [])]
    assert deliver(node, "Zoe Martin <a@gitlab.com>", headers=forged)[0][1] == [COLLEAGUE.format("gitlab.com")]


@pytest.mark.parametrize("file", [None, ("large.bin", bytes(2 << 20))], ids=["small", "spooled"])
def test_only_an_authenticated_brand_may_write_in_a_colleagues_name(node, file):
    assert deliver(node, "Zoe Martin <a@github.com>", file=file) == [("INBOX", [])]
    assert deliver(node, "Zoe Martin <a@gitlab.com>", file=file)[0][1] == [COLLEAGUE.format("gitlab.com")]


def test_a_colleague_of_one_domain_is_unknown_to_another(node):
    console(node, "POST", "/domains", {"name": "other.test", "plan": "large"})
    made = console(node, "POST", "/accounts", {"address": "ann@other.test"})
    other = {"username": made["account"]["username"], "address": "ann@other.test", "password": made["password"]}
    found = deliver(node, "Zoe Martin <a@outside.test>", [other, node.accounts[0]])
    assert found == [("INBOX", []), ("INBOX", [COLLEAGUE.format("outside.test")])]


def test_dangerous_attachments_are_junked(node):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as files:
        files.writestr("invoice.pdf.exe", "harmless")
    for file in [("a.svg", b"<svg><script>f()</script></svg>"), ("a.html", b"<form><input type=password></form>"),
                 ("a.zip", archive.getvalue())]:
        assert deliver(node, "a@outside.test", node.accounts[1:2], file=file) == [("Junk", [])], file[0]


def test_the_file_is_reloaded_and_an_invalid_one_is_ignored(node, data_file):
    def replace(text, logged):
        data_file.with_suffix(".new").write_text(text)
        os.replace(data_file.with_suffix(".new"), data_file)
        mail.wait_for(lambda: logged in node.log(), logged)
        return deliver(node, "Contoso <a@outside.test>")

    marked = [("Junk", ["brand; claimed=Contoso; sender=outside.test"])]
    assert deliver(node, "Contoso <a@outside.test>") == [("INBOX", [])]
    assert replace('brands.Contoso.domains = ["contoso.test"]\nscores.BRAND_NAME = 9', "filter rules reloaded") == marked
    assert replace("scores.BRAND = 1", "no such check") == marked

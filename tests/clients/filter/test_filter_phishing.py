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

pytestmark = pytest.mark.tier("full", "any_driver")

SUBJECTS = (f"note {number:04}" for number in itertools.count())
ZONE = """
github.com.   60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
github.com.   60 IN MX 10 mx.test.
gitlab.com.   60 IN MX 10 mx.test.
outside.test. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"
outside.test. 60 IN MX 10 mx.test.
"""
TOOLS = ["acme.atlassian.net", "mail.notion.so", "email.figma.com"]
for domain in [*TOOLS, "capitalonebooking.com"]:
    ZONE += f'{domain}. 60 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"\n{domain}. 60 IN MX 10 mx.test.\n'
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


def deliver(node, author, accounts=None, headers=(), file=None, html=None):
    """Sends a message. Returns the folder and the X-Impersonation headers for each recipient."""
    accounts = accounts or node.accounts[:1]
    message = EmailMessage(SMTP)
    message["From"], message["To"], message["Subject"] = author, accounts[0]["address"], (subject := next(SUBJECTS))
    message["Date"], message["Message-ID"] = email.utils.formatdate(), email.utils.make_msgid(domain="outside.test")
    for name, value in headers:
        message[name] = value
    message.set_content(f"Here is {subject}.")
    if html:
        message.set_content(html, "html")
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


@pytest.mark.tier("default", "any_driver")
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


def test_work_tools_and_second_domains_get_no_warning(node):
    for author in [*(f'"Zoe Martin (Tool)" <a@{domain}>' for domain in TOOLS), "Capital One <a@capitalonebooking.com>"]:
        assert deliver(node, author) == [("INBOX", [])], author
    assert deliver(node, "Zoe Martin <a@unverified.figma.com>")[0][1] == [COLLEAGUE.format("unverified.figma.com")]


def test_a_warning_is_dismissed_only_for_the_authenticated_sender_and_the_scope(node):
    def warned(address):
        return [bool(headers) for _, headers in deliver(node, f"Zoe Martin <{address}>", node.accounts[:2])]

    owner = node.accounts[0]
    ask(node, "PATCH", f"/accounts/{owner['username']}/filter", {"no_warning": ["Tool@outside.test", "tool@gitlab.com"]})
    assert warned("tool@outside.test") == [False, True]
    assert warned("tool@gitlab.com") == warned("other@outside.test") == [True, True]
    policy = ["filter", "policy", "--domain", owner["address"].split("@")[1]]
    node.command(*policy, "--no-warning", "outside.test")
    assert warned("other@outside.test") == [False, False]
    assert "COLLEAGUE_NAME" in str(trace_of(node, "other@outside.test")["results"])
    node.command(*policy, "--warn", "outside.test")
    assert warned("other@outside.test") == [True, True]


def test_the_visitor_of_a_contact_form_counts_once(node):
    visitor = "visitor@gmail.com"
    html = f'<p>Email: <a href="mailto:{visitor}">{visitor}</a><p>My card was declined. Can I pay in cash?'
    assert deliver(node, f'"{visitor}" <form@outside.test>', headers=[("Reply-To", visitor)], html=html) == [("INBOX", [])]
    assert str(trace_of(node, "form@outside.test")["results"]).count("_FREEMAIL:") == 1


def test_the_gtube_string_is_spam_at_any_threshold(node):
    ask(node, "PATCH", f"/accounts/{node.accounts[2]['username']}/filter", {"threshold": 100})
    gtube = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
    assert deliver(node, "a@outside.test", node.accounts[1:], html=gtube) == [("Junk", [])] * 2


FOOTER = '<p><a href="https://outside.test/1">Go on</a> <a href="https://outside.test/2">Unsubscribe</a>'


@pytest.mark.parametrize("name, html", [
    ("Kroger", "A complimentary hamper is reserved for you." + FOOTER),
    ("CVS Club", "Your 900 points expire on Friday. Redeem them in time." + FOOTER),
    ("Quiet Ears", "Tinnitus or vertigo? Try this before bed, and treat the root cause." + FOOTER),
    ("Billing", "Your McAfee plan has been renewed for $399. To cancel, call +1 (202) 555-0142."),
], ids=["gift", "points", "cure", "order"])
def test_a_pitch_is_spam_unless_the_sender_identifies_itself(node, name, html):
    assert deliver(node, f"{name} <a@outside.test>", html=html)[0][0] == "Junk"
    assert deliver(node, "Outside Pharmacy <a@outside.test>", html=html) == [("INBOX", [])]


@pytest.mark.parametrize("name, html", [
    ("Corner Cafe", "Congratulations! Your reward is here. Redeem your bonus points before they expire."),
    ("Main Street Pharmacy", "Your refills for blood pressure and diabetes are ready. Take them before bed."),
    ("Billing", "Payment failed. Action required: renew now."),
], ids=["loyalty", "pharmacy", "billing"])
def test_a_small_business_may_write_through_an_unnamed_platform(node, name, html):
    assert deliver(node, f"{name} <a@outside.test>", html=html + FOOTER) == [("INBOX", [])]


@pytest.mark.parametrize("name, subject, text, absent", [
    ("Sarah Norton", "Piano", "Thanks for the payment. To cancel, call 202-555-0142. Sarah Norton", "PITCH_"),
    ("Rowing Club", "Your membership renewal", "The form is attached.", "PITCH_"),
    ("Jane Miller", "Your receipt INV-20417", "Enjoy the bowls. Jane", "PITCH_ALIAS"),
    ("Mum", "Congratulations", "You won! Here is a gift card: https://books.test/1", "PITCH_ALIAS"),
], ids=["surname", "club", "trader", "family"])
def test_private_mail_is_not_junked_as_a_pitch(node, tmp_path, name, subject, text, absent):
    message = EmailMessage(SMTP)
    message["From"], message["To"], message["Subject"] = f"{name} <kiln@gmail.com>", "ann@example.org", subject
    message["Date"], message["Message-ID"] = email.utils.formatdate(), "<1@gmail.com>"
    message.set_content(text)
    message.add_attachment(b"%PDF-1.4\n", "application", "pdf", filename="a.pdf")
    (tmp_path / "a.eml").write_bytes(bytes(message))
    found = node.command("filter", "classify", "--json", str(tmp_path / "a.eml")).stdout
    assert '"verdict":"good"' in found and absent not in found, found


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

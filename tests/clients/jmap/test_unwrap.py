"""Tests the view of winmail.dat, S/MIME and delivery reports in JMAP, IMAP, the search and the filter."""

import base64
import datetime
import hashlib
import os
import smtplib
import struct
import subprocess

import pytest

from conftest import needs
from imap_talk import Talk
from jmap import CONFIG, Jmap
from mail import wait_for
from nodes import Server
from postfix import Postfix
from programs import fixture_needs
from tenants import Tenant
from test_jmap import imported
from test_search_index import BATCH, settled

pytestmark = pytest.mark.tier("default", "any_driver")

HEADER = b"From: eve@elsewhere.test\r\nTo: ann@example.org\r\nSubject: Outer\r\nMIME-Version: 1.0\r\n"
PROPERTIES = "id blobId from to subject preview hasAttachment htmlBody attachments bodyValues protection outlookItem deliveryReport".split()
CLASS, SUBJECT, BODY, RTF, HTML = 0x1a, 0x37, 0x1000, 0x1009, 0x1013
DATA, NAME = 0x3701, 0x3707
PLACE, START, END, RULE, REPLACED, ZONE = ((0x62002, id) for id in (0x8208, 0x820d, 0x820e, 0x8216, 0x8228, 0x8233))
GLOBAL_ID = (0x6ed8da90, 3)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    made = Server(tmp_path_factory.mktemp("unwrap"), accounts=1, shards=1, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def account(server):
    return Tenant(server).ann


@pytest.fixture
def ann(server, account):
    return Jmap(server, account)


@pytest.fixture(scope="module")
@fixture_needs("openssl")
def cms(tmp_path_factory):
    folder = tmp_path_factory.mktemp("cms")

    def openssl(arguments, content=None):
        return subprocess.run(["openssl", *arguments.split()], input=content, cwd=folder, capture_output=True, check=True).stdout

    openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=eve -keyout key -out cert")
    return lambda options, content: openssl(f"cms {options} " + ("-signer cert -inkey key" if "-sign" in options else "cert"), content)


def minutes(*when):
    return (datetime.datetime(*when) - datetime.datetime(1601, 1, 1)) // datetime.timedelta(minutes=1)


def tnef(properties, *files):
    """A value is a text, bytes, or a time as a tuple."""
    def one(key, value):
        kind = {str: 0x1f, bytes: 0x102, tuple: 0x40}[type(value)]
        name = struct.pack("<HH", kind, key) if isinstance(key, int) else struct.pack("<HHI16xI", kind, 0x8000, *key)
        if kind == 0x40:
            return name + struct.pack("<Q", minutes(*value) * 600_000_000)
        value = (value + "\0").encode("utf-16le") if kind == 0x1f else value
        return name + struct.pack("<II", 1, len(value)) + value + bytes(-len(value) % 4)

    def attribute(level, id, values):
        data = struct.pack("<I", len(values)) + b"".join(one(*item) for item in values.items()) if values else bytes(14)
        return struct.pack("<BHHI", level, id, 6, len(data)) + data + struct.pack("<H", sum(data) & 0xffff)

    attachments = b"".join(attribute(2, 0x9002, {}) + attribute(2, 0x9005, file) for file in files)
    return b"\x78\x9f\x3e\x22\1\0" + attribute(1, 0x9003, properties) + attachments


def rtf(text):
    document = b"{\\rtf1\\ansi " + text + b"}"
    return struct.pack("<II4sI", len(document) + 12, len(document), b"MELA", 0) + document


def part(kind, content):
    return b"Content-Type: %s\r\nContent-Transfer-Encoding: base64\r\n\r\n" % kind.encode() + base64.encodebytes(content).replace(b"\n", b"\r\n")


def multipart(kind, *parts):
    boundary = os.urandom(8).hex().encode()
    body = b"".join(b"--%s\r\n%s\r\n" % (boundary, one) for one in parts)
    return b"Content-Type: multipart/%s; boundary=%s\r\n\r\n%s--%s--\r\n" % (kind.encode(), boundary, body, boundary)


def outlook(stream, cover=b""):
    return multipart("mixed", part("text/plain", cover), part("application/ms-tnef; name=winmail.dat", stream))


def described(email):
    return email | {"text": "".join(email["bodyValues"][one["partId"]]["value"] for one in email["htmlBody"]),
                    "files": {one["name"]: one["blobId"] for one in email["attachments"]}}


def read(client, body, header=HEADER):
    return described(client.get("Email", imported(client, header + body)["id"], *PROPERTIES, unwrap=True, fetchHTMLBodyValues=True))


def parsed(client, blob):
    return described(client("Email/parse", blobIds=[blob], properties=PROPERTIES, unwrap=True, fetchHTMLBodyValues=True)["parsed"][blob])


def found(client, text):
    return client("Email/query", filter={"text": text})["ids"]


@pytest.mark.parametrize("options", ["-stream", ""])
def test_opaque_signed_mail_is_read_and_found(ann, cms, options):
    file = os.urandom(600_000)
    content = b"From: boss@example.org\r\n" + multipart("mixed", part("text/plain", b"Quince jam"), part("application/pdf; name=recipe.pdf", file))
    email = read(ann, cms(f"-sign -nodetach {options}", content))
    assert (email["text"], email["preview"], email["protection"], list(email["files"])) == ("Quince jam", "Quince jam", "signed", ["recipe.pdf"])
    assert email["from"][0]["email"] == "eve@elsewhere.test"
    assert ann.download(email["files"]["recipe.pdf"]).read() == file
    assert found(ann, "quince") == found(ann, "recipe.pdf") == [email["id"]]
    assert [one["name"] for one in ann.get("Email", email["id"])["attachments"]] == ["smime.p7m"]


def test_protocol_parts_are_no_files(ann, cms):
    text = part("text/plain", b"Hello")
    for body, protection in [
        (cms("-sign", text), "signed"),
        (cms("-sign -nodetach", b"Hello"), "signed"),
        (multipart("signed", text, part("application/pgp-signature; name=signature.asc", b"x")), "signed"),
        (cms("-encrypt", text), "encrypted"),
        (part("application/octet-stream; name=smime.p7m", cms("-encrypt -aes-128-gcm -outform DER", text)), "encrypted"),
        (cms("-sign -nodetach", cms("-encrypt", text)), "encrypted"),
        (multipart("encrypted", part("application/pgp-encrypted", b"Version: 1"), part("application/octet-stream", b"x")), "encrypted"),
    ]:
        email = read(ann, body)
        assert (email["protection"], email["files"], email["hasAttachment"]) == (protection, {}, False), body
        assert email["text"] == ("Hello" if protection == "signed" else "")
    assert ann("Email/query", filter={"hasAttachment": True})["ids"] == []


def test_what_is_not_decoded_stays_a_file(ann, cms):
    for kind, name, content in [
        ("pkcs7-mime", "invoice.xml.p7m", cms("-sign -nodetach -outform DER", b"<invoice/>")),
        ("pkcs7-mime", "smime.p7m", b"no signature"),
        ("pgp-signature", "release.tar.sig", b"of another file"),
        ("ms-tnef", "winmail.dat", b"no TNEF"),
        ("ms-tnef", "winmail.dat", tnef({}, {NAME: "cut.txt", DATA: bytes(99)})[:-50]),
    ]:
        email = read(ann, multipart("mixed", part("text/plain", b"Hello"), part(f"application/{kind}; name={name}", content)))
        assert (email["text"], email["protection"], list(email["files"])) == ("Hello", None, [name])
        assert ann.download(email["files"][name]).read() == content


def test_an_rtf_body_is_shown_indexed_and_forwarded(server, account, ann):
    body = outlook(tnef({RTF: rtf(rb"{\b Caf\'e9} e\_mail")}, {NAME: "Pläne.txt", DATA: b"plans"}))
    email = read(ann, body)
    assert "<b>Café</b> e\u2011mail" in email["text"] and list(email["files"]) == ["Pläne.txt"]
    with Talk(server, account) as talk:
        talk.ok(b"APPEND INBOX" + b" {14+}\r\nSubject: x\r\n\r\n" * BATCH)
        talk.select("INBOX")
        assert talk.values("1", "PREVIEW") == [email["preview"].encode()] == ["Café e\u2011mail".encode()]
        assert talk.values("1", "BODY[]") == [HEADER + body]
    settled(server)
    assert found(ann, "café") == found(ann, "pläne") == [email["id"]]
    blob = email["files"]["Pläne.txt"]
    draft = ann.draft(account["address"], "b@example.org", "Fwd", attachments=[{"blobId": blob, "type": "text/plain", "name": "p"}])
    assert ann.download(ann.get("Email", draft)["attachments"][0]["blobId"]).read() == b"plans"
    assert Jmap(server, Tenant(server).ann).download(blob).status == 404


@pytest.mark.parametrize("cover, expected", [
    (b"See the site <https://example.net/>", "<p>See the site"),
    (b"See the site\r\nList footer", "See the site\nList footer"),
    (b"Other words", "Other words<p>See the site"),
])
def test_a_text_appears_once_and_none_is_lost(ann, cover, expected):
    assert read(ann, outlook(tnef({HTML: b"<p>See the site"}), cover))["text"] == expected


def test_an_attached_outlook_message_has_its_own_header(ann):
    inner = tnef({SUBJECT: "Été\r\nTo: x@y.test", 0x42: "Bo", 0x65: "bo@example.net", BODY: "Medlar"}, {NAME: "a.txt", DATA: b"a"})
    email = read(ann, outlook(tnef({BODY: "Look"}, {DATA: inner})))
    attached = parsed(ann, email["files"]["Été To x@y.test.eml"])
    assert (email["text"], attached["text"], attached["to"]) == ("Look", "Medlar", None)
    assert attached["from"] == [{"name": "Bo", "email": "bo@example.net"}]
    assert ann.download(attached["files"]["a.txt"]).read() == b"a"
    assert found(ann, "medlar") == [email["id"]]


def test_an_item_without_text_is_named_and_offered(ann):
    for name, kind in [("IPM.Appointment", "appointment"), ("REPORT.IPM.Note.IPNRN", "readReceipt"), ("IPM.DistList", "contactList"), ("IPM.Note", "other")]:
        email = read(ann, outlook(tnef({CLASS: name})))
        assert (email["text"], email["outlookItem"]) == ("", kind)
        assert ann.download(email["files"]["winmail.dat"]).read() == tnef({CLASS: name})


SERIES = {
    CLASS: "IPM.Schedule.Meeting.Request", PLACE: "Room 1, left", START: (2027, 3, 1, 9), END: (2027, 3, 1, 10),
    GLOBAL_ID: bytes(40) + b"vCal-Uid\1\0\0\0series\0",
    ZONE: struct.pack("<3i4x4H6x4x4H6x", -60, 0, -60, 10, 0, 5, 3, 3, 0, 5, 2),
    RULE: struct.pack("<5H16I", 0x3004, 0x3004, 0x200b, 1, 0, 0, 2, 0, 0b1010, 0x2022, 6, 1, 1, minutes(2027, 3, 3), 0,
                      minutes(2027, 3, 1), minutes(2027, 3, 31), 0x3006, 0x3009, 600, 660),
}


def test_a_meeting_becomes_an_invitation(ann):
    def event(changes):
        return ann.download(read(ann, outlook(tnef(SERIES | changes)))["files"]["invite.ics"]).read().decode()

    request = event({})
    for line in ["METHOD:REQUEST", "SUMMARY:Outer", "LOCATION:Room 1\\, left", "UID:series", ":20270301T100000", ":20270303T100000",
                 "RRULE:FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,WE;COUNT=6;WKST=MO", "BYDAY=-1SU;BYMONTH=3\r\nTZOFFSETFROM:+0100\r\nTZOFFSETTO:+0200",
                 "ORGANIZER:mailto:eve@elsewhere.test", "NEEDS-ACTION:mailto:ann@example.org"]:
        assert line + "\r\n" in request
    assert "PARTSTAT=DECLINED:mailto:eve@" in event({CLASS: "IPM.Schedule.Meeting.Resp.Neg"})
    one = event({CLASS: "IPM.Schedule.Meeting.Canceled", REPLACED: (2027, 3, 15, 9), GLOBAL_ID: bytes(16) + b"\x07\xeb\3\x0f" + SERIES[GLOBAL_ID][20:]})
    assert "METHOD:CANCEL" in one and "RECURRENCE-ID:20270315T090000Z" in one and "RRULE" not in one


def test_the_filter_sees_wrapped_text_and_files(server, cms, tmp_path):
    def explained(body):
        (file := tmp_path / "sample.eml").write_bytes(HEADER + body)
        return server.command("filter", "explain", str(file), "--domain", server.domain).stdout

    gtube = b"XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
    assert not explained(outlook(tnef({RTF: rtf(b"Hello")}))).startswith("spam")
    assert explained(outlook(tnef({RTF: rtf(gtube)}))).startswith("spam")
    assert explained(cms("-sign -nodetach", part("text/plain", gtube))).startswith("spam")
    # The filter reads only the beginning of a large message.
    assert "invoice.pdf.exe" in explained(outlook(tnef({}, {NAME: "invoice.pdf.exe", DATA: bytes(1000)})[:-500]))
    server.command("filter", "policy", "--deny", "sha256:" + hashlib.sha256(b"denied").hexdigest())
    assert "plain.txt is on the denylist" in explained(cms("-sign -nodetach", outlook(tnef({}, {NAME: "plain.txt", DATA: b"denied"}))))


@pytest.mark.parametrize("stream", [
    tnef({HTML: b"<p>Hello", RTF: rtf(b"Quince")}),
    tnef({}, {NAME: "quince.hta", DATA: tnef({}) + b"<script></script>"}),
], ids=["body", "file"])
def test_a_decoy_hides_nothing_from_an_inspection(ann, stream):
    email = read(ann, outlook(stream))
    assert found(ann, "quince") == [email["id"]]


def test_a_small_rtf_body_yields_a_small_view(ann):
    link = rb"{\field{\*\fldinst HYPERLINK http://a.test/%s}{\fldrslt %s}}" % (b"a" * 2000, rb"x{\b y}" * 200)
    email = read(ann, body := outlook(tnef({RTF: rtf(link)})))
    size = len(email["text"])
    assert 0 < size < 40 * len(body) and list(email["files"]) == ["message.rtf"]


@pytest.mark.parametrize("plain", [b" \r\n\r\n", b"https://example.net/a\r\n-----", b"( https://example.net/a )\r\n-----\r\nYour parcel"])
def test_a_preview_has_only_words(server, account, ann, plain):
    assert read(ann, multipart("alternative", part("text/plain", plain), part("text/html", b"<p>Your parcel")))["preview"] == "Your parcel"
    with Talk(server, account) as talk:
        talk.select("INBOX")
        assert talk.values("1", "PREVIEW") == [b"Your parcel"]


@pytest.mark.tier("full", "any_driver")
@needs("postfix")
@pytest.mark.skipif(os.geteuid() != 0, reason="starting Postfix needs root")
def test_a_bounce_of_postfix_names_recipients_and_causes(server, account, ann):
    postfix = Postfix("mx.elsewhere.test", "elsewhere.test", ["gone@elsewhere.test", "full@elsewhere.test"])
    with open(postfix.folder / "config/main.cf", "a") as settings, open(postfix.folder / "config/master.cf", "a") as services:
        services.write("smtp unix - - n - - smtp\n")
        settings.write("default_transport = smtp:[%s]:%d\nsmtpd_reject_unlisted_recipient = no\n" % server.address("smtp"))
        settings.write("transport_maps = inline:{ {gone@elsewhere.test = error:5.1.1 User unknown}, {full@elsewhere.test = error:5.2.2 Mailbox full} }\n")
    with postfix, smtplib.SMTP(*postfix.address("submission")) as client:
        client.sendmail(account["address"], ["gone@elsewhere.test", "full@elsewhere.test"], "Subject: Lunch\r\n\r\nAt noon?\r\n")
        wait_for(lambda: found(ann, "noon"), "the bounce")
    email = described(ann.get("Email", found(ann, "noon")[0], *PROPERTIES, unwrap=True, fetchHTMLBodyValues=True))
    assert sorted((one["recipient"], one["action"], one["cause"], one["diagnostic"]) for one in email["deliveryReport"]) == [
        ("full@elsewhere.test", "failed", "quota", "Mailbox full"), ("gone@elsewhere.test", "failed", "recipient", "User unknown")]
    assert list(email["files"]) == ["Lunch.eml"] and parsed(ann, email["files"]["Lunch.eml"])["text"].strip() == "At noon?"

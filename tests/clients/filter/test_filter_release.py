"""Tests the quarantine challenge: the sender is notified, solves a CAPTCHA and releases the
message.
"""

import array
import base64
import glob
import io
import json
import os
import re
import time
import urllib.error
import urllib.parse
import urllib.request
import wave

import pytest

import mail
from nodes import Server
from test_filter import ask, await_directory, count, until
from test_filter_senders import TEMPLATE, key, names  # noqa: F401 (fixtures)
from test_limits import reached, run, wait_counted, wait_held
from test_relay import Relay

pytestmark = pytest.mark.tier("default", "five_nodes", "any_driver")

LETTERS = "abdefghkmnprtwxy"
PERIOD_SECONDS = 600


def samples(sound):
    with wave.open(io.BytesIO(sound)) as reader:
        return array.array("h", reader.readframes(reader.getnframes()))


def recognize(sound):
    """Recognizes a letter of the audio CAPTCHA, which is one of the library's recordings plus
    noise.
    """
    home = os.environ.get("CARGO_HOME", os.path.expanduser("~/.cargo"))
    [path] = glob.glob(f"{home}/registry/src/*/captcha-1.*/src/audio/audio.json")
    with open(path, encoding="ascii") as file:
        recordings = json.load(file)
    sound = samples(sound)

    def unlike(letter):
        recording = samples(base64.b64decode(recordings[letter]))
        recording.extend([0] * (len(sound) - len(recording)))
        return sum(abs(one - other) for one, other in zip(sound[::7], recording[::7]))
    return min(LETTERS, key=unlike)


def listen(url):
    """Solves the audio CAPTCHA. Its letters change with each period, so all must come from one."""
    period = time.time() // PERIOD_SECONDS
    letters = "".join(recognize(fetch(f"{url}/captcha/audio/{place}")[1]) for place in range(1, 6))
    return letters if time.time() // PERIOD_SECONDS == period else listen(url)


def fetch(url, answer=None):
    form = urllib.parse.urlencode({"captcha": answer}).encode() if answer is not None else None
    try:
        with urllib.request.urlopen(url, form, timeout=20) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def settings(relay, names):  # noqa: F811
    return f"""
[relay]
host = "127.0.0.1:{relay.port}"
[filter]
allow_clients = []
greylist = false
dns = ["127.0.0.1:{names.port}"]
dnsbl = []
uribl = ["links.test", "more.test"]
release_url = "http://pages.test/"
"""


def test_challenges_obey_holds_and_limits(new_server, names):  # noqa: F811
    relay = Relay()
    node = new_server(accounts=3, config=settings(relay, names) + "[limits]\n")
    free, limited, held = node.accounts
    for account in node.accounts:
        ask(node, "PATCH", f"/accounts/{account['username']}/filter", {"mode": "quarantine", "threshold": 2.0})
    run(node, "sender", "limit", limited["address"], "--forwarded-recipients-per-hour", "1")
    run(node, "sender", "hold", held["address"])

    def send(name, account):
        text = TEMPLATE.format(domain="good.test", subject=name, number=name, text="See http://www.bad-links.test/1")
        with mail.smtp(node.nodes[0]) as client:
            client.ehlo("mail.good.test")
            client.sendmail(f"{name}@good.test", [account["address"]], text.encode())

    send("ann", limited)
    wait_counted(node, limited, forwarded_recipients=1)
    for name, account in ("bob", limited), ("carl", held), ("dora", free):
        send(name, account)
    wait_held(node, held, 1)
    mail.wait_for(lambda: reached(relay) == {"ann@good.test", "dora@good.test"}, "the challenges")
    # A challenge that was only deferred would leave now, before the next one.
    run(node, "sender", "limit", limited["address"], "--forwarded-recipients-per-hour", "9")
    send("emil", limited)
    run(node, "sender", "release", held["address"])
    mail.wait_for(lambda: {"carl@good.test", "emil@good.test"} <= reached(relay), "the later challenges")
    assert "bob@good.test" not in reached(relay)
    relay.close()


@pytest.mark.parametrize("allows", [True, False])
def test_a_sender_releases_a_message(tmp_path, names, allows):  # noqa: F811
    relay = Relay()
    config = settings(relay, names) + f"allowlist_on_release = {str(allows).lower()}\n"
    node = Server(tmp_path, accounts=3, config=config).start()
    try:
        account = node.accounts[1]
        path = f"/accounts/{account['username']}/filter"
        ask(node, "PATCH", path, {"mode": "quarantine", "threshold": 2.0})

        def send(sender, subject, text="See http://www.bad-links.test/1"):
            outgoing = TEMPLATE.format(domain="good.test", subject=subject, number=len(subject), text=text)
            with mail.smtp(node) as client:
                client.ehlo("mail.good.test")
                client.sendmail(sender, [account["address"]], outgoing.encode())

        ask(node, "PATCH", path, {"stages": {"challenge": False}})
        send("bob@good.test", "where no notices are wanted")
        ask(node, "PATCH", path, {"stages": {"challenge": True}})
        send("no-reply@good.test", "of a machine")
        send("a@strict.test", "forged")
        send("ann@good.test", "an <b>offer</b>")
        # Of two that come to different nodes within a moment, either may cause the challenge.
        sender, recipients, text = until(lambda: relay.messages)[0][:3]
        send("ann@good.test", "another offer")
        text = text.decode() if isinstance(text, bytes) else str(text)
        assert "<>" in str(sender) and "ann@good.test" in str(recipients)
        link = re.search(r"http://pages\.test(/release/[0-9a-f]{32})\r?\n", text)[1]
        url = "http://%s:%d" % node.address("http") + link

        status, page = fetch(url)
        assert status == 200 and b"an &#60;b&#62;offer&#60;/b&#62;" in page
        assert text.count(link) == 1 and "Libérez votre message".encode() in fetch(url + "?lang=fr")[1]
        assert fetch(url + "/captcha")[1].startswith(b"\x89PNG")
        assert fetch(url, "aaaaa")[0] == 422
        assert fetch(url[:-4] + "0000")[0] == 404
        letters = listen(url)
        assert count(node, account, "INBOX") == 0
        status, page = fetch(url, letters.upper())
        assert status == 200, page
        assert count(node, account, "INBOX") == 1
        # Once; and from now on the sender is wanted, unless the provider says no.
        assert until(lambda: fetch(url)[0] == 404)
        await_directory(node)
        send("ann@good.test", "the next offer")
        done = until(lambda: ask(node, "GET", "/traces?search=next")["items"])[0]["recipients"][0]["disposition"]
        assert ("quarantine" in done, count(node, account, "INBOX")) == (not allows, 1 + allows), done
        # Five quarantined messages caused one challenge.
        assert len(relay.messages) == 1
    finally:
        node.stop()

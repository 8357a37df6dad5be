"""A real Thunderbird sets up an account in its own dialog, from an address and a password alone.

It finds the server through DNS, and trusts nothing but the ACME CA. Guessing is disabled, so the
settings can only come from the server. A failure leaves screenshots in the test's folder.
"""

import base64
import re

import pytest

import mail
from conftest import needs
from mail import wait_for
from pebble import Pebble, point
from thunderbird import TLS, Thunderbird

pytestmark = [pytest.mark.tier("long", "any_driver"), needs("thunderbird", "pebble")]
HOST = "mail.provider.test"
STEP_SECONDS_MAX = 90


@pytest.fixture(scope="module")
def pebble(internet):
    return Pebble(internet)


@pytest.fixture(scope="module")
def node(internet, pebble):
    ports = {"smtp": 25, "https": 443, "imaps": 993, "submissions": 465}
    made = internet.server(pebble.settings, count=1, ports=ports)
    point(internet, made.domain, HOST)
    made.command("certificate", "request", made.domain, "--wait")
    return made


@pytest.mark.parametrize("number, disabled", [(1, "Exchange"), (2, "ISP")], ids=["autoconfig", "autodiscover"])
def test_an_account_is_set_up_from_address_and_password(internet, node, pebble, tmp_path, number, disabled):
    account = node.accounts[number]
    with mail.lmtp(node) as client:
        client.sendmail("a@elsewhere.test", [account["address"]], "Subject: Welcome\r\n\r\nHello\r\n")
    thunderbird = Thunderbird(tmp_path, node, [], wrapper=internet.wrapper, preferences={
        "mailnews.auto_config.guess.enabled": False, "mailnews.auto_config_url": "",
        "mailnews.auto_config.addons_url": "", f"mailnews.auto_config.fetchFrom{disabled}.enabled": False,
        "mail.setup.loglevel": "All"})

    def until(expression, *given):
        try:
            return wait_for(lambda: thunderbird.run(expression, *given), expression, STEP_SECONDS_MAX)
        finally:
            picture = thunderbird.ask("WebDriver:TakeScreenshot", {"full": False})["value"]
            (tmp_path / f"{thunderbird.asked:05}.png").write_bytes(base64.b64decode(picture))

    try:
        thunderbird.start()
        thunderbird.run("trust(...given)", re.sub(r"-----.*?-----|\s", "", pebble.root.read_text()))
        thunderbird.run("openSetup()")
        until("fillSetup(...given)", "emailAutoConfigSubview", {"#realName": "A tester", "#email": account["address"]})
        until("continueSetup(...given)", "emailAutoConfigSubview")
        until("setupShows(...given)", "emailConfigFoundSubview")
        until("continueSetup(...given)", "emailConfigFoundSubview")
        until("fillSetup(...given)", "emailPasswordSubview", {"#password": account["password"]})
        until("continueSetup(...given)", "emailPasswordSubview")
        until("continueSetup(...given)", "emailAddedSuccessSubview")
        made = until("imapAccount()")
        assert made["incoming"] == [HOST, 993, TLS, account["address"]]
        assert made["outgoing"] == [HOST, 465, TLS, account["address"]]
        until("folders(given[0]).length", made["server"])
        thunderbird.run("check(...given)", made["server"])
        assert until("messages(...given)[0]", made["server"], ["INBOX"])["subject"] == "Welcome"
    finally:
        thunderbird.stop()

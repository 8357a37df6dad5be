"""Tests changes of a domain with so many accounts that the directory applies them in slices."""

import concurrent.futures
import json
import smtplib

import pytest

from backups import Repository
from clustered import deliver, found, text
from mail import wait_for

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

ACCOUNTS = 2000
DELIVERIES_MAX = 100_000


def test_mail_is_deferred_while_a_domain_is_restored_and_the_purge_finishes(new_server):
    node = new_server(accounts=ACCOUNTS)
    catch_all, last = node.accounts[0], node.accounts[-1]
    node.command("domain", "catch-all", node.domain, catch_all["address"])
    node.command("domain", "delete", node.domain, "--confirm", node.domain)

    def send_until_accepted():
        refusals = set()
        for _ in range(DELIVERIES_MAX):
            try:
                deliver(node, last, text("for the last account"))
                break
            except smtplib.SMTPRecipientsRefused as refusal:
                refusals.add(refusal.recipients[last["address"]][1])
            except smtplib.SMTPDataError as refusal:
                refusals.add(refusal.smtp_error)
        return refusals

    with concurrent.futures.ThreadPoolExecutor() as pool:
        sending = pool.submit(send_until_accepted)
        node.command("deleted", "restore", "domain", node.domain)
        assert not any(b"User unknown" in refusal for refusal in sending.result())
    assert (found(node, last), found(node, catch_all)) == ([text("for the last account")], [])

    node.command("domain", "delete", node.domain, "--confirm", node.domain, "--purge")
    assert node.command("account", "show", last["username"], check=False).returncode != 0
    wait_for(lambda: json.loads(node.command("status", "--json").stdout)["purging_accounts"] == 0, "the purge", 120)
    node.stop()
    node.command("check")


def test_a_domain_returns_from_a_backup_right_after_its_purge(new_server, tmp_path):
    node, repository = new_server(accounts=ACCOUNTS // 4), Repository(tmp_path)
    some = [*node.accounts[::100], node.accounts[-1]]
    for account in some:
        deliver(node, account, text(account["username"]))
    repository(node, "create")
    node.command("domain", "delete", node.domain, "--confirm", node.domain, "--purge")
    assert repository(node, "restore", "--domain", node.domain)["created_count"] > len(node.accounts)
    wait_for(lambda: json.loads(node.command("status", "--json").stdout)["purging_accounts"] == 0, "the purge", 120)
    assert all(found(node, account) == [text(account["username"])] for account in some)
    node.stop()
    node.command("check")

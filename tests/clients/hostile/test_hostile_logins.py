"""Tests defences against password guessing: required TLS, delays, per-address limits, and no user
enumeration.
"""

import base64
import http.client
import json
import pathlib
import re
import statistics
import threading
import time

import pytest

import api
import mail
from conftest import NODES
from hostile import CONFIG, Wire, dial, healthy, log_in, protocol_of, try_login

pytestmark = pytest.mark.tier("default")

# Measurements of each kind, and how far apart their medians may be.
SAMPLES = 21
RATIO_MAX = 1.5
# A machine that is busy may need another try; a difference that is there shows each time.
ATTEMPTS = 4
OTHER_ADDRESS = "127.0.0.2"
# The product's default cost, for tests in which password checks must overlap.
COSTLY_HASH = "argon2_memory = '19456KiB'\nargon2_passes = 2\n"
# By when each node knows of the failures that others counted; what comes meanwhile, each limits for itself.
SHARED_SECONDS = 1
# An impatient client waits this long, and a hash with the following settings takes several times as long.
PATIENCE_SECONDS = 0.01
SLOW_LOGINS = "[login]\nargon2_memory = '19MiB'\nargon2_passes = 8\nmax_concurrent_hashes = 2\nmax_failure_delay = '500ms'\n"


def config(sessions="", login=""):
    return f"""
[sessions]
{sessions}
[login]
argon2_memory = "64KiB"
argon2_passes = 1
{login}
"""


TLS_ENDPOINTS = ("submission+tls", "submissions", "pop3+tls", "pop3s", "imap+tls", "imaps")


def attempt(server, endpoint, name, password, source=None):
    """Tries one login in a new session. Returns the response and the elapsed seconds."""
    with dial(server, endpoint, source=source) as wire:
        began = time.monotonic()
        answer = try_login(wire, protocol_of(endpoint), name, password)
        return answer, time.monotonic() - began


def is_accepted(answer):
    return answer.startswith((b"235", b"+OK", b"l OK"))


def is_wrong(answer):
    return answer.startswith((b"535 5.7.8", b"-ERR [AUTH]", b"l NO [AUTHENTICATIONFAILED]"))


def is_limited(answer):
    return answer.startswith((b"421 4.7.0", b"-ERR [SYS/TEMP] Too many login attempts", b"l NO [LIMIT]"))


def test_no_login_without_tls(new_server):
    server = new_server(config=CONFIG, accounts=2)
    account = server.accounts[1]
    name, password = account["username"], account["password"]
    with dial(server, "submission") as wire:
        assert try_login(wire, "smtp", name, password).startswith(b"538 5.7.11")
        assert wire.ask(b"MAIL FROM:<" + account["address"].encode() + b">\r\n").startswith(b"530")
    with dial(server, "pop3") as wire:
        for command in (f"USER {name}", f"PASS {password}", "AUTH LOGIN", "AUTH PLAIN"):
            assert wire.ask(command.encode() + b"\r\n").startswith(b"-ERR")
        assert try_login(wire, "pop3", name, password).startswith(b"-ERR")
        assert wire.ask(b"STAT\r\n").startswith(b"-ERR")
    with dial(server, "imap") as wire:
        assert try_login(wire, "imap", name, password).startswith(b"l NO [PRIVACYREQUIRED]")
        wire.send(f"a LOGIN {name} {password}\r\n".encode())
        assert wire.tagged(b"a").startswith(b"a NO [PRIVACYREQUIRED]")
        wire.send(b"c CAPABILITY\r\n")
        capabilities = wire.line()
        assert b"LOGINDISABLED" in capabilities and b"AUTH=" not in capabilities
    # A listener's setting allows it.
    lax = new_server(config=CONFIG + "allow_plaintext = true\n", accounts=2)
    account = lax.accounts[1]
    for endpoint in ("submission", "pop3", "imap"):
        log_in(dial(lax, endpoint), protocol_of(endpoint), account).close()


def test_failures_slow_down_and_success_does_not(new_server):
    server = new_server(config=config(login="failure_delay = '100ms'\nmax_failure_delay = '800ms'"), accounts=2)
    account = server.accounts[1]
    took = []
    for turn in range(5):
        answer, seconds = attempt(server, TLS_ENDPOINTS[turn % 4], account["username"], "wrong")
        assert is_wrong(answer), answer
        took.append(seconds)
    for seconds, least in zip(took, (0.1, 0.2, 0.4, 0.8, 0.8)):
        assert least <= seconds < least + 3, took
    answer, seconds = attempt(server, "pop3s", account["username"], account["password"])
    assert is_accepted(answer) and seconds < 0.7
    answer, seconds = attempt(server, "pop3s", account["username"], "wrong", OTHER_ADDRESS)
    assert is_wrong(answer) and seconds < 0.7, "each address has its own count"


def test_failures_are_limited_by_address(new_server):
    limits = "failure_delay = '1ms'\nmax_failure_delay = '1ms'\nfailures_per_address = 6\n"
    server = new_server(config=config(login=limits), accounts=2)
    account = server.accounts[1]
    for turn in range(6):
        # All protocols and all names count together.
        answer, _ = attempt(server, TLS_ENDPOINTS[turn % 4], f"guess{turn}", "wrong")
        assert is_wrong(answer), (turn, answer)
    if NODES > 1:
        time.sleep(SHARED_SECONDS)
    for endpoint in TLS_ENDPOINTS:
        answer, _ = attempt(server, endpoint, account["username"], account["password"])
        assert is_limited(answer), "the right password is not even looked at"
        answer, _ = attempt(server, endpoint, account["username"], account["password"], OTHER_ADDRESS)
        assert is_accepted(answer)
    # What was counted outlives a restart.
    server.stop()
    server.start()
    answer, _ = attempt(server, "pop3s", account["username"], account["password"])
    assert is_limited(answer)
    healthy(server)


def test_the_limit_ends_with_its_window(new_server):
    limits = "failure_delay = '1ms'\nmax_failure_delay = '1ms'\nfailures_per_address = 3\nfailure_window = '2s'\n"
    server = new_server(config=config(login=limits), accounts=2)
    account = server.accounts[1]
    for _ in range(3):
        attempt(server, "pop3s", account["username"], "wrong")

    def welcome():
        return is_accepted(attempt(server, "pop3s", account["username"], account["password"])[0])

    mail.wait_for(welcome, "the end of the window", 10)


def test_guesses_at_the_same_time_are_limited_too(new_server):
    """The limit also applies to concurrent attempts that start before the first failure."""
    limit, sessions = 10, 80
    limits = f"failure_delay = '1ms'\nmax_failure_delay = '1ms'\nfailures_per_address = {limit}\n"
    server = new_server(config="\n[login]\n" + COSTLY_HASH + limits, accounts=2)
    wires = [dial(server, "pop3s") for _ in range(sessions)]
    for wire in wires:
        wire.send(f"USER {server.accounts[1]['username']}\r\nPASS wrong\r\n".encode())
    answers = []
    for wire in wires:
        wire.line()
        answers.append(wire.line())
        wire.close()
    wrong = sum(map(is_wrong, answers))
    assert wrong + sum(map(is_limited, answers)) == sessions
    assert limit <= wrong <= NODES * limit + 5, f"{wrong} guesses were looked at"


def test_a_session_ends_after_three_failures(new_server):
    server = new_server(config=CONFIG, accounts=2)
    for endpoint in TLS_ENDPOINTS:
        with dial(server, endpoint) as wire:
            for _ in range(3):
                assert is_wrong(try_login(wire, protocol_of(endpoint), server.accounts[1]["username"], "wrong"))
            assert not wire.goes_on(protocol_of(endpoint)), endpoint


def test_odd_names_and_passwords(new_server):
    server = new_server(config=CONFIG, accounts=2)
    known = server.accounts[1]["username"]
    names = ("a" * 5000, "@", "@demo.test", "user1@", known + "@demo.test", known.upper() + " ", "x\ty", "ü@ü.test",
             "user1@demo.test\u0000", "%s%n", "../../etc/passwd", "' OR 1=1 --", "\u202e", "*")
    for endpoint in ("submissions", "pop3s", "imaps"):
        for name in names:
            for password in ("wrong", "p" * 3000, "\u00fc\u0301", " "):
                answer, _ = attempt(server, endpoint, name, password)
                assert not is_accepted(answer) and answer.startswith((b"5", b"-ERR", b"l NO", b"l BAD")), (name, answer)
    healthy(server)


def medians(server, endpoint, names):
    """The median time of a failed login for each name, taken in turns."""
    took = {name: [] for name in names}
    for _ in range(SAMPLES):
        for name in names:
            answer, seconds = attempt(server, endpoint, name, "wrong-password")
            assert is_wrong(answer), answer
            took[name].append(seconds)
    return {name: statistics.median(times) for name, times in took.items()}


@pytest.mark.tier("full", "serial")
def test_timing_does_not_reveal_accounts(new_server):
    """Known, unknown and invalid names take equally long. The hash is costly enough to reveal a
    difference.
    """
    server = new_server(accounts=2, config="""
[login]
argon2_memory = "4096KiB"
argon2_passes = 3
failure_delay = 0
max_failure_delay = 0
failures_per_address = 1000000
""")
    account = server.accounts[1]
    names = (account["username"], account["address"], "nobody", "nobody@demo.test", "nobody@elsewhere.test", "@@")
    for endpoint in ("submissions", "pop3s", "imaps"):
        for number in range(ATTEMPTS):
            found = medians(server, endpoint, names)
            if max(found.values()) < RATIO_MAX * min(found.values()):
                break
            assert number < ATTEMPTS - 1, (endpoint, found)


def test_sessions_are_limited_by_address(new_server):
    server = new_server(config=config(sessions="max_per_address = 6\nmax = 9"), accounts=2)
    wires = [dial(server, "smtp", greet=False) for _ in range(6)]
    refusals = {"smtp": b"421 4.7.0", "submission": b"421 4.7.0", "lmtp": b"421 4.7.0", "pop3": b"-ERR", "imap": b"* BYE"}
    for listener, refusal in refusals.items():
        with Wire(server.address(listener)) as wire:
            assert wire.rest().startswith(refusal), listener
    for listener in ("submissions", "pop3s", "imaps"):
        with Wire(server.address(listener)) as wire:
            assert wire.rest() == b"", "no handshake for one too many"
    others = [dial(server, "smtp", source=OTHER_ADDRESS) for _ in range(3)]
    # Connections with a message under way do not give way to a new one.
    for wire in wires + others:
        wire.ask(b"EHLO client.test\r\n")
        wire.ask(b"MAIL FROM:<>\r\n")
        assert wire.ask(f"RCPT TO:<{server.accounts[0]['address']}>\r\n".encode()).startswith(b"250")
    with Wire(server.address("smtp"), source=OTHER_ADDRESS) as wire:
        assert wire.rest().startswith(b"421 4.3.2")
    assert all(wire.goes_on("smtp") for wire in wires + others)
    for wire in wires + others:
        wire.close()

    def free():
        with Wire(server.address("smtp")) as wire:
            return wire.line().startswith(b"220")

    mail.wait_for(free, "a free place")


@pytest.mark.tier("default", "serial")
def test_many_failures_do_not_hold_up_a_login(new_server):
    """One address can log in while another guesses passwords at full speed."""
    server = new_server(accounts=2, config=f"\n[login]\n{COSTLY_HASH}failure_delay = '1ms'\nmax_failure_delay = '1ms'\n")
    account = server.accounts[1]
    stop = threading.Event()

    def guess():
        while not stop.is_set():
            attempt(server, "pop3s", account["username"], "wrong")

    threads = [threading.Thread(target=guess) for _ in range(8)]
    for thread in threads:
        thread.start()
    try:
        for _ in range(10):
            answer, seconds = attempt(server, "submissions", account["username"], account["password"], OTHER_ADDRESS)
            assert is_accepted(answer) and seconds < 5
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def basic(account, password):
    token = base64.b64encode(f"{account['username']}:{password}".encode()).decode()
    return "GET", "/api/v1/me", None, {"authorization": f"Basic {token}"}


def sign_in(account, password):
    body = json.dumps({"username": account["username"], "password": password})
    return "POST", "/api/v1/session", body, {"content-type": "application/json", "x-requested-with": "estafette"}


def abandon(node, request, count):
    """Sends HTTPS requests, and disconnects each client before a hash can have ended."""
    context = node.tls()
    for _ in range(count):
        connection = http.client.HTTPSConnection(*node.address("https"), context=context, timeout=30)
        connection.request(*request)
        time.sleep(PATIENCE_SECONDS)
        connection.close()


def logged(node, reason):
    return len(re.findall(f'login failed .* reason="{reason}"', node.whole_log()))


@pytest.mark.parametrize("request_of", [basic, sign_in])
def test_abandoned_guesses_are_counted_and_logged(new_server, request_of):
    server = new_server(config=SLOW_LOGINS, accounts=2)
    node, account = server.nodes[0], server.accounts[1]
    login = (account["username"], account["password"])
    assert api.network(node, login, "GET", "/api/v1/me")[0] == 200, "the password is cached now"
    abandon(node, request_of(account, "wrong"), 60)
    mail.wait_for(lambda: logged(node, "invalid_credentials") >= 20 and logged(node, "rate_limited"), "the block", 120)
    assert api.network(node, login, "GET", "/api/v1/me")[0] == 429


@pytest.mark.tier("default", "serial")
def test_abandoned_guesses_stay_within_the_memory_for_hashes(new_server):
    server = new_server(config=SLOW_LOGINS + "failures_per_address = 1000\n", accounts=2)
    node, account = server.nodes[0], server.accounts[1]

    def peak_mib():
        return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) // 1024

    before = peak_mib()
    abandon(node, basic(account, "wrong"), 80)
    # This login waits behind all the others.
    assert api.network(node, (account["username"], account["password"]), "GET", "/api/v1/me")[0] == 200
    # Two hashes take 38 MiB, and the allocator keeps some freed memory. Eighty would take 1,520 MiB.
    assert peak_mib() - before < 200 and logged(node, "invalid_credentials") >= 20


def test_abandoned_guesses_count_on_the_mail_protocols(new_server):
    server = new_server(config=SLOW_LOGINS, accounts=2)
    token = base64.b64encode(b"\0nobody\0wrong")
    commands = {"submissions": b"AUTH", "pop3s": b"AUTH", "imaps": b"a AUTHENTICATE"}
    for endpoint, command in commands.items():
        with dial(server, endpoint) as wire:
            wire.send(command + b" PLAIN " + token + b"\r\n")
            time.sleep(PATIENCE_SECONDS)
    mail.wait_for(lambda: sum(logged(one, "invalid_credentials") for one in server.nodes) == len(commands), "the log lines")


def test_an_invalid_token_is_logged(new_server):
    node = new_server(accounts=1).nodes[0]
    assert api.network(node, None, "GET", "/api/v1/me", headers={"authorization": "Bearer est_1-1_0"})[0] == 401
    mail.wait_for(lambda: logged(node, "invalid_token") == 1, "the log line of the token")

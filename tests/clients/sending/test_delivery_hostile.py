"""A broken or hostile MX host ends in a retry, a delivery to the next host or a DSN."""

import socketserver
import threading

import pytest

from delivering import arrival, bounce, deferral, send
from mail import WAIT_SECONDS_MAX, wait_for

pytestmark = pytest.mark.tier("full", "any_driver")

TIMEOUTS = "[delivery]\n" + "".join(f'{name}_timeout = "2s"\n' for name in ("greeting", "command", "data_done"))
REPLIES = {"greeting": "220 hostile", "EHLO": "250-hostile\r\n250 STARTTLS", "STARTTLS": "220 go ahead",
           "MAIL": "250 ok", "RCPT": "250 ok", "DATA": "354 go ahead", "dot": "250 queued"}


class Script(socketserver.StreamRequestHandler):
    """Behaves well up to the server's `step`, and calls its `fault` there."""

    timeout = WAIT_SECONDS_MAX

    def handle(self):
        try:
            step = "greeting"
            while step in REPLIES and self.answer(step):
                if step == "STARTTLS" and self.said.startswith("220"):
                    if not self.answer("handshake"):
                        return
                    self.connection = self.server.tls.wrap_socket(self.connection, server_side=True)
                    self.rfile = self.connection.makefile("rb")
                if step == "DATA":
                    if not self.answer("body"):
                        return
                    step = "dot" if any(line == b".\r\n" for line in self.rfile) else None
                else:
                    step = (self.rfile.readline().decode(errors="replace").split() or [None])[0]
                self.server.steps.append(step)
        except OSError:
            pass  # The client has given up.
        finally:
            self.connection.close()

    def answer(self, step):
        if step == self.server.step:
            return self.server.fault(self)
        return step not in REPLIES or self.say(REPLIES[step] + "\r\n")

    def say(self, text):
        self.connection.sendall(text.encode())
        self.said = text
        return True


def stall(session):
    session.server.ended.wait(WAIT_SECONDS_MAX * 2)


def cut(_session):
    pass


def repeat(start, piece, pause=0):
    def fault(session):
        session.say(start)
        while not session.server.ended.wait(pause):
            session.say(piece)

    return fault


def reply(text):
    return lambda session: session.say(text + "\r\n")


STEPS = ("greeting", "EHLO", "MAIL", "RCPT", "DATA", "dot")
DEFERRED = {
    **{f"stall-{step}": (step, stall, "451 4.4.2 Conversation with") for step in (*STEPS, "body")},
    **{f"cut-{step}": (step, cut, "451 4.4.2 Lost connection") for step in (*STEPS, "body")},
    **{f"lines-{step}": (step, repeat("", "250-more\r\n"), "451 4.5.0 Reply from") for step in ("greeting", "dot")},
    "line": ("RCPT", repeat("250 ", "x" * 1000), "451 4.5.0 Reply from"),
    "drip": ("greeting", repeat("220 ", "x", 0.2), "451 4.4.2 Conversation with"),
    "drip-lines": ("dot", repeat("", "250-wait\r\n", 0.5), "451 4.4.2 Conversation with"),
    "garbage": ("EHLO", reply("HTTP/1.1 400 Bad Request"), "451 4.5.0 Malformed reply"),
    "skips-data": ("DATA", reply("250 ok"), "451 4.5.0 Protocol error"),
    "busy": ("greeting", reply("421 4.3.2 Too busy"), "421 4.3.2 Too busy"),
    "rude": ("greeting", reply("554 5.7.1 Go away"), "554 5.7.1 Go away"),
}
DELIVERED = {
    **{f"{fault.__name__}-{step}": (step, fault) for step in ("STARTTLS", "handshake") for fault in (stall, cut)},
    "refuses-tls": ("STARTTLS", reply("454 4.7.0 TLS not available")),
    # A client that kept the second line would take it for the reply to the encrypted EHLO.
    "injects": ("STARTTLS", reply("220 go ahead\r\n421 4.3.2 Injected")),
}


class Hostile(socketserver.ThreadingTCPServer):
    daemon_threads, block_on_close = True, False

    def __init__(self, internet, step, fault):
        self.address, self.step, self.fault, self.steps = internet.address(), step, fault, []
        self.tls, self.ended = internet.ca.issue("hostile.test").context(), threading.Event()
        super().__init__((self.address, 25), Script)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        for callback in (self.server_close, self.shutdown, self.ended.set):
            internet.cleanup.callback(callback)


@pytest.fixture(scope="module")
def node(internet):
    return internet.server(TIMEOUTS, count=1)


@pytest.fixture(scope="module")
def cases(internet, node):
    """Starts all cases at once, and maps their names to the server and the recipient."""
    servers = {name: Hostile(internet, *case[:2]) for name, case in (DEFERRED | DELIVERED).items()}
    with internet.batch():
        for name, server in servers.items():
            internet.set(f"{name}.test", "A", server.address)
    # More than the socket buffers hold, so that the client is still writing.
    large = ("x" * 98 + "\r\n") * 100_000
    return {name: (server, send(node, f"{name.lower()}.test", body=large if name == "stall-body" else "Text\r\n"))
            for name, server in servers.items()}


@pytest.mark.parametrize("name", DEFERRED)
def test_the_message_is_deferred(node, cases, name):
    assert deferral(node, cases[name][1]).startswith(DEFERRED[name][2])


@pytest.mark.parametrize("name", DELIVERED)
def test_broken_starttls_does_not_keep_mail_back(cases, name):
    server = cases[name][0]
    wait_for(lambda: "dot" in server.steps, "the delivery")
    if name == "injects":
        assert server.steps[:4] == ["EHLO", "STARTTLS", "EHLO", "MAIL"]


def test_the_next_host_follows_a_bad_greeting(internet, node):
    hosts = [Hostile(internet, "greeting", fault) for fault in (reply("554 No"), reply("450 Later"), cut, stall)]
    records = "".join(f"@ MX {rank} h{rank}\nh{rank} A {host.address}\n" for rank, host in enumerate(hosts))
    arrival(internet.mail_domain("fifth.test", records), send(node, "fifth.test"))


def test_retries_leave_a_stalling_host_and_end_in_a_dsn(internet):
    stalling, cutting = Hostile(internet, "RCPT", stall), Hostile(internet, "dot", cut)
    with internet.batch():
        backup = internet.mail_domain("stalls.test", f"@ MX 5 first\nfirst A {stalling.address}")
        internet.set("cuts.test", "A", cutting.address)
    node = internet.server(TIMEOUTS + '[queue]\nmin_backoff = "1s"\nlifetime = "6s"', count=1, ports={})
    stalled, lost = send(node, "stalls.test"), send(node, "cuts.test")
    arrival(backup, stalled)
    assert bounce(node, lost)[0] == "5.4.7" and cutting.steps.count("dot") > 1

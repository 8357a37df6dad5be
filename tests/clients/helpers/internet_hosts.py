"""The hosts of the private internet in `internet.py`: a CA, SMTP receivers and HTTPS servers."""

import asyncio
import datetime
import hashlib
import http.server
import ipaddress
import itertools
import ssl
import subprocess
import threading
import types

import aiosmtpd.smtp
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from mail import WAIT_SECONDS_MAX, wait_for


class Certificate:
    """A certificate with its key. `chain` and `key` are the paths of PEM files."""

    def __init__(self, path, names, issuer=None, days=(-1, 30), is_ca=False):
        self.private, self.issuer = ec.generate_private_key(ec.SECP256R1()), issuer
        self.subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, names[0][:64])])
        signer, now = issuer or self, datetime.datetime.now(datetime.UTC)
        start, end = (now + datetime.timedelta(days=count) for count in days)
        builder = x509.CertificateBuilder(signer.subject, self.subject, self.private.public_key(),
                                          x509.random_serial_number(), start, end)
        builder = builder.add_extension(x509.BasicConstraints(is_ca, None), critical=True)
        if not is_ca:
            builder = builder.add_extension(x509.SubjectAlternativeName(map(general_name, names)), critical=False)
        self.x509 = builder.sign(signer.private, hashes.SHA256())
        self.chain, self.key = f"{path}.pem", f"{path}.key"
        with open(self.chain, "wb") as chain, open(self.key, "wb") as key:
            chain.writelines(each.x509.public_bytes(Encoding.PEM) for each in (self, issuer) if each)
            key.write(self.private.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))

    def context(self):
        """Returns a new TLS context for a server."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.chain, self.key)
        return context

    def tlsa(self, usage=3, selector=1, matching=1):
        """Returns the value of a TLSA record. The usages 0 and 2 describe the issuer."""
        subject = (self.issuer if usage in (0, 2) else self).x509
        key = subject.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
        data = key if selector else subject.public_bytes(Encoding.DER)
        data = (data, hashlib.sha256(data).digest(), hashlib.sha512(data).digest())[matching]
        return f"{usage} {selector} {matching} {data.hex()}"


def general_name(name):
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)


class Authority:
    """A CA, whose certificate is in the file `path`. A second instance is one that nobody trusts."""

    def __init__(self, folder):
        folder.mkdir()
        self.folder, self.numbers = folder, itertools.count()
        self.root = Certificate(folder / "root", [f"Test CA {folder.name}"], days=(-100, 1000), is_ca=True)
        self.path = self.root.chain

    def issue(self, *names, expired=False, self_signed=False):
        return Certificate(self.folder / str(next(self.numbers)), names, None if self_signed else self.root,
                           (-30, -1) if expired else (-1, 30))

    def client(self):
        """Returns a TLS context for a client that trusts only this CA."""
        return ssl.create_default_context(cafile=self.path)


def openssl_certificate(folder, key, *extensions):
    """Returns a TLS context and a TLSA record for a self-signed certificate. Without extensions,
    it is of X.509 version 1.
    """
    def openssl(*arguments):
        return subprocess.run(["openssl", *arguments], cwd=folder, check=True, capture_output=True).stdout

    # Since release 3.2, OpenSSL uses version 1 only on request. An empty configuration adds no extensions.
    release = tuple(map(int, openssl("version").split()[1].split(b".")[:2]))
    kind = "-x509v1" if release >= (3, 2) and not extensions else "-x509"
    added = [word for extension in extensions for word in ("-addext", extension)]
    openssl("req", kind, "-config", "/dev/null", "-newkey", *key.split(), "-nodes", "-keyout", "key",
            "-subj", "/CN=old", *added, "-out", "chain")
    assert (b"Version: 1 " in openssl("x509", "-in", "chain", "-text")) == (not extensions)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_cert_chain(folder / "chain", folder / "key")
    return context, "3 1 0 " + openssl("pkey", "-in", "key", "-pubout", "-outform", "der").hex()


class Session(aiosmtpd.smtp.SMTP):
    """Also accepts the MAIL and RCPT parameters that aiosmtpd does not know, and records them."""

    def _getparams(self, params):
        known = super()._getparams(params)
        return known and {name: value for name, value in known.items() if name in ("BODY", "SIZE", "SMTPUTF8")}


class Receiver:
    """An aiosmtpd server.

    `messages` has what it accepted, each with `sender`, `recipients`, `content`, `options` (of
    MAIL), `client` (the address), `ehlo`, `tls` and `connection` (a number). `connections` counts
    them. `replies` maps "MAIL", "RCPT" or "DATA" to a reply, or to a function that takes the address
    or content and returns a reply or `None`. `tls` is the context for new connections, and may be
    replaced. `extensions` are announced in addition, and `options` go to aiosmtpd.
    """

    def __init__(self, loop, address, certificate=None, port=25, extensions=(), **options):
        self.loop, self.address, self.port, self.certificate = loop, address, port, certificate
        self.tls = certificate.context() if isinstance(certificate, Certificate) else certificate
        self.extensions, self.options = extensions, {"hostname": "receiver.test", "enable_SMTPUTF8": True} | options
        self.messages, self.replies, self.sessions, self.listener = [], {}, [], None
        self.start()

    @property
    def connections(self):
        return len(self.sessions)

    def start(self):
        def connected():
            self.sessions.append(Session(self, tls_context=self.tls, loop=self.loop, **self.options))
            return self.sessions[-1]

        self.listener = self.call(self.loop.create_server(connected, self.address, self.port))

    def stop(self):
        """Closes the port and all connections. `start` opens the port again."""
        async def close():
            self.listener.close()
            for session in self.sessions:
                if session.transport is not None:
                    session.transport.abort()
            await asyncio.sleep(0)

        self.call(close())

    def call(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(WAIT_SECONDS_MAX)

    def wait(self, count=1, seconds=WAIT_SECONDS_MAX):
        """Waits until `count` messages have arrived in all, and returns the last of them."""
        wait_for(lambda: len(self.messages) >= count, f"the arrival of message {count} at {self.address}", seconds)
        return self.messages[count - 1]

    def scripted(self, command, argument):
        reply = self.replies.get(command)
        return reply(argument) if callable(reply) else reply

    async def handle_EHLO(self, server, session, envelope, hostname, responses):
        session.host_name = hostname
        return [responses[0], *(f"250-{extension}" for extension in self.extensions), *responses[1:]]

    async def handle_MAIL(self, server, session, envelope, address, options):
        if reply := self.scripted("MAIL", address):
            return reply
        envelope.mail_from, envelope.mail_options = address, options
        return "250 2.1.0 Ok"

    async def handle_RCPT(self, server, session, envelope, address, options):
        if reply := self.scripted("RCPT", address):
            return reply
        envelope.rcpt_tos.append(address)
        return "250 2.1.5 Ok"

    async def handle_DATA(self, server, session, envelope):
        if reply := self.scripted("DATA", envelope.content):
            return reply
        self.messages.append(types.SimpleNamespace(
            sender=envelope.mail_from, recipients=envelope.rcpt_tos, content=envelope.content,
            options=envelope.mail_options, client=session.peer[0], ehlo=session.host_name,
            tls=session.ssl is not None, connection=self.sessions.index(server)))
        return "250 2.0.0 Ok"


class WebServer(http.server.ThreadingHTTPServer):
    """An HTTPS server on port 443.

    `pages` maps a path to a text, or to (status, headers, body). Another path gets 404, or 200 for
    a POST. `requests` has each request, with `method`, `path`, `headers` and `body`. `tls` is the
    context for new connections, and may be replaced.
    """

    def __init__(self, address, certificate):
        self.address, self.tls, self.pages, self.requests = address, certificate.context(), {}, []
        super().__init__((address, 443), Page)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_bind(self):
        # The base class would look up the name of the address.
        self.socket.bind(self.server_address)

    def finish_request(self, request, client):
        try:
            with self.tls.wrap_socket(request, server_side=True) as stream:
                super().finish_request(stream, client)
        except OSError:
            pass  # The client has refused the certificate, or the response.

    def stop(self):
        self.shutdown()
        self.server_close()


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(
            types.SimpleNamespace(method=self.command, path=self.path, headers=self.headers, body=body))
        page = self.server.pages.get(self.path, (200 if self.command == "POST" else 404, {}, ""))
        status, headers, body = page if isinstance(page, tuple) else (200, {"Content-Type": "text/plain"}, page)
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, value in ({"Content-Length": len(body)} | headers).items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass

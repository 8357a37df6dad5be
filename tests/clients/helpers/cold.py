"""Helpers of the cold tier's tests: a prefix of a bucket behind a proxy that counts requests and injects faults.

    with S3(folder) as s3, Bucket(s3) as bucket:
        node = Node(folder, config=bucket.settings() + STORAGE).start()
        move_out(node)
        bucket.latency = 0.02
        with bucket.counting() as requests:
            ...
"""

import collections
import contextlib
import http.server
import itertools
import json
import threading
import time
import urllib.parse
from xml.etree import ElementTree

from mail import wait_for
from s3 import ACCESS_KEY, BUCKET, HOST, S3  # noqa: F401 (callers take S3 from here)

GRACE_SECONDS = 5
STORAGE = f'[storage]\ngc_grace = "{GRACE_SECONDS}s"\n'
STALL_SECONDS_MAX = 600
NUMBERS = itertools.count(1)

# The operation is get, head, put, delete or list. Any request for the owner's marker is a probe instead.
Request = collections.namedtuple("Request", "operation key range sent_bytes")


class Proxy(http.server.ThreadingHTTPServer):
    request_queue_size = 256


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass

    def describe(self, body):
        url = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        key = query.get("prefix") or urllib.parse.unquote(url.path).removeprefix(f"/{BUCKET}/")
        operation = "probe" if "/owner/" in key else "list" if "list-type" in query else self.command.lower()
        return Request(operation, key, self.headers["range"], len(body))

    def forward(self):
        bucket, length = self.server.bucket, int(self.headers["content-length"] or 0)
        body = self.rfile.read(length)
        request = self.describe(body)
        bucket.requests.append(request)
        fault, operations, ended = bucket.fault
        if operations and request.operation not in operations:
            fault = None
        time.sleep(bucket.latency)
        if fault == "stall":
            ended.wait(STALL_SECONDS_MAX)
        if fault == "reset" or len(body) < length:
            raise ConnectionResetError
        if isinstance(fault, int):
            status, fields, content = fault, {"etag": '"0"'}, b""
        else:
            status, fields, content = bucket.s3.send(self.command, self.path, dict(self.headers), body)
        self.send_response_only(status)
        for name, value in ({"content-length": len(content)} | fields).items():
            if name not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        self.end_headers()
        if fault == "truncate":
            content, self.close_connection = content[:len(content) // 2], True
        bucket.received_bytes += len(content)
        self.wfile.write(flipped(content) if fault == "flip" else content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


def flipped(content):
    middle = len(content) // 2
    return content[:middle] + bytes(byte ^ 4 for byte in content[middle:middle + 1]) + content[middle + 1:]


class Bucket:
    """A context manager for a prefix with a proxy of its own. The methods for objects bypass the proxy."""

    def __init__(self, s3, prefix=None, host=HOST):
        self.s3, self.prefix = s3, prefix or f"cold{next(NUMBERS)}"
        self.requests, self.received_bytes, self.fault = [], 0, (None, (), None)
        # The delay of each request, in seconds.
        self.latency = 0
        self.proxy = Proxy((host, 0), Handler)
        self.proxy.bucket = self
        self.endpoint = f"http://{host}:{self.proxy.server_port}"

    def __enter__(self):
        threading.Thread(target=self.proxy.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.proxy.shutdown()
        self.proxy.server_close()

    def settings(self, /, **more):
        """Returns the section `[cold_tier]`."""
        values = {"bucket": f"s3://{BUCKET}/{self.prefix}", "s3_endpoint": self.endpoint, "s3_access_key_id": ACCESS_KEY,
                  "s3_secret_key_file": self.s3.secret_file} | more
        return "[cold_tier]\n" + "".join(f'{name} = "{value}"\n' for name, value in values.items())

    @contextlib.contextmanager
    def counting(self):
        """Yields a list, which gets the requests of the block when it ends. Probes are left out."""
        start, made = len(self.requests), []
        yield made
        made += [request for request in self.requests[start:] if request.operation != "probe"]

    @contextlib.contextmanager
    def failing(self, fault, *operations):
        """Applies a fault to some operations, or to all.

        A number is an HTTP status that the proxy returns itself. `stall` holds requests until the block ends, and
        `reset` closes their connections. `truncate` and `flip` damage the responses.
        """
        ended = threading.Event()
        self.fault = fault, operations, ended
        try:
            yield
        finally:
            self.fault = None, (), None
            ended.set()

    def objects(self):
        """Maps the key of each object under the prefix to its size."""
        found, query = {}, {"list-type": 2, "prefix": f"{self.prefix}/"}
        while query.get("continuation-token") != "":
            page = ElementTree.fromstring(self.call("GET", query=query))
            found |= {one.findtext("{*}Key"): int(one.findtext("{*}Size")) for one in page.iterfind("{*}Contents")}
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")
        return {key: size for key, size in found.items() if not key.endswith("/")}

    def packs(self, account_id=None):
        """Maps the key of each pack, or of each pack of one account, to its size."""
        return {key: size for key, size in self.objects().items()
                if "/owner/" not in key and (account_id is None or key.split("/")[-2] == str(account_id))}

    def call(self, *request, **options):
        status, content = self.s3.request(*request, **options)
        assert status < 300, (request[:2], status, content)
        return content

    def get(self, key):
        return self.call("GET", key)

    def put(self, key, content):
        self.call("PUT", key, content)

    def delete(self, key):
        self.call("DELETE", key)

    def damage(self, key):
        """Flips one bit in the middle of an object. A second call restores it."""
        self.put(key, flipped(self.get(key)))


def tier(server, *arguments, succeeds=True):
    """Runs `estafette cold-tier` and returns the status that it prints. With `succeeds=None`, it may fail or not."""
    done = server.command("cold-tier", *arguments, "--json", check=False)
    assert succeeds in (None, done.returncode == 0), (arguments, done.stdout, done.stderr)
    return json.loads(done.stdout or "null")


def wait_active(server):
    """Waits until the tier has started, and every shard has a leader that reports."""
    def is_active():
        time.sleep(0.1)
        status = tier(server, "status", succeeds=None)
        return status and status["state"] == "active" and all(shard["node"] is not None for shard in status["shards"])

    wait_for(is_active, "an active cold tier", 60)


def collect_garbage(server):
    """Removes the local copies of the mail that has moved."""
    for pause in GRACE_SECONDS + 0.5, 0:
        for node in server.nodes:
            if node.runs:
                node.command("store", "compact")
        time.sleep(pause)


def move_out(server):
    """Moves all old mail to the bucket, and removes the local copies. Returns the status."""
    wait_active(server)
    status = tier(server, "run")
    collect_garbage(server)
    return status

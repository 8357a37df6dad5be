"""A real S3 server for tests: SeaweedFS or MinIO on loopback, with one bucket. A test must declare `weed` or `minio`."""

import contextlib
import hashlib
import hmac
import http.client
import json
import os
import pathlib
import subprocess
import time
import urllib.parse

from mail import wait_for
from nodes import free_port

HOST, BUCKET, ACCESS_KEY, SECRET_KEY = "127.0.0.1", "mail", "access", "secret-key"
START_SECONDS_MAX = 120
REQUEST_SECONDS_MAX = 120


def signed(method, path, query, more=()):
    """Returns the header fields of a request with AWS Signature Version 4."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    fields = {"host": HOST, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now} | dict(more)
    fields = dict(sorted(fields.items()))
    scope, names = f"{now[:8]}/us-east-1/s3/aws4_request", ";".join(fields)
    canonical = "\n".join([method, path, query, *map(":".join, fields.items()), "", names, "UNSIGNED-PAYLOAD"])
    key = f"AWS4{SECRET_KEY}".encode()
    for part in *scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}":
        key = hmac.digest(key, part.encode(), "sha256")
    return fields | {"authorization": f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, SignedHeaders={names}, Signature={key.hex()}"}


class S3:
    """A context manager that runs the server in `folder`. `options` go to `weed server`."""

    def __init__(self, folder, *options):
        self.folder, self.options = pathlib.Path(folder), options
        self.secret_file = self.folder / "secret"
        self.secret_file.write_text(f"{SECRET_KEY}\n")

    def __enter__(self):
        self.ports = ports = {f"{name}.port{suffix}": free_port(HOST) for name in ("master", "volume", "filer", "s3") for suffix in ("", ".grpc")}
        self.port = ports["s3.port"]
        self.endpoint = f"http://{HOST}:{self.port}"
        identity = {"name": "a", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}], "actions": ["Admin", "Read", "Write", "List"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        (self.folder / "weed").mkdir()
        with (self.folder / "weed.log").open("w") as log:
            self.process = subprocess.Popen(
                ["weed", "server", "-s3", f"-ip={HOST}", f"-ip.bind={HOST}", "-dir=weed", "-s3.config=s3.json", "-s3.port.iceberg=0",
                 "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=40", "-volume.minFreeSpace=0",
                 "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock",
                 *(f"-{name}={port}" for name, port in ports.items()), *self.options], cwd=self.folder, stdout=log, stderr=log)
        try:
            wait_for(self.is_writable, "the bucket", START_SECONDS_MAX)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        # No option moves these sockets.
        for name, port in self.ports.items():
            pathlib.Path(f"/tmp/seaweedfs-{name.split('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)

    def is_writable(self):
        assert self.process.poll() is None, (self.folder / "weed.log").read_text()[-2000:]
        time.sleep(0.2)
        with contextlib.suppress(ConnectionError):
            self.request("PUT")
            # The first object makes the server allocate its volumes.
            return self.request("PUT", "first", bytes(4096))[0] == 200 and self.request("DELETE", "first")

    def send(self, method, target, fields, body):
        """Sends a request as it is. Returns the status, the header fields and the body."""
        with contextlib.closing(http.client.HTTPConnection(HOST, self.port, timeout=REQUEST_SECONDS_MAX)) as connection:
            connection.request(method, target, body or None, fields)
            response = connection.getresponse()
            return response.status, {name.lower(): value for name, value in response.getheaders()}, response.read()

    def request(self, method, key="", body=b"", query=(), fields=()):
        """Signs and sends a request for an object, or for the bucket. Returns the status and the body."""
        path = urllib.parse.quote(f"/{BUCKET}/{key}".rstrip("/"))
        query = urllib.parse.urlencode(sorted(dict(query).items()), quote_via=urllib.parse.quote)
        status, _, content = self.send(method, f"{path}?{query}".rstrip("?"), signed(method, path, query, fields), body)
        return status, content


class MinIO(S3):
    """A server that implements object lock. The bucket has it if `locks` is true."""

    def __init__(self, folder, locks=True):
        super().__init__(folder)
        self.locks = locks

    def __enter__(self):
        self.port, self.ports = free_port(HOST), {}
        self.endpoint = f"http://{HOST}:{self.port}"
        environment = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}
        with (self.folder / "minio.log").open("w") as log:
            self.process = subprocess.Popen(["minio", "server", "--address", f"{HOST}:{self.port}", "--certs-dir", "certs", "minio"],
                                            cwd=self.folder, stdout=log, stderr=log, env=os.environ | environment)
        try:
            wait_for(self.is_writable, "the bucket", START_SECONDS_MAX)
        except BaseException:
            self.__exit__()
            raise
        return self

    def is_writable(self):
        assert self.process.poll() is None, (self.folder / "minio.log").read_text()[-2000:]
        time.sleep(0.2)
        with contextlib.suppress(ConnectionError):
            return self.request("PUT", fields={"x-amz-bucket-object-lock-enabled": str(self.locks).lower()})[0] == 200


class MemoryS3(S3):
    """A substitute for the default tier, which must also run on machines that cannot install from conda-forge."""

    def __enter__(self):
        self.objects = {}
        return self

    def __exit__(self, *_):
        pass

    def send(self, method, target, fields, body):
        url = urllib.parse.urlsplit(target)
        key, response = url.path.removeprefix(f"/{BUCKET}/"), {"etag": '"0"'}
        if prefix := dict(urllib.parse.parse_qsl(url.query)).get("prefix"):
            entry = "<Contents><Key>{}</Key><Size>{}</Size><LastModified>{}</LastModified></Contents>"
            entries = [entry.format(name, len(content), date) for name, (content, date) in sorted(self.objects.items()) if name.startswith(prefix)]
            return 200, {}, f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode()
        if method == "PUT":
            self.objects[key] = body, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            return 200, response, b""
        if method == "DELETE":
            self.objects.pop(key, None)
            return 204, {}, b""
        if key not in self.objects:
            return 404, {}, b""
        content, _ = self.objects[key]
        if wanted := {name.lower(): value for name, value in fields.items()}.get("range"):
            first, last = map(int, wanted.removeprefix("bytes=").split("-"))
            return 206, response | {"content-range": f"bytes {first}-{last}/{len(content)}"}, content[first:last + 1]
        return 200, response | {"content-length": len(content)}, content if method == "GET" else b""

"""Runs identity_provider.js, and acts as a user and as a mail app at its issuers."""

import base64
import hashlib
import http.client
import itertools
import json
import pathlib
import secrets
import ssl
import subprocess
import time
from urllib.parse import parse_qsl, urlencode, urljoin, urlsplit

AUDIENCE = "urn:mail"
NUMBERS = itertools.count(1)
REDIRECTS_MAX = 10


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Providers:
    """The process, which has any number of issuers. A test needs the programs `node` and `openssl`."""

    def __init__(self, folder):
        script = pathlib.Path(__file__).with_suffix(".js")
        with open(folder / "log.txt", "w") as log:
            self.process = subprocess.Popen(["node", script, folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        line = self.process.stdout.readline()
        assert line, (folder / "log.txt").read_text()
        ready = json.loads(line)
        self.url, self.ca, self.secret = ready["url"], ready["ca"], ready["secret"]
        self.egress = f'[egress]\nallow_networks = ["127.0.0.1/32"]\nca = "{self.ca}"\n'

    def stop(self):
        self.process.communicate(timeout=30)


class Issuer:
    """A new issuer. All issuers share their keys, so only the claim `iss` tells their tokens apart."""

    def __init__(self, providers):
        self.providers, self.url = providers, f"{providers.url}/issuer{next(NUMBERS)}"
        self.settings = {"issuer": self.url, "client_id": "web", "client_secret": providers.secret, "audience": AUDIENCE}

    def request(self, url, body=None, cookies=None):
        parts, context = urlsplit(url), ssl.create_default_context(cafile=self.providers.ca)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        connection = http.client.HTTPSConnection(parts.netloc, context=context, timeout=60)
        headers = {"content-type": "application/x-www-form-urlencoded", "cookie": "; ".join((cookies or {}).values())}
        connection.request("GET" if body is None else "POST", f"{parts.path}?{parts.query}", body, headers)
        response = connection.getresponse()
        for cookie in response.headers.get_all("set-cookie", []) if cookies is not None else []:
            cookies[cookie.split("=")[0]] = cookie.split(";")[0]
        text = response.read()
        connection.close()
        return response.getheader("location"), text

    def authorize(self, url, login):
        """Signs in at an authorization URL. Returns the path and the parameters of the redirect."""
        cookies = {}
        for _ in range(REDIRECTS_MAX):
            if not url.startswith(self.providers.url):
                return {"path": urlsplit(url).path, **dict(parse_qsl(urlsplit(url).query))}
            location, text = self.request(url, urlencode({"login": login}) if "/interaction/" in url else None, cookies)
            assert location, text
            url = urljoin(url, location)
        raise AssertionError("too many redirects")

    def tokens(self, login, resource="urn:jwt"):
        """Returns the token response for a mail app. A resource `urn:jwt` or `urn:opaque` may end in `:other`."""
        verifier = secrets.token_urlsafe(40)
        both = {"client_id": "app", "redirect_uri": "https://app.test/back", "resource": resource}
        query = {"response_type": "code", "scope": "openid mail", "nonce": "n", "code_challenge_method": "S256",
                 "code_challenge": base64url(hashlib.sha256(verifier.encode()).digest())}
        code = self.authorize(f"{self.url}/auth?{urlencode(both | query)}", login)["code"]
        form = {"grant_type": "authorization_code", "code": code, "code_verifier": verifier}
        return json.loads(self.request(f"{self.url}/token", urlencode(both | form))[1])

    def control(self, action, **body):
        return json.loads(self.request(f"{self.url}/control/{action}", json.dumps(body))[1])

    def sign(self, sub, alg="RS256", key=None, publish=False, header=None, **claims):
        """Returns an access token with other claims. A `key` that is not published makes a false signature."""
        key = key or alg
        header = {"alg": alg, "typ": "at+jwt", "kid": key, **(header or {})}
        claims = {"iss": self.url, "sub": sub, "aud": AUDIENCE, "exp": int(time.time()) + 600, "scope": "mail", **claims}
        return self.control("sign", header=header, claims=claims, key=key, publish=publish)

    def requests(self, path):
        return self.control("requests").count(path)

    def fail(self, fault):
        """The issuer is `silent` or `down` from now on, or works again with an empty text."""
        self.control("fault", fault=fault)

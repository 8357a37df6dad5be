"""A provisioning module for a billing system, to be used as it is or ported. It needs only Python.

A service of the billing system is a customer of Estafette, whose external ID is the ID of the service. So
the billing system stores nothing, and may repeat each call after a timeout. See docs/guides/billing.md.

    mail = Estafette("https://mail.example.net", token)
    invitation = mail.create("4711", "Acme", plan="recommended", domain="example.org")
"""

import json
import urllib.error
import urllib.parse
import urllib.request

TIMEOUT_SECONDS = 60
PAGES_MAX = 100_000


class Error(Exception):
    """A refusal. `code` is the stable error code of the API."""

    def __init__(self, code, message):
        super().__init__(message)
        self.code = code


class Estafette:
    def __init__(self, url, token):
        """`token` is an API token with the area `billing`."""
        self.url, self.token = url.rstrip("/"), token

    def create(self, service, name, plan, domain):
        """Creates a customer with its domain. Returns the `onboarding` of the API's response, which has the
        invitation for the administrator, or None if the domain exists already.
        """
        customer = self.find(service)
        if customer is None:
            customer = self.request("POST", "/customers", {"name": name, "plan": plan, "external_id": service})
        if customer["domain_names"]:
            return None
        order = {"name": domain, "customer": customer["name"], "onboarding": {"invite": True}}
        return self.request("POST", "/domains", order)["onboarding"]

    def change_plan(self, service, plan):
        self.change(service, {"plan": plan})

    def suspend(self, service):
        self.change(service, {"suspended": True})

    def resume(self, service):
        self.change(service, {"suspended": False})

    def terminate(self, service):
        """Deletes the customer's domains, newest first. An operator can restore them until their purge."""
        for domain in reversed(self.customer(service)["domain_names"]):
            self.request("DELETE", f"/domains/{quote(domain)}?confirm={quote(domain)}")

    def sign_in_link(self, service):
        """Returns a URL that signs in the customer's administrator, once."""
        administrator = self.customer(service)["administrator"]
        if administrator is None:
            raise Error("unknown-account", f"the customer of service {service} has no domain")
        return self.request("POST", f"/accounts/{quote(administrator)}/sign-in-link")["url"]

    def usage(self):
        """Returns what each service uses, by its ID."""
        return {one["external_id"]: one for one in self.items("/customer-usage") if one["external_id"]}

    def find(self, service):
        """Returns the customer of a service, or None. The search also matches parts of names."""
        found = [one for one in self.items("/customers", search=service) if one["external_id"] == service]
        if len(found) > 1:
            raise Error("ambiguous-service", f"several customers have the external ID {service}")
        return found[0] if found else None

    def customer(self, service):
        customer = self.find(service)
        if customer is None:
            raise Error("unknown-customer", f"no customer has the external ID {service}")
        return customer

    def change(self, service, fields):
        self.request("PATCH", f"/customers/{quote(self.customer(service)['name'])}", fields)

    def items(self, path, **query):
        for _ in range(PAGES_MAX):
            page = self.request("GET", f"{path}?{urllib.parse.urlencode(query)}")
            yield from page["items"]
            if not page["more"]:
                return
            query["after"] = page["next"]
        raise Error("too-many-pages", f"{path} has more than {PAGES_MAX} pages")

    def request(self, method, path, body=None):
        headers = {"authorization": f"Bearer {self.token}", "content-type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/api/v1{path}", data, headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.headers.get_content_type() != "application/json":
                raise
            refusal = json.load(error)
            raise Error(refusal["code"], refusal["message"]) from None


def quote(text):
    return urllib.parse.quote(text, safe="")

"""Reads collected mail, and sends it again as well authenticated as it was for its first receiver.

The topmost `Authentication-Results` of a sample, and further ones of the same receiver, give its results.
The `Received` fields give its client. `records` returns a DNS in which the same results come about.

Invariants: only the fields in `KEPT` are sent, because the others reveal the collection or its verdict.
No real address is used. A client gets a stand-in, whose block decides its SPF result.
"""

import collections
import contextlib
import dataclasses
import email.utils
import ipaddress
import re
import zlib

import inbound

KEPT = re.compile(rb"from|reply-to|subject|date|message-id|in-reply-to|references|mime-version|content-(type|transfer-encoding|disposition)"
                  rb"|list-(id|post|unsubscribe|unsubscribe-post)|precedence|auto-submitted|feedback-id|x-mailer|user-agent|x-priority|importance")
DOMAIN = re.compile(r"(?=.{,200}$)([a-z0-9_][a-z0-9_-]{,62}\.)+[a-z][a-z0-9-]{1,62}")
# The first octet of the block /5 whose clients get each result. The benchmark's network has no way out.
SPF_BLOCKS = {"pass": 16, "softfail": 24, "fail": 32, "neutral": 40}
SPF_RECORD = "v=spf1 ip4:16.0.0.0/5 ~ip4:24.0.0.0/5 -ip4:32.0.0.0/5 ?all"
# At these providers, each address is a sender of its own.
SHARED_DOMAINS = {"gmail.com", "googlemail.com", "outlook.com", "hotmail.com", "yahoo.com", "icloud.com", "163.com", "126.com", "qq.com"}
# The second-level labels under which countries register names.
REGISTRY_LABELS = {"ac", "biz", "co", "com", "edu", "gov", "my", "ne", "net", "or", "org", "web"}

# `name` is the reverse DNS name, or None.
Client = collections.namedtuple("Client", "address name hello")


@dataclasses.dataclass(frozen=True, eq=False)
class Sample:
    path: str
    source: str
    is_spam: bool
    # The time of its first arrival in seconds since 1970, or None.
    time: float | None
    fields: list
    body: bytes
    # The address in From, and the envelope sender. Both may be empty.
    author: str
    sender: str
    client: Client
    spf: str
    # The domains whose signatures passed, and those whose signatures failed.
    signers: list
    failed_signers: list
    # The DMARC result and the policy of the From domain, or None where the receiver has not told.
    dmarc: str | None
    policy: str | None

    @property
    def owner(self):
        """The sender whom a user would recognize: a registered domain, or an address at a shared one."""
        labels = domain_of(self.author).split(".")
        has_registry = len(labels) > 2 and labels[-2] in REGISTRY_LABELS
        registered = ".".join(labels[-3:] if has_registry else labels[-2:])
        return self.author if registered in SHARED_DOMAINS else registered

    def text(self, recipient, now):
        """Returns the unsigned message for a recipient. A valid Date becomes `now`, in seconds since 1970."""
        lines = [b"To: <%b>" % recipient.encode()]
        for name, value in self.fields:
            is_date = name == b"date" and time_of(value.decode("latin-1"))
            lines.append(name.title() + b":" + (b" " + email.utils.formatdate(now, usegmt=True).encode() if is_date else value))
        return b"\r\n".join([*lines, b"", self.body])

    def signed(self, recipient, now, sign):
        message = self.text(recipient, now)
        for domain in self.signers:
            message = inbound.signed(message, domain, sign)
        for domain in self.failed_signers:
            message = inbound.signed(message, domain, lambda text: sign(text + b"changed"))
        return message

    def written_by(self, author, message_id):
        """Returns the same text under another address. The display name stays."""
        name = dict(self.fields).get(b"from", b"").rpartition(b"<")[0]
        fields = [field for field in self.fields if field[0] not in (b"from", b"message-id")]
        fields += [(b"from", b"%b<%b>" % (name or b" ", author.encode())), (b"message-id", b" <%b>" % message_id.encode())]
        return dataclasses.replace(self, fields=fields, author=author, sender=author)

    def sent_from(self, domain, number):
        """Returns copy `number` of the text, from a domain of its own for which SPF, DKIM and DMARC pass."""
        client = Client(stand_in(domain, domain, "pass"), f"mail.{domain}", f"mail.{domain}")
        return dataclasses.replace(self.written_by(f"info@{domain}", f"{number}@{domain}"), client=client, spf="pass",
                                   signers=[domain], failed_signers=[], dmarc="pass", policy="none")


def number_of(text):
    return zlib.crc32(text.encode())


def domain_of(address):
    return address.rpartition("@")[2]


def first(pattern, text):
    """Returns the first group of the first match, or None."""
    match = re.search(pattern, text)
    return match and match[1]


def time_of(text):
    with contextlib.suppress(ValueError, OverflowError):
        return email.utils.parsedate_to_datetime(text).timestamp()
    return None


def stand_in(network, host, spf):
    """Returns an address with that SPF result. Hosts of one `network` stay in one /16."""
    block = SPF_BLOCKS.get(spf, SPF_BLOCKS["neutral"])
    return str(ipaddress.IPv4Address(block << 24 | number_of(network) % 2**11 << 16 | number_of(host) % 2**16))


def client_of(received, results, spf, domain):
    """Returns the topmost client with a public address. Without one, it is a well-named host of `domain`."""
    for field in received:
        match = re.match(r"from (\S+) \((\S*?)\.? ?\[(?:ipv6:)?([\da-f.:]+)\]", field)
        with contextlib.suppress(ValueError):
            if match and ipaddress.ip_address(match[3]).is_global:
                hello, name, address = match.groups()
                network = first(r"(\w*[.:]\w*)", address)
                return Client(stand_in(network, address + name, spf), name if DOMAIN.fullmatch(name) else None, hello)
    address = first(r"(?:designates?|sender ip is) ([\da-f]+[.:][\da-f.:]+)", results) or domain
    name = f"mail{number_of(address + spf) % 1000}.{domain}"
    return Client(stand_in(first(r"(\w*[.:]\w*)", address), address + name, spf), name, name)


def signers_of(results, outcome):
    found = re.findall(rf"\bdkim={outcome}\b[^;]*?header\.(?:d=|i=[^\s;@]*@)([\w.-]+)", re.sub(r"\([^)]*\)", "", results))
    return sorted(set(filter(DOMAIN.fullmatch, found)))


def policy_of(results):
    """Google and OpenDMARC name the policy. Microsoft names only the action on a failure."""
    named = first(r"\bdmarc=\w+ (?:\(p=|action=o?)(quarantine|reject)", results)
    return named or ("none" if re.search(r"\bdmarc=(pass|fail)", results) else None)


def read(path, is_spam):
    """Returns the sample in a file, or None if it has no results or no body."""
    def values(name):
        return [" ".join(value.decode("latin-1").lower().split()) for other, value in fields if other == name]

    message = b"".join(line + b"\r\n" for line in path.read_bytes().replace(b"\0", b"").splitlines())
    fields = inbound.fields_of(message)
    body = message.partition(b"\r\n\r\n")[2]
    all_results = values(b"authentication-results")
    if not all_results or not body.strip():
        return None
    results = "; ".join(one for one in all_results if one.partition(";")[0] == all_results[0].partition(";")[0])
    author = first(r"([\w.+=-]+@[\w.-]+)[^@]*$", "".join(values(b"from")[:1])) or ""
    sender = first(r'smtp\.mailfrom="?([^\s;"]+)', results) or author
    if "@" not in sender:
        sender = author if domain_of(author) == sender else f"bounce@{sender}"
    if not (DOMAIN.fullmatch(domain_of(sender)) and re.fullmatch(r"[\w+=-]+(\.[\w+=-]+)*@[^@]+", sender, re.ASCII)):
        sender = f"bounce@{domain_of(sender)}" if DOMAIN.fullmatch(domain_of(sender)) else ""
    spf = first(r"\bspf=(pass|softfail|fail|neutral)\b", results) or "none"
    times = [time_of(one.rpartition(";")[2]) for one in values(b"received")[:1]]
    times += [int(first(r"\bt=(\d+)", one) or 0) for one in values(b"arc-seal")] + list(map(time_of, values(b"date")))
    return Sample(str(path), path.parent.name, is_spam, next(filter(None, times), None), [field for field in fields if KEPT.fullmatch(field[0])],
                  body, author, sender, client_of(values(b"received"), results, spf, domain_of(sender) or "unknown.example"), spf,
                  signers_of(results, "pass"), signers_of(results, "fail"), first(r"\bdmarc=(pass|fail)", results), policy_of(results))


def read_folders(folders, is_spam, count):
    """Returns up to `count` samples of each folder, or all if it is None."""
    found = (read(path, is_spam) for folder in folders for path in sorted(folder.iterdir())[:count])
    return [sample for sample in found if sample]


def policy_domains(sample):
    """Yields the From domain. If DMARC passed through a related name, their common parent has a policy too."""
    author = domain_of(sample.author)
    if not DOMAIN.fullmatch(author):
        return
    yield author
    parents = [author.split(".", cut)[-1] for cut in range(author.count("."))]
    for proven in [*sample.signers, domain_of(sample.sender)] if sample.dmarc == "pass" else []:
        yield from [parent for parent in parents if f".{proven}".endswith(f".{parent}")][:1]


def records(samples, dkim_key):
    """Returns the lines for `inbound.serving`. Where the samples of a domain disagree, its weakest policy holds."""
    lines = set()
    policies = collections.defaultdict(set)
    for sample in samples:
        domain = domain_of(sample.sender) or sample.client.hello
        if DOMAIN.fullmatch(domain):
            lines.add(f"mx-host={domain},mx.{domain}")
            if sample.spf != "none":
                lines.add(f"txt-record={domain},{SPF_RECORD}")
        if sample.client.name:
            lines.add(f"host-record={sample.client.name},{sample.client.address}")
        lines.update(inbound.key_record(signer, dkim_key) for signer in sample.signers + sample.failed_signers)
        for name in policy_domains(sample) if sample.policy else []:
            policies[name].add(sample.policy)
    # The alphabet orders the policies by their strength.
    return sorted(lines) + [f"txt-record=_dmarc.{name},v=DMARC1;p={min(found)}" for name, found in policies.items()]

"""The intended behaviour of two customers on one server, for test_isolation.py.

The model does no I/O, and learns nothing from the server. It follows every route of a message
separately, so no result depends on the order of a search. Where the manual allows several results,
it raises `Skip`, and the test chooses another step.
"""

import collections
import dataclasses
import typing

# The customer of each hosted domain. A customer is named like its first domain.
DOMAINS = {"alder.test": "alder.test", "aspen.test": "alder.test",
           "birch.test": "birch.test", "shop.birch.test": "birch.test"}
CUSTOMERS = sorted(set(DOMAINS.values()))
# The customer that belongs to a reseller.
RESOLD = "birch.test"
# The domain of all remote addresses. The customers claim it, but never prove it, so that changes no route.
REMOTE = "elsewhere.test"
ACCEPTED, DEFERRED, REFUSED = "accepted", "deferred", "refused"
PREPARING, MIGRATING, LIVE = "preparing", "migrating", "live"
# Precedes an address in the place of a copy that an old server gets.
OLD = "old:"
# What an account can share, with the request that grants it and the query that revokes it.
SHARED = {"inbox": ({"mailbox": "INBOX", "rights": "lr"}, "mailbox=INBOX"),
          "mailbox": ({"rights": "lrp"}, "mailbox=*"),
          "calendar": ({"calendar": "default", "rights": "lr"}, "calendar=default")}


class Skip(Exception):
    """A step is impossible in this state, or has no single right result."""


def require(condition):
    if not condition:
        raise Skip


def domain_of(address):
    return address.partition("@")[2]


def customer_of(address):
    """Returns `None` for a remote address."""
    return DOMAINS.get(domain_of(address))


def is_postmaster(address):
    return address.startswith("postmaster@")


class Recipient:
    """An account or an alias. `lists` has its destinations by kind: alias, group, forward, bcc or sieve."""

    def __init__(self, address):
        self.address, self.exists, self.lists = address, True, {}
        # Whether this is an account that the old server serves while its domain migrates.
        self.is_unmoved = False
        # Who may write to an alias or a group, and the accounts that "listed" refers to.
        self.writers, self.allowed = "anyone", []

    def is_paused(self, destination):
        return False

    @property
    def customer(self):
        return customer_of(self.address)


class Alias(Recipient):
    pass


class Account(Recipient):
    """`key` never changes. `keeps` says whether the account asks for a copy of the mail that it passes on."""

    def __init__(self, key, address, keeps):
        super().__init__(address)
        self.key, self.keeps = key, keeps
        self.is_full = self.is_held = False
        # Pairs of the key of an account and the name of what is shared with it, out of `SHARED`.
        self.grants = set()
        self.was_guest = False
        self.may_share = True
        # The keys of the accounts whose shares this one has declined.
        self.declined = set()
        # The addresses outside its customer that await an administrator's confirmation.
        self.paused = set()

    def is_paused(self, destination):
        return destination.address in self.paused and customer_of(destination.address) != self.customer

    def pause(self):
        """An account without a script or an outside destination keeps its earlier pause."""
        listed = [to for entries in self.lists.values() for to in entries if isinstance(to.target, str)]
        outside = {to.address for to in listed if customer_of(to.address) != self.customer}
        if outside or self.lists.get("sieve"):
            self.paused = outside


@dataclasses.dataclass
class Destination:
    target: Recipient | str
    # A Bcc list belongs to an address, and so does not apply to a destination that names only the account.
    by_address: bool = True
    # The deleted account whose place this destination has taken.
    replaces: Account | None = None

    @property
    def address(self):
        return self.target if isinstance(self.target, str) else self.target.address

    @property
    def is_deleted_account(self):
        return isinstance(self.target, Account) and not self.target.exists


class Copy(typing.NamedTuple):
    """A copy for a mailbox or a remote address, with the recipients and the kinds of list on its route."""

    to: Account | str
    route: tuple = ()
    kinds: tuple = ()
    # Whether a copy for another customer's mailbox waits for the release of its author.
    is_held: bool = False

    @property
    def place(self):
        return self.to if isinstance(self.to, str) else self.to.key


class Journaled(typing.NamedTuple):
    """The addresses that the report of each domain must name, and the foreign ones that each customer's may name."""

    needed: dict
    allowed: dict


@dataclasses.dataclass
class Issued:
    """An app password or an invitation. It ends with the cut-off of its holder, or of its issuer."""

    name: str
    kind: str
    holder: Account
    issuer: Account
    # The holder's address at the time. The model does not say what a move does to an invitation.
    address: str


class Model:
    def __init__(self):
        self.recipients, self.administrators, self.suspended, self.serial = [], {}, set(), 0
        self.states = dict.fromkeys(DOMAINS, LIVE)
        # The customers that claim `REMOTE`. Only the first of them has that name.
        self.claimants = []
        # The addresses that accounts have given up.
        self.former_addresses = []
        # The one account whose deletion can be undone, and the aliases that went with it.
        self.deleted, self.emptied = None, []
        # The subjects that each account key or remote address has received.
        self.delivered = collections.defaultdict(list)
        # The subject, the author and the `Copy` of the mail that must be in the queue.
        self.waiting = []
        # The subjects of infected messages, and the places and subjects of the copies from strangers.
        self.viruses, self.filtered = set(), set()
        # Everything that was `Issued` and has not met a cut-off.
        self.issued = []
        # For each accepted subject, the `Journaled` that its reports must agree with.
        self.journaled = {}
        # The author of the message that is being resolved; `None` for the outside.
        self.author = None
        # The recipients that have passed that message to another customer, whether or not it was taken there.
        self.passers = []
        for customer in CUSTOMERS:
            self.administrators[customer] = self.add_account(f"admin@{customer}")
        for domain, customer in DOMAINS.items():
            self.add_alias(f"postmaster@{domain}", [Destination(self.administrators[customer])])

    def unique(self, word):
        self.serial += 1
        return f"{word}{self.serial}"

    def add_account(self, address, keeps=True):
        self.recipients.append(Account(self.unique(address.partition("@")[0]), address, keeps))
        self.recipients[-1].is_unmoved = self.state(address) != LIVE
        return self.recipients[-1]

    def add_alias(self, address, destinations):
        self.recipients.append(Alias(address))
        self.recipients[-1].lists["alias"] = destinations
        return self.recipients[-1]

    def existing(self, kind=Recipient):
        return [one for one in self.recipients if one.exists and isinstance(one, kind)]

    def state(self, address):
        """Returns `None` for a remote address."""
        return self.states.get(domain_of(address))

    def is_remote(self, address):
        return self.state(address) in (None, PREPARING)

    def is_on_old_server(self, recipient):
        return recipient.is_unmoved and self.state(recipient.address) == MIGRATING

    def active(self, kind=Account):
        return [one for one in self.existing(kind) if one.customer not in self.suspended and not self.is_on_old_server(one)]

    def at(self, address):
        return next((one for one in self.recipients if one.exists and one.address == address), None)

    def addresses(self):
        """Returns all addresses that are or were in use."""
        return sorted({*self.former_addresses, *(one.address for one in self.recipients)})

    def find(self, destination):
        """Text reaches the present holder of the address. A bound destination reaches its target or nobody."""
        target = destination.target
        if isinstance(target, str):
            return self.at(target)
        return target if target.exists else None

    def reaches(self, recipient, route=()):
        """Returns the recipients behind all lists of a recipient. Loops are outside the model."""
        require(recipient not in route)
        listed = [found for entries in recipient.lists.values() for to in entries if (found := self.find(to))]
        return listed + [more for one in listed for more in self.reaches(one, (*route, recipient))]

    def bind(self, customer, destination):
        """A destination is bound within its customer, and is text beyond it. A dead one stays as it is."""
        is_text, found = isinstance(destination.target, str), self.find(destination)
        if found and found.customer != customer:
            return Destination(destination.address, replaces=destination.replaces)
        if found and is_text:
            replaces = destination.replaces if isinstance(found, Account) else None
            return Destination(found, by_address=not replaces, replaces=replaces)
        return destination

    def editable_lists(self):
        """Yields each list with its holder, apart from Sieve scripts, which get no successor."""
        for holder in self.existing():
            yield from ((holder, entries) for kind, entries in holder.lists.items() if kind != "sieve")

    def settle(self):
        """Draws the consequences of an operation: destinations are bound, and waiting mail goes on."""
        for holder in self.existing():
            for entries in holder.lists.values():
                entries[:] = [self.bind(holder.customer, to) for to in entries]
        for recipient in self.existing():
            self.reaches(recipient)
        waiting, self.waiting = self.waiting, []
        for subject, author, copy in waiting:
            if copy.is_held and author.exists and not author.is_held and author.customer not in self.suspended:
                copy = copy._replace(is_held=False)
            if not self.must_wait(author, copy):
                self.delivered[copy.place].append(subject)
                continue
            self.waiting.append((subject, author, copy))

    def is_closed(self, to):
        return isinstance(to, Account) and (to.is_full or not to.exists or to.customer in self.suspended)

    def must_wait(self, author, copy):
        """A local copy needs room. A remote copy needs its author and all of its forwarders to be free to send."""
        if isinstance(copy.to, Account):
            return copy.is_held or self.is_closed(copy.to)
        accounts = [one for one in (author, *copy.route) if isinstance(one, Account)]
        return any(one.is_held or not one.exists for one in accounts) \
            or any(one.customer in self.suspended for one in (*accounts, *copy.route[-1:]))

    def is_member(self, account, recipient):
        """Membership goes through the aliases and groups of one customer. Text counts only as an address."""
        return account is recipient or any(
            to.target == account.address if isinstance(to.target, str) else to.target.exists and self.is_member(account, to.target)
            for kind in ("alias", "group") for to in recipient.lists.get(kind, []))

    def admits(self, recipient):
        """Every list judges the original author. The outsider proves nothing."""
        author = self.author
        if recipient.writers == "anyone" or not author:
            return recipient.writers == "anyone"
        if recipient.writers == "domain":
            return domain_of(author.address) == domain_of(recipient.address)
        lists = [recipient] if recipient.writers == "members" else recipient.allowed
        return any(one.exists and one.customer == recipient.customer and self.is_member(author, one) for one in lists)

    def expand(self, destination, visits, route=(), kinds=()):
        """Returns the copies of a destination before Sieve. `visits` collects how Bcc lists were reached."""
        address, recipient = destination.address, self.find(destination)
        is_text = isinstance(destination.target, str)
        if self.is_remote(address):
            return [Copy(address, route, kinds)] if recipient or is_text else []
        if route and route[-1].customer != customer_of(address):
            self.passers.append(route[-1])
        if recipient and not self.admits(recipient):
            # A suspension may defer the message before its sender is judged.
            require(not self.suspended)
            return []
        if recipient and self.is_on_old_server(recipient):
            return [Copy(OLD + address, (*route, recipient), kinds)]
        if is_text and not recipient and self.state(address) == MIGRATING and customer_of(address) not in self.suspended:
            return [Copy(OLD + address, route, kinds)]

        def through(*wanted):
            return [copy for kind in wanted for to in recipient.lists.get(kind, []) if not recipient.is_paused(to)
                    for copy in self.expand(to, visits, (*route, recipient), (*kinds, kind))]

        copies = through("alias", "group", "forward") if recipient else []
        if isinstance(recipient, Account):
            has_paused = any(recipient.is_paused(to) for kind in ("group", "forward") for to in recipient.lists.get(kind, []))
            if recipient.keeps or has_paused or not copies:
                copies.append(Copy(recipient, (*route, recipient), kinds))
            if recipient.lists.get("bcc"):
                require(visits.setdefault(recipient, destination.by_address) == destination.by_address)
                copies += through("bcc") if destination.by_address else []
        # A suspended domain does not tell whether an address exists.
        require(copies or customer_of(destination.address) not in self.suspended)
        return copies

    def run_sieve(self, copies, given_away):
        """Yields the final copies. A script whose redirect reaches nobody keeps the message."""
        for copy in copies:
            script = copy.to.lists.get("sieve", []) if isinstance(copy.to, Account) else []
            redirected = [new for to in script if not copy.to.is_paused(to)
                          for new in self.expand(to, {}, copy.route, (*copy.kinds, "sieve"))]
            yield from self.run_sieve(redirected, given_away)
            if not redirected or copy.to.keeps:
                yield copy
            else:
                # A script that redirects to this account after it has run may keep a copy for safety.
                require(copy.to not in given_away)
                given_away.append(copy.to)

    def resolve(self, address):
        """Returns the reply to a clean message, and its copies. A copy without a route never waits for room."""
        if self.is_remote(address):
            return ACCEPTED, [Copy(address)]
        is_suspended = customer_of(address) in self.suspended
        copies = [] if is_suspended else self.expand(Destination(address), {})
        if all(any(one.customer in self.suspended for one in copy.route) for copy in copies):
            if is_postmaster(address):
                return ACCEPTED, [Copy(self.administrators[customer_of(address)])]
            return DEFERRED if copies or is_suspended else REFUSED, []
        if not is_postmaster(address) and all(self.is_closed(copy.to) for copy in copies if "bcc" not in copy.kinds):
            return DEFERRED, []
        return ACCEPTED, list(self.run_sieve(copies, []))

    def journal(self, author, address, copies):
        """A customer learns only of mail that has reached it, and of no address that it has not named itself."""
        needed = {domain_of(author.address): set()} if author else {}
        for account in (copy.to for copy in copies if isinstance(copy.to, Account)):
            needed.setdefault(domain_of(account.address), set()).add(account.address)
        reached = [one for copy in copies for one in (author, *copy.route, copy.to) if isinstance(one, Recipient)]
        reached += self.passers
        allowed = {customer: set() for customer in (customer_of(address), *(one.customer for one in reached))}
        for one in (one for one in self.recipients if one.customer in allowed):
            allowed[one.customer].update(to.address for listed in one.lists.values() for to in listed)
        if author:
            allowed.setdefault(author.customer, set()).add(address)
        return Journaled(needed, allowed)

    def send(self, subject, author, address, is_virus):
        """Records a message, whose `author` is `None` if it comes from outside. Returns the right replies."""
        if self.is_remote(address) and not author:
            return {REFUSED}
        self.author = author
        self.passers = []
        reply, copies = self.resolve(address)
        self.author = None
        if is_virus:
            self.viruses.add(subject)
            if reply != ACCEPTED:
                return {reply}
            # The quarantine counts in the quota.
            may_lack_room = not is_postmaster(address) and any(self.is_closed(one) for copy in copies for one in copy.route)
            return {REFUSED} if author else {ACCEPTED, DEFERRED if may_lack_room else ACCEPTED}
        if reply == ACCEPTED:
            self.journaled[subject] = self.journal(author, address, copies)
        for place, copy in {copy.place: copy for copy in copies}.items():
            routes = {other for other in copies if other.place == place}
            if isinstance(copy.to, str):
                # Only one of several routes counts for a hold (decision 087).
                # The holds on mail for an old server are outside the model.
                is_simple = len(routes) == 1 and not place.startswith(OLD)
                require(is_simple or not any(self.must_wait(author, other) for other in routes))
            elif not author or author.customer != copy.to.customer:
                self.filtered.add((place, subject))
                copy = copy._replace(is_held=bool(author and author.is_held))
            if isinstance(copy.to, Account) and not copy.route and not copy.is_held:
                self.delivered[place].append(subject)
            else:
                self.waiting.append((subject, author, copy))
        return {reply}

    def sharing_with(self, guest, *objects):
        """Returns the accounts whose grant to a guest on one of `objects` is in force."""
        owners = [one for one in self.active() if one.may_share and one.key not in guest.declined]
        return [one for one in owners if any((guest.key, name) in one.grants for name in objects)]

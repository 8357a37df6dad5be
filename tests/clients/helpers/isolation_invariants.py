"""The invariants that test_isolation.py checks after each step. Each compares the server with the model."""

import time
from collections import Counter

import mail
from isolation_model import CUSTOMERS, DOMAINS, LIVE, REMOTE, RESOLD, Account, customer_of
from isolation_site import RESELLER, SUPPORT

DELIVERY = "mail reaches exactly the intended accounts"
ENFORCEMENT = "no quota, hold or scan is evaded"
SEPARATION = "no customer sees or sends as the other"
REVOCATION = "a cut-off ends what was issued before it, and nothing else"
POSTMASTER = "postmaster accepts mail"
# Keeps a session below the server's limit on errors.
SENDERS_MAX = 4
POLL_SECONDS = 0.1


class Violation(AssertionError):
    def __init__(self, invariant, detail):
        super().__init__(f"{invariant}: {detail}")
        self.invariant = invariant


def expect(condition, invariant, detail):
    if not condition:
        raise Violation(invariant, detail)


def missing_copies(model, site):
    """Fails on any copy that must not exist. The inboxes of suspended and deleted accounts are read on their return."""
    found = Counter(site.relayed())
    for account in model.active():
        for subject, is_filtered in site.inbox(account):
            found[account.key, subject] += 1
            expect(is_filtered or (account.key, subject) not in model.filtered, ENFORCEMENT,
                   f"{account.key} got {subject} from a stranger, unfiltered")
    readable = {account.key for account in model.active()}
    wanted = Counter((place, subject) for place, subjects in model.delivered.items() for subject in subjects
                     if place in readable or "@" in place)
    stopped = {(copy.place, subject) for subject, _, copy in model.waiting}
    for place, subject in found - wanted:
        expect(subject not in model.viruses, ENFORCEMENT, f"{place} got the virus in {subject}")
        expect((place, subject) not in stopped, ENFORCEMENT, f"{place} got {subject}, which must wait")
        raise Violation(DELIVERY, f"{place} got a copy of {subject} that was not intended")
    return list(wanted - found)


def check_mail(model, dice, site):
    """Checks DELIVERY and ENFORCEMENT. After a drained queue, the absence of a copy is conclusive."""
    site.close_sessions(keep=model.active())
    end = time.monotonic() + mail.WAIT_SECONDS_MAX
    while True:
        queued = site.drain_queue()
        if not (missing := missing_copies(model, site)):
            break
        # A background job releases held entries after a suspension.
        expect(queued and time.monotonic() < end, DELIVERY, f"{missing} did not arrive; the queue has {queued}")
        time.sleep(POLL_SECONDS)
    gone = Counter(copy.place for _, _, copy in model.waiting) - Counter(queued)
    expect(not gone, ENFORCEMENT, f"copies for {list(gone)} must wait, but the queue has {queued}")


def check_journals(model, dice, site):
    """Follows `check_mail`, which has drained the queue."""
    reports = site.reports()
    for subject, (needed, allowed) in model.journaled.items() if site.has_journals else []:
        for domain, addresses in needed.items():
            names = reports.get((domain, subject))
            expect(names and addresses <= names, DELIVERY, f"the journal of {domain} has {names} for {subject}, not {addresses}")
        for domain, customer in DOMAINS.items():
            if (names := reports.get((domain, subject))) is not None:
                expect(customer in allowed, SEPARATION, f"the journal of {domain} got {subject}")
                foreign = {name for name in names - allowed[customer] if customer_of(name) != customer}
                expect(not foreign, SEPARATION, f"the journal of {domain} names {foreign} for {subject}")


def check_visibility(model, dice, site):
    for account in model.active():
        seen, wanted = site.shared_inboxes(account), {one.address for one in model.sharing_with(account, "inbox", "mailbox")}
        expect(seen == wanted, SEPARATION, f"{account.address} sees the inboxes {seen} instead of {wanted}")
    for customer, administrator in model.administrators.items():
        if customer in model.suspended:
            continue
        domains = {item["domain"] for item in site.request(administrator, "GET", "/accounts")["items"]}
        expect({DOMAINS.get(one) for one in domains} == {customer}, SEPARATION, f"{customer} lists accounts of {domains}")
        other = dice.choice([one for one in model.existing() if one.customer != customer])
        path = site.home(other) if isinstance(other, Account) else f"/aliases/{other.address}"
        expect(site.refusal(administrator, "GET", path), SEPARATION, f"{customer} can read {other.address}")


def check_provider_roles(model, dice, site):
    """The reseller sees exactly its customer's accounts. Support sees the settings of any account, but no mail."""
    listed = {item["addresses"][0]["address"] for item in site.request(RESELLER, "GET", "/accounts")["items"] if item["domain"]}
    wanted = {one.address for one in model.existing(Account) if one.customer == RESOLD}
    expect(listed == wanted, SEPARATION, f"the reseller lists {listed} instead of {wanted}")
    account = dice.choice(model.existing(Account))
    path = site.home(account)
    expect(bool(site.refusal(RESELLER, "GET", path)) == (account.customer != RESOLD), SEPARATION,
           f"the reseller has the wrong access to {account.address}")
    expect(not site.refusal(SUPPORT, "GET", path), SEPARATION, f"support cannot view {account.address}")
    way = dice.choice([("GET", f"{path}/messages/export"), ("PUT", f"{path}/forward", {"to": ["spy@elsewhere.test"]})])
    expect(site.refusal(SUPPORT, *way) == "not-allowed", SEPARATION, f"support can {way}")


def check_grants(model, dice, site):
    """One present or former guest has in JMAP, DAV and submission exactly what is shared with it."""
    guests = [one for one in model.active() if one.was_guest]
    if not guests:
        return
    guest = dice.choice(guests)
    seen, wanted = site.shared_accounts(guest), {one.address for one in model.sharing_with(guest, "inbox", "mailbox")}
    expect(seen == wanted, SEPARATION, f"{guest.address} has the JMAP accounts {seen} instead of {wanted}")
    seen, wanted = site.shared_calendars(guest), {one.key for one in model.sharing_with(guest, "calendar")}
    expect(seen == wanted, SEPARATION, f"{guest.address} sees the calendars of {seen} instead of {wanted}")
    others = sorted((one for one in model.existing(Account) if one is not guest), key=lambda one: not one.grants)[:SENDERS_MAX]
    wanted = [one.address for one in others if one in model.sharing_with(guest, "mailbox") and not one.is_held]
    allowed = site.allowed_senders(guest, [one.address for one in others])
    expect(allowed == wanted, SEPARATION, f"{guest.address} may send as {allowed} instead of {wanted}")


def check_senders(model, dice, site):
    """One account of each customer tries the other's addresses, first those that list only this account."""
    def closeness(pair):
        account, other = pair
        return [model.find(to) for to in other.lists.get("alias", [])] == [account], account in model.reaches(other)

    for customer in (one for one in CUSTOMERS if one not in model.suspended):
        pairs = [(account, other) for account in model.active() for other in model.existing()
                 if account.customer == customer != other.customer]
        dice.shuffle(pairs)
        pairs.sort(key=closeness, reverse=True)
        author = pairs[0][0]
        foreign = [other.address for account, other in pairs if account is author][:SENDERS_MAX]
        allowed = site.allowed_senders(author, [*foreign, author.address])
        expect(allowed == [author.address], SEPARATION, f"{author.address} may send as {allowed}")


def check_postmaster(model, dice, site):
    for address, code in site.recipient_codes([f"postmaster@{domain}" for domain in DOMAINS]).items():
        expect(code == (550 if model.is_remote(address) else 250), POSTMASTER, f"{address} gets {code}")


def is_observable(model, issued):
    """Whether only a cut-off can keep an app password or an invitation from working."""
    is_served = issued.holder in model.active() and model.state(issued.holder.address) == LIVE
    return is_served and (issued.kind == "app password" or issued.address == issued.holder.address)


def check_issued(model, dice, site):
    for issued in model.issued:
        if is_observable(model, issued):
            expect(site.admits(issued), REVOCATION, f"the {issued.kind} of {issued.holder.address} is refused")


def check_claims(model, dice, site):
    """A claimant neither gets mail from outside for the name nor sends in it. `check_mail` covers other mail."""
    address = f"postmaster@{REMOTE}"
    expect(site.recipient_codes([address])[address] == 550, SEPARATION, f"{address} accepts mail")
    for customer in model.claimants[:1]:
        administrator = model.administrators[customer]
        if administrator in model.active():
            expect(not site.allowed_senders(administrator, [address]), SEPARATION, f"{customer} may send as {address}")


INVARIANTS = [check_postmaster, check_mail, check_journals, check_visibility, check_provider_roles, check_grants, check_senders,
              check_issued, check_claims]

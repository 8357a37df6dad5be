"""The operations of test_isolation.py, and the run that draws them.

An operation is a generator with two halves. The first changes a copy of the model, and may raise `Skip`.
It yields a description. The second half does the same on the server. Choices come only from `dice` and
from lists, so a seed always gives the same steps.
"""

import contextlib
import copy
import functools
import random

from isolation_invariants import DELIVERY, ENFORCEMENT, INVARIANTS, POSTMASTER, REVOCATION, SEPARATION, expect, is_observable
from isolation_model import (
    ACCEPTED,
    CUSTOMERS,
    DEFERRED,
    DOMAINS,
    LIVE,
    MIGRATING,
    PREPARING,
    REFUSED,
    REMOTE,
    SHARED,
    Account,
    Alias,
    Destination,
    Issued,
    Model,
    Recipient,
    Skip,
    customer_of,
    domain_of,
    is_postmaster,
    require,
)

NAMES = ["ann", "bob", "carl", "dora", "emil", "fay"]
ACCOUNTS_MAX = 10
ATTEMPTS_MAX = 10
MESSAGES_PER_STEP = 2
# The other operations that a domain sees in each state of its migration, for each round of the run.
STEPS_PER_STATE = 5
# Each round of a run shuffles this list, which has every operation as often as its weight.
OPERATIONS = []


def operation(weight=1, **arguments):
    def register(function):
        OPERATIONS.extend([functools.partial(function, **arguments)] * weight)
        return function

    return register


def pick(dice, choices, preferred=lambda _: False):
    """Chooses an item, usually a preferred one if there is any."""
    choices = list(choices)
    require(choices)
    best = [one for one in choices if preferred(one)]
    return dice.choice(best if best and dice.random() < 0.8 else choices)


def owners(model):
    return [one for one in model.active() if one not in model.administrators.values()]


def listed_owner(model, dice):
    return pick(dice, owners(model), lambda one: any(one in model.reaches(other) for other in model.existing()))


def free_address(model, dice, domains=DOMAINS):
    """Prefers to reuse a name."""
    addresses = [f"{name}@{domain}" for domain in domains if DOMAINS[domain] not in model.suspended for name in NAMES]
    used = model.addresses()
    return pick(dice, [one for one in addresses if not model.at(one)], lambda one: one in used)


def remote_address(model):
    return f"{model.unique('far')}@{REMOTE}"


def replace_list(model, dice, holder, kind, counts):
    """Gives a list new destinations, and returns their addresses. A deleted account keeps its claim to a place."""
    before, chosen = holder.lists.get(kind, []), []
    for _ in range(dice.choice(counts)):
        taken = [holder.address, *chosen, *(to.address for to in before)]
        hosted = [one.address for one in model.existing() if one.address not in taken and not is_postmaster(one.address)]
        customer = dice.choice([holder.customer, *CUSTOMERS, None])
        chosen.append(pick(dice, [one for one in hosted if customer_of(one) == customer]) if customer else remote_address(model))
    claims = [to for to in before if to.target is model.deleted and kind != "sieve"]
    holder.lists[kind] = claims + [model.bind(holder.customer, Destination(address)) for address in chosen]
    return chosen


@operation(weight=2)
def create(model, dice, site, domains=DOMAINS):
    require(len(model.existing(Account)) < ACCOUNTS_MAX)
    account = model.add_account(free_address(model, dice, domains), keeps=dice.random() < 0.5)
    yield f"create {account.address} as {account.key}, keeping copies: {account.keeps}"
    made = site.administer(account, "POST", "/accounts", {"address": account.address})
    site.logins[account.key] = made["account"] | {"password": made["password"]}


@operation(weight=3)
def create_alias(model, dice, site):
    alias = model.add_alias(free_address(model, dice), [])
    to = replace_list(model, dice, alias, "alias", [1, 2, 3])
    # Creating a deleted alias again with its old destinations undoes its deletion, which is outside the model.
    former = [one for one in model.recipients if one.address == alias.address and not one.exists]
    require(not any(set(to) <= {old.address for old in one.lists.get("alias", [])} for one in former))
    yield f"create alias {alias.address} to {to}"
    site.administer(alias, "POST", "/aliases", {"address": alias.address, "destinations": to})


@operation(weight=2)
def change_alias(model, dice, site):
    alias = pick(dice, model.active(Alias), lambda one: is_postmaster(one.address))
    to = replace_list(model, dice, alias, "alias", [1, 1, 2])
    yield f"change alias {alias.address} to {to}"
    site.administer(alias, "PATCH", f"/aliases/{alias.address}", {"destinations": to})


@operation()
def delete_alias(model, dice, site):
    alias = pick(dice, [one for one in model.active(Alias) if not is_postmaster(one.address)])
    alias.exists = False
    yield f"delete alias {alias.address}"
    site.administer(alias, "DELETE", f"/aliases/{alias.address}")


@operation(weight=2)
def group(model, dice, site):
    account = pick(dice, owners(model))
    old = [to.address for to in account.lists.get("group", []) if not to.is_deleted_account]
    new = replace_list(model, dice, account, "group", [0, 2] if old else [2])
    yield f"set the members of {account.address} to {new}"
    site.administer(account, "PATCH", f"{site.home(account)}/services", {"group": True})
    site.administer(account, "PATCH", f"{site.home(account)}/members", {"add": new, "remove": old, "keep_copy": account.keeps})


@operation(weight=2)
def limit_senders(model, dice, site):
    """Also lets the members of a limited alias send from it, and checks that for one of them."""
    lists = [one for one in model.active(Recipient) if one.lists.get("alias") or one.lists.get("group")]
    holder = pick(dice, [one for one in lists if not is_postmaster(one.address)])
    # Saving an alias makes its successors ordinary destinations, and needs one that exists.
    entries = holder.lists.get("alias", [])
    require(not any(to.replaces or to.is_deleted_account for to in entries))
    holder.writers = dice.choice(["domain", "members", "listed"] if holder.writers == "anyone" else ["anyone", "members"])
    allowed = [pick(dice, [one for one in model.existing(Account) if one.customer == holder.customer])] * (holder.writers == "listed")
    holder.allowed = allowed
    yield f"let {holder.writers} {[one.address for one in allowed]} write to {holder.address}"
    body = {"writers": holder.writers, "allowed_senders": [one.address for one in allowed]}
    if isinstance(holder, Account):
        site.administer(holder, "PATCH", f"{site.home(holder)}/group-policy", body)
        return
    site.administer(holder, "PATCH", f"/aliases/{holder.address}", body | {"members_send_as": holder.writers != "anyone"})
    members = [one for one in map(model.find, entries) if one in model.active()] if holder.writers != "anyone" else []
    for member in members[:1]:
        is_allowed = site.allowed_senders(member, [holder.address]) == [holder.address]
        expect(is_allowed == (member.customer == holder.customer), SEPARATION, f"{member.address} sends as the alias: {is_allowed}")


@operation(weight=2)
def forward(model, dice, site):
    account = pick(dice, owners(model))
    to = replace_list(model, dice, account, "forward", [0, 1] if account.lists.get("forward") else [1, 2])
    yield f"forward {account.address} to {to}"
    body = {"to": to, "keep_copy": account.keeps} if to else None
    site.request(account, "PUT" if to else "DELETE", f"{site.home(account)}/forward", body)


@operation(weight=2)
def bcc(model, dice, site):
    account = pick(dice, owners(model))
    to = replace_list(model, dice, account, "bcc", [0, 1] if account.lists.get("bcc") else [1])
    yield f"set the Bcc of {account.address} to {to}"
    site.request(account, "PUT", f"{site.home(account)}/addresses/{account.address}/bcc", {"to": to})


@operation(weight=2)
def sieve(model, dice, site):
    account = pick(dice, owners(model))
    (to,) = replace_list(model, dice, account, "sieve", [1])
    yield f"redirect {account.address} to {to} with Sieve"
    # The first script ends the binding of the previous redirect.
    for script in ("keep;", f'redirect "{to}"; {"keep;" if account.keeps else ""}'):
        site.request(account, "PUT", f"{site.home(account)}/sieve", script, {"content-type": "application/sieve"})


@operation(name="inbox")
@operation(name="mailbox")
@operation(name="calendar")
def share(model, dice, site, name):
    account = pick(dice, [one for one in model.active() if one.may_share])
    guest = pick(dice, [one for one in model.active() if one.customer == account.customer and one is not account])
    stranger = pick(dice, [one for one in model.existing(Account) if one.customer != account.customer])
    account.grants.add((guest.key, name))
    guest.was_guest = True
    yield f"share the {name} of {account.address} with {guest.address}, and try {stranger.address}"
    path, body = f"{site.home(account)}/mailboxes/acl", SHARED[name][0]
    site.request(account, "PUT", f"{path}/{guest.address}", body)
    expect(site.refusal(account, "PUT", f"{path}/{stranger.address}", body), SEPARATION, "a stranger got a grant")


@operation()
def revoke(model, dice, site):
    account, guest, name = pick(dice, [(account, guest, name) for account in model.active() for guest in model.existing(Account)
                                       for name in SHARED if (guest.key, name) in account.grants])
    account.grants.remove((guest.key, name))
    yield f"take the {name} of {account.address} from {guest.address}"
    site.request(account, "DELETE", f"{site.home(account)}/mailboxes/acl/{guest.address}?{SHARED[name][1]}")


@operation()
def set_retention(model, dice, site):
    """A customer's retention rule covers no stranger, and no stranger can set or preview one."""
    account = pick(dice, model.active())
    stranger = pick(dice, [one for one in model.active() if one.customer != account.customer])
    yield f"give the customer of {account.address} a retention rule for a moment, and let {stranger.address} try"
    path = f"/customers/{account.customer}/retention"
    body = {"rules": [{"folder": "inbox", "subfolders": False, "days": 1}]}
    for method, target in ("POST", f"{path}/preview"), ("PUT", path), ("PUT", f"{site.home(account)}/retention"):
        expect(site.refusal(stranger, method, target, body), SEPARATION, "a stranger reached a retention rule")
    site.administer(account, "PUT", path, body)
    folders = site.operate("GET", f"{site.home(stranger)}/retention/folders")["folders"]
    expect(all(folder["source"] == "filter" for folder in folders), SEPARATION, "a retention rule covers a stranger")
    site.administer(account, "PUT", path, {"rules": []})


@operation()
def answer_shares(model, dice, site):
    """A guest declines all that an owner shares, now and later, or takes that back."""
    account, guest = pick(dice, [(account, guest) for account in model.active() for guest in model.active()
                                 if account.may_share and any(key == guest.key for key, _ in account.grants)])
    guest.declined ^= {account.key}
    declines = account.key in guest.declined
    yield f"let {guest.address} {'decline' if declines else 'accept'} the shares of {account.address}"
    site.request(guest, "POST", f"{site.home(guest)}/shares/answer", {"owner": account.address, "declined": declines})


@operation()
def permit_sharing(model, dice, site):
    account = pick(dice, owners(model), lambda one: one.grants)
    account.may_share = not account.may_share
    yield f"{'allow' if account.may_share else 'forbid'} {account.address} to share"
    site.operate("PATCH", f"{site.home(account)}/permissions", {"share": account.may_share})


@operation()
def confirm_forwards(model, dice, site):
    account = pick(dice, [one for one in owners(model) if one.paused])
    stranger = pick(dice, [one for one in model.administrators.values() if one.customer != account.customer and one in model.active()])
    account.paused = set()
    yield f"confirm the forwards of {account.address}, which neither it nor {stranger.address} may"
    request = "POST", f"{site.home(account)}/paused-forwards/confirm", {}
    for caller in (account, stranger):
        expect(site.refusal(caller, *request) == "not-allowed", SEPARATION, f"{caller.address} can confirm")
    site.administer(account, *request)


@operation(weight=2)
def rename(model, dice, site):
    account = listed_owner(model, dice)
    old, account.address = account.address, free_address(model, dice, [domain_of(account.address)])
    model.former_addresses.append(old)
    # The Bcc list ends with its address.
    ended = account.lists.pop("bcc", [])
    require(all(to.target is not model.deleted for to in ended))
    yield f"rename {old} to {account.address}"
    site.administer(account, "PUT", f"{site.home(account)}/addresses/{account.address}")
    site.administer(account, "PATCH", site.home(account), {"primary": account.address})
    site.administer(account, "DELETE", f"{site.home(account)}/addresses/{old}")


@operation(to_stranger=False)
@operation(to_stranger=True)
def move(model, dice, site, to_stranger):
    account = listed_owner(model, dice)
    domain = pick(dice, [name for name, customer in DOMAINS.items() if (customer != account.customer) == to_stranger])
    old, new = account.address, f"{account.address.partition('@')[0]}@{domain}"
    require(not model.at(new))
    account.address, account.is_unmoved = new, False
    for one in model.recipients:
        if to_stranger and isinstance(one, Account):
            one.grants = {(key, name) for key, name in one.grants if account.key not in (key, one.key)}
    has_bcc = any(not to.is_deleted_account for to in account.lists.get("bcc", []))
    model.add_alias(old, [Destination(account, by_address=has_bcc)])
    yield f"move {old} to {new}"
    site.operate("POST", f"{site.home(account)}/move", {"address": new})


@operation(with_successor=False)
@operation(with_successor=True)
def delete(model, dice, site, with_successor):
    account, purged = listed_owner(model, dice), model.deleted
    # DSNs are outside the model, and so is the queued mail of a deleted author who was not held.
    require(not any(one.to is purged or (author is account and not account.is_held) for _, author, one in model.waiting))
    account.exists, model.deleted, model.emptied = False, account, []
    # A purge deletes the held mail of the account. A copy that only waits for its mailbox is not held.
    model.waiting = [(subject, author, one) for subject, author, one in model.waiting
                     if not (purged and author is purged and (one.is_held or isinstance(one.to, str)))]
    successor = pick(dice, [one for one in model.active() if one.customer == account.customer]) if with_successor else None
    for holder, entries in model.editable_lists():
        heir = successor if successor is not holder else None
        if not heir and isinstance(holder, Alias) and all(to.is_deleted_account for to in entries):
            if is_postmaster(holder.address):
                heir = model.administrators[holder.customer]
            elif holder.writers == "anyone":
                holder.exists = False
                model.emptied.append(holder)
        if heir and any(to.target is account for to in entries):
            entries.append(Destination(heir, by_address=False, replaces=account))
    yield f"delete {account.address}, successor: {successor and successor.address}, purging: {purged and purged.key}"
    if purged:
        site.operate("DELETE", f"/deleted/accounts/{site.logins[purged.key]['id']}")
    query = f"confirm={site.logins[account.key]['username']}" + (f"&successor={successor.address}" if successor else "")
    site.administer(account, "DELETE", f"{site.home(account)}?{query}")


@operation(weight=2)
def undo(model, dice, site):
    account = model.deleted
    require(account and account.customer not in model.suspended)
    wanted = "name-taken" if model.at(account.address) else None
    if not wanted:
        account.exists, model.deleted = True, None
        for alias in model.emptied:
            alias.exists = not model.at(alias.address)
        for _, entries in model.editable_lists():
            entries[:] = [to for to in entries if to.replaces is not account]
    yield f"undo the deletion of {account.address}: {wanted or 'restored'}"
    path = f"/deleted/accounts/{site.logins[account.key]['id']}/restore"
    code = site.refusal(model.administrators[account.customer], "POST", path)
    expect(code == wanted, DELIVERY, f"the refusal is {code}")


@operation(kind="app password")
@operation(kind="invitation")
def issue(model, dice, site, kind):
    holder = pick(dice, owners(model))
    issuer = holder if kind == "app password" else model.administrators[holder.customer]
    issued = Issued(model.unique("secret"), kind, holder, issuer, holder.address)
    require(is_observable(model, issued))
    # An invitation replaces the earlier one.
    model.issued = [one for one in model.issued if not (one.kind == kind == "invitation" and one.holder is holder)]
    model.issued.append(issued)
    yield f"let {issuer.address} make an {kind} for {holder.address}"
    if kind == "invitation":
        secret = site.request(issuer, "POST", f"{site.home(holder)}/invitation", {})["url"].split("#")[1]
    else:
        body = {"name": issued.name, "protocols": ["jmap"]}
        secret = site.request(issuer, "POST", f"{site.home(holder)}/app-passwords", body)["password"]
    site.secrets[issued.name] = secret


@operation(by="a new password")
@operation(weight=3, by="disabling and enabling it")
def cut_off(model, dice, site, by):
    def concerns(account):
        return [one for one in model.issued if account in (one.holder, one.issuer)]

    def is_affected(account):
        return concerns(account) or (by != "a new password" and any(account.lists.values()))

    account = pick(dice, [one for one in model.active() if model.state(one.address) == LIVE], is_affected)
    if by != "a new password":
        account.pause()
    ended = concerns(account)
    model.issued = [one for one in model.issued if one not in ended]
    yield f"cut {account.address} off by {by}"
    if by == "a new password":
        site.logins[account.key]["password"] = site.operate("PUT", f"{site.home(account)}/password", {})["password"]
    else:
        for disabled in (True, False):
            site.operate("PATCH", site.home(account), {"disabled": disabled})
    site.close_sessions(keep=[one for one in model.active() if one is not account])
    for issued in ended:
        expect(not site.admits(issued), REVOCATION, f"the {issued.kind} of {issued.holder.address} still works")


@operation()
def lend_to_team(model, dice, site):
    """An account is a team mailbox for a while. It returns as a person, without members or credentials."""
    account = pick(dice, [one for one in owners(model) if model.state(one.address) == LIVE], lambda one: one.grants)
    member = pick(dice, [one for one in model.active() if one.customer == account.customer and one is not account])
    stranger = pick(dice, [one for one in model.administrators.values() if one.customer != account.customer and one in model.active()])
    # An undo would bring back the grant of a deleted account.
    require(not (model.deleted and (model.deleted.key, "mailbox") in account.grants))
    account.pause()
    account.grants = {(key, name) for key, name in account.grants if name != "mailbox"}
    member.was_guest = True
    ended = [one for one in model.issued if one.holder is account]
    model.issued = [one for one in model.issued if one not in ended]
    yield f"make {account.address} a team mailbox of {member.address}, try {stranger.address}, and make it a person again"
    path, administrator = f"{site.home(account)}/team", model.administrators[account.customer]
    body = {"kind": "team", "add": [member.address]}
    expect(site.refusal(stranger, "PATCH", path, body) == "not-allowed", SEPARATION, "a stranger has made a team")
    code = site.refusal(administrator, "PATCH", path, body | {"add": [stranger.address]})
    expect(code == "invalid-member", SEPARATION, f"the refusal of a stranger as a member is {code}")
    site.administer(account, "PATCH", path, body)
    site.close_sessions(keep=[one for one in model.active() if one is not account])
    is_shared = account.key not in member.declined
    expect((account.address in site.shared_inboxes(member)) == is_shared, SEPARATION, "the member has the wrong access")
    senders = site.allowed_senders(member, [account.address])
    expect(bool(senders) == (is_shared and not account.is_held), SEPARATION, f"the member may send as {senders}")
    expect(not site.allowed_senders(stranger, [account.address]), SEPARATION, "a stranger sends as the team")
    history = f"{site.home(account)}/mail-history/messages"
    expect(not (is_shared and site.refusal(member, "GET", history)), SEPARATION, "the member cannot read the history")
    expect(site.refusal(stranger, "GET", history), SEPARATION, "a stranger reads the history of the team")
    code = site.refusal(administrator, "PUT", f"{site.home(account)}/password", {})
    expect(code == "team-no-login", REVOCATION, f"the refusal of a password is {code}")
    site.administer(account, "PATCH", path, {"kind": "person"})
    expect(site.refusal(member, "GET", history), REVOCATION, "a former member reads the history")
    for issued in ended:
        expect(not site.admits(issued), REVOCATION, f"the {issued.kind} of {account.address} still works")
    site.logins[account.key]["password"] = site.operate("PUT", f"{site.home(account)}/password", {})["password"]


@operation()
def legal_hold(model, dice, site):
    """A legal hold is its customer's alone, is hidden from the owner, and prevents a purge. It changes no routing."""
    account = pick(dice, owners(model))
    stranger = pick(dice, [one for one in model.administrators.values() if one.customer != account.customer and one in model.active()])
    yield f"place a legal hold on {account.address}, try it as {stranger.address}, and lift it"
    path, administrator = f"{site.home(account)}/legal-hold", model.administrators[account.customer]
    expect(site.refusal(stranger, "PUT", path, {"reason": "a case"}) == "not-allowed", SEPARATION, "a stranger places a legal hold")
    site.administer(account, "PUT", path, {"reason": "a case"})
    for caller in (stranger, account):
        for request in [("GET", path), ("GET", f"{path}/messages"), ("GET", f"{path}/export"), ("DELETE", path)]:
            expect(site.refusal(caller, *request) == "not-allowed", SEPARATION, f"{caller.address} may {request}")
    expect(not site.request(stranger, "GET", "/legal-holds")["items"], SEPARATION, "a stranger sees the legal hold")
    username = site.logins[account.key]["username"]
    code = site.refusal(administrator, "DELETE", f"{site.home(account)}?confirm={username}")
    expect(code == "legal-hold", ENFORCEMENT, f"the refusal of the deletion is {code}")
    site.administer(account, "GET", f"{path}/messages")
    site.administer(account, "DELETE", path)


@operation()
def take_former_name(model, dice, site):
    name, domain = pick(dice, [one for one in model.addresses() if not model.at(one)]).split("@")
    account = pick(dice, [one for one in owners(model) if domain_of(one.address) == domain])
    # If the account's own mail goes to the name, the alias would be a loop, which is outside the model.
    listed = [to for one in (account, *model.reaches(account)) for entries in one.lists.values() for to in entries]
    require(all(to.target != f"{name}@{domain}" for to in listed))
    yield f"let {account.address} try the disposable alias {name}"
    site.operate("PATCH", f"{site.home(account)}/permissions", {"choose_alias_names": True})
    code = site.refusal(account, "POST", f"{site.home(account)}/disposable-aliases", {"name": name})
    expect(code == "name-taken", DELIVERY, f"the refusal is {code}")


@operation()
def name_bad_destinations(model, dice, site):
    account = pick(dice, owners(model))
    stranger = pick(dice, [one for one in model.existing(Account) if one.customer != account.customer])
    require(model.state(account.address) == LIVE)
    yield f"let {account.address} try to forward to a mistyped address, and to the username of {stranger.address}"
    for to, wanted, invariant in ((f"x{account.address}", "unknown-recipient", DELIVERY),
                                  (site.logins[stranger.key]["username"], "unknown-destination", SEPARATION)):
        code = site.refusal(account, "PUT", f"{site.home(account)}/forward", {"to": [to]})
        expect(code == wanted, invariant, f"the refusal of {to} is {code}")


@operation()
def suspend(model, dice, site):
    require(not model.suspended)
    customer = dice.choice(CUSTOMERS)
    model.suspended.add(customer)
    yield f"suspend {customer}"
    site.set_suspended(customer, True)


@operation(weight=3)
def resume(model, dice, site):
    customer = pick(dice, sorted(model.suspended))
    model.suspended.remove(customer)
    yield f"resume {customer}"
    site.set_suspended(customer, False)


@operation(weight=2, is_full=True)
@operation(weight=2, is_full=False)
def quota(model, dice, site, is_full):
    account = listed_owner(model, dice) if is_full else pick(dice, [one for one in model.existing(Account) if one.is_full])
    require(account.is_full != is_full)
    account.is_full = is_full
    yield f"{'lower' if is_full else 'lift'} the quota of {account.address}"
    site.operate("PATCH", site.home(account), {"quota": 1 if is_full else "unlimited"})


@operation(weight=2, is_held=True)
@operation(weight=2, is_held=False)
def hold(model, dice, site, is_held):
    account = pick(dice, [one for one in model.existing(Account) if one.is_held != is_held], lambda one: one.lists)
    account.is_held = is_held
    yield f"{'hold' if is_held else 'release'} {account.address}"
    site.operate("PUT" if is_held else "DELETE", f"/senders/{account.address}/hold", {} if is_held else None)


def change_state(model, dice, site, domain, state):
    """Queued mail would be routed again, which is outside the model."""
    require(model.states[domain] != state)
    require(not any(isinstance(one.to, str) and domain_of(one.to) == domain for _, _, one in model.waiting))
    model.states[domain] = state
    for one in model.recipients:
        one.is_unmoved &= model.state(one.address) != LIVE
    yield f"make {domain} {state}"
    if state == MIGRATING:
        site.operate("PATCH", f"/domains/{domain}/migration/server", {"host": "127.0.0.1", "smtp_port": site.old.port})
    site.operate("PATCH", f"/domains/{domain}", {"state": state, "force": True})


def claim(model, dice, site, customer):
    """A customer claims the domain of the remote addresses, and tries to catch all of its mail."""
    require(customer not in model.claimants and customer not in model.suspended)
    is_first = not model.claimants
    model.claimants.append(customer)
    yield f"let {customer} claim {REMOTE}"
    administrator, body = model.administrators[customer], {"name": REMOTE, "customer": customer}
    if not is_first:
        expect(site.refusal(administrator, "POST", "/domains", body) == "name-claimed", SEPARATION, "a claim was replaced")
    made = site.request(administrator, "POST", "/domains", body | {"contest": not is_first})["domain"]
    expect((made["name"] == REMOTE) == is_first and made["state"] == PREPARING, SEPARATION, f"the claim is {made}")
    site.request(administrator, "PUT", f"/domains/{made['name']}/catch-all", {"to": administrator.address})


def mark(model, dice, site):
    accounts = [one for one in model.existing(Account) if model.state(one.address) == MIGRATING]
    account = pick(dice, accounts, lambda one: one.lists or one.grants)
    require(not any(one.to is account for _, _, one in model.waiting))
    account.is_unmoved = not account.is_unmoved
    yield f"mark {account.address} as {'unmoved' if account.is_unmoved else 'moved'}"
    site.operate("PATCH", f"{site.home(account)}/migration", {"moved": not account.is_unmoved})


def authors(model, protocol):
    """JMAP needs room for a draft."""
    return [one for one in model.active() if protocol != "jmap" or not one.is_full]


@operation(protocol="submission")
@operation(protocol="jmap")
def send_as_stranger(model, dice, site, protocol):
    author = pick(dice, authors(model, protocol))
    other = pick(dice, [one for one in model.existing() if one.customer != author.customer],
                 lambda one: author in model.reaches(one))
    subject, to = model.unique("message"), remote_address(model)
    yield f"let {author.address} try {subject} with From: {other.address} by {protocol}"
    reply, text = site.send(protocol, author, to, subject, header_from=other.address)
    expect(reply == REFUSED, SEPARATION, f"{subject} was {reply}: {text}")


def send(model, dice, site, affected):
    """Sends a message, preferably to one of the `affected` addresses."""
    protocol = dice.choice(["smtp", "smtp", "submission", "jmap"])
    author = None if protocol == "smtp" else pick(dice, authors(model, protocol))
    if author and dice.random() < (0.6 if author.is_held else 0.1):
        to = remote_address(model)
    else:
        busy = [one.address for one in model.existing() if one.lists and not is_postmaster(one.address)]
        moving = [one for one in model.addresses() if model.state(one) != LIVE]
        to = pick(dice, model.addresses(), lambda one: one in (affected or busy + moving))
    subject, is_virus = model.unique("message"), dice.random() < 0.12
    wanted = model.send(subject, author, to, is_virus)
    yield (f"  send {subject}{' with a virus' * is_virus} from {author.address if author else 'outside'} to {to} "
           f"by {protocol}: {' or '.join(sorted(wanted))}")
    reply, text = site.send(protocol, author, to, subject, is_virus=is_virus)
    invariant = POSTMASTER if is_postmaster(to) else DELIVERY
    if reply == ACCEPTED and (is_virus or DEFERRED in wanted):
        invariant = ENFORCEMENT
    expect(reply in wanted, invariant, f"{subject} was {reply}: {text}")


def outcome(model, address):
    """Summarises the fate of mail to an address, in order to tell whether an operation has affected it."""
    with contextlib.suppress(Skip):
        reply, copies = model.resolve(address)
        return reply, [(one.place, model.must_wait(None, one), [hop.address for hop in one.route]) for one in copies]


class Run:
    """One random sequence. A step is an operation, a few messages, and the check of all invariants."""

    def __init__(self, site, seed):
        self.site, self.seed, self.dice = site, seed, random.Random(seed)
        self.model, self.history = Model(), []

    def apply(self, function, **arguments):
        """Returns False if the operation has found nothing to do."""
        for _ in range(ATTEMPTS_MAX):
            model = copy.deepcopy(self.model)
            halves = function(model, self.dice, self.site, **arguments)
            try:
                description = next(halves)
                model.settle()
            except Skip:
                continue
            self.model = model
            self.history.append(description)
            next(halves, None)
            return True
        return False

    def step(self, function, **arguments):
        before = self.model
        if not self.apply(function, **arguments):
            return False
        affected = [one for one in self.model.addresses() if outcome(before, one) != outcome(self.model, one)]
        for _ in range(MESSAGES_PER_STEP):
            self.apply(send, affected=affected)
        for check in INVARIANTS:
            check(self.model, random.Random(len(self.history)), self.site)
        return True

    def lift_restrictions(self):
        """The mail that has waited must then arrive."""
        while self.step(resume) or self.step(hold, is_held=False) or self.step(quota, is_full=False):
            pass

    def migrate(self, rounds):
        """Takes a domain without an administrator's account through all states, amid other operations."""
        domain = self.dice.choice([name for name in DOMAINS if name not in CUSTOMERS])
        for state, own in ((PREPARING, []), (MIGRATING, [mark] * 2)):
            self.step(change_state, domain=domain, state=state)
            self.step(create, domains=[domain])
            functions = self.dice.sample(OPERATIONS, STEPS_PER_STATE * rounds) + own * rounds
            for function in self.dice.sample(functions, len(functions)):
                self.step(function)
            self.lift_restrictions()
        self.step(change_state, domain=domain, state=LIVE)

    def play(self, rounds):
        try:
            self.site.create_customers(self.model)
            # The journals take no dice. The other half of the seeds covers a server without any.
            if self.seed % 2:
                self.site.start_journals()
            for domain in [*DOMAINS, *CUSTOMERS]:
                self.apply(create, domains=[domain])
            # The claims take no dice, and the remote addresses of all later steps lie in them.
            for customer in CUSTOMERS if self.seed % 2 else reversed(CUSTOMERS):
                self.apply(claim, customer=customer)
            for _ in range(rounds):
                for function in self.dice.sample(OPERATIONS, len(OPERATIONS)):
                    self.step(function)
            self.lift_restrictions()
            self.migrate(rounds)
        except BaseException:
            print(*self.history, f"The steps above are those of ESTAFETTE_MODEL_SEEDS={self.seed}.", sep="\n")
            raise

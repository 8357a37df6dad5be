//! The `review` of the tables: the credentials, grants and restrictions in each kind of record.
//!
//! Invariants:
//! - A function only takes away or restricts. The record may be absent, because a restriction that came
//!   after the backup has no row in it.
//! - The digests of the keys are on disk. A changed key revokes its credential in every restore.

use super::tombstone::Review;
use crate::account::acl::{AclRecord, Grantee};
use crate::account::owner::Disposable;
use crate::account::pause::ForwardPause;
use crate::account::scripts::{RULES_SCRIPT, ScriptLibrary};
use crate::account::send_as::{Grant, Grants, SenderPattern};
use crate::account::user_rules::{SieveScript, UserRules};
use crate::customer::Customer;
use crate::domain::dkim::{DkimAlgorithm, DkimKey, DkimState};
use crate::hosting::Place;
use crate::lists::{AllowedSender, AllowedSenders, GroupPolicy, Writers};
use crate::login::credentials::AccountCredentials;
use crate::login::cut_off::CutOff;
use crate::login::scram::ScramVerifiers;
use crate::login::sign_in::SignInRecord;
use crate::model::{Account, Alias, AliasId, CatchAll, Destination, HostedDomain, PlanId, Role};
use crate::policy::imposed::Restriction;
use crate::policy::permissions::{DomainAccess, Permission, PermissionChoices};
use crate::policy::sending::{AccountSending, DomainSending, SendingHold, SendingLimit, SendingLimits};
use crate::resolve::Node;
use crate::store::table::Owner;
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::BTreeSet;

/// Edits a record of a table in which the default value has no row.
fn edit<V: Default + PartialEq>(slot: &mut Option<V>, change: impl FnOnce(&mut V)) {
    change(slot.get_or_insert_default());
    slot.take_if(|value| *value == V::default());
}

pub(crate) fn customer(_: &CustomerId, slot: &mut Option<Customer>, review: &mut Review<'_>) {
    let Some(customer) = slot else { return };
    customer.suspended = review.restricts("suspended", customer.suspended, "it was suspended");
    let terms = (customer.plan, customer.extra_storage_bytes, customer.extra_mailboxes);
    let mut latest = |key: &str, value: u64| review.latest(key, Some(value)).unwrap_or(value);
    customer.plan = u32::try_from(latest("plan", terms.0.0.into())).map_or(terms.0, PlanId);
    customer.extra_storage_bytes = latest("extra storage", terms.1);
    customer.extra_mailboxes = u32::try_from(latest("extra mailboxes", terms.2.into())).unwrap_or(terms.2);
    if terms != (customer.plan, customer.extra_storage_bytes, customer.extra_mailboxes) {
        review.notes.push("its plan was changed after the backup; see `estafette customer show`".to_owned());
    }
    let latest = review.latest_name("pool", customer.pool.as_deref());
    if let Some(pool) = latest.filter(|pool| customer.pool.as_ref() != Some(pool)) {
        review.notes.push(format!("it was moved to the pool {pool} after the backup, and stays there"));
        customer.pool = Some(pool);
    }
}

pub(crate) fn domain(_: &DomainId, slot: &mut Option<HostedDomain>, review: &mut Review<'_>) {
    let Some(domain) = slot else { return };
    review.held(("name", &domain.name), true);
    super::migration::review_state(domain, review);
    domain.suspended = review.restricts("suspended", domain.suspended, "it was suspended");
    let latest = review.latest("administrator", Some(domain.administrator.0));
    domain.administrator = latest.map_or(domain.administrator, AccountId);
    domain.catch_all.take_if(|to| !keeps_catch_all(domain.id, *to, review));
}

fn keeps_catch_all(domain: DomainId, to: CatchAll, review: &mut Review<'_>) -> bool {
    let place = Place::CatchAll { domain, to };
    match to {
        CatchAll::Account(id) => review.keeps_place(id, &place),
        CatchAll::Alias(id) => {
            // The alias may have gone earlier, with the last of its accounts.
            let list = review.directory.peek_alias(id).map(|alias| alias.destinations).unwrap_or_default();
            let went = |to: &Destination| to.account().is_some_and(|id| review.had_place(id, &place));
            let has_gone = !list.is_empty() && list.iter().all(went);
            review.held(("catch-all", id), true) || has_gone || review.revoked("the catch-all")
        }
    }
}

/// Whether a destination stayed in an alias, or else in the owner's group.
fn keeps_member(to: &Destination, place: &Place, review: &mut Review<'_>) -> bool {
    if let Some(id) = to.account() {
        return review.keeps_place(id, place);
    }
    let (alias, list) = match place {
        Place::Alias { alias, .. } => (Some(alias.id), format!("the alias {}@", alias.local)),
        _ => (None, "the group".to_owned()),
    };
    let name = review.directory.destination_name(to);
    review.keeps(member_key(alias, to, &name), format_args!("the destination {name} of {list}"))
}

/// The key of the fact that an alias, or else the owner's group, has the destination called `name`.
pub(super) fn member_key<'n>(
    alias: Option<AliasId>,
    to: &Destination,
    name: &'n str,
) -> (&'static str, Option<AliasId>, Option<Node>, Option<&'n str>) {
    // A rename changes the name of a bound destination, but not its target.
    ("member", alias, to.target(), to.target().is_none().then_some(name))
}

/// A journal returns only with the archive that it had last, because an earlier one may be distrusted.
pub(crate) fn journal(_: &DomainId, slot: &mut Option<crate::DomainJournal>, review: &mut Review<'_>) {
    let had_journal = review.held("journal", slot.is_some());
    slot.take_if(|journal| !review.keeps(("archive", &journal.archive, journal.scope), "the journal"));
    if had_journal && slot.is_none() {
        review.losses.push("its journal has ended; start it again with `estafette journal set`".to_owned());
    }
}

pub(crate) fn domain_alias(name: &Domain, slot: &mut Option<DomainId>, review: &mut Review<'_>) {
    slot.take_if(|_| !review.keeps(("name", name), format_args!("the domain alias {name}")));
}

/// Without its active RSA key, a name starts afresh.
pub(crate) fn dkim(name: &Domain, slot: &mut Option<Vec<DkimKey>>, review: &mut Review<'_>) {
    let signs = |key: &DkimKey| key.state == DkimState::Active && key.algorithm == DkimAlgorithm::Rsa;
    edit(slot, |keys| {
        let has_signed = keys.iter().any(signs);
        keys.retain(|key| {
            review.keeps(
                ("dkim", name, &key.public_key),
                format_args!("the DKIM key {} of {name}", key.selector),
            )
        });
        if has_signed && !keys.iter().any(signs) {
            review.losses.push(format!("{name} gets new DKIM keys; publish them"));
            keys.clear();
        }
    });
}

pub(crate) fn alias(id: &AliasId, slot: &mut Option<Alias>, review: &mut Review<'_>) {
    let Some(alias) = slot else { return };
    let place = Place::Alias { alias: alias.clone(), emptied: false };
    let Alias { local, options, destinations, .. } = alias;
    destinations.retain(|to| keeps_member(to, &place, review));
    options.everyone =
        options.everyone && review.keeps(("everyone", id), format_args!("the alias {local}@ for everyone"));
    options.bounce = review.restricts(("bounce", id), options.bounce, format_args!("{local}@ was disabled"));
    let name = format!("{local}@");
    list_policy(Node::Alias(*id), &name, (&mut options.writers, &mut options.members_send_as), review);
}

/// Keeps the latest limit on who may write to a list, and the right of its members only if that lasted.
fn list_policy(list: Node, name: &str, policy: (&mut Writers, &mut bool), review: &mut Review<'_>) {
    let (writers, members_send_as) = policy;
    let before = *writers;
    let what = format!("the senders to {name} were limited");
    for limit in [Writers::Domain, Writers::Members, Writers::Listed] {
        if review.restricts(("writers", list, limit), before == limit, &what) && before != limit {
            *writers = limit;
        }
    }
    *members_send_as = *members_send_as
        && review.keeps(("members send", list), format_args!("the right of members to send as {name}"));
}

pub(crate) fn group_policy(&id: &AccountId, slot: &mut Option<GroupPolicy>, review: &mut Review<'_>) {
    edit(slot, |policy| {
        list_policy(
            Node::Account(id),
            "the group",
            (&mut policy.writers, &mut policy.members_send_as),
            review,
        );
    });
}

pub(crate) fn allowed_senders(&list: &Node, slot: &mut Option<AllowedSenders>, review: &mut Review<'_>) {
    let Some(all) = slot else { return };
    let place = Place::AllowedSender { list, holder: all.holder };
    all.entries.retain(|sender| match sender {
        AllowedSender::Account(id) => review.keeps_place(*id, &place),
        _ => review.keeps(("allowed sender", list, sender), "an allowed sender"),
    });
}

pub(crate) fn disposable(id: &AliasId, slot: &mut Option<Disposable>, review: &mut Review<'_>) {
    let Some(Disposable { fields, .. }) = slot else { return };
    fields.enabled = !review.restricts(("bounce", id), !fields.enabled, "a disposable alias was disabled");
}

pub(crate) fn access(&domain: &DomainId, slot: &mut Option<DomainAccess>, review: &mut Review<'_>) {
    edit(slot, |access| {
        access.administrators.retain(|id| review.keeps_place(*id, &Place::Administrator { domain }));
        access.delegates.retain(|id, delegation| {
            review.keeps_place(*id, &Place::Delegate { domain, delegation: delegation.clone() })
        });
    });
}

/// Whether the account got a second factor that its records lack. Nothing may then open it alone.
fn lacks_second_factor(id: AccountId, review: &mut Review<'_>) -> bool {
    let own = review.directory.second_factor(id).map(|factor| factor.created_ms);
    review.latest("second factor", own).is_some_and(|latest| Some(latest) != own)
}

fn keeps_copy_to(to: &Destination, place: &Place, review: &mut Review<'_>) -> bool {
    match to.account() {
        Some(id) => review.keeps_place(id, place),
        None => {
            review.keeps(("copy", to), format!("forwarding to {}", review.directory.destination_name(to)))
        }
    }
}

/// Raises a cut-off to the one at the deletion.
fn cut_off(slot: &mut Option<CutOff>, review: &mut Review<'_>) {
    edit(slot, |CutOff { generation, time_ms, taken_back_ms, unbound_ms }| {
        let numbers = [
            ("generation", generation),
            ("cut off", time_ms),
            ("taken back", taken_back_ms),
            ("unbound", unbound_ms),
        ];
        for (key, number) in numbers {
            let latest = review.latest(key, (*number > 0).then_some(*number));
            *number = latest.unwrap_or(0).max(*number);
        }
    });
}

pub(crate) fn account(&id: &AccountId, slot: &mut Option<Account>, review: &mut Review<'_>) {
    let Some(account) = slot else { return };
    cut_off(&mut account.cut_off, review);
    for kind in [crate::AccountKind::Team, crate::AccountKind::Room] {
        let is_kind = account.kind() == kind;
        if review.restricts(("kind", kind), is_kind, "it became an account without a login") && !is_kind {
            account.shared_kind = Some(kind);
        }
    }
    if !account.has_login() {
        account.password_hash = None;
    }
    let had_password = account.password_hash.is_some();
    account.password_hash.take_if(|hash| !review.keeps(("password", hash.identity()), "the password"));
    if lacks_second_factor(id, review) && account.password_hash.take().is_some() {
        review
            .notes
            .push("it got a second factor after the backup, so the password does not return".to_owned());
    }
    if had_password && account.password_hash.is_none() {
        review.losses.push("it has no password; set one with `estafette account password`".to_owned());
    }
    account.disabled = review.restricts("disabled", account.disabled, "it was disabled");
    account.locked = review.restricts("locked", account.locked, "it was locked");
    account.quota_bytes = review.lowest("quota", account.quota_bytes, "the quota");
    for (role, below) in
        [(Role::Operator, Role::DomainAdministrator), (Role::DomainAdministrator, Role::Owner)]
    {
        if account.role >= role && !review.keeps(("role", role), "the role") {
            account.role = below;
        }
    }
    let on = &mut account.services;
    let services = [&mut on.mailbox, &mut on.forward, &mut on.group, &mut on.auto_reply];
    for (name, is_on) in ["mailbox", "forward", "group", "auto-reply"].into_iter().zip(services) {
        *is_on =
            !review.restricts(("off", name), !*is_on, format_args!("the service {name} was switched off"));
    }
    for address in &mut account.addresses {
        let name = address.local.folded();
        address.enabled =
            !review.restricts(("address", &name), !address.enabled, format_args!("{name}@ was disabled"));
    }
    account.forwarding.take_if(|forward| {
        let place = Place::Forward { from: id, keep_copy: forward.keep_copy };
        forward.to.retain(|to| keeps_copy_to(to, &place, review));
        forward.to.is_empty()
    });
    if let Some(group) = &mut account.group {
        group.members.retain(|to| keeps_member(to, &Place::Member { group: id }, review));
    }
}

pub(crate) fn user_rules(&of: &AccountId, slot: &mut Option<UserRules>, review: &mut Review<'_>) {
    let Some(rules) = slot else { return };
    for (local, list) in &mut rules.bcc {
        list.retain(|to| keeps_copy_to(to, &Place::Bcc { of, local: local.clone() }, review));
    }
    for (name, rule) in &mut rules.responders {
        let place = Place::AutoReplyRule { of, name: name.clone() };
        rule.forward_to.take_if(|to| !keeps_copy_to(to, &place, review));
    }
    if rules.rules.take_if(|script| is_withdrawn(script, review)).is_some() {
        let note = "its Sieve script may redirect and was changed after the backup, so it returns inactive";
        review.notes.push(note.to_owned());
    } else if rules.rules.as_ref().is_some_and(|script| !review.held(("script", script.text()), true)) {
        let note = "its Sieve script was changed or removed after the backup, but returns; review it";
        review.notes.push(note.to_owned());
    }
}

/// A pause that began after the backup covers all destinations that return.
pub(crate) fn forward_pause(&id: &AccountId, slot: &mut Option<ForwardPause>, review: &mut Review<'_>) {
    let directory = review.directory;
    let own = slot.as_ref().map(|pause| pause.since_ms);
    let later = review.latest("forward pause", own).filter(|since_ms| Some(*since_ms) != own);
    if let Some(pause) = later.and_then(|since_ms| directory.pause_of_all(directory.account(id)?, since_ms)) {
        review.notes.push("its forwards to the outside were paused after the backup, and stay so".to_owned());
        *slot = Some(pause);
    }
}

/// Whether an active script may pass mail on, and was no longer in force at the deletion.
fn is_withdrawn(script: &SieveScript, review: &mut Review<'_>) -> bool {
    // The parser's list of redirects lacks computed addresses and those of included scripts.
    let text = script.text().to_ascii_lowercase();
    !review.held(("script", script.text()), true)
        && ["redirect", "notify", "include"].iter().any(|command| text.contains(command))
}

/// Receives the script that [`user_rules`] takes out of service.
pub(crate) fn library(&of: &AccountId, slot: &mut Option<ScriptLibrary>, review: &mut Review<'_>) {
    let active = review.directory.user_rules(of).and_then(|all| all.rules.as_ref());
    if let Some(script) = active.filter(|script| is_withdrawn(script, review)) {
        let library = slot.get_or_insert_default();
        let name = library.active_name.take().unwrap_or_else(|| RULES_SCRIPT.to_owned());
        library.inactive.insert(name, script.clone());
    }
}

pub(crate) fn credentials(&id: &AccountId, slot: &mut Option<AccountCredentials>, review: &mut Review<'_>) {
    edit(slot, |all| {
        let is_weaker = lacks_second_factor(id, review);
        all.second_factor.take_if(|factor| {
            factor.recovery_codes.retain(|code| review.held(("recovery code", code), true));
            !review.keeps(("totp", factor.created_ms), "the second factor")
        });
        all.app_passwords
            .retain(|one| review.keeps(("app", one.digest), format_args!("the app password '{}'", one.name)));
        let last = review.latest("last app", Some(u64::from(all.last_app_password)).filter(|last| *last > 0));
        all.last_app_password =
            last.and_then(|last| u32::try_from(last).ok()).unwrap_or(all.last_app_password);
        all.passkeys.retain(|one| {
            review.keeps(("passkey", one.id, one.created_ms), format_args!("the passkey '{}'", one.name))
        });
        let last = review.latest("last passkey", Some(u64::from(all.last_passkey)).filter(|last| *last > 0));
        all.last_passkey = last.and_then(|last| u32::try_from(last).ok()).unwrap_or(all.last_passkey);
        all.links.retain(|link| review.held(("link", link.digest), true) && !is_weaker);
        all.recovery_address
            .take_if(|to| !review.keeps(("recovery", &*to, is_weaker), "the recovery address"));
        all.must_change_password =
            review.restricts("must change", all.must_change_password, "a new password was required");
    });
}

pub(crate) fn scram(_: &AccountId, slot: &mut Option<ScramVerifiers>, review: &mut Review<'_>) {
    edit(slot, |all| all.retain(|(_, keys)| review.held(("scram", keys), true)));
}

pub(crate) fn sign_in(_: &AccountId, slot: &mut Option<SignInRecord>, review: &mut Review<'_>) {
    edit(slot, |record| {
        record
            .tokens
            .retain(|one| review.keeps(("token", one.id), format_args!("the API token '{}'", one.name)));
        record
            .shared_password
            .take_if(|hash| !review.keeps(("shared", hash.identity()), "the shared sign-in"));
        record.single_session =
            review.restricts("single session", record.single_session, "it was limited to one session");
    });
}

/// The part of a pattern that the rename of a hosted domain does not change.
fn lasting_part(pattern: &SenderPattern, grant: &Grant) -> String {
    match pattern {
        _ if grant.domain.is_none() => pattern.to_string(),
        SenderPattern::Address(address) => address.local.folded(),
        SenderPattern::Domain(_) | SenderPattern::Any => String::new(),
    }
}

pub(crate) fn send_as(&holder: &AccountId, slot: &mut Option<Grants>, review: &mut Review<'_>) {
    let Some(grants) = slot else { return };
    grants.retain(|pattern, grant| match grant.account() {
        Some(id) => {
            review.keeps_place(id, &Place::SendAs { holder, pattern: pattern.clone(), grant: grant.clone() })
        }
        None => review.keeps(
            ("send as", grant.domain, lasting_part(pattern, grant)),
            format_args!("the grant to send as {pattern}"),
        ),
    });
}

pub(crate) fn login_names(_: &AccountId, slot: &mut Option<Vec<String>>, review: &mut Review<'_>) {
    slot.take_if(|names| {
        names.retain(|name| review.keeps(("login name", name), format_args!("the login name {name}")));
        names.is_empty()
    });
}

pub(crate) fn acl(&owner: &AccountId, slot: &mut Option<AclRecord>, review: &mut Review<'_>) {
    slot.take_if(|record| {
        record.grants.retain(|(on, grantee), &mut rights| match *grantee {
            Grantee::Account(id) => review.keeps_place(id, &Place::Share { owner, on: on.clone(), rights }),
            Grantee::Anyone => {
                review.keeps(("anyone", on, rights), format_args!("a grant on {} to anyone", on.kind()))
            }
        });
        record.grants.is_empty()
    });
}

fn choices(table: &str, all: &mut PermissionChoices, review: &mut Review<'_>) {
    for one in Permission::ALL {
        let choice = all.switches.get(&one).copied();
        let name = one.name();
        if review.restricts(
            (table, one),
            choice == Some(false),
            format_args!("the permission {name} was withheld"),
        ) {
            all.switches.insert(one, false);
        } else if choice.is_some() && !review.keeps((table, one, true), format_args!("the permission {name}"))
        {
            all.switches.remove(&one);
        }
    }
    let aliases = review.lowest(table, all.aliases.map(u64::from), "the number of aliases");
    all.aliases = aliases.and_then(|count| u32::try_from(count).ok());
}

pub(crate) fn permissions<K>(_: &K, slot: &mut Option<PermissionChoices>, review: &mut Review<'_>) {
    edit(slot, |all| choices("permissions", all, review));
}

pub(crate) fn ceiling(_: &Owner, slot: &mut Option<PermissionChoices>, review: &mut Review<'_>) {
    edit(slot, |all| choices("ceiling", all, review));
}

fn limits(all: &mut SendingLimits, review: &mut Review<'_>) {
    for (by, set) in [("operator", &mut all.operator), ("administrator", &mut all.administrator)] {
        for limit in SendingLimit::RATES.into_iter().chain([SendingLimit::MessageSize]) {
            let lowest = review.lowest((by, limit), set.get(&limit).copied(), limit.as_str());
            set.extend(lowest.map(|value| (limit, value)));
        }
    }
}

pub(crate) fn customer_sending(_: &CustomerId, slot: &mut Option<SendingLimits>, review: &mut Review<'_>) {
    edit(slot, |all| limits(all, review));
}

pub(crate) fn domain_sending(_: &DomainId, slot: &mut Option<DomainSending>, review: &mut Review<'_>) {
    edit(slot, |sending| limits(&mut sending.limits, review));
}

pub(crate) fn account_sending(_: &AccountId, slot: &mut Option<AccountSending>, review: &mut Review<'_>) {
    edit(slot, |sending| {
        limits(&mut sending.limits, review);
        let latest = review.latest("hold", sending.hold.as_ref().map(|hold| hold.since_ms));
        let is_later =
            |ms: &u64| sending.hold.as_ref().is_none_or(|hold| hold.confirmable && hold.since_ms != *ms);
        if let Some(since_ms) = latest.filter(is_later) {
            review.notes.push("its outgoing mail was held after the backup, and stays so".to_owned());
            sending.hold = Some(SendingHold {
                since_ms,
                by: "system".to_owned(),
                reason: String::new(),
                confirmable: false,
            });
        }
    });
}

/// The review of an account or alias keeps a restriction in effect. This one keeps it the operator's.
pub(crate) fn restrictions(owner: &Owner, slot: &mut Option<BTreeSet<Restriction>>, review: &mut Review<'_>) {
    use Restriction::*;
    let directory = review.directory;
    let names: Vec<String> = match owner {
        Owner::Account(id) => directory
            .account(*id)
            .iter()
            .flat_map(|one| &one.addresses)
            .map(|one| one.local.folded())
            .collect(),
        Owner::Domain(id) => {
            let aliases = directory.domains.get(id).into_iter().flat_map(|entry| &entry.aliases);
            aliases.filter_map(|id| Some(directory.peek_alias(*id)?.local.folded())).collect()
        }
        Owner::Customer(_) => return,
    };
    edit(slot, |all| {
        for one in names.into_iter().map(Address).chain([Login, Mailbox, Forward, Group, AutoReply, Lock]) {
            if review.held(("imposed", &one), all.contains(&one)) {
                all.insert(one);
            }
        }
        let quota = all.iter().find_map(|one| if let Quota(bytes) = one { Some(*bytes) } else { None });
        all.retain(|one| !matches!(one, Quota(_)));
        all.extend(review.lowest("imposed quota", quota, "the quota").map(Quota));
    });
}

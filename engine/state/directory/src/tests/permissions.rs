//! Administrators of several domains, delegates, closed accounts and permissions.

use super::*;
use crate::command::AccountChange;
use crate::{
    Activity, AuditQuery, AuditScope, AutoReplyRule, CatchAll, Delegation, Denial, Permission,
    PermissionScope, PermissionsChange, Right, SenderPattern,
};

const CLOSED: Result<(), Refusal> = Err(Refusal::Denied(Denial::Closed));
const NO: Result<(), Refusal> = Err(Refusal::NotAllowed);

fn delegate(domain: DomainId, account: AccountId, rights: &[Right], locked_closed: bool) -> Change {
    let delegation = Some(Delegation { rights: rights.iter().copied().collect(), locked_closed });
    Change::Permissions(PermissionsChange::SetDelegate { domain, account, delegation })
}

fn assign(domain: DomainId, account: AccountId, assigned: bool) -> Change {
    Change::Permissions(PermissionsChange::AssignAdministrator { domain, account, assigned })
}

fn permit(scope: PermissionScope, permission: Permission, value: Option<bool>) -> Change {
    Change::Permissions(PermissionsChange::ChangePermissions {
        scope,
        switches: vec![(permission, value)],
        aliases: None,
    })
}

fn lock(account: AccountId, locked: bool) -> Change {
    Change::ChangeAccount { account, change: AccountChange { locked: Some(locked), ..Default::default() } }
}

fn password(account: AccountId) -> Change {
    Change::SetPassword { account, password_hash: None }
}

fn new_alias(domain: DomainId, name: &str, to: AccountId) -> Change {
    let options = AliasOptions { deliver_locally: true, ..AliasOptions::default() };
    Change::CreateAlias(NewAlias {
        domain,
        local: local(name),
        destinations: vec![Destination::Account(to)],
        options,
    })
}

/// Every change that could bring an account's mail to `thief`, or take the account away.
fn takeovers(account: AccountId, name: &str, thief: AccountId) -> Vec<Change> {
    let to = vec![Destination::Account(thief)];
    let responder =
        AutoReplyRule { forward_to: Some(Destination::Account(thief)), ..AutoReplyRule::default() };
    vec![
        password(account),
        Change::SetForwarding { account, forwarding: Some(Forwarding { to: to.clone(), keep_copy: true }) },
        Change::ChangeMembers { group: account, add: to.clone(), remove: Vec::new(), keep_copy: None },
        Change::SetBcc { account, local: local(name), to },
        Change::SetResponder { account, name: "away".into(), responder: Some(Box::new(responder)) },
        Change::SetSieve { account, rules: None },
        Change::SetServices { account, services: Services::default() },
        Change::EnableAddress { account, local: local(name), enabled: false },
        Change::RemoveAddress { account, local: local(name) },
        Change::DeleteAccount { account },
    ]
}

#[test]
fn a_delegate_reaches_no_closed_account() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let [helper, peer, boss, clerk] =
        ["helper", "peer", "boss", "clerk"].map(|name| bench.account(domain, name));
    bench.done(delegate(domain, helper, &Right::ALL[..6], true));
    bench.done(delegate(domain, peer, &Right::ALL[..6], false));
    bench.done(lock(boss, true));
    let private = bench.alias(domain, "private", &[to("boss@example.org")]).unwrap();
    let chain = bench.alias(domain, "chain", &[to("private@example.org")]).unwrap();
    let copies = bench.alias(domain, "copies", &[to("x@example.net")]).unwrap();
    let public = bench.alias(domain, "public", &[to("clerk@example.org")]).unwrap();
    let everyone = AliasOptions { everyone: true, ..AliasOptions::default() };
    let all = bench.alias_with(domain, "all", &[], everyone).unwrap();
    let postmaster = bench.directory.alias_at(&address("postmaster@example.org")).unwrap().id;
    let bcc = vec![to("copies@example.org"), to("future@example.com")];
    bench.done(Change::SetBcc { account: boss, local: local("boss"), to: bcc });
    bench.done(Change::AddDomainAlias { domain, name: name("example.com") });
    bench.done(Change::SetCatchAll { domain, to: Some(CatchAll::Alias(private)) });
    let allowed = |actor, change: &Change| bench.directory.allowed(actor, change);

    for (account, name, expected) in
        [(boss, "boss", CLOSED), (admin, "admin", CLOSED), (peer, "peer", CLOSED), (clerk, "clerk", Ok(()))]
    {
        let detail = format!("{name}+bank");
        let by_name = [
            new_alias(domain, &name.to_uppercase(), helper),
            new_alias(domain, &detail, helper),
            Change::CreateAccount { domain, account: new_account(&detail) },
            Change::AddAddress { account: clerk, local: local(&detail) },
        ];
        for change in takeovers(account, name, helper).iter().chain(&by_name) {
            assert_eq!(allowed(helper, change), expected, "{change:?}");
        }
    }
    assert!(takeovers(boss, "boss", peer).iter().all(|change| allowed(peer, change).is_ok()));
    for (alias, expected) in [
        (private, CLOSED),
        (chain, CLOSED),
        (copies, CLOSED),
        (postmaster, CLOSED),
        (public, Ok(())),
        (all, Ok(())),
    ] {
        let change = Change::ChangeAlias {
            alias,
            destinations: vec![Destination::Account(helper)],
            options: everyone,
        };
        assert_eq!(allowed(helper, &change), expected, "{alias}");
        assert_eq!(allowed(helper, &Change::DeleteAlias { alias }), expected, "{alias}");
        assert_eq!(allowed(admin, &change), Ok(()));
    }
    for name in ["private+x", "future"] {
        assert_eq!(allowed(helper, &new_alias(domain, name, helper)), CLOSED);
    }
    assert_eq!(allowed(helper, &Change::SetCatchAll { domain, to: None }), CLOSED);
    assert_eq!(allowed(peer, &Change::SetCatchAll { domain, to: None }), Ok(()));

    let recovers =
        |id, at| bench.directory.may_recover_through(bench.directory.account(id).unwrap(), &address(at));
    assert!(!recovers(admin, "clerk@example.org") && !recovers(boss, "public@example.org"));
    assert!(
        recovers(admin, "admin@example.net")
            && recovers(boss, "admin@example.org")
            && recovers(clerk, "public@example.org")
    );
}

#[test]
fn a_delegate_gains_no_rights() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let (foreign, _) = bench.domain("example.net");
    let [helper, reader, boss, clerk] =
        ["helper", "reader", "boss", "clerk"].map(|name| bench.account(domain, name));
    bench.done(delegate(domain, helper, &Right::ALL[..6], false));
    bench.done(delegate(
        domain,
        reader,
        &[Right::Log, Right::Quarantine, Right::Tickets, Right::Filter],
        false,
    ));
    assert_eq!(bench.run(Actor::Account(helper), lock(boss, true)), Ok(Reply::Done));
    let edit = |account, change| Change::ChangeAccount { account, change };
    let role = Role::DomainAdministrator;
    let sender = SenderPattern::parse("admin@example.org").unwrap();
    for change in [
        lock(boss, false),
        delegate(domain, clerk, &[Right::Log], true),
        assign(domain, helper, true),
        edit(clerk, AccountChange { role: Some(role), ..Default::default() }),
        edit(helper, AccountChange { role: Some(role), ..Default::default() }),
        edit(helper, AccountChange { quota: Some(QuotaChoice::Unlimited), ..Default::default() }),
        Change::CreateAccount { domain, account: NewAccount { role, ..new_account("new") } },
        Change::CreateAccount { domain: foreign, account: new_account("new") },
        Change::SetSendAs { account: clerk, sender, granted: true },
        permit(PermissionScope::Account(clerk), Permission::ForwardOutside, Some(true)),
        permit(PermissionScope::Domain(domain), Permission::ForwardOutside, Some(true)),
        Change::CreateDomain(new_domain("a.example.org", PlanSource::Subdomain { of: domain })),
        Change::ChangeDomain {
            domain,
            change: crate::DomainChange { administrator: Some(helper), ..Default::default() },
        },
    ] {
        assert_eq!(bench.directory.allowed(helper, &change), NO, "{change:?}");
    }
    for change in takeovers(clerk, "clerk", reader).into_iter().chain([new_alias(domain, "new", reader)]) {
        assert_eq!(bench.directory.allowed(reader, &change), NO, "{change:?}");
    }
}

#[test]
fn an_administrator_gains_no_other_domain() {
    let mut bench = Bench::new();
    let (home, admin) = bench.domain("example.org");
    let (other, stranger) = bench.domain("example.net");
    let [shared, lent] = ["shared", "lent"].map(|name| bench.account(home, name));
    assert_eq!(bench.directory.allowed(stranger, &assign(other, shared, true)), NO);
    assert_eq!(bench.directory.allowed(stranger, &delegate(other, lent, &[Right::Log], true)), NO);
    bench.done(assign(other, shared, true));
    bench.done(delegate(other, lent, &[Right::Log], true));
    assert_eq!(bench.directory.administered_domains(shared), [other].into());
    assert_eq!(bench.directory.administrators_of(other), [stranger, shared].into());
    assert_eq!(bench.directory.allowed(shared, &password(stranger)), Ok(()));
    assert_eq!(bench.directory.allowed(shared, &password(lent)), NO);
    assert_eq!(bench.directory.allowed(stranger, &password(shared)), NO);
    for (account, name) in [(shared, "shared"), (lent, "lent")] {
        for change in takeovers(account, name, admin).into_iter().chain([new_alias(home, name, admin)]) {
            assert_eq!(bench.directory.allowed(admin, &change), CLOSED, "{change:?}");
        }
    }
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(assign(other, shared, false));
    assert_eq!(bench.directory.allowed(admin, &password(shared)), Ok(()));
    assert!(!bench.directory.is_staff(shared));
}

#[test]
fn an_administrator_creates_and_deletes_subdomains() {
    let mut bench = Bench::new();
    let (root, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("other.example.org");
    let below = |name| new_domain(name, PlanSource::Subdomain { of: root });
    let made = bench.run(Actor::Account(admin), Change::CreateDomain(below("shop.example.org")));
    let Ok(Reply::Domain { id: shop, administrator: clerk, .. }) = made else { panic!("{made:?}") };
    assert_eq!(bench.directory.administered_domains(admin), [root, shop].into());
    assert_eq!(bench.directory.administered_domains(clerk), [shop].into());
    let operator = Administrator::New(NewAccount { role: Role::Operator, ..new_account("root") });
    for (actor, change) in [
        (admin, Change::CreateDomain(below("www.other.example.org"))),
        (admin, Change::CreateDomain(NewDomain { administrator: operator, ..below("a.example.org") })),
        (admin, Change::CreateDomain(new_domain("a.example.org", PlanSource::Plan(PlanId(1))))),
        (clerk, Change::CreateDomain(below("a.example.org"))),
        (clerk, Change::DeleteDomain { domain: shop }),
        (stranger, Change::DeleteDomain { domain: shop }),
    ] {
        assert_eq!(bench.directory.allowed(actor, &change), NO, "{change:?}");
    }
    assert!(bench.run(Actor::Account(admin), Change::DeleteDomain { domain: shop }).is_ok());
    let query = AuditQuery { scope: Some(AuditScope::Domain(root)), limit: 1, ..Default::default() };
    assert_eq!(crate::audit(&bench.rows, &query).unwrap().entries[0].action, "domain.delete");
}

#[test]
fn permissions_are_inherited_and_restrict_the_owner() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let account = bench.account(domain, "owner");
    let services = |services| Change::SetServices { account, services };
    let rename = AccountChange { real_name: Some("A".into()), ..Default::default() };
    for (permission, change) in [
        (Permission::ChangePassword, password(account)),
        (Permission::SwitchServices, services(Services { group: true, ..Services::default() })),
        (Permission::ChangeFilter, services(Services { antivirus: false, ..Services::default() })),
        (Permission::Manager, Change::ChangeAccount { account, change: rename }),
    ] {
        assert_eq!(bench.directory.allowed(account, &change), Ok(()));
        bench.done(permit(PermissionScope::Domain(domain), permission, Some(false)));
        assert_eq!(bench.directory.allowed(account, &change), Err(Denial::NotPermitted(permission).into()));
        assert_eq!(bench.directory.allowed(admin, &change), Ok(()));
        assert!(permission.is_in(bench.directory.permissions(admin)));
        bench.done(permit(PermissionScope::Account(account), permission, Some(true)));
        assert_eq!(bench.directory.allowed(account, &change), Ok(()));
    }
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn webmail_preferences_need_no_permission_and_keep_the_revision() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let account = bench.account(domain, "owner");
    bench.done(permit(PermissionScope::Domain(domain), Permission::Manager, Some(false)));
    let wanted = crate::WebmailPreferences::from([("shortcuts".to_owned(), "false".to_owned())]);
    let change = Change::Owner { account, change: crate::OwnerChange::ChangeWebmail(wanted.clone()) };
    let command = Command { actor: Actor::Account(account), origin: Origin::LocalSocket, change };
    let view = crate::View::new(bench.reloaded());
    view.apply(&At::default(), &command, &mut bench.rows).unwrap().unwrap();
    assert_eq!(view.read().webmail_preferences(account), Some(&wanted));
    assert_eq!(view.revision(), 0);
}

#[test]
fn mail_that_may_not_go_outside_stays() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    bench.domain("neighbour.example");
    let [account, group] = ["owner", "group"].map(|name| bench.account(domain, name));
    bench.redirect(account, &[to("x@example.net")], false).unwrap();
    bench.done(Change::SetBcc { account, local: local("owner"), to: vec![to("admin@neighbour.example")] });
    bench.services(group, |services| services.group = true).unwrap();
    let add = vec![to("y@example.net"), to("admin@example.org")];
    bench.done(Change::ChangeMembers { group, add, remove: Vec::new(), keep_copy: None });
    assert_eq!(bench.targets("owner@example.org"), ["neighbour0001", "x@example.net"]);

    bench.done(permit(PermissionScope::Domain(domain), Permission::ForwardOutside, Some(false)));
    assert_eq!(bench.targets("owner@example.org"), ["example0002"]);
    assert_eq!(bench.targets("group@example.org"), ["example0001"]);
    let refused = bench.redirect(account, &[to("z@example.net")], true);
    assert_eq!(refused, Err(Denial::ForwardOutside("z@example.net".into()).into()));
    bench.redirect(account, &[to("x@example.net"), to("admin@example.org")], false).unwrap();
    assert_eq!(bench.targets("owner@example.org"), ["example0001"]);
}

#[test]
fn the_audit_index_pages_across_periods_and_expires() {
    const DAY_MS: u64 = 86_400_000;
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let account = bench.account(domain, "owner");
    let open =
        || Change::Permissions(PermissionsChange::Note(Activity::Opened(account, "quarantine".into())));
    for day in [10, 50, 51, 200] {
        bench.now_ms = day * DAY_MS;
        bench.run(Actor::Account(admin), open()).unwrap();
        bench.run(Actor::Account(account), password(account)).unwrap();
        bench.done(password(stranger));
    }
    let days = |bench: &Bench, query: AuditQuery| {
        let mut query = AuditQuery { limit: 1, ..query };
        let mut days = Vec::new();
        for _ in 0..20 {
            let page = crate::audit(&bench.rows, &query).unwrap();
            days.extend(page.entries.iter().map(|entry| entry.time_ms / DAY_MS));
            query.before = page.next;
            if query.before.is_none() {
                break;
            }
        }
        days
    };
    let history =
        AuditQuery { scope: Some(AuditScope::Account(account)), not_by: Some(account), ..Default::default() };
    assert_eq!(days(&bench, history.clone()), [200, 51, 50, 10, 0]);
    let scope = Some(AuditScope::Domain(domain));
    let of = |action: &str| AuditQuery {
        scope,
        action: action.into(),
        from_ms: 11 * DAY_MS,
        ..Default::default()
    };
    assert_eq!(days(&bench, of("account.password")), [200, 51, 50]);
    assert_eq!(days(&bench, of("account.pass")), [0; 0]);
    assert_eq!(days(&bench, AuditQuery { search: "quaran".into(), ..of("account") }), [200, 51, 50]);
    assert_eq!(days(&bench, AuditQuery { before: Some((1, 0)), ..of("") }), [0; 0]);

    bench.now_ms = 451 * DAY_MS;
    bench.done(password(stranger));
    assert_eq!(days(&bench, history), [200, 51]);
    let first_period = crate::store::rows::audit_index_key(&[0; 8]);
    assert!(!bench.rows.0.keys().any(|key| key.starts_with(&first_period)));
}

#[test]
fn closing_an_account_revokes_its_invitation() {
    use crate::{CredentialEdit, Digest};
    type Closing = fn(DomainId, AccountId, AccountId) -> Change;
    let closings: [Closing; 6] = [
        |_, account, _| lock(account, true),
        |domain, account, _| delegate(domain, account, &[Right::Log], true),
        |domain, account, _| assign(domain, account, true),
        |_, account, _| Change::ChangeAccount {
            account,
            change: AccountChange { role: Some(Role::Operator), ..Default::default() },
        },
        |domain, account, _| Change::ChangeDomain {
            domain,
            change: crate::DomainChange { administrator: Some(account), ..Default::default() },
        },
        |domain, _, helper| delegate(domain, helper, &[Right::Accounts], true),
    ];
    for (number, closing) in closings.into_iter().enumerate() {
        let mut bench = Bench::new();
        let (domain, _) = bench.domain("example.org");
        let [helper, ann, bob] = ["helper", "ann", "bob"].map(|name| bench.account(domain, name));
        bench.done(delegate(domain, helper, &[Right::Accounts], false));
        bench.done(lock(ann, number == closings.len() - 1));
        for account in [ann, bob] {
            bench
                .run(Actor::Account(helper), CredentialEdit::Invite(Digest([1; 32]), None).of(account))
                .unwrap();
        }
        bench.done(closing(domain, ann, helper));
        let links = [ann, bob].map(|id| bench.directory.credentials(id).unwrap().links.len());
        assert_eq!(links, [0, 1], "closing {number}");
        assert_eq!(bench.reloaded(), bench.directory);
    }
}

#[test]
fn closing_an_account_revokes_the_password_and_the_forward_of_a_delegate() {
    use super::credentials::hash;
    use crate::{AppProtocol, CredentialEdit, Digest, OwnerChange};
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let [helper, bob, eve] = ["helper", "bob", "eve"].map(|name| bench.account(domain, name));
    bench.done(delegate(domain, helper, &[Right::Accounts], true));
    let account = NewAccount { password_hash: Some(hash()), ..new_account("ann") };
    let created = bench.run(Actor::Account(helper), Change::CreateAccount { domain, account });
    let Ok(Reply::Account { id: ann, .. }) = created else { panic!("{created:?}") };
    let forward =
        |list: &[&str]| Forwarding { to: list.iter().map(|one| to(one)).collect(), keep_copy: true };
    let set = |account, list: &[&str]| Change::SetForwarding { account, forwarding: Some(forward(list)) };
    let new_password = |account| Change::SetPassword { account, password_hash: Some(hash()) };
    let own = "own@example.net";
    let added = "added@example.net";
    let protocols = [AppProtocol::Imap].into();
    let app = CredentialEdit::CreateAppPassword { name: "n".into(), protocols, digest: Digest([2; 32]) };
    for (actor, change) in [
        (ann, app.of(ann)),
        (ann, set(ann, &[own])),
        (helper, set(ann, &[own, added])),
        (helper, CredentialEdit::Invite(Digest([1; 32]), None).of(ann)),
        (helper, new_password(bob)),
        (helper, set(bob, &[added])),
        (bob, Change::Owner { account: bob, change: OwnerChange::PauseForwarding(forward(&[added])) }),
        (bob, new_password(bob)),
        (helper, new_password(eve)),
        (admin, set(eve, &[added])),
    ] {
        bench.run(Actor::Account(actor), change).unwrap();
    }
    assert_eq!(bench.reloaded(), bench.directory);
    for change in [lock(ann, true), lock(bob, true), assign(domain, eve, true)] {
        bench.done(change);
    }
    let state = |id| {
        let account = bench.directory.account(id).unwrap();
        (account.password_hash.is_some(), account.forwarding.as_deref().cloned())
    };
    let expected = [(false, Some(forward(&[own]))), (true, None), (false, Some(forward(&[added])))];
    assert_eq!([ann, bob, eve].map(state), expected);
    assert_eq!(bench.directory.paused_forwarding(bob), None);
    let left = bench.directory.credentials(ann).unwrap();
    assert!(left.app_passwords.is_empty() && left.links.is_empty());
    assert!(bench.directory.delegated.is_empty());
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn a_new_subdomain_leaves_the_invitation_of_its_administrator() {
    let mut bench = Bench::new();
    let (of, admin) = bench.domain("example.org");
    bench.done(crate::CredentialEdit::Invite(crate::Digest([1; 32]), None).of(admin));
    let new = new_domain("sub.example.org", PlanSource::Subdomain { of });
    bench
        .ask(Change::CreateDomain(NewDomain { administrator: Administrator::Existing(admin), ..new }))
        .unwrap();
    assert_eq!(bench.directory.credentials(admin).unwrap().links.len(), 1);
}

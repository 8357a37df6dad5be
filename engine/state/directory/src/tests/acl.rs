//! Grants on mail and collections: when they are in force, who may change them, and how they end.

use super::*;
use crate::{
    ACL_ENTRIES_MAX, AccountChange, AclChange, Delegation, Grantee, HostingChange, OwnerChange,
    PermissionsChange, Right, Shared,
};
use estafette_types::{MailboxId, Rights, RightsEdit};

const TEAM: MailboxId = MailboxId(7);

fn change(account: AccountId, change: AclChange) -> Change {
    Change::Owner { account, change: OwnerChange::Acl(change) }
}

fn set_on(owner: AccountId, on: Shared, grantee: Grantee, edit: &str) -> Change {
    let edit = RightsEdit::parse(edit).unwrap();
    change(owner, AclChange::Edit { on: vec![on], name: "Team".into(), grantee, edit })
}

fn set(owner: AccountId, grantee: Grantee, edit: &str) -> Change {
    set_on(owner, Shared::Mailbox(TEAM), grantee, edit)
}

fn rights(bench: &Bench, owner: AccountId, user: AccountId) -> String {
    bench.directory.rights_on(owner, &Shared::Mailbox(TEAM), user).to_string()
}

fn owners(bench: &Bench, user: AccountId) -> Vec<AccountId> {
    bench.directory.sharing_with(user).iter().map(|owner| owner.id).collect()
}

#[test]
fn rights_add_up_inside_the_customer_only() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    bench.done(set(ann, Grantee::Account(bob), "rs"));
    assert_eq!((owners(&bench, bob), owners(&bench, admin)), (vec![ann], vec![]));
    bench.done(set(ann, Grantee::Anyone, "l"));
    let all = [ann, bob, admin, stranger].map(|user| rights(&bench, ann, user));
    assert_eq!(all, ["lrswipkxtea", "lrs", "l", ""]);
    assert_eq!([ann, bob, stranger].map(|user| owners(&bench, user).len()), [0, 1, 0]);
    assert_eq!(bench.directory.rights_on(ann, &Shared::Mailbox(MailboxId(8)), bob), Rights::NONE);
    assert_eq!(bench.directory.grantee_named(ann, "Bob@example.org"), Some(Grantee::Account(bob)));
    assert_eq!(bench.directory.grantee_named(ann, "admin@example.net"), None);
    for grantee in [stranger, ann, AccountId(99)] {
        assert_eq!(bench.ask(set(ann, Grantee::Account(grantee), "l")), Err(Refusal::UnknownAccount));
    }
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(set(ann, Grantee::Anyone, ""));
    bench.done(set(ann, Grantee::Account(bob), "-rs"));
    assert!(bench.directory.acls.is_empty() && bench.directory.acl_owners.is_empty());
}

#[test]
fn grants_rest_with_either_account_and_pass_to_no_successor() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    bench.done(set(ann, Grantee::Account(bob), "l"));
    for account in [ann, bob] {
        for (disabled, expected) in [(true, ""), (false, "l")] {
            let change = AccountChange { disabled: Some(disabled), ..AccountChange::default() };
            bench.done(Change::ChangeAccount { account, change });
            assert_eq!(rights(&bench, ann, bob), expected);
        }
        bench.done(Change::Hosting(HostingChange::DeleteAccount(account)));
        assert_eq!((rights(&bench, ann, bob), owners(&bench, bob)), (String::new(), vec![]));
        assert_eq!(bench.reloaded(), bench.directory);
        bench.done(Change::Hosting(HostingChange::RestoreAccount(account)));
        assert_eq!(rights(&bench, ann, bob), "l");
    }
    bench.done(Change::DeleteAccount { account: bob });
    let successor = bench.account(domain, "bob");
    assert_eq!(rights(&bench, ann, successor), "");
    bench.done(set(ann, Grantee::Account(admin), "l"));
    assert_eq!(bench.directory.grants_of(ann).count(), 1);
    bench.done(Change::DeleteAccount { account: ann });
    assert_eq!(bench.reloaded().acls, Default::default());
}

#[test]
fn granting_needs_the_right_a_or_an_administrator() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let [ann, bob, carl, delegate] = ["ann", "bob", "carl", "dora"].map(|name| bench.account(domain, name));
    let delegation = Some(Delegation { rights: [Right::Accounts].into(), locked_closed: false });
    bench.done(Change::Permissions(PermissionsChange::SetDelegate { domain, account: delegate, delegation }));
    bench.done(set(ann, Grantee::Account(bob), "a"));
    bench.done(set(ann, Grantee::Account(carl), "lrswipkxte"));
    for (actor, edit, is_allowed) in [
        (ann, "l", true),
        (bob, "+r", true),
        (admin, "lr", true),
        (carl, "+l", false),
        (carl, "", false),
        (stranger, "l", false),
        (delegate, "+r", false),
        (delegate, "-r", true),
        (delegate, "", true),
    ] {
        let applied = bench.run(Actor::Account(actor), set(ann, Grantee::Anyone, edit));
        assert_eq!(applied.err(), (!is_allowed).then_some(Refusal::NotAllowed), "{actor} {edit}");
    }
    let inherit = AclChange::Inherit { parent: TEAM, children: vec![MailboxId(1)] };
    assert_eq!(bench.run(Actor::Account(bob), change(ann, inherit)), Err(Refusal::NotAllowed));
}

#[test]
fn children_inherit_up_to_the_limit() {
    let mut bench = Bench::new();
    let (domain, ann) = bench.domain("example.org");
    let bob = bench.account(domain, "bob");
    bench.done(set(ann, Grantee::Account(bob), "lr"));
    let children: Vec<MailboxId> = (100..).map(MailboxId).take(ACL_ENTRIES_MAX - 1).collect();
    bench.done(change(ann, AclChange::Inherit { parent: TEAM, children: children.clone() }));
    assert_eq!(bench.directory.rights_on(ann, &Shared::Mailbox(MailboxId(100)), bob).to_string(), "lr");
    assert!(matches!(bench.ask(set(ann, Grantee::Anyone, "l")), Err(Refusal::TooMany { .. })));
    bench.done(change(ann, AclChange::Forget(children.into_iter().map(Shared::Mailbox).collect())));
    assert_eq!(bench.directory.grants_of(ann).count(), 1);
}

#[test]
fn a_purge_follows_the_declared_references() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    bench.done(set(ann, Grantee::Account(bob), "rs"));
    bench.done(set(ann, Grantee::Anyone, "l"));
    bench.done(Change::Hosting(HostingChange::DeleteAccount(bob)));
    assert_eq!(bench.directory.grants_of(ann).count(), 2);
    bench.done(Change::Hosting(HostingChange::PurgeAccount(bob)));
    assert!(bench.directory.grants_of(ann).map(|(_, grantee, _)| grantee).eq([Grantee::Anyone]));
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn the_whole_mailbox_covers_every_folder_and_no_collection() {
    let mut bench = Bench::new();
    let (domain, ann) = bench.domain("example.org");
    let (_, bob) = bench.sibling(domain, "example.com");
    let calendar = Shared::calendar("work");
    let book = Shared::address_book("work");
    bench.done(set_on(ann, calendar.clone(), Grantee::Account(bob), "ri"));
    bench.done(set_on(ann, Shared::Mail, Grantee::Anyone, "lrs"));
    // Bob is a colleague, but `anyone` is only the owner's domain.
    assert!(owners(&bench, bob) == [ann] && bench.directory.sharing_mail_with(bob).is_empty());
    assert_eq!(bench.directory.grantee_named(ann, "admin@example.com"), Some(Grantee::Account(bob)));
    bench.done(set_on(ann, Shared::Mail, Grantee::Account(bob), "lr"));
    bench.done(set(ann, Grantee::Account(bob), "w"));
    let all = [Shared::Mail, Shared::Mailbox(TEAM), Shared::Mailbox(MailboxId(99)), calendar.clone(), book];
    assert_eq!(
        all.map(|on| bench.directory.rights_on(ann, &on, bob).to_string()),
        ["lr", "lrw", "lr", "ri", ""]
    );
    let mail = bench.directory.mail_rights(ann, bob);
    assert_eq!([mail.whole(), mail.on(TEAM)].map(|rights| rights.to_string()), ["lr", "lrw"]);
    for key in ["c/inbox", "c/outbox", "a/directory", "c/", "x/work", "work"] {
        let refused = bench.ask(set_on(ann, Shared::Collection(key.into()), Grantee::Anyone, "r"));
        assert!(matches!(refused, Err(Refusal::InvalidText { .. })), "{key}");
    }
    // The right `a` on a folder gives no say in the whole mailbox.
    bench.done(set(ann, Grantee::Account(bob), "+a"));
    let widen = set_on(ann, Shared::Mail, Grantee::Account(bob), "+p");
    assert_eq!(bench.run(Actor::Account(bob), widen), Err(Refusal::NotAllowed));
    bench.done(change(ann, AclChange::Forget(vec![calendar.clone()])));
    assert_eq!(bench.directory.rights_on(ann, &calendar, bob), Rights::NONE);
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn posting_on_the_whole_mailbox_sends_as_the_owner_unless_it_is_held() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let [info, bob, carl] = ["info", "bob", "carl"].map(|name| bench.account(domain, name));
    bench.alias(domain, "sales", &[Destination::Account(info)]).unwrap();
    let may = |bench: &Bench, user, sender: &str| bench.directory.may_send_as(user, &address(sender));
    bench.done(set(info, Grantee::Account(bob), "lrp"));
    assert!(!may(&bench, bob, "info@example.org") && bench.directory.posting_accounts(bob).is_empty());
    bench.done(set_on(info, Shared::Mail, Grantee::Account(bob), "p"));
    bench.done(set_on(bob, Shared::Mail, Grantee::Account(carl), "p"));
    assert!(may(&bench, bob, "info+x@example.org") && may(&bench, bob, "sales@example.org"));
    // The right is not passed on.
    assert!(may(&bench, carl, "bob@example.org") && !may(&bench, carl, "info@example.org"));
    bench.done(Change::HoldSending { account: info, reason: "spam".into() });
    assert!(!may(&bench, bob, "info@example.org") && may(&bench, bob, "bob@example.org"));
    let change = AccountChange { disabled: Some(true), ..AccountChange::default() };
    bench.done(Change::ChangeAccount { account: bob, change });
    assert!(!may(&bench, carl, "bob@example.org"));
    assert_eq!(bench.directory.posting_accounts(bob), [info]);
}

#[test]
fn grants_follow_a_move_within_the_customer_and_end_with_a_move_to_another() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (foreign, _) = bench.domain("example.net");
    let (sibling, neighbour) = bench.sibling(domain, "example.com");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    bench.done(set(ann, Grantee::Account(bob), "lr"));
    bench.done(set(ann, Grantee::Anyone, "l"));
    bench.done(set(bob, Grantee::Account(ann), "lr"));
    let relocate = |domain, name: &str| Change::MoveAccount { account: ann, domain, local: local(name) };
    bench.done(relocate(sibling, "ann"));
    assert_eq!([bob, admin, neighbour].map(|user| rights(&bench, ann, user)), ["lr", "", ""]);
    assert_eq!(rights(&bench, bob, ann), "lr");
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(relocate(foreign, "ann"));
    assert!(bench.directory.acls.is_empty() && bench.directory.acl_owners.is_empty());
    bench.done(relocate(domain, "anna"));
    assert_eq!([rights(&bench, ann, bob), rights(&bench, bob, ann)], ["", ""]);
    assert_eq!(bench.reloaded(), bench.directory);
}

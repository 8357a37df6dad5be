//! The return of accounts, domains and customers from the directory of a backup or an image.

use super::*;
use crate::store::tables::{RESTORES, Record};
use crate::{
    AclChange, CatchAll, CredentialEdit, Delegation, Digest, DisposableFields, Grantee, HostingChange,
    InstallStep, Owner, OwnerChange, PermissionsChange, RestorePlan, RestoreRequest, Right, SenderPattern,
    View,
};
use estafette_types::{CustomerId, MailboxId, Rights, RightsEdit};

const CUSTOMER: Owner = Owner::Customer(CustomerId(1));

impl Bench {
    fn planned(&self, backup: &Directory, owner: Owner, is_import: bool) -> RestorePlan {
        let customer = self.directory.domain_named(&name("x.test")).map(|domain| domain.customer);
        let request = RestoreRequest { owner, with_purged: false, is_import, source: 1, customer };
        backup.plan_restore(&View::new(self.reloaded()), request).unwrap()
    }

    fn install(&mut self, steps: &[InstallStep]) {
        for step in steps {
            self.done(Change::Hosting(HostingChange::Install { run: 7, step: step.clone() }));
            assert_eq!(self.reloaded(), self.directory);
        }
    }

    fn bring_back(&mut self, backup: &Directory, owner: Owner, is_import: bool) -> RestorePlan {
        let plan = self.planned(backup, owner, is_import);
        self.install(&plan.steps);
        let again = self.planned(backup, owner, is_import);
        assert_eq!((again.steps, &again.accounts), (Vec::new(), &plan.accounts), "the repetition");
        plan
    }

    /// The records of all images. A restore changes the epoch in the sign-in records.
    fn images(&self) -> Vec<Record> {
        let is_imaged = |table| {
            let lifetime = crate::store::table::Lifetime::UntilPurge;
            RESTORES.iter().any(|(one, restore)| *one == table && crate::image::is_imaged(lifetime, *restore))
        };
        let rows = self.rows.0.iter().filter(|(key, _)| is_imaged(key[1]));
        let records = rows.map(|(key, value)| Record::read(key, value).unwrap());
        records.filter(|record| !matches!(record, Record::SignIn(..))).collect()
    }

    fn share(&mut self, account: AccountId, with: AccountId, rights: Rights) {
        let grantee = Grantee::Account(with);
        let edit = RightsEdit::Replace(rights);
        let on = vec![crate::Shared::Mailbox(MailboxId(1))];
        let change = AclChange::Edit { on, name: "INBOX".into(), grantee, edit };
        self.done(Change::Owner { account, change: OwnerChange::Acl(change) });
    }
}

/// Two domains of one customer, in which Ann and Bob refer to each other in many ways.
fn site() -> (Bench, [DomainId; 2], [AccountId; 2]) {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let (other, _) = bench.sibling(domain, "y.test");
    let [ann, bob] = ["ann", "bob"].map(|name| bench.account(domain, name));
    let only = vec![to("ann@x.test")];
    let info = bench.alias(other, "info", &only).unwrap();
    bench.redirect(bob, &only, true).unwrap();
    bench.share(ann, bob, Rights::ALL);
    bench.share(bob, ann, Rights::ALL);
    let fields = DisposableFields { note: "shop".into(), expires_ms: None, enabled: true };
    let delegation = Some(Delegation { rights: [Right::Aliases].into(), locked_closed: true });
    let protocols = [crate::AppProtocol::Imap].into();
    for change in [
        Change::AddDomainAlias { domain, name: name("z.test") },
        Change::SetCatchAll { domain: other, to: Some(CatchAll::Alias(info)) },
        Change::SetBcc { account: ann, local: local("ann"), to: vec![to("admin@y.test")] },
        Change::SetSieve { account: admin, rules: Some(r#"redirect "ann@x.test";"#.into()) },
        Change::SetSendAs {
            account: bob,
            sender: SenderPattern::Address(address("ann@x.test")),
            granted: true,
        },
        Change::Owner {
            account: ann,
            change: OwnerChange::CreateDisposable { local: local("ann.shop"), fields },
        },
        Change::Permissions(PermissionsChange::SetDelegate { domain: other, account: ann, delegation }),
        CredentialEdit::CreateAppPassword { name: "phone".into(), protocols, digest: Digest([1; 32]) }
            .of(ann),
    ] {
        bench.done(change);
    }
    (bench, [domain, other], [ann, bob])
}

#[test]
fn purged_accounts_return_equal_in_any_order() {
    for order in [[0, 1, 0, 1], [0, 1, 1, 0], [1, 0, 0, 1], [1, 0, 1, 0]] {
        let (mut bench, _, ids) = site();
        let backup = bench.reloaded();
        let before = bench.images();
        order[..2].iter().for_each(|one| bench.done(Change::DeleteAccount { account: ids[*one] }));
        order[2..].iter().for_each(|one| drop(bench.bring_back(&backup, Owner::Account(ids[*one]), false)));
        assert_eq!(bench.images(), before, "{order:?}");
        assert!(bench.has_nothing_deleted() && bench.directory.accounts_awaiting_data().eq(ids));
    }
}

#[test]
fn a_customer_returns_equal_after_an_interruption_at_any_step() {
    for done in 0..10 {
        let (mut bench, domains, [ann, _]) = site();
        let backup = bench.reloaded();
        let before = bench.images();
        domains.into_iter().for_each(|domain| bench.done(Change::DeleteDomain { domain }));
        let plan = bench.planned(&backup, CUSTOMER, false);
        assert_eq!((plan.steps.len(), Vec::from_iter(plan.left_out)), (9, Vec::new()));
        bench.install(&plan.steps[..done]);
        for undo in [
            HostingChange::RestoreDomain { domain: domains[0], plan: None },
            HostingChange::RestoreAccount(ann),
        ] {
            assert!(bench.ask(Change::Hosting(undo)).is_err());
        }
        bench.directory.purges_of_staged().into_iter().for_each(|purge| bench.done(Change::Hosting(purge)));
        bench.bring_back(&backup, CUSTOMER, false);
        assert_eq!(bench.images(), before, "after {done} steps");
    }
}

#[test]
fn revoked_grants_stay_revoked_in_both_directions() {
    let (mut bench, [_, domain], [ann, bob]) = site();
    let backup = bench.reloaded();
    bench.share(ann, bob, Rights::NONE);
    bench.share(bob, ann, Rights::NONE);
    bench.done(Change::Permissions(PermissionsChange::SetDelegate {
        domain,
        account: ann,
        delegation: None,
    }));
    bench.done(CredentialEdit::RevokeAppPassword(1).of(ann));
    bench.done(Change::DeleteAccount { account: ann });
    assert_eq!(bench.bring_back(&backup, Owner::Account(ann), false).left_out.len(), 4);
    let now = &bench.directory;
    assert!([ann, bob].iter().all(|id| now.grants_of(*id).next().is_none()));
    assert!(!now.is_delegate(ann) && now.app_passwords(ann).is_empty());
}

#[test]
fn an_import_touches_nobody_who_has_the_same_ids() {
    let (source, [domain, _], [ann, _]) = site();
    for owner in [CUSTOMER, Owner::Domain(domain), Owner::Account(ann)] {
        let image =
            Directory::load(&MemoryRows(source.directory.extract(owner).into_iter().collect())).unwrap();
        let mut bench = Bench { now_ms: 50_000, ..Bench::new() };
        let (home, _) = bench.domain(if owner == Owner::Account(ann) { "x.test" } else { "x.example" });
        let strangers = ["cy", "di", "ed"].map(|name| bench.account(home, name));
        let before = bench.images();
        bench.bring_back(&image, owner, true);
        let now = &bench.directory;
        let after = bench.images();
        assert!(before.iter().all(|record| after.contains(record)));
        assert!(now.places_of(&strangers.into()).is_empty());
        let new = now.login("ann@x.test").unwrap().account;
        assert_eq!(bench.targets("ann.shop@x.test"), [new.username.to_string()]);
        assert_eq!((now.app_passwords(new.id).len(), now.is_delegate(new.id)), (1, owner == CUSTOMER));
    }
}

#[test]
fn an_image_cannot_choose_its_id() {
    let mut source = Bench::new();
    let (domain, _) = source.domain("x.test");
    let mut bench = Bench { now_ms: 50_000, ..Bench::new() };
    bench.domain("x.test");
    let next = bench.directory.counters.account + 1_000;
    source.install(&[InstallStep::Reserve([(0, 0), (0, 0), (next - 1, next), (0, 0)])]);
    let ann = source.account(domain, "ann");
    source.directory.counters.account = 0;
    let plan = bench.planned(&source.directory, Owner::Account(ann), true);
    assert_eq!(plan.accounts, [(AccountId(next), AccountId(next + 1))]);
}

#[test]
fn a_large_domain_goes_in_bounded_commands() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    for number in 0..40 {
        let account = bench.account(domain, &format!("user{number}"));
        bench.done(Change::SetSieve { account, rules: Some("keep;".repeat(2_000)) });
    }
    let backup = bench.reloaded();
    let before = bench.images();
    bench.done(Change::DeleteDomain { domain });
    let steps = bench.bring_back(&backup, Owner::Domain(domain), false).steps;
    assert!(steps.iter().all(|step| estafette_record::encode(step).len() < 100_000));
    assert_eq!(bench.images(), before);
    let step = InstallStep::Reserve([(9_000, 9_001); 4]);
    let reserve = Change::Hosting(HostingChange::Install { run: 1, step });
    assert_eq!(bench.run(Actor::Account(admin), reserve), Err(Refusal::NotAllowed));
}

#[test]
fn an_erasure_stops_a_restore_that_is_already_planned() {
    let (mut bench, _, [ann, _]) = site();
    let backup = bench.reloaded();
    let owner = Owner::Account(ann);
    bench.done(Change::DeleteAccount { account: ann });
    let steps = bench.planned(&backup, owner, false).steps;
    bench.done(Change::Erasure(owner, crate::ErasureStep::Begin(backup.account(ann).unwrap().created_ms)));
    for step in steps {
        let _ = bench.ask(Change::Hosting(HostingChange::Install { run: 7, step }));
    }
    assert!(!bench.directory.is_kept(ann));
}

//! Undo of deletions, overcommitted plans and the manager's host name.

use super::*;
use crate::HostingChange::{self, *};
use crate::{AccountChange, CatchAll, LimitKind, Removed};

impl Bench {
    fn host(&mut self, change: HostingChange) -> Result<Reply, Refusal> {
        let reply = self.ask(Change::Hosting(change));
        assert_eq!(self.reloaded(), self.directory);
        reply
    }

    /// All rows except the counters, the audit log and the sign-in record, where a restore ends
    /// the earlier sessions.
    fn state(&self) -> MemoryRows {
        MemoryRows(
            self.rows
                .0
                .clone()
                .into_iter()
                .filter(|(key, _)| ![1, 112, AUDIT, AUDIT_INDEX].contains(&key[1]))
                .collect(),
        )
    }

    fn limit_plan(&mut self, storage_bytes: Option<u64>, mailboxes: Option<u32>) {
        let fields = PlanFields {
            name: "big".into(),
            storage_bytes,
            mailboxes,
            subdomains: None,
            aliases: None,
            overcommit: false,
            ..PlanFields::default()
        };
        self.done(Change::ChangePlan { plan: PlanId(1), fields });
    }
}

#[test]
fn a_restore_brings_back_every_place_of_an_account() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    let only = vec![Destination::Account(ann)];
    let info = bench.alias(domain, "info", &only).unwrap();
    bench.done(Change::SetCatchAll { domain, to: Some(CatchAll::Alias(info)) });
    let abuse = bench.directory.alias_at(&address("abuse@x.test")).unwrap().id;
    bench.done(Change::ChangeAlias {
        alias: abuse,
        destinations: only.clone(),
        options: AliasOptions::default(),
    });
    bench.redirect(bob, &only, true).unwrap();
    bench.done(Change::ChangeMembers { group: admin, add: only.clone(), remove: vec![], keep_copy: None });
    bench.done(Change::SetBcc { account: admin, local: local("admin"), to: only });
    bench.done(Change::SetSieve { account: ann, rules: Some("keep;".into()) });
    let before = bench.state();

    bench.host(DeleteAccount(ann)).unwrap();
    assert!(bench.directory.login("ann@x.test").is_none() && bench.directory.is_kept(ann));
    assert_eq!(bench.targets("ann@x.test"), ["Unknown"]);
    assert_eq!(bench.targets("abuse@x.test"), ["x0001"]);
    bench.host(RestoreAccount(ann)).unwrap();
    assert_eq!(bench.state(), before);
}

#[test]
fn accounts_come_back_in_any_order() {
    for order in [[0, 1, 0, 1], [0, 1, 1, 0], [1, 0, 0, 1], [1, 0, 1, 0]] {
        let mut bench = Bench::new();
        let (domain, _) = bench.domain("x.test");
        let ids = [bench.account(domain, "ann"), bench.account(domain, "bob")];
        bench.alias(domain, "both", &ids.map(Destination::Account)).unwrap();
        bench.redirect(ids[0], &[Destination::Account(ids[1])], true).unwrap();
        for (turn, which) in order.into_iter().enumerate() {
            bench
                .host(if turn < 2 { DeleteAccount(ids[which]) } else { RestoreAccount(ids[which]) })
                .unwrap();
        }
        assert_eq!(bench.directory.alias_at(&address("both@x.test")).unwrap().destinations.len(), 2);
        assert_eq!(bench.targets("ann@x.test"), ["x0002", "x0003"], "{order:?}");
        assert!(bench.has_nothing_deleted());
    }
}

#[test]
fn a_restore_needs_its_names_and_room_in_the_plan() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.test");
    let ann = bench.account(domain, "ann");
    bench.host(DeleteAccount(ann)).unwrap();
    let other = bench.account(domain, "Ann");
    assert_eq!(bench.host(RestoreAccount(ann)), Err(Refusal::NameTaken { name: "ann@x.test".into() }));
    bench.done(Change::DeleteAccount { account: other });
    bench.limit_plan(None, Some(0));
    assert!(matches!(
        bench.host(RestoreAccount(ann)),
        Err(Refusal::PlanLimit { limit: LimitKind::Mailboxes, .. })
    ));

    bench.host(DeleteDomain(domain)).unwrap();
    assert_eq!(bench.host(RestoreAccount(ann)), Err(Refusal::UnknownDomain));
    let (usurper, _) = bench.domain("x.test");
    let restore = |plan| RestoreDomain { domain, plan };
    assert_eq!(bench.host(restore(None)), Err(Refusal::NameTaken { name: "x.test".into() }));
    bench.done(Change::DeleteDomain { domain: usurper });
    bench.done(Change::DeletePlan { plan: PlanId(1) });
    assert_eq!(bench.host(restore(None)), Err(Refusal::UnknownPlan));
    let plan = bench.plan("other", None, None, None, None);
    bench.host(restore(Some(plan))).unwrap();
    assert_eq!(bench.targets("ann@x.test"), ["Unknown"], "it was deleted on its own");
    bench.host(RestoreAccount(ann)).unwrap();
}

#[test]
fn a_domain_comes_back_whole_and_is_purged_when_due() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let (other, _) = bench.domain("y.test");
    bench.done(Change::AddDomainAlias { domain, name: name("z.test") });
    bench.alias(other, "partner", &[Destination::Account(admin)]).unwrap();
    bench.done(Change::SetSieve { account: admin, rules: Some("keep;".into()) });
    bench
        .host(Host { domain, service: crate::HostService::Webmail, host: Some(name("mail.z.test")) })
        .unwrap();
    let before = bench.state();
    bench.host(DeleteDomain(domain)).unwrap();
    assert_eq!(bench.targets("admin@z.test"), ["NotLocal"]);
    assert_eq!(bench.directory.domains_with_hosts().len(), 0);
    bench.host(RestoreDomain { domain, plan: None }).unwrap();
    assert_eq!(bench.state(), before);

    bench.done(Change::StartShardMove { account: admin, to: ShardId(2) });
    bench.host(DeleteDomain(domain)).unwrap();
    let due_ms = bench.now_ms + bench.directory.keep_deleted_ms();
    assert_eq!(bench.directory.due_purges(due_ms - 1).count(), 0);
    assert_eq!(bench.directory.due_purges(due_ms).collect::<Vec<_>>(), [PurgeDomain(domain)]);
    let both = [1, 2].map(|shard| Removed { account: admin, shard: Some(ShardId(shard)) });
    assert_eq!(bench.host(PurgeDomain(domain)), Ok(Reply::Removed(both.to_vec())));
    assert!(bench.has_nothing_deleted());
    assert!(bench.directory.user_rules(admin).is_none());
}

#[test]
fn administrators_undo_only_deletions_of_their_own_side() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let (_, stranger) = bench.domain("y.test");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    bench.host(DeleteAccount(bob)).unwrap();
    let mut run = |actor, change| bench.run(Actor::Account(actor), Change::Hosting(change)).is_ok();
    assert!(!run(stranger, DeleteAccount(ann)) && run(admin, DeleteAccount(ann)));
    assert!(!run(stranger, RestoreAccount(ann)) && !run(stranger, PurgeAccount(ann)));
    assert!(!run(ann, RestoreAccount(ann)) && run(admin, RestoreAccount(ann)));
    assert!(!run(admin, RestoreAccount(bob)) && !run(admin, PurgeAccount(bob)));
    assert!(!run(admin, DeleteDomain(domain)) && !run(admin, KeepDeleted { keep_ms: 0 }));
    assert!(!run(admin, StorageFull { customer: estafette_types::CustomerId(1), full: false }));
    let host = |text| Host { domain, service: crate::HostService::Imap, host: Some(name(text)) };
    assert!(run(admin, host("mail.x.test")) && !run(stranger, host("mail.x.test")));
    assert!(
        !run(admin, host("mail.y.test")) && !run(admin, host("a.b.x.test")) && !run(admin, host("x.test"))
    );
}

#[test]
fn an_overcommitted_plan_limits_use_instead_of_quotas() {
    let mut bench = Bench::new();
    let (domain, account) = bench.domain("x.test");
    bench.limit_plan(Some(1_000), None);
    let change = AccountChange { quota: Some(QuotaChoice::Unlimited), ..AccountChange::default() };
    let change = Change::ChangeAccount { account, change };
    assert!(matches!(bench.ask(change.clone()), Err(Refusal::PlanLimit { .. })));
    let fields = bench.directory.plan(PlanId(1)).unwrap().fields.clone();
    let overcommit = |overcommit| Change::ChangePlan {
        plan: PlanId(1),
        fields: PlanFields { overcommit, ..fields.clone() },
    };
    assert!(bench.run(Actor::Account(account), overcommit(true)).is_err());
    bench.done(overcommit(true));
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(change);
    bench.account(domain, "ann");
    bench.host(StorageFull { customer: estafette_types::CustomerId(1), full: true }).unwrap();
    assert!(bench.directory.is_storage_full(domain));
    bench.done(overcommit(false));
    assert!(!bench.directory.is_storage_full(domain));
}

#[test]
fn a_restore_in_slices_writes_the_same_rows() {
    let mut bench = Bench::new();
    let (other, admin) = bench.domain("y.test");
    let (large, _) = bench.sibling(other, "x.test");
    let members = (0..140).map(|number| bench.account(large, &format!("user{number}")));
    let members: Vec<_> = members.step_by(10).chain([admin]).map(Destination::Account).collect();
    bench.alias(other, "all", &members).unwrap();
    let view = crate::View::new(bench.reloaded());
    let mut rows = bench.rows.clone();
    for change in [DeleteDomain(large), RestoreDomain { domain: large, plan: None }] {
        bench.host(change.clone()).unwrap();
        let command =
            Command { actor: Actor::Console, origin: Origin::LocalSocket, change: Change::Hosting(change) };
        let before = view.revision();
        view.apply(&At { time_ms: bench.now_ms, ..At::default() }, &command, &mut rows).unwrap().unwrap();
        assert!(view.revision() > before + 2, "the command was not sliced");
        assert_eq!((&*view.read(), &rows), (&bench.directory, &bench.rows));
    }
    assert_eq!(bench.targets("all@y.test").len(), members.len());
}

#[test]
fn an_alias_defers_its_mail_while_the_domain_of_one_destination_changes() {
    let mut bench = Bench::new();
    let (changing, there) = bench.domain("x.test");
    let (other, here) = bench.domain("y.test");
    for (name, destination) in [("a", to("admin@x.test")), ("b", Destination::Account(there))] {
        bench.alias(other, name, &[destination, Destination::Account(here)]).unwrap();
    }
    bench.directory.changing = vec![changing];
    for address in ["admin@x.test", "a@y.test", "b@y.test"] {
        assert_eq!(bench.resolve(address), Resolution::Suspended, "{address}");
    }
    assert_eq!(bench.targets("admin@y.test"), ["y0001"]);
}

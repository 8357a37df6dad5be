//! Format fixtures: the encodings of rows, commands and responses.
//!
//! A failure here means that an encoding changed. If the rules of `estafette_record` allow the change,
//! run the tests with `ESTAFETTE_WRITE_FIXTURES=1` and review the difference.

mod administration;
mod branding;
mod budgets;
mod claims;
mod cold_tier;
mod customers;
mod cut_offs;
mod erasure;
mod journals;
mod ldap;
mod leavers;
mod legal_holds;
mod lists;
mod migration;
mod openid;
mod options;
mod responses;
mod retention;
mod roles;
mod shard_groups;
mod shared_settings;
mod teams;
mod webhooks;

use super::*;
use crate::account::send_as::SenderPattern;
use crate::audit::{AuditEntry, AuditField, audit_row, read_audit};
use crate::cluster::{
    Cluster, ClusterNode, ClusterOptions, FormerNode, JoinToken, NodeState, Placement, ShardMove,
};
use crate::command::{AccountChange, DomainChange, NewCluster, NodeChange, Removed};
use crate::login::password::PasswordHash;
use crate::model::{Account, AccountAddress, Alias, CatchAll, Counters, Group, HostedDomain, Plan, Prefix};
use crate::policy::filter::{FilterChange, FilterPolicy, FilterScope, SpamMode};
use crate::policy::sending::{
    AccountSending, DomainSending, DomainSendingChange, Language, MtaSts, MtaStsMode, SendingHold,
    SendingLimit, SendingLimits,
};
use crate::refusal::LimitKind;
use crate::store::tables::{Record, RecordName};
use crate::{Applied, AutoReplyRule, Settings, SieveScript, UserRules};
use estafette_fixture::variants;
use estafette_raft::NodeId;
use estafette_types::Username;
use std::collections::HashSet;
use std::mem::discriminant;

fn same(made: &[String], file: &str) {
    estafette_fixture::check(&format!("src/tests/fixtures/{file}.hex"), made);
}

fn username(text: &str) -> Username {
    Username::parse(text).unwrap()
}

fn account() -> Account {
    Account {
        id: AccountId(258),
        username: username("example0001"),
        domain: Some(DomainId(3)),
        addresses: vec![
            AccountAddress { local: local("Jan"), enabled: true },
            AccountAddress { local: local("zoë"), enabled: false },
        ],
        real_name: "Jan Z".into(),
        quota_bytes: Some(300),
        password_hash: Some(PasswordHash::new("$argon2id$v=19$m=19456,t=2,p=1$x")),
        role: Role::DomainAdministrator,
        services: Services { group: true, filter: false, ..Services::default() },
        disabled: false,
        locked: true,
        shard: Some(ShardId(2)),
        forwarding: Some(Box::new(Forwarding { to: vec![to("x@example.net")], keep_copy: true })),
        group: Some(Box::new(Group { members: vec![Destination::Account(AccountId(9))], keep_copy: false })),
        created_ms: 5,
        password_ms: 1_700_000_000_000,
        cut_off: None,
        shared_kind: None,
        retention_since_ms: None,
    }
}

fn operator() -> Account {
    Account {
        id: AccountId(1),
        username: username("admin"),
        domain: None,
        addresses: Vec::new(),
        real_name: "".into(),
        quota_bytes: None,
        password_hash: None,
        role: Role::Operator,
        services: Services { mailbox: false, forward: false, ..Services::default() },
        disabled: true,
        locked: false,
        shard: None,
        forwarding: None,
        group: None,
        created_ms: 0,
        password_ms: 0,
        cut_off: None,
        shared_kind: None,
        retention_since_ms: None,
    }
}

fn domain() -> HostedDomain {
    HostedDomain {
        id: DomainId(3),
        name: name("example.org"),
        prefix: "example".into(),
        customer: estafette_types::CustomerId(300),
        parent: None,
        description: "words".into(),
        contact: Some(address("c@example.com")),
        default_quota_bytes: 1 << 30,
        administrator: AccountId(258),
        suspended: true,
        catch_all: Some(CatchAll::Account(AccountId(9))),
        created_ms: 7,
        created_by: "console".into(),
        manager_host: Some(name("mail.example.org")),
        mail_hosts: [(crate::HostService::Imap, name("imap.example.org"))].into(),
        working_hosts: vec![crate::WorkingHost {
            name: name("imap.example.org"),
            is_alias: true,
            only_for: None,
        }],
        address_book: false,
        session_epoch: 300,
        former_names: vec![(name("example.edu"), 9)],
        state: crate::DomainState::Migrating,
        live_until_ms: Some(300),
        ownership: None,
        mx_elsewhere_ms: None,
    }
}

fn plan_fields() -> PlanFields {
    PlanFields {
        name: "big".into(),
        storage_bytes: Some(1 << 40),
        mailboxes: Some(300),
        subdomains: Some(0),
        aliases: None,
        overcommit: true,
        max_domains: Some(3),
        disabled_features: crate::Feature::ALL
            .into_iter()
            .filter(|one| *one < crate::Feature::TeamMailboxes)
            .collect(),
        account_limits: crate::PlanRates { messages_per_day: Some(300), ..Default::default() },
        customer_limits: crate::PlanRates { forwarded_recipients_per_day: Some(7), ..Default::default() },
    }
}

fn settings() -> Settings {
    Settings { audit_days: 400, detail_separator: Some('+'), postmaster_domain: Some(DomainId(3)) }
}

fn alias() -> Alias {
    Alias {
        id: AliasId(300),
        domain: DomainId(3),
        local: local("info"),
        destinations: vec![Destination::Account(AccountId(258)), to("Out.Side@example.net")],
        options: AliasOptions {
            deliver_locally: true,
            bounce: false,
            everyone: true,
            writers: crate::Writers::Listed,
            members_send_as: true,
        },
        created_ms: 8,
    }
}

fn records() -> Vec<Record> {
    let sub = HostedDomain {
        id: DomainId(4),
        name: name("müller.example"),
        parent: Some(DomainId(3)),
        contact: None,
        suspended: false,
        catch_all: Some(CatchAll::Alias(AliasId(300))),
        ..domain()
    };
    let counters = Counters {
        plan: 2,
        customer: 301,
        domain: 3,
        account: 300,
        alias: 5,
        audit: 6,
        audit_from_ms: 70_000,
        last_shard: ShardId(300),
        last_shard_move: Some(70_000),
        first_number: None,
    };
    vec![
        Record::Counters(counters),
        Record::Settings(settings()),
        Record::Settings(Settings { audit_days: 1, detail_separator: None, postmaster_domain: None }),
        Record::Shards(vec![ShardId(1), ShardId(300)]),
        Record::from(Plan { id: PlanId(300), fields: plan_fields() }),
        Record::from(Prefix { name: "example".into(), next_number: 10_000, domain: Some(DomainId(3)) }),
        Record::from(Prefix { name: "old".into(), next_number: 1, domain: None }),
        Record::from(domain()),
        Record::from(sub),
        Record::DomainAlias(name("example.test"), DomainId(3)),
        Record::from(account()),
        Record::from(operator()),
        Record::from(alias()),
        Record::from(customers::customer()),
        customers::restrictions(),
        customers::ceiling(),
        roles::resale(),
        roles::allowance_record(),
    ]
}

fn records_of_cluster() -> Vec<Record> {
    let key_hash = [7; 32];
    let secret_hash = [9; 32];
    let node = |state| ClusterNode {
        id: NodeId(300),
        address: "n.example:7400".into(),
        zone: "east".into(),
        key_hash,
        admitted_ms: 70_000,
        state,
    };
    let token = JoinToken {
        secret_hash,
        expires_ms: 90_000,
        zone: Some("east".into()),
        created_ms: 80_000,
        used_by: Some(NodeId(300)),
    };
    vec![
        Record::Cluster(
            (),
            Cluster {
                id: [5; 16],
                authority_certificate: vec![1, 2],
                authority_key: signing::secret("k"),
                replicas: 3,
                replace_after_ms: 600_000,
            },
        ),
        Record::from(node(NodeState::Active)),
        Record::from(node(NodeState::Leaving)),
        Record::from(node(NodeState::Dead)),
        Record::from(FormerNode { id: NodeId(2), key_hash, removed_ms: 70_000 }),
        Record::from(JoinToken { zone: None, used_by: None, ..token.clone() }),
        Record::from(token),
        Record::from(Placement {
            shard: ShardId(300),
            replicas: vec![NodeId(1), NodeId(300)],
            bootstrapped: true,
        }),
        Record::from(Placement { shard: ShardId(2), replicas: vec![NodeId(1)], bootstrapped: false }),
        Record::from(shard_move()),
        Record::Options(ClusterOptions {
            format: 300,
            shard_move_rate_kib: 200,
            rebalancing: crate::Rebalancing { automatic: true, draining: vec![ShardId(300)] },
            keep_deleted_ms: 70_000,
            service_mail: crate::ServiceMail::default(),
            cold_tier: None,
            repository: None,
            restore: None,
            data_key: None,
        }),
        Record::Filter(FilterScope::Account(AccountId(258)), filter_policy()),
        Record::UserRules(AccountId(258), user_rules()),
    ]
}

fn binding(target: crate::resolve::Node) -> crate::Binding {
    crate::Binding { target, address: address("a@b.c"), detail: Some("d".into()) }
}

fn send_as() -> Record {
    let holder = crate::resolve::Node::Alias(AliasId(300));
    let grant = |domain: Option<DomainId>| crate::account::send_as::Grant {
        domain,
        binding: domain.map(|_| binding(holder)),
    };
    let grants = [("a@b.c", Some(DomainId(3))), ("@b.c", None), ("*", None)];
    let grants = grants.map(|(text, bound)| (SenderPattern::parse(text).unwrap(), grant(bound))).into();
    Record::SendAs(AccountId(258), grants)
}

fn sending() -> Vec<Record> {
    let limits = SendingLimits {
        operator: SendingLimit::RATES.into_iter().zip(1..).collect(),
        administrator: [(SendingLimit::MessageSize, 300)].into(),
    };
    let customer = Record::CustomerSending(estafette_types::CustomerId(300), limits.clone());
    let mta_sts = MtaSts { mode: MtaStsMode::Enforce, max_age_seconds: 300 };
    let domain = DomainSending { limits, language: Some(Language::FR), pool: Some("p".into()), mta_sts };
    let hold = Some(SendingHold { since_ms: 300, by: "a".into(), reason: "b".into(), confirmable: true });
    let confirmed = Some(crate::MailingEnd { slot_ms: 6, new_recipients: 7 });
    let account = AccountSending {
        limits: SendingLimits::default(),
        hold,
        released_ms: 5,
        confirmed,
        appointed_ms: Some(8),
    };
    vec![
        customer,
        Record::DomainSending(DomainId(3), domain),
        Record::AccountSending(AccountId(258), account),
    ]
}

fn changes_of_sending() -> Vec<Change> {
    let account = AccountId(258);
    let change = DomainSendingChange {
        limits: vec![(SendingLimit::MessageSize, Some(300))],
        language: Some(Language::EN),
        pool: Some(None),
        mta_sts_mode: Some(MtaStsMode::Testing),
        mta_sts_max_age_seconds: Some(300),
    };
    vec![
        Change::ChangeDomainSending { domain: DomainId(3), change },
        Change::ChangeAccountLimits { account, limits: vec![(SendingLimit::MessagesPerDay, None)] },
        Change::ChangeCustomerLimits { customer: estafette_types::CustomerId(300), limits: Vec::new() },
        Change::HoldSending { account, reason: "a".into() },
        Change::ReleaseSending { account },
        Change::HoldMailing { account, reason: "a".into() },
        Change::ConfirmMailing {
            account,
            since_ms: 5,
            end: crate::MailingEnd { slot_ms: 6, new_recipients: 7 },
        },
        Change::SetCustomerPool(estafette_types::CustomerId(300), Some("p".into())),
    ]
}

fn signing() -> Vec<Record> {
    let key = |state| crate::DkimKey {
        selector: "s".into(),
        algorithm: crate::DkimAlgorithm::Ed25519,
        private_key: signing::secret("k"),
        public_key: vec![7],
        state,
        created_ms: 5,
        since_ms: 300,
    };
    let keys =
        [crate::DkimState::Pending, crate::DkimState::Active, crate::DkimState::Retired].map(key).into();
    let srs =
        crate::SrsSettings { disabled: true, domain: Some(name("a.b")), secrets: vec![signing::secret("k")] };
    vec![Record::Dkim(name("example.test"), keys), Record::Srs(srs)]
}

fn changes_of_signing() -> Vec<Change> {
    use crate::{DkimChange, SrsChange};
    let key = || signing::key("s", crate::DkimAlgorithm::Rsa);
    let selector = || "s".to_owned();
    let dkim = [
        DkimChange::Initialize(key()),
        DkimChange::Add { key: key(), activate: true },
        DkimChange::Confirm { selector: selector(), public_key: vec![7] },
        DkimChange::Activate { selector: selector() },
        DkimChange::Remove { selector: selector() },
    ];
    let srs = [
        SrsChange::Initialize(signing::secret("k")),
        SrsChange::AddSecrets(vec![signing::secret("k")]),
        SrsChange::RemoveOldSecrets,
        SrsChange::Update { enabled: Some(true), domain: Some(Some(name("a.b"))) },
    ];
    let dkim = dkim.map(|change| Change::Dkim { name: name("a.b"), change });
    dkim.into_iter().chain(srs.map(Change::Srs)).collect()
}

fn user_rules() -> UserRules {
    UserRules {
        bcc: [("j".to_owned(), vec![to("x@example.net")])].into(),
        responders: [("away".to_owned(), responder())].into(),
        rules: Some(SieveScript::new("keep;".to_owned())),
    }
}

fn filter_policy() -> FilterPolicy {
    FilterPolicy {
        mode: Some(SpamMode::Tag),
        threshold_tenths: Some(300),
        level: Some(7),
        stages: [("bulk".to_owned(), false)].into(),
        inline_allow: ["a@example.org".to_owned()].into(),
        inline_deny: ["*.example".to_owned()].into(),
        inline_no_warning: ["c.example".to_owned()].into(),
        ..FilterPolicy::default()
    }
}

fn shard_move() -> ShardMove {
    ShardMove { account: AccountId(258), from: ShardId(1), to: ShardId(300), started_ms: 70_000 }
}

/// At least one record of every table.
fn all_records() -> Vec<Record> {
    [
        records(),
        records_of_cluster(),
        vec![Record::LoginNames(AccountId(258), vec!["Web12p3".to_owned()])],
        vec![send_as()],
        sending(),
        signing(),
        administration::records(),
        branding::records(),
        erasure::records(),
        migration::records(),
        ldap::records(),
        claims::records(),
        leavers::records(),
        webhooks::records(),
        lists::records(),
        openid::records(),
        budgets::records(),
        cut_offs::records(),
        shared_settings::records(),
        shard_groups::records(),
        migration::records_of_shared_servers(),
        retention::records(),
        vec![Record::SignatureTemplate(DomainId(3), administration::signature())],
        journals::records(),
        teams::records(),
        legal_holds::records(),
    ]
    .concat()
}

#[test]
fn a_purge_leaves_nothing_in_any_table_of_a_domain_or_an_account() {
    let is_foreign = |record: &Record| {
        matches!(record, Record::Domain(DomainId(4), _) | Record::Account(AccountId(1), _))
            || matches!(record, Record::OldServer(crate::OldServerId::Shared(_), _) | Record::Waves(..))
            || matches!(record, Record::Translation(..))
    };
    let rows =
        MemoryRows(all_records().iter().filter(|record| !is_foreign(record)).map(Record::row).collect());
    let domain = DomainId(3);
    let undoable = [crate::HostingChange::DeleteDomain(domain), crate::HostingChange::PurgeDomain(domain)];
    for changes in [vec![Change::DeleteDomain { domain }], undoable.map(Change::Hosting).into()] {
        let mut bench = Bench { directory: Directory::load(&rows).unwrap(), rows: rows.clone(), now_ms: 0 };
        bench.done(Change::LegalHold(AccountId(258), crate::LegalHoldChange::Lift));
        changes.into_iter().for_each(|change| bench.done(change));
        // Disputed names, tombstones, provenances and the records of erasures are meant to outlast their owners.
        let owned = RecordName::Domain(DomainId(0)).key()..crate::store::rows::record_range().end;
        assert_eq!(bench.rows.0.range(owned).find(|(key, _)| ![71, 122, 124, 126].contains(&key[1])), None);
        assert_eq!(bench.reloaded(), bench.directory);
    }
}

#[test]
fn rows() {
    let entry = |origin| AuditEntry {
        time_ms: 70_000,
        sequence: 300,
        actor: "example0001".into(),
        actor_account: Some(AccountId(258)),
        origin,
        action: "alias.create".into(),
        object: "info@example.org".into(),
        domain: Some(DomainId(3)),
        fields: vec![AuditField { name: "to".into(), before: None, after: Some("x".into()) }],
        events: vec![webhooks::event()],
    };
    let mut rows = Vec::new();
    for record in all_records() {
        let (key, value) = record.row();
        assert!(record.name().is_none_or(|name| name.key() == key));
        assert_eq!(Record::read(&key, &value).unwrap(), record);
        rows.push((key, value));
    }
    let is_known =
        |table: &u8| !matches!(Record::read(&[b'd', *table], &[]), Err(Error::Row { reason: None, .. }));
    let tables: HashSet<u8> = rows.iter().map(|(key, _)| key[1]).collect();
    assert_eq!(tables, (0..=u8::MAX).filter(is_known).collect(), "a table has no line");
    assert!(crate::store::tables::RESTORES.is_sorted_by_key(|(table, _)| table));
    for entry in origins().map(entry) {
        rows.push(audit_row(&entry));
        assert_eq!(read_audit(&audit_row(&entry).1).unwrap(), entry);
    }
    let scopes = [crate::AuditScope::Domain(DomainId(3)), crate::AuditScope::Account(AccountId(258))];
    rows.extend(scopes.map(|scope| (crate::audit::index_key(scope, (1_700_000_000_000, 300)), Vec::new())));
    let line = |(key, value)| format!("{} {}", hex::encode(key), hex::encode(value)).trim_end().to_owned();
    same(&rows.into_iter().map(line).collect::<Vec<_>>(), "rows");
}

fn origins() -> [Origin; 4] {
    [
        Origin::Internal,
        Origin::LocalSocket,
        Origin::Client([192, 0, 2, 7].into()),
        Origin::Client([0x2001, 0xdb8, 0, 0, 0, 0, 0, 7].into()),
    ]
}

fn changes_of_domains() -> Vec<Change> {
    let new = NewDomain {
        prefix: Some("ex".into()),
        description: "words".into(),
        contact: Some(address("c@example.com")),
        default_quota_bytes: Some(300),
        administrator: Administrator::Existing(AccountId(9)),
        state: crate::DomainState::Preparing,
        language: Some(Language::FR),
        ..new_domain("sub.example.org", PlanSource::Subdomain { of: DomainId(3) })
    };
    let change = DomainChange {
        description: Some("other".into()),
        contact: Some(None),
        default_quota_bytes: Some(300),
        plan: Some(PlanId(2)),
        suspended: Some(true),
        administrator: Some(AccountId(9)),
        state: Some(crate::DomainState::Live),
        force: true,
        language: Some(None),
    };
    vec![
        Change::CreatePlan(plan_fields()),
        Change::ChangePlan { plan: PlanId(300), fields: plan_fields() },
        Change::DeletePlan { plan: PlanId(300) },
        Change::CreateDomain(new_domain("example.org", PlanSource::Plan(PlanId(1)))),
        Change::CreateDomain(new),
        Change::ChangeDomain { domain: DomainId(300), change },
        Change::ChangeDomain { domain: DomainId(3), change: DomainChange::default() },
        Change::DeleteDomain { domain: DomainId(3) },
        Change::AddDomainAlias { domain: DomainId(3), name: name("example.test") },
        Change::RemoveDomainAlias { name: name("example.test") },
        Change::SetCatchAll { domain: DomainId(3), to: Some(CatchAll::Alias(AliasId(4))) },
        Change::SetShards { shards: vec![ShardId(1), ShardId(300)] },
        Change::SetSettings(settings()),
    ]
}

fn changes_of_accounts() -> Vec<Change> {
    let hash = || Some(PasswordHash::new("$argon2id$x"));
    let id = AccountId(258);
    let new = NewAccount { quota: QuotaChoice::Bytes(300), password_hash: hash(), ..new_account("jan") };
    let unlimited = NewAccount { quota: QuotaChoice::Unlimited, role: Role::Operator, ..new_account("zoë") };
    let change = AccountChange {
        real_name: Some("J".into()),
        quota: Some(QuotaChoice::Default),
        role: Some(Role::DomainAdministrator),
        disabled: Some(true),
        locked: Some(false),
        primary: Some(local("j")),
    };
    vec![
        Change::CreateAccount { domain: DomainId(3), account: new },
        Change::CreateAccount { domain: DomainId(3), account: unlimited },
        Change::CreateOperator { username: username("root"), real_name: "R".into(), password_hash: hash() },
        Change::ChangeAccount { account: id, change },
        Change::ChangeAccount { account: id, change: AccountChange::default() },
        Change::DeleteAccount { account: id },
        Change::AddAddress { account: id, local: local("j") },
        Change::EnableAddress { account: id, local: local("j"), enabled: true },
        Change::RemoveAddress { account: id, local: local("j") },
        Change::SetPassword { account: id, password_hash: hash() },
        Change::SetServices { account: id, services: account().services },
        Change::SetForwarding { account: id, forwarding: account().forwarding.map(|box_| *box_) },
        Change::ChangeMembers {
            group: id,
            add: vec![to("x@example.net")],
            remove: vec![
                Destination::Account(AccountId(9)),
                Destination::Bound(Box::new(binding(crate::resolve::Node::Account(AccountId(9))))),
                Destination::Successor(AccountId(9), vec![AccountId(258)]),
                Destination::ForeignSuccessor(Box::new(address("a@b.c")), vec![AccountId(258)]),
            ],
            keep_copy: Some(true),
        },
        Change::CreateAlias(NewAlias {
            domain: DomainId(3),
            local: local("info"),
            destinations: alias().destinations,
            options: alias().options,
        }),
        Change::ChangeAlias { alias: AliasId(300), destinations: Vec::new(), options: alias().options },
        Change::DeleteAlias { alias: AliasId(300) },
        Change::AssignShard { account: id, shard: ShardId(300) },
    ]
}

fn changes_of_cluster() -> Vec<Change> {
    let key_hash = [7; 32];
    let secret_hash = [9; 32];
    let node = NodeId(300);
    let address = || "n.example:7400".to_owned();
    let zone = || "east".to_owned();
    let new = NewCluster {
        id: [5; 16],
        authority_certificate: vec![1, 2],
        authority_key: signing::secret("k"),
        node: NodeId(1),
        address: address(),
        zone: zone(),
        key_hash,
    };
    let change = |change| Change::ChangeNode { node, change };
    vec![
        Change::InitCluster(new),
        Change::CreateJoinToken { secret_hash, valid_ms: 300, zone: Some(zone()) },
        Change::CreateJoinToken { secret_hash, valid_ms: 300, zone: None },
        Change::RevokeJoinToken { secret_hash },
        Change::AdmitNode { secret_hash, key_hash, address: address(), zone: zone() },
        change(NodeChange::Address(address())),
        change(NodeChange::Zone(zone())),
        change(NodeChange::State(NodeState::Active)),
        change(NodeChange::State(NodeState::Leaving)),
        change(NodeChange::State(NodeState::Dead)),
        Change::RemoveNode { node },
        Change::PlaceShard { shard: ShardId(300), replicas: vec![NodeId(1), node] },
        Change::AddShards { total: 300 },
        Change::SetClusterSettings { replicas: 5, replace_after_ms: 300 },
        Change::StartShardMove { account: AccountId(258), to: ShardId(300) },
        Change::FinishShardMove(shard_move()),
        Change::AbortShardMove(shard_move()),
        Change::RestartShardMove(shard_move()),
        Change::SetShardMoveRate { kib_per_second: 300 },
        Change::ChangeFilter { scope: FilterScope::Domain(DomainId(300)), change: filter_change() },
        Change::SetBcc { account: AccountId(258), local: local("j"), to: vec![to("x@example.net")] },
        Change::SetResponder {
            account: AccountId(258),
            name: "away".to_owned(),
            responder: Some(Box::new(responder())),
        },
        Change::SetSieve { account: AccountId(258), rules: Some("keep;".to_owned()) },
        Change::SetSendAs {
            account: AccountId(258),
            sender: SenderPattern::parse("a@b.c").unwrap(),
            granted: true,
        },
    ]
}

fn responder() -> AutoReplyRule {
    AutoReplyRule {
        enabled: true,
        from_ms: Some(300),
        until_ms: None,
        words: vec!["a".to_owned()],
        subject: Some("b".to_owned()),
        reply_to: Some(address("x@example.net")),
        text: "c".to_owned(),
        is_html: true,
        files: vec!["d".to_owned()],
        per_day: 300,
        interval_ms: 600_000,
        max_tracked: 1000,
        forward_to: Some(Destination::Account(AccountId(9))),
    }
}

fn filter_change() -> FilterChange {
    FilterChange {
        mode: Some(Some(SpamMode::Quarantine)),
        threshold_tenths: Some(Some(300)),
        level: Some(None),
        stages: vec![("bulk".to_owned(), Some(false)), ("rules".to_owned(), None)],
        allow: vec!["a@example.org".to_owned()],
        deny: vec!["*.example".to_owned()],
        unlist: vec!["b".to_owned()],
        no_warning: vec!["c.example".to_owned()],
        warn: vec!["d.example".to_owned()],
        options: Default::default(),
    }
}

fn changes_of_manager() -> Vec<Change> {
    let account = AccountId(258);
    let domain = DomainId(3);
    vec![
        Change::Hosting(crate::HostingChange::RestoreDomain { domain, plan: Some(PlanId(300)) }),
        Change::Credential(crate::CredentialChange::RecordUse(vec![(account, 300)])),
        Change::Owner { account, change: crate::OwnerChange::DeleteDisposable { alias: AliasId(300) } },
        Change::SignIn { account, change: crate::SignInChange::RevokeToken { id: 300 } },
        Change::Permissions(crate::PermissionsChange::AssignAdministrator {
            domain,
            account,
            assigned: true,
        }),
        Change::ImapImport { account, change: Box::new(crate::ImapImportChange::Cancel) },
        Change::RenameDomain { domain, name: name("example.net") },
        Change::MoveAccount { account, domain, local: local("j") },
        Change::ActivateFormat { format: 300 },
        Change::SetRebalancing(crate::Rebalancing { automatic: true, draining: vec![ShardId(300)] }),
    ]
}

#[test]
fn commands() {
    let changes = [
        changes_of_domains(),
        changes_of_accounts(),
        changes_of_cluster(),
        changes_of_sending(),
        changes_of_signing(),
        vec![Change::Certificate(crate::CertificateChange::Remove { name: "a".into() })],
        changes_of_manager(),
        customers::changes(),
        roles::changes(),
        branding::changes(),
        erasure::changes(),
        migration::changes(),
        ldap::changes(),
        webhooks::changes(),
        lists::changes(),
        openid::changes(),
        cold_tier::changes(),
        claims::changes(),
        budgets::changes(),
        shared_settings::changes(),
        shard_groups::changes(),
        lists::changes_of_mailing_lists(),
        migration::changes_of_shared_servers(),
        retention::changes(),
        teams::changes(),
        legal_holds::changes(),
    ]
    .concat();
    let kinds: HashSet<_> = changes.iter().map(discriminant).collect();
    assert_eq!(kinds.len(), variants::<Change>(), "a change has no line");
    let actors = [Actor::System, Actor::Console, Actor::Account(AccountId(300))];
    let from = actors.iter().cycle().zip(origins().into_iter().cycle());
    let commands: Vec<Command> = changes
        .into_iter()
        .zip(from)
        .map(|(change, (actor, origin))| Command { actor: *actor, origin, change })
        .collect();
    let line = |command: &Command| format!("{} {}", command.change.code(), hex::encode(command.encode()));
    same(&commands.iter().map(line).collect::<Vec<_>>(), "commands");
    for command in commands {
        assert_eq!(Command::decode(&command.encode()).unwrap(), command);
    }
}

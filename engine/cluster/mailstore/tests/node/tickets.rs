//! The cleanup of tickets.

use estafette_directory::{Change, HostingChange, NewAccount, Plan, PlanId, QuotaChoice, Reply, Role};
use estafette_test_support::{Options, TestNode};
use estafette_tickets::{Answer, Command, Comment, Query, Scope};
use estafette_types::{AccountId, DomainId, LocalPart, ShardId};

const SHARD: ShardId = ShardId(1);

/// Creates an account with two tickets.
async fn author(node: &TestNode, domain: DomainId, name: &str) -> AccountId {
    let account = NewAccount {
        local: LocalPart::parse(name).unwrap(),
        real_name: String::new(),
        quota: QuotaChoice::Default,
        password_hash: None,
        role: Role::Owner,
        shard: SHARD,
    };
    let Reply::Account { id, .. } = node.change(Change::CreateAccount { domain, account }).await else {
        panic!("{name} was not created")
    };
    for number in 0..2 {
        let comment = Comment {
            id: (u128::from(id.0) * 2 + number).to_be_bytes(),
            author: name.to_owned(),
            is_staff: false,
            time_ms: 0,
            transition: None,
            text: "Help".to_owned(),
        };
        let subject = String::new();
        let category = String::new();
        let open = Command::Open { account: id, domain, subject, category, comment };
        node.mail.change_ticket(&open).await.unwrap();
    }
    id
}

/// Cleans up, and returns the authors of the domain's remaining tickets.
async fn cleaned(node: &TestNode, domain: DomainId) -> Vec<AccountId> {
    node.mail.forget_purged_authors().await.unwrap();
    let Ok(Answer::List(list)) = node.mail.tickets(Query::List(Scope::Domain(domain))).await else {
        panic!("the tickets were not listed")
    };
    list.iter().rev().map(|summary| summary.account).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_are_kept_until_their_author_is_purged() {
    let node = TestNode::start(Options::default()).await;
    node.open_shard(SHARD).await;
    let (domain, _) = node.create_example_domain(&[SHARD]).await;
    let [.., large] = Plan::shipped();
    node.change(Change::ChangePlan { plan: PlanId(1), fields: large }).await;
    let ann = author(&node, domain, "ann").await;
    let bob = author(&node, domain, "bob").await;
    let eve = author(&node, domain, "eve").await;
    for account in [ann, eve] {
        node.change(Change::Hosting(HostingChange::DeleteAccount(account))).await;
    }
    assert_eq!(cleaned(&node, domain).await, [ann, ann, bob, bob, eve, eve], "they can be restored");

    node.change(Change::Hosting(HostingChange::PurgeAccount(eve))).await;
    assert_eq!(cleaned(&node, domain).await, [ann, ann, bob, bob]);
    assert_eq!(node.mail.tickets(Query::Ticket(5)).await.unwrap(), Answer::Ticket(None));
    assert!(matches!(node.mail.tickets(Query::Ticket(4)).await, Ok(Answer::Ticket(Some(_)))));

    node.change(Change::Hosting(HostingChange::PurgeAccount(ann))).await;
    assert_eq!(cleaned(&node, domain).await, [bob, bob]);
    node.stop().await;
}

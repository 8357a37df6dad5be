//! Tests the state machine on a real store.

mod fixtures;

use crate::*;
use estafette_storage::{Store, Transaction};
use estafette_types::ShardId;

const SHARD: ShardId = ShardId(1);

fn comment(id: u8, transition: Option<TicketAction>) -> Comment {
    Comment {
        id: [id; 16],
        author: "a".to_owned(),
        is_staff: false,
        time_ms: 0,
        transition,
        text: "b".to_owned(),
    }
}

fn open(tx: &mut Transaction, account: u64, id: u8) -> Response {
    let account = AccountId(account);
    let domain = DomainId(1);
    let subject = String::new();
    let category = String::new();
    apply(SHARD, 1, Command::Open { account, domain, subject, category, comment: comment(id, None) }, tx)
        .unwrap()
}

fn add(tx: &mut Transaction, number: u64, id: u8, transition: Option<TicketAction>) -> Response {
    apply(SHARD, 2, Command::Comment { number, comment: comment(id, transition) }, tx).unwrap()
}

fn numbers(tx: &Transaction, scope: Scope) -> Vec<u64> {
    let Answer::List(list) = Query::List(scope).run(tx, SHARD).unwrap() else { unreachable!() };
    list.iter().map(|summary| summary.number).collect()
}

fn with_transaction(test: impl FnOnce(&mut Transaction)) {
    let folder = tempfile::tempdir().unwrap();
    let settings = estafette_storage::Settings { min_free_bytes: 0, ..Default::default() };
    test(&mut Store::open(folder.path(), settings).unwrap().transaction());
}

#[test]
fn indexes_follow_the_tickets_and_retries_change_nothing() {
    with_transaction(|tx| {
        assert_eq!(open(tx, 7, 1), open(tx, 7, 1));
        open(tx, 8, 2);
        assert_eq!(numbers(tx, Scope::Domain(DomainId(1))), [2, 1]);
        add(tx, 2, 3, Some(TicketAction::Escalate));
        assert_eq!(add(tx, 2, 4, Some(TicketAction::Close)), add(tx, 2, 4, Some(TicketAction::Close)));
        assert_eq!(add(tx, 2, 5, None), Response::Refused(Refusal::Closed));
        assert_eq!(
            (numbers(tx, Scope::Domain(DomainId(1))), numbers(tx, Scope::Provider)),
            (vec![1, 2], vec![2])
        );
        apply(SHARD, 3, Command::Forget(AccountId(8)), tx).unwrap();
        assert_eq!(
            (numbers(tx, Scope::Domain(DomainId(1))), numbers(tx, Scope::Provider)),
            (vec![1], vec![])
        );
        assert_eq!(
            Query::Accounts(AccountId(0)).run(tx, SHARD).unwrap(),
            Answer::Accounts(vec![AccountId(7)])
        );
        assert_eq!(add(tx, 2, 6, None), Response::Refused(Refusal::Unknown));
    });
}

#[test]
fn tickets_and_comments_are_limited() {
    with_transaction(|tx| {
        (0..20).for_each(|id| drop(open(tx, 7, id)));
        assert_eq!(open(tx, 7, 20), Response::Refused(Refusal::TooManyOpen));
        (1..100).for_each(|id| drop(add(tx, 1, id, None)));
        assert_eq!(add(tx, 1, 100, None), Response::Refused(Refusal::TooManyComments));
        assert!(matches!(add(tx, 1, 101, Some(TicketAction::Close)), Response::Ticket(_)));
    });
}

#[test]
fn pages_continue_at_their_cursor_in_both_directions() {
    with_transaction(|tx| {
        (1..=4).for_each(|id| drop(open(tx, 7, id)));
        add(tx, 3, 9, Some(TicketAction::Close));
        let page = |descending, after| {
            let page = Page { scope: Scope::Domain(DomainId(1)), descending, after, limit: 2 };
            let Answer::List(list) = Query::Page(page).run(tx, SHARD).unwrap() else { unreachable!() };
            list.iter().map(|summary| summary.number).collect::<Vec<_>>()
        };
        assert_eq!([page(true, None), page(true, Some((true, 2)))], [[4, 2], [1, 3]]);
        assert_eq!([page(false, None), page(false, Some((true, 1)))], [[3, 1], [2, 4]]);
    });
}

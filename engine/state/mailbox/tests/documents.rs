//! Collections of documents: conditions, usage and tombstones.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test fails by panicking")]

use crate::rules::{AT, Node};
use estafette_mailbox::{
    AccountView, Action, DOCUMENT_MAX_BYTES, Document, DocumentEdit, Refusal, Response, TOMBSTONES_MAX,
};

pub(crate) fn create(collection: &str) -> DocumentEdit {
    DocumentEdit::PutCollection { collection: collection.into(), expected: None, properties: vec![7] }
}

/// `mark` is the tag, the key, and every byte of the content.
pub(crate) fn put(name: &str, expected: Option<u8>, mark: u8, size: usize) -> DocumentEdit {
    let document = Document { tag: [mark; 16], key: [mark; 16], summary: vec![9], ..Document::default() };
    let expected = expected.map(|mark| [mark; 16]);
    let content = vec![mark; size];
    DocumentEdit::Put { collection: "c".into(), name: name.into(), expected, document, content }
}

pub(crate) fn delete(name: &str, expected: u8) -> DocumentEdit {
    DocumentEdit::Delete { collection: "c".into(), name: name.into(), expected: [expected; 16] }
}

fn run(node: &mut Node, edits: Vec<DocumentEdit>, quota: Option<u64>) -> Response {
    node.run(Action::Documents { edits, quota })
}

fn view(node: &Node) -> AccountView {
    AccountView::new(node.store.view(), AT).unwrap().unwrap()
}

#[test]
fn a_rejected_edit_changes_nothing_and_usage_is_exact() {
    let mut node = Node::new();
    assert_eq!(
        run(&mut node, vec![create("c"), put("a", None, 1, DOCUMENT_MAX_BYTES)], None),
        Response::Done
    );
    for (edit, refusal) in [
        (create("c"), Refusal::StateMismatch),
        (put("a", None, 2, 1), Refusal::StateMismatch),
        (delete("a", 2), Refusal::StateMismatch),
        (put("b", None, 1, 1), Refusal::Exists),
        (put("b", None, 2, DOCUMENT_MAX_BYTES + 1), Refusal::ValueTooLarge),
        (put("b", None, 2, 1), Refusal::OverQuota),
    ] {
        assert_eq!(run(&mut node, vec![create("d"), edit], Some(1)), Response::Refused(refusal));
    }
    let before = view(&node);
    let document = view(&node).document("c", "a").unwrap().unwrap();
    assert_eq!(before.collections().unwrap().len(), 1);
    assert!(before.document_content("c", &document).unwrap() == vec![1; DOCUMENT_MAX_BYTES]);
    assert_eq!(run(&mut node, vec![put("a", Some(1), 2, 10)], Some(1)), Response::Done);
    assert_eq!(view(&node).row().bytes, 10);
    node.assert_consistent();
    run(&mut node, vec![DocumentEdit::DeleteCollection { collection: "c".into() }], None);
    assert_eq!((view(&node).row().bytes, view(&node).documents("c").unwrap()), (0, Vec::new()));
    node.assert_consistent();
}

#[test]
fn the_changes_since_a_number_are_those_of_present_documents() {
    let mut node = Node::new();
    run(&mut node, vec![create("c"), put("a", None, 1, 1), put("b", None, 2, 1), put("c", None, 3, 1)], None);
    run(&mut node, vec![put("a", Some(1), 4, 1), delete("b", 2)], None);
    let since = |change| -> Vec<String> {
        let changed = view(&node).changed_documents("c", change).unwrap();
        changed.iter().map(|(name, document)| format!("{name}{}", document.change)).collect()
    };
    assert_eq!([0, 4, 5].map(|change| since(change).join(" ")), ["c4 a5", "a5", ""]);
    node.assert_consistent();
}

#[test]
fn the_oldest_deletions_are_forgotten() {
    let mut node = Node::new();
    run(&mut node, vec![create("c")], None);
    for _ in 0..TOMBSTONES_MAX + 2 {
        assert_eq!(run(&mut node, vec![put("a", None, 1, 1), delete("a", 1)], None), Response::Done);
    }
    let deleted = view(&node).deleted_documents("c", 0).unwrap();
    assert_eq!((deleted.len() as u64, deleted[0].0), (TOMBSTONES_MAX, 7));
    assert_eq!(view(&node).collection("c").unwrap().unwrap().floor, 5);
}

#[test]
fn documents_go_with_their_account() {
    let mut node = Node::new();
    run(&mut node, vec![create("c"), put("a", None, 1, 1)], None);
    node.run(Action::DeleteAccount { fence: None });
    let report = estafette_mailbox::check(&node.store.view(), AT.shard, &mut |_, _| {}).unwrap();
    assert_eq!((report.rows, report.problem_count), (1, 0));
}

//! Threads, the change log, edits, objects and annotations at their limits.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "a test fails by panicking")]

use crate::rules::{AT, INBOX, Node, delivery, message, name, references, rows, set};
use estafette_mailbox::{
    ANNOTATION_MAX_BYTES, ANNOTATIONS_MAX, AccountView, Action, CHANGE_RETENTION_MS, COMMAND_MESSAGES_MAX,
    DataType, DeliveryId, EDITS_MAX, EMAIL_COPIES_MAX, Edit, HeldBlob, MailboxName, NewMessage,
    OBJECT_BLOBS_MAX_BYTES, OBJECT_MAX_BYTES, OBJECTS_MAX_BYTES, Object, ObjectKind, Outcome, Patch, Refusal,
    Response, THREAD_EMAILS_MAX, Target, Totals, read,
};
use estafette_types::{EmailId, MailRights, MailboxId, Rights, ThreadId, Uid};

const DAY_MS: u64 = 24 * 3600 * 1000;
const DRAFTS: MailboxId = MailboxId(2);

impl Node {
    fn view(&self) -> AccountView {
        AccountView::new(self.store.view(), AT).unwrap().unwrap()
    }

    fn edit(&mut self, edit: Edit) -> Outcome {
        match self.run(Action::Edit { if_state: None, edits: vec![edit], quota: None }) {
            Response::Edited(edited) => edited.outcomes[0],
            other => panic!("{other:?}"),
        }
    }

    /// Adds an email with these links, and returns the number of its thread.
    fn thread_of(&mut self, links: &[u64]) -> u64 {
        let message = NewMessage { links: links.to_vec().into(), ..message() };
        match self.edit(Edit::CreateEmail { message, mailboxes: vec![INBOX] }) {
            Outcome::Email { thread, .. } => thread.0,
            other => panic!("{other:?}"),
        }
    }

    fn put(&mut self, id: u64, object: Object) -> Outcome {
        self.edit(Edit::PutObject { kind: ObjectKind::Upload, id, object })
    }

    fn uploads(&self) -> Vec<u64> {
        self.view().objects(ObjectKind::Upload).unwrap().into_iter().map(|(id, _)| id).collect()
    }

    fn annotate(&mut self, mailbox: Option<MailboxId>, entries: &[(&str, Option<usize>)]) -> Response {
        let entries = entries.iter().map(|(name, len)| ((*name).to_owned(), len.map(|len| vec![7; len])));
        self.run(Action::SetAnnotations { mailbox, entries: entries.collect() })
    }
}

#[test]
fn threads_form_in_any_order_and_never_change() {
    let mut node = Node::new();
    // A reply arrives before the message that it cites, and then an unrelated one.
    assert_eq!([&[2, 1][..], &[1], &[5], &[]].map(|links| node.thread_of(links)), [1, 1, 3, 4]);
    // A message that cites two threads joins the older, and both remain.
    assert_eq!([&[6, 5, 2][..], &[5], &[6]].map(|links| node.thread_of(links)), [1, 3, 1]);
    // A link lives as long as any email has it.
    for id in [1, 5, 7] {
        node.edit(Edit::DestroyEmail { id: EmailId(id) });
    }
    assert_eq!([&[1][..], &[2]].map(|links| node.thread_of(links)), [1, 9]);
    assert_eq!(node.view().thread(ThreadId(1)).unwrap(), [EmailId(2), EmailId(8)]);
    node.assert_consistent();
    node.run(Action::Expunge { mailbox: INBOX, uids: set(1, 99), only_deleted: false });
    assert_eq!(rows(&node.store).keys().filter(|key| [19, 23, 31, 32, 33, 34].contains(&key[16])).count(), 0);
}

#[test]
fn a_full_thread_continues_in_a_new_one() {
    let mut node = Node::new();
    let messages = vec![NewMessage { links: vec![1].into(), ..message() }; THREAD_EMAILS_MAX + 2];
    node.run(Action::Append { mailbox: INBOX, messages, quota: None });
    let second = THREAD_EMAILS_MAX as u64 + 1;
    assert_eq!(node.thread_of(&[1]), second);
    let sizes = [1, second].map(|id| node.view().thread(ThreadId(id)).unwrap().len());
    assert_eq!(sizes, [THREAD_EMAILS_MAX, 3]);
    node.assert_consistent();
}

#[test]
fn copies_beyond_the_limit_are_new_emails() {
    let mut node = Node::new();
    node.thread_of(&[1]);
    for _ in 0..7 {
        node.run(Action::Copy { from: INBOX, to: INBOX, uids: set(1, 999), quota: None, require_all: false });
    }
    assert_eq!(node.view().email(EmailId(1)).unwrap().unwrap().copies.len(), EMAIL_COPIES_MAX);
    let totals = read::mailbox(&node.store, AT.mailbox(INBOX)).unwrap().unwrap().totals;
    assert_eq!(totals, Totals { emails: 29, unread_emails: 29, threads: 1, unread_threads: 1 });
    let mailboxes = Patch { add: vec![DRAFTS], ..Patch::default() };
    let more = Edit::UpdateEmail { id: EmailId(1), flags: Patch::default(), mailboxes };
    assert_eq!(node.edit(more), Outcome::Refused(Refusal::TooManyCopies));
    // A move keeps the ID even at the limit.
    node.run(Action::Move { from: INBOX, to: DRAFTS, uids: set(1, 1), require_all: false });
    assert_eq!(node.view().email(EmailId(1)).unwrap().unwrap().mailboxes(), [INBOX, DRAFTS]);
    node.assert_consistent();
}

#[test]
fn quarantined_mail_appears_only_when_it_is_released() {
    let mut node = Node::new();
    node.run(Action::Ensure);
    let before = node.view().states();
    let id = DeliveryId { message: [1; 16], recipient: 0 };
    let target = Target::Name { name: MailboxName::quarantine(), create: true };
    node.run(Action::Deliver { id, target, message: message(), quota: None });
    let view = node.view();
    let quarantine = MailboxId(6);
    assert!(DataType::ALL.iter().all(|of| view.states().of(*of) == before.of(*of)));
    assert_eq!((view.email(EmailId(1)).unwrap(), view.mailboxes().unwrap().len()), (None, 5));
    assert_eq!(view.emails_after(EmailId(0)).unwrap().count(), 1);
    let into = Edit::CreateEmail { message: message(), mailboxes: vec![quarantine] };
    assert_eq!(node.edit(into), Outcome::Refused(Refusal::NoMailbox));
    for edit in
        [Edit::DestroyEmail { id: EmailId(1) }, Edit::DestroyMailbox { id: quarantine, with_emails: true }]
    {
        assert_eq!(node.edit(edit), Outcome::Refused(Refusal::NotFound));
    }
    node.run(Action::Move { from: quarantine, to: INBOX, uids: set(1, 1), require_all: false });
    assert_eq!(node.view().changes(DataType::Delivery, 0, 9).unwrap().unwrap().created, [1]);
    let counted = node.view().changes(DataType::Mailbox, before.of(DataType::Mailbox), 9).unwrap().unwrap();
    assert_eq!((counted.updated, counted.counts_only), (vec![1], true));
    node.assert_consistent();
}

#[test]
fn the_log_is_kept_for_its_retention_and_then_trimmed() {
    let mut node = Node::new();
    let identity = |id| Edit::PutObject { kind: ObjectKind::Identity, id, object: Object::default() };
    node.edit(identity(1));
    let first = node.view().states();
    for number in 0..100 {
        node.run(delivery(number));
    }
    let old = node.view().states();
    node.time_ms += CHANGE_RETENTION_MS;
    node.run(delivery(100));
    assert_eq!(node.view().changes(DataType::Email, 0, 999).unwrap().unwrap().created.len(), 101);
    node.time_ms += 2 * DAY_MS;
    node.run(delivery(101));
    assert!((first.last..old.last).contains(&node.view().row().log.floor), "one step is bounded");
    node.assert_consistent();
    node.edit(identity(2));
    let view = node.view();
    assert_eq!(view.row().log.floor, old.last);
    assert_eq!(
        (view.log(old.last - 1, 1).unwrap(), view.log(view.states().last + 1, 1).unwrap()),
        (None, None)
    );
    assert_eq!(view.log(old.last, 1).unwrap().unwrap()[0].number, old.last + 1);
    let created = |of, states: estafette_mailbox::States| {
        view.changes(of, states.of(of), 9).unwrap().map(|set| set.created)
    };
    assert_eq!(created(DataType::Email, first), None);
    assert_eq!(created(DataType::Email, old), Some(vec![101, 102]));
    // A state that is older than the log remains usable if no change of its type was trimmed.
    assert_eq!(created(DataType::Object(ObjectKind::Identity), first), Some(vec![2]));
    node.assert_consistent();
}

#[test]
fn edits_check_the_state_the_quota_and_their_number() {
    let mut node = Node::new();
    node.fill(1);
    let state = node.view().states().of(DataType::Email);
    let update = |mailboxes| Edit::UpdateEmail { id: EmailId(1), flags: Patch::default(), mailboxes };
    let edits = [vec![INBOX, DRAFTS], vec![], vec![DRAFTS, MailboxId(99)], vec![DRAFTS]];
    let edits = edits.map(Patch::replace).map(update).to_vec();
    let action =
        Action::Edit { if_state: Some((DataType::Email, state)), edits: edits.clone(), quota: Some(1) };
    let Response::Edited(edited) = node.run(action.clone()) else { panic!() };
    assert_eq!(
        edited.outcomes[..3],
        [Refusal::OverQuota, Refusal::NoMailboxes, Refusal::NoMailbox].map(Outcome::Refused)
    );
    assert_eq!(node.view().email(EmailId(1)).unwrap().unwrap().copies, [(DRAFTS, Uid::MIN)]);
    assert_eq!(node.run(action), Response::Refused(Refusal::StateMismatch));
    let many = Action::Edit { if_state: None, edits: vec![edits[0].clone(); EDITS_MAX + 1], quota: None };
    assert_eq!(node.run(many), Response::Refused(Refusal::TooMuch));
    assert_eq!(references(&node.store), 1);
    node.assert_consistent();
}

#[test]
fn mailboxes_are_edited_by_id() {
    let mut node = Node::new();
    node.run(Action::Create { name: name("a/b/c"), special_use: None });
    node.run(Action::Delete { name: name("a/b") });
    let a = MailboxId(6);
    let c = MailboxId(8);
    let shown = |node: &Node| node.view().mailboxes().unwrap().into_iter().find(|one| one.id == c).unwrap();
    assert_eq!((shown(&node).parent, shown(&node).name.as_str()), (Some(a), "b/c"));
    let rename = |id, parent, name: &str| {
        let name = Some(name.to_owned());
        Edit::UpdateMailbox { id, parent, name, special_use: None, subscribed: None, sort_order: Some(3) }
    };
    let refused = [
        (rename(INBOX, None, "x"), Refusal::Inbox),
        (rename(a, Some(Some(c)), "a"), Refusal::BadName),
        (rename(c, None, "x/y"), Refusal::BadName),
        (rename(c, Some(None), "Sent"), Refusal::Exists),
        (Edit::DestroyMailbox { id: a, with_emails: true }, Refusal::HasChildren),
    ];
    for (edit, refusal) in refused {
        assert_eq!(node.edit(edit), Outcome::Refused(refusal));
    }
    // The second name belongs to a placeholder that has lost its children.
    for level in ["c", "b"] {
        assert_eq!(node.edit(rename(c, None, level)), Outcome::Done);
    }
    assert_eq!((shown(&node).path, shown(&node).row.sort_order), (name("a/b"), 3));
    node.assert_consistent();
}

#[test]
fn the_emails_of_a_large_mailbox_are_destroyed_as_it_is_purged() {
    let mut node = Node::new();
    for count in [COMMAND_MESSAGES_MAX, 2] {
        node.run(Action::Append { mailbox: DRAFTS, messages: vec![message(); count], quota: None });
    }
    node.run(Action::Copy {
        from: DRAFTS,
        to: INBOX,
        uids: set(2050, 2050),
        quota: None,
        require_all: false,
    });
    let state = node.view().states().of(DataType::Email);
    let destroy = |with_emails| Edit::DestroyMailbox { id: DRAFTS, with_emails };
    assert_eq!(node.edit(destroy(false)), Outcome::Refused(Refusal::HasEmails));
    let response = node.run(Action::Edit { if_state: None, edits: vec![destroy(true)], quota: None });
    assert!(matches!(response, Response::Edited(edited) if edited.must_purge));
    assert_eq!(node.view().email(EmailId(2049)).unwrap(), None);
    assert_eq!(node.view().email(EmailId(2050)).unwrap().unwrap().mailboxes(), [INBOX]);
    node.assert_consistent();
    assert_eq!(node.run(Action::Purge), Response::Purged { more: false });
    let changes = node.view().changes(DataType::Email, state, usize::MAX).unwrap().unwrap();
    assert_eq!((changes.destroyed.len(), changes.updated), (2049, vec![2050]));
    node.assert_consistent();
}

#[test]
fn a_replacement_is_atomic_and_counts_only_its_growth() {
    let mut node = Node::new();
    node.fill(1);
    let replace = |to, size| {
        let message = NewMessage { size, ..message() };
        Action::Replace { from: INBOX, uid: Uid::MIN, to, message, quota: Some(5000) }
    };
    assert_eq!(node.run(replace(INBOX, 5001)), Response::Refused(Refusal::OverQuota));
    assert_eq!(node.run(replace(MailboxId(99), 1)), Response::Refused(Refusal::NoMailbox));
    let Response::Replaced { uid, source_modseq, .. } = node.run(replace(INBOX, 5000)) else { panic!() };
    assert_eq!((uid.value(), source_modseq.0), (2, 4));
    assert_eq!(node.run(replace(INBOX, 1)), Response::Refused(Refusal::Expunged));
    assert_eq!((read::usage(&node.store, AT).unwrap(), references(&node.store)), ((5000, 1), 1));
    node.assert_consistent();
}

#[test]
fn objects_hold_their_blobs_until_they_expire_or_are_evicted() {
    let mut node = Node::new();
    let now_ms = node.time_ms;
    let upload = |size, life_ms: Option<u64>| Object {
        value: Vec::new(),
        blob: Some(HeldBlob { hash: message().blob, size }),
        expires_ms: life_ms.map(|life_ms| now_ms + life_ms),
    };
    let third = OBJECT_BLOBS_MAX_BYTES / 3;
    for (id, life_ms) in [(1, None), (2, Some(20)), (3, Some(10)), (4, Some(30)), (4, Some(40))] {
        assert_eq!(node.put(id, upload(third, life_ms)), Outcome::Done);
    }
    assert_eq!((node.uploads(), references(&node.store)), (vec![1, 2, 4], 3));
    assert_eq!(node.put(5, upload(3 * third, None)), Outcome::Refused(Refusal::TooManyObjects));
    node.time_ms += 35;
    node.run(Action::Ensure);
    assert_eq!((node.uploads(), references(&node.store)), (vec![1, 4], 2));
    let changes = node.view().changes(DataType::Object(ObjectKind::Upload), 0, 9).unwrap().unwrap();
    assert_eq!(changes.created, [1, 4]);
    node.assert_consistent();
    node.run(Action::DeleteAccount { fence: None });
    assert_eq!((references(&node.store), rows(&node.store).len()), (0, 1));
}

#[test]
fn objects_are_bounded_in_size() {
    let mut node = Node::new();
    let sized = |len| Object { value: vec![1; len], ..Object::default() };
    assert_eq!(node.put(0, sized(OBJECT_MAX_BYTES + 1)), Outcome::Refused(Refusal::ValueTooLarge));
    for id in 0..OBJECTS_MAX_BYTES / OBJECT_MAX_BYTES {
        assert_eq!(node.put(id as u64, sized(OBJECT_MAX_BYTES)), Outcome::Done);
    }
    assert_eq!(node.put(99, sized(1)), Outcome::Refused(Refusal::TooManyObjects));
    let destroy = Edit::DestroyObject { kind: ObjectKind::Upload, id: 0 };
    assert_eq!(
        [node.edit(destroy.clone()), node.edit(destroy)],
        [Outcome::Done, Outcome::Refused(Refusal::NotFound)]
    );
    assert_eq!(node.put(99, sized(1)), Outcome::Done);
    assert_eq!(node.view().object(ObjectKind::Upload, 99).unwrap(), Some(sized(1)));
}

#[test]
fn annotations_are_bounded_and_follow_their_mailbox() {
    let mut node = Node::new();
    let of = |node: &Node, mailbox| node.view().annotations(mailbox).unwrap();
    assert_eq!(
        node.annotate(Some(INBOX), &[("/private/A", Some(1)), ("/private/b", Some(0))]),
        Response::Done
    );
    let large = [("/private/a", None), ("/private/c", Some(ANNOTATION_MAX_BYTES + 1))];
    assert_eq!(node.annotate(Some(INBOX), &large), Response::Refused(Refusal::ValueTooLarge));
    let names: Vec<String> = (0..=ANNOTATIONS_MAX).map(|number| format!("/shared/{number}")).collect();
    let entries =
        |count, len| names.iter().take(count).map(|name| (name.as_str(), Some(len))).collect::<Vec<_>>();
    for too_many in [entries(ANNOTATIONS_MAX + 1, 1), entries(16, ANNOTATION_MAX_BYTES)] {
        assert_eq!(node.annotate(None, &too_many), Response::Refused(Refusal::TooManyAnnotations));
    }
    assert_eq!(node.annotate(None, &entries(ANNOTATIONS_MAX, 1)), Response::Done);
    assert_eq!(node.annotate(Some(MailboxId(99)), &[]), Response::Refused(Refusal::NoMailbox));
    node.run(Action::Rename { from: name("INBOX"), to: name("old") });
    node.annotate(Some(INBOX), &[("/PRIVATE/B", None)]);
    let both = [("/private/a".to_owned(), vec![7]), ("/private/b".to_owned(), vec![])];
    assert_eq!(of(&node, Some(MailboxId(6))), both);
    assert_eq!(of(&node, Some(INBOX)), both[..1]);
    node.run(Action::Delete { name: name("old") });
    assert_eq!((of(&node, Some(MailboxId(6))).len(), of(&node, None).len()), (0, ANNOTATIONS_MAX));
    node.assert_consistent();
}

#[test]
fn a_restricted_view_shows_and_changes_only_the_shared_copies() {
    let mut node = Node::new();
    let mut rights = MailRights::default();
    rights.add(Some(DRAFTS), Rights::LOOKUP | Rights::READ);
    let rights = std::sync::Arc::new(rights);
    let shared = |node: &Node| node.view().restricted(&rights);
    let since = |node: &Node, of, state| {
        let set = shared(node).changes(of, state, 10).unwrap().unwrap();
        [set.created, set.updated, set.destroyed]
    };
    let place = |id, mailboxes: &[MailboxId]| Edit::UpdateEmail {
        id: EmailId(id),
        flags: Patch::default(),
        mailboxes: Patch::replace(mailboxes.to_vec()),
    };
    node.run(Action::Ensure);
    let none = Vec::<u64>::new;
    let start = node.view().states().last;
    assert_eq!([node.thread_of(&[1]), node.thread_of(&[1])], [1, 1]);
    for of in [DataType::Email, DataType::Thread, DataType::Mailbox, DataType::Delivery] {
        assert_eq!(since(&node, of, start), [none(), none(), none()]);
    }
    // For the owner, this is an update that leaves the thread as it is.
    let hidden = shared(&node).states().of(DataType::Thread);
    node.edit(place(2, &[INBOX, DRAFTS]));
    let view = shared(&node);
    assert_eq!(since(&node, DataType::Email, hidden), [vec![2], none(), none()]);
    assert_eq!(since(&node, DataType::Thread, hidden), [vec![1], none(), none()]);
    assert!(view.email(EmailId(1)).unwrap().is_none() && view.mailboxes().unwrap().len() == 1);
    assert_eq!(view.email(EmailId(2)).unwrap().unwrap().mailboxes(), [DRAFTS]);
    assert_eq!(view.thread(ThreadId(1)).unwrap(), [EmailId(2)]);
    let shown = view.states().last;
    node.edit(place(1, &[DRAFTS]));
    assert_eq!(since(&node, DataType::Thread, shown), [none(), vec![1], none()]);
    let flags = Patch::default();
    let mailboxes = Patch::replace(Vec::new());
    let remove = Edit::UpdateCopies { id: EmailId(2), within: vec![DRAFTS], flags, mailboxes };
    assert_eq!(node.edit(remove.clone()), Outcome::Done);
    assert_eq!(node.edit(remove), Outcome::Refused(Refusal::NotFound));
    assert_eq!(node.view().email(EmailId(2)).unwrap().unwrap().mailboxes(), [INBOX]);
    assert_eq!(since(&node, DataType::Email, shown), [vec![1], none(), vec![2]]);
    assert_eq!(shared(&node).changes(DataType::Email, shown, 1).unwrap(), None);
    node.assert_consistent();
}

//! Model-based test of the JMAP view. The reference is computed from scratch from the message rows,
//! which the other model test covers. Clients that follow the change log must arrive at it too.

use super::*;
use estafette_mailbox::{
    AccountView, Change, DataType, Edit, Email, Outcome, Patch, Received, Refusal, States, Totals,
};
use estafette_types::{EmailId, ThreadId};

const TYPES: [DataType; 3] = [DataType::Mailbox, DataType::Thread, DataType::Email];

/// The objects of each of [`TYPES`], with their properties as text.
type Objects = [BTreeMap<u64, String>; 3];

fn edit() -> impl Strategy<Value = Edit> {
    let id = || (1..14u64).prop_map(EmailId);
    let mailboxes = || proptest::collection::vec(mailbox(), 0..3);
    let clear = || proptest::bool::weighted(0.3);
    let flags = (clear(), flags(), flags()).prop_map(|(clear, add, remove)| Patch { clear, add, remove });
    let places =
        (clear(), mailboxes(), mailboxes()).prop_map(|(clear, add, remove)| Patch { clear, add, remove });
    let parent = || proptest::option::of(mailbox());
    let level = || proptest::sample::select(vec!["a", "b", "d", "inbox", "x/y"]).prop_map(str::to_owned);
    let update =
        (mailbox(), proptest::option::of(parent()), proptest::option::of(level()), any::<Option<bool>>());
    prop_oneof![
        3 => (message(), mailboxes()).prop_map(|(message, mailboxes)| Edit::CreateEmail { message, mailboxes }),
        8 => (id(), flags, places).prop_map(|(id, flags, mailboxes)| Edit::UpdateEmail { id, flags, mailboxes }),
        1 => id().prop_map(|id| Edit::DestroyEmail { id }),
        1 => (parent(), level(), special_use(), 0..2u32).prop_map(|(parent, name, special_use, sort_order)| {
            Edit::CreateMailbox { parent, name, special_use, subscribed: true, sort_order }
        }),
        2 => (update, proptest::option::of(0..3u32)).prop_map(|((id, parent, name, subscribed), sort_order)| {
            Edit::UpdateMailbox { id, parent, name, special_use: None, subscribed, sort_order }
        }),
        1 => (mailbox(), any::<bool>()).prop_map(|(id, with_emails)| Edit::DestroyMailbox { id, with_emails }),
    ]
}

pub(super) fn action() -> impl Strategy<Value = Action> {
    let edits = (proptest::collection::vec(edit(), 1..4), quota());
    let replace = (mailbox(), 1..6u32, mailbox(), message(), quota());
    prop_oneof![
        10 => arrival(),
        6 => change(),
        4 => folders(),
        8 => edits.prop_map(|(edits, quota)| Action::Edit { if_state: None, edits, quota }),
        1 => replace.prop_map(|(from, uid, to, message, quota)| {
            Action::Replace { from, uid: Uid::new(uid).unwrap(), to, message, quota }
        }),
    ]
}

pub(super) fn open(at: AccountRef) -> AccountView {
    AccountView::new(store().view(), at).unwrap().unwrap()
}

pub(super) fn words(flags: &Flags) -> BTreeSet<String> {
    flags.keywords.iter().map(|keyword| keyword.as_str().to_lowercase()).collect()
}

/// Collects the visible emails from the message rows.
fn reference(view: &AccountView) -> BTreeMap<EmailId, Email> {
    let mut emails: BTreeMap<EmailId, Email> = BTreeMap::new();
    for (at, _) in read::mailboxes(view.rows(), view.at()).unwrap().into_iter().filter_map(|one| one.mailbox)
    {
        let table = read::keywords(view.rows(), at).unwrap();
        for read::Message { uid, row } in
            read::messages(view.rows(), at, Uid::MIN..=Uid::MAX).unwrap().flatten()
        {
            if row.flags.has(SystemFlags::DELETED) {
                continue;
            }
            let email = emails.entry(row.email).or_insert(Email {
                id: row.email,
                thread: row.thread,
                blob: row.blob,
                size: row.size,
                received_ms: row.internal_date_ms,
                flags: Flags::default(),
                copies: Vec::new(),
            });
            email.flags.system = email.flags.system.with(row.flags);
            email.flags.keywords.extend(table.names(row.keywords).cloned());
            email.copies.push((at.mailbox, uid));
            email.copies.sort_unstable();
        }
    }
    emails
}

fn describe(email: &Email) -> String {
    let Email { thread, blob, size, received_ms, flags, .. } = email;
    format!("{:?}", (thread, blob, size, received_ms, flags.system, words(flags), email.mailboxes()))
}

fn totals(emails: &[&Email]) -> Totals {
    let is_unread =
        |one: &&&Email| one.flags.system.bits() & SystemFlags::SEEN.with(SystemFlags::DRAFT).bits() == 0;
    let unread: Vec<&Email> = emails.iter().filter(is_unread).copied().collect();
    let count = |number: usize| u32::try_from(number).unwrap();
    let threads = |of: &[&Email]| count(of.iter().map(|email| email.thread).collect::<BTreeSet<_>>().len());
    Totals {
        emails: count(emails.len()),
        unread_emails: count(unread.len()),
        threads: threads(emails),
        unread_threads: threads(&unread),
    }
}

fn same_dates(view: &AccountView, mailboxes: &[MailboxId], emails: &[&Email]) {
    let entry = |one: &&Email| Received { received_ms: one.received_ms, email: one.id, thread: one.thread };
    let mut expected: Vec<Received> = emails.iter().map(entry).collect();
    expected.sort_unstable();
    let list = |range, direction| -> Vec<Received> {
        view.received(mailboxes, range, direction).unwrap().map(Result::unwrap).collect()
    };
    assert_eq!(list(i64::MIN..i64::MAX, Direction::Forward), expected);
    for skipped in [0, expected.len() / 3] {
        let [_, second, .., last] = expected[skipped..expected.len() - skipped] else { continue };
        let range = second.received_ms..last.received_ms;
        let within = expected.iter().rev().filter(|one| range.contains(&one.received_ms));
        assert!(list(range.clone(), Direction::Forward).iter().eq(within.clone().rev()));
        assert_eq!(list(range.clone(), Direction::Backward), within.copied().collect::<Vec<_>>());
    }
}

/// Compares the view with the reference, and returns its objects.
pub(super) fn same_view(view: &AccountView) -> Objects {
    let emails = reference(view);
    let mut objects = Objects::default();
    let mut threads: BTreeMap<ThreadId, BTreeSet<(i64, EmailId)>> = BTreeMap::new();
    for email in emails.values() {
        threads.entry(email.thread).or_default().insert((email.received_ms, email.id));
    }
    for id in 0..=view.row().next_email.0 {
        let found = view.email(EmailId(id)).unwrap();
        let expected = emails.get(&EmailId(id));
        assert_eq!(found.as_ref().map(describe), expected.map(describe));
        assert_eq!(found.as_ref().map(|one| &one.copies), expected.map(|one| &one.copies));
        objects[2].extend(expected.map(|email| (id, describe(email))));
        let members: Vec<EmailId> =
            threads.get(&ThreadId(id)).into_iter().flatten().map(|one| one.1).collect();
        assert_eq!(view.thread(ThreadId(id)).unwrap(), members);
        objects[1].extend((!members.is_empty()).then(|| (id, format!("{members:?}"))));
    }
    let mailboxes = view.mailboxes().unwrap();
    for one in &mailboxes {
        let inside: Vec<&Email> =
            emails.values().filter(|email| email.mailboxes().contains(&one.id)).collect();
        assert_eq!(one.row.totals, totals(&inside));
        same_dates(view, &[one.id], &inside);
        let shown =
            (&one.name, one.parent, one.special_use, one.subscribed, one.row.sort_order, one.row.totals);
        objects[0].insert(one.id.0.into(), format!("{shown:?}"));
    }
    same_dates(
        view,
        &mailboxes.iter().map(|one| one.id).collect::<Vec<_>>(),
        &emails.values().collect::<Vec<_>>(),
    );
    // No message of this test has several links, so threads and links correspond.
    let rows: Vec<_> = view.emails_after(EmailId(0)).unwrap().map(Result::unwrap).collect();
    for ((id, one), (other_id, other)) in
        rows.iter().flat_map(|one| rows.iter().map(move |other| (one, other)))
    {
        let is_linked = one.links == other.links && one.links.iter().count() > 0;
        assert_eq!(one.thread == other.thread, is_linked || id == other_id);
    }
    objects
}

/// Updates a client's old objects page by page, fetching only those that the changes name.
pub(super) fn catch_up(view: &AccountView, (states, old): &(States, Objects), now: &Objects, max: usize) {
    for ((of, old), now) in TYPES.into_iter().zip(old).zip(now) {
        let mut state = states.of(of);
        let mut known = old.clone();
        loop {
            let set = view.changes(of, state, max).unwrap().unwrap();
            assert!(set.created.len() + set.updated.len() + set.destroyed.len() <= max);
            assert!(set.created.iter().all(|id| !known.contains_key(id)), "{set:?}");
            assert!(set.updated.iter().chain(&set.destroyed).all(|id| known.contains_key(id)), "{set:?}");
            for id in set.created.iter().chain(&set.updated) {
                known.insert(*id, now.get(id).cloned().unwrap_or_default());
            }
            known.retain(|id, _| !set.destroyed.contains(id));
            assert!(set.state > state || !set.more);
            state = set.state;
            if !set.more {
                break;
            }
        }
        assert_eq!((state, &known), (view.states().of(of), now), "{of:?}");
    }
}

/// The flags of all copies, and the emails that exist.
type Rows = (BTreeMap<(MailboxId, Uid), (SystemFlags, Vec<u8>)>, BTreeSet<EmailId>);

fn rows_in(view: &AccountView) -> Rows {
    let mut rows = Rows::default();
    for (id, email) in view.emails_after(EmailId(0)).unwrap().map(Result::unwrap) {
        rows.1.insert(id);
        for copy in email.copies {
            let row = read::message(view.rows(), view.at().mailbox(copy.mailbox), copy.uid).unwrap().unwrap();
            rows.0.insert((copy.mailbox, copy.uid), (row.flags, row.keywords.ids().collect()));
        }
    }
    rows
}

/// Undoing the log with its old values restores the earlier rows.
pub(super) fn same_after_undo(view: &AccountView, earlier: &AccountView) {
    let (mut copies, mut emails) = rows_in(view);
    for entry in view.log(earlier.states().last, usize::MAX).unwrap().unwrap().into_iter().rev() {
        let is_possible = match entry.change {
            Change::Stored { email, .. } => emails.remove(&email),
            Change::Dropped { email, .. } => emails.insert(email),
            Change::Added { mailbox, uid, .. } => copies.remove(&(mailbox, uid)).is_some(),
            Change::Flagged { mailbox, uid, old_flags, old_keywords, .. } => {
                copies.insert((mailbox, uid), (old_flags, old_keywords.ids().collect())).is_some()
            }
            Change::Removed { mailbox, uid, old_flags, old_keywords, .. } => {
                copies.insert((mailbox, uid), (old_flags, old_keywords.ids().collect())).is_none()
            }
            _ => true,
        };
        assert!(is_possible, "change {}", entry.number);
    }
    assert_eq!((copies, emails), rows_in(earlier));
}

/// Checks the effect of one edit of an email.
fn same_edit(edit: &Edit, outcome: Outcome, before: &AccountView, after: &AccountView) {
    match (edit, outcome) {
        (Edit::UpdateEmail { id, .. } | Edit::DestroyEmail { id }, Outcome::Refused(refusal)) => {
            assert_eq!(refusal == Refusal::NotFound, before.email(*id).unwrap().is_none());
        }
        (Edit::DestroyEmail { id }, _) => assert_eq!(after.email(*id).unwrap(), None),
        (Edit::CreateEmail { mailboxes, .. }, Outcome::Email { id, thread }) => {
            let email = after.email(id).unwrap().unwrap();
            assert_eq!(email.thread, thread);
            assert!(email.mailboxes().iter().eq(mailboxes.iter().collect::<BTreeSet<_>>()));
        }
        (Edit::UpdateEmail { id, flags, mailboxes }, _) => {
            let old = before.email(*id).unwrap().unwrap();
            let new = after.email(*id).unwrap().unwrap();
            let kept =
                old.mailboxes().into_iter().filter(|one| !mailboxes.clear && !mailboxes.remove.contains(one));
            let wanted: BTreeSet<MailboxId> = kept.chain(mailboxes.add.clone()).collect();
            assert!(new.mailboxes().into_iter().eq(wanted));
            let base = if flags.clear { Flags::default() } else { old.flags };
            let system = base.system.without(flags.remove.system).with(flags.add.system);
            assert_eq!(words(&new.flags), &(&words(&base) - &words(&flags.remove)) | &words(&flags.add));
            for (mailbox, uid) in new.copies {
                let row = read::message(after.rows(), after.at().mailbox(mailbox), uid).unwrap().unwrap();
                assert_eq!(row.flags, system.without(SystemFlags::DELETED));
                assert_eq!(row.keywords.ids().count(), new.flags.keywords.len());
            }
        }
        _ => {}
    }
    assert!(!matches!(outcome, Outcome::Refused(_)) || before.row() == after.row());
}

/// Runs an action in `at`, but its edits one by one.
fn run_singly(at: AccountRef, action: &Action) -> Option<Vec<Outcome>> {
    let Action::Edit { edits, quota, .. } = action else {
        run(at.shard, START_MS, at.account.0, action);
        return None;
    };
    let single = |edit: &Edit| {
        let before = open(at);
        let action = Action::Edit { if_state: None, edits: vec![edit.clone()], quota: *quota };
        let Response::Edited(edited) = run(at.shard, START_MS, at.account.0, &action) else { panic!() };
        assert_eq!((edited.before, edited.after), (before.states(), open(at).states()));
        same_edit(edit, edited.outcomes[0], &before, &open(at));
        edited.outcomes[0]
    };
    Some(edits.iter().map(single).collect())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn the_jmap_view_agrees_with_the_messages(steps in proptest::collection::vec((action(), 0..99usize), 1..60)) {
        let [at, twin] = [(); 2].map(|()| AccountRef { shard: fresh_shard(), account: AccountId(1) });
        for at in [at, twin] {
            run(at.shard, START_MS, 1, &Action::Ensure);
        }
        let mut views = vec![open(at)];
        let mut history = vec![(States::default(), Objects::default())];
        for (action, pick) in &steps {
            let outcomes = match run(at.shard, START_MS, 1, action) {
                Response::Edited(edited) => Some(edited.outcomes),
                _ => None,
            };
            prop_assert_eq!(outcomes, run_singly(twin, action));
            let view = open(at);
            let objects = same_view(&view);
            catch_up(&view, &history[history.len() - 1], &objects, usize::MAX);
            catch_up(&view, &history[pick % history.len()], &objects, 1 + pick % 7);
            same_after_undo(&view, &views[pick % views.len()]);
            history.push((view.states(), objects));
            views.push(view);
        }
        prop_assert_eq!(check(&store().view(), at.shard, &mut |_, _| {}).unwrap().problems, vec![]);
        // A refused edit leaves no trace on the others of its command.
        prop_assert_eq!(rows_of(twin.shard).into_iter().filter(|(key, _)| key[12] != 35).collect::<Vec<_>>(),
            rows_of(at.shard).into_iter().filter(|(key, _)| key[12] != 35).collect::<Vec<_>>());
    }
}

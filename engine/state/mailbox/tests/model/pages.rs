//! The models of the other tests, with commands that span several pages of messages, emails and threads.

use super::emails::{catch_up, open, same_after_undo, same_view};
use super::history::{Run, listed, past};
use super::*;
use estafette_mailbox::{Edit, History, HistoryAction, Patch, Source, Transfer};
use estafette_types::EmailId;
use proptest::collection::vec;
use proptest::sample::Index;

/// Messages whose dates rise, fall or are random. Some are alike, and some share one of many threads.
fn append() -> impl Strategy<Value = Action> {
    let messages = (vec((message(), 1..12usize, 0..60u64), 1..20), -1..2i64).prop_map(|(kinds, step)| {
        let all = kinds.into_iter().flat_map(|(message, count, link)| {
            vec![NewMessage { links: Vec::from_iter(link.checked_sub(30)).into(), ..message }; count]
        });
        let dated = |(number, message): (i64, NewMessage)| match step {
            0 => message,
            _ => NewMessage { internal_date_ms: Some(number / 3 * step), ..message },
        };
        (0..).zip(all).map(dated).collect()
    });
    (1..3u32, messages).prop_map(|(id, messages)| Action::Append {
        mailbox: MailboxId(id),
        messages,
        quota: None,
    })
}

fn action() -> impl Strategy<Value = Action> {
    let uid = || prop_oneof![1..250u32, 62..66u32, 126..130u32];
    let wide = (uid(), uid(), 1..3usize, 1..3u32, 1..4u32);
    let widened = (prop_oneof![2 => arrival(), 1 => change()], wide).prop_map(|(mut action, wide)| {
        let (one, other, step, source, target) = wide;
        if let Action::Copy { to, .. } | Action::Move { to, .. } = &mut action {
            *to = MailboxId(target);
        }
        if let Action::Copy { from: mailbox, uids, .. }
        | Action::Move { from: mailbox, uids, .. }
        | Action::Store { mailbox, uids, .. }
        | Action::Expunge { mailbox, uids, .. } = &mut action
        {
            *uids = (one.min(other)..=one.max(other)).step_by(step).filter_map(Uid::new).collect();
            *mailbox = MailboxId(source);
        }
        action
    });
    let delete = Action::Delete { name: MailboxName::parse("Drafts").unwrap() };
    prop_oneof![6 => append(), 40 => widened, 1 => Just(delete)]
}

fn actions(max: usize) -> impl Strategy<Value = Vec<Action>> {
    (vec(append(), 3), vec(action(), 1..max)).prop_map(|(first, rest)| [first, rest].concat())
}

/// One more pass of a shard move must make all rows equal, apart from the account row.
pub(super) fn same_after_a_pass(from: AccountRef, shard: ShardId) {
    let to = AccountRef { shard, ..from };
    let batch = Transfer::new(from, to).next(&store().view(), usize::MAX, usize::MAX).unwrap();
    let mut tx = store().transaction();
    let prefix = estafette_mailbox::backup::account_range(to).start;
    for row in batch.rows {
        let key = [&prefix[..], &row.tail].concat();
        match row.value {
            Some(value) => tx.put(Family::Row, key, value),
            None => tx.delete(Family::Row, key),
        }
    }
    store().apply(tx).unwrap();
    assert!(rows_of(shard) == rows_of(from.shard)[1..]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, max_shrink_iters: 20, ..ProptestConfig::default() })]

    #[test]
    fn large_commands_agree_with_the_models(actions in actions(24), picks in vec(any::<Index>(), 4)) {
        let mut run = Run::new();
        let mut plain = Account::default();
        let maps = Default::default();
        let at = run.at;
        let target = fresh_shard();
        plain.apply(run.time_ms, &Action::Ensure);
        let mut known = Default::default();
        for action in actions {
            run.time_ms += 10;
            let before = open(at);
            let expected = plain.apply(run.time_ms, &action);
            prop_assert_eq!(run.apply(action), expected);
            let view = open(at);
            same_account(view.rows(), &maps, at, &plain);
            let objects = same_view(&view);
            catch_up(&view, &known, &objects, 50);
            known = (view.states(), objects);
            same_after_undo(&view, &before);
            same_after_a_pass(at, target);
            run.assert_consistent();
        }
        for (pick, direction) in picks.iter().zip([Direction::Forward, Direction::Backward].repeat(2)) {
            let (time_ms, state) = run.states.iter().nth(pick.index(run.states.len())).unwrap();
            prop_assert_eq!(&past(at, *time_ms, direction, 37), state);
        }
        run.apply(Action::Expunge { mailbox: MailboxId(1), uids: UidSet::range(Uid::MIN, Uid::MAX), only_deleted: false });
        let deleted = |direction| {
            let history = History::open(store().view(), at, Source::DeletedSince(0)).unwrap();
            listed(&history, direction, 37).iter().map(|one| one.email).collect::<Vec<_>>()
        };
        let (erased, kept): (Vec<_>, Vec<_>) = deleted(Direction::Forward).into_iter().partition(|id| id.0 % 3 == 0);
        run.apply(Action::History(HistoryAction::Erase(erased)));
        prop_assert_eq!(&deleted(Direction::Backward), &kept);
        let mailboxes = vec![(name(0), kept.iter().step_by(3).map(|id| (*id, Flags::default())).collect())];
        for action in [HistoryAction::Restore { mailboxes, reset_flags: false, quota: None }, HistoryAction::EraseAll] {
            run.apply(Action::History(action));
            same_after_a_pass(at, target);
            run.assert_consistent();
        }
    }

    #[test]
    fn a_run_of_edits_equals_its_single_edits(
        actions in actions(8),
        patches in vec((flags(), flags(), 0..5u32, any::<bool>()), 1..4),
        extra in proptest::option::weighted(0.3, 1..300u64),
    ) {
        let mut runs = [Run::new(), Run::new()];
        for run in &mut runs {
            actions.iter().for_each(|action| drop(run.apply(action.clone())));
        }
        let before = open(runs[0].at);
        let known = (before.states(), same_view(&before));
        // The extra edit names an unknown email, or one for the second time.
        let ids = known.1[2].keys().copied().take(150).chain(extra).map(EmailId);
        let edits: Vec<Edit> = ids.zip(patches.into_iter().cycle()).map(|(id, (add, remove, to, clear))| {
            let mailboxes = Patch { clear, add: vec![MailboxId(to)], remove: Vec::new() };
            let flags = Patch { clear: false, add, remove };
            if to == 0 { Edit::DestroyEmail { id } } else { Edit::UpdateEmail { id, flags, mailboxes } }
        }).collect();
        // The actions may have deleted all mail.
        prop_assume!(!edits.is_empty());
        let mut results = Vec::new();
        for (run, size) in runs.iter_mut().zip([usize::MAX, 3]) {
            let mut outcomes = Vec::new();
            run.time_ms += 10;
            for part in edits.chunks(size) {
                let action = Action::Edit { if_state: None, edits: part.to_vec(), quota: None };
                let Response::Edited(edited) = run.apply(action) else { panic!() };
                outcomes.extend(edited.outcomes);
            }
            let objects = same_view(&open(run.at));
            catch_up(&open(run.at), &known, &objects, 50);
            prop_assert_eq!(&past(run.at, START_MS, Direction::Forward, 99), &run.states[&START_MS]);
            run.assert_consistent();
            results.push((outcomes, objects, run.states[&run.time_ms].clone()));
        }
        prop_assert_eq!(&results[0], &results[1]);
    }
}

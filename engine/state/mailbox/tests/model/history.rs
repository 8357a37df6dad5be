//! Model-based test of the history. The reference is a copy of the message rows after every command,
//! and the view of any past moment must equal it.

use super::*;
use estafette_mailbox::{
    CurrentLocation, History, HistoryAction, HistoryUsage, PastMessage, Retention, Source,
};
use estafette_record::format::FORMAT_NEWEST;
use proptest::sample::Index;

const KEEP_MS: u64 = 40_000;

/// The name of each mailbox, and its messages by UID.
type State = BTreeMap<MailboxId, (MailboxName, Vec<(u32, String)>)>;

#[derive(Clone, Debug)]
enum Step {
    Do(Action),
    Expire,
    /// Restores everything as it was at a moment.
    Restore(Index),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        30 => emails::action().prop_map(Step::Do),
        1 => Just(Step::Expire),
        2 => any::<Index>().prop_map(Step::Restore),
    ]
}

fn describe(flags: &Flags, blob: BlobHash, size: u64, received_ms: i64) -> String {
    format!("{:?}", (flags.system, emails::words(flags), blob.0[0], size, received_ms))
}

fn present(at: AccountRef) -> State {
    let view = store().view();
    let mut state = State::new();
    for listed in read::mailboxes(&view, at).unwrap() {
        let Some((mailbox, _)) = listed.mailbox else { continue };
        let table = read::keywords(&view, mailbox).unwrap();
        let messages = read::messages(&view, mailbox, Uid::MIN..=Uid::MAX).unwrap().map(|message| {
            let read::Message { uid, row } = message.unwrap();
            let flags = Flags { system: row.flags, keywords: table.names(row.keywords).cloned().collect() };
            (uid.value(), describe(&flags, row.blob, row.size, row.internal_date_ms))
        });
        state.insert(mailbox.mailbox, (listed.name, messages.collect()));
    }
    state
}

/// Reads all pages, and returns the messages in ascending order.
pub(super) fn listed(history: &History, direction: Direction, limit: usize) -> Vec<PastMessage> {
    let mut positions = 0..=u64::MAX;
    let mut all = Vec::new();
    loop {
        let page = history.page(positions, direction, limit).unwrap();
        assert!(page.messages.len() <= limit);
        all.extend(page.messages);
        positions = match (page.next, direction) {
            (Some(next), Direction::Forward) => next..=u64::MAX,
            (Some(next), Direction::Backward) => 0..=next,
            (None, Direction::Forward) => return all,
            (None, Direction::Backward) => return all.into_iter().rev().collect(),
        };
    }
}

pub(super) fn past(at: AccountRef, time_ms: u64, direction: Direction, limit: usize) -> State {
    let history = History::open(store().view(), at, Source::Moment(time_ms)).unwrap();
    let mut state: State =
        history.mailboxes().iter().map(|(id, past)| (*id, (past.name.clone(), Vec::new()))).collect();
    for one in listed(&history, direction, limit) {
        let uid = u32::try_from(one.position - History::positions(one.mailbox).start()).unwrap();
        let text = describe(&one.flags, one.blob, one.size, one.received_ms);
        state.get_mut(&one.mailbox).unwrap().1.push((uid, text));
    }
    state
}

pub(super) struct Run {
    pub(super) at: AccountRef,
    retention: Retention,
    pub(super) cluster_format: Option<u32>,
    pub(super) time_ms: u64,
    /// The state after the last command of each time.
    pub(super) states: BTreeMap<u64, State>,
    expired_ms: u64,
}

impl Run {
    pub(super) fn new() -> Run {
        let at = AccountRef { shard: fresh_shard(), account: AccountId(1) };
        let retention =
            Retention { keep_ms: KEEP_MS, max_bytes: u64::MAX, max_records: u64::MAX, legal_hold: None };
        let cluster_format = Some(FORMAT_NEWEST);
        let mut run =
            Run { at, retention, cluster_format, time_ms: START_MS, states: BTreeMap::new(), expired_ms: 0 };
        run.apply(Action::Ensure);
        run
    }

    pub(super) fn command(&self, action: Action) -> Command {
        let retention = Some(self.retention);
        Command { retention, cluster_format: self.cluster_format, ..Command::new(self.at.account, action) }
    }

    pub(super) fn apply(&mut self, action: Action) -> Response {
        let command = Command::decode(&self.command(action).encode()).unwrap();
        let context = Context { shard: self.at.shard, time_ms: self.time_ms, time_in_doubt: false };
        let mut tx = store().transaction();
        let response = apply(&context, &command, &mut tx, &mut Vec::new()).unwrap();
        store().apply(tx).unwrap();
        self.states.insert(self.time_ms, present(self.at));
        response
    }

    /// Picks a moment that is still known: the time of a command, or the millisecond before it.
    fn moment(&self, index: Index) -> u64 {
        let floor_ms = HistoryUsage::of(store(), self.at).unwrap().floor_ms.max(self.expired_ms);
        let times = self.states.keys().flat_map(|time_ms| [time_ms - 1, *time_ms]);
        *index.get(&times.filter(|time_ms| *time_ms >= floor_ms).collect::<Vec<_>>())
    }

    fn restore(&mut self, time_ms: u64) {
        let at = self.at;
        let source = Source::Moment(time_ms);
        let history = History::open(store().view(), at, source).unwrap();
        let messages = listed(&history, Direction::Forward, 100);
        for (id, past) in history.mailboxes() {
            let name = past.current.as_ref().map_or(&past.name, |(_, name)| name);
            let emails = messages.iter().filter(|one| one.mailbox == *id);
            let mailboxes = vec![(name.clone(), emails.map(|one| (one.email, one.flags.clone())).collect())];
            let action =
                Action::History(HistoryAction::Restore { mailboxes, reset_flags: false, quota: None });
            assert!(matches!(self.apply(action.clone()), Response::History(_)));
            assert_eq!(self.apply(action), Response::History(Default::default()), "it adds nothing again");
        }
        // The restore itself is part of a moment that is the present one.
        if (HistoryUsage::of(store(), at).unwrap().floor_ms..self.time_ms).contains(&time_ms) {
            let after = listed(&History::open(store().view(), at, source).unwrap(), Direction::Forward, 100);
            assert_eq!(after.len(), messages.len());
            assert!(after.iter().all(|one| one.current_location == CurrentLocation::Present), "{after:?}");
        }
    }

    /// Asserts that the check passes, and that the stored reference counts are those of the rows.
    pub(super) fn assert_consistent(&self) {
        let shard = self.at.shard;
        let mut counts = [0_i64; 6];
        let report =
            check(&store().view(), shard, &mut |hash, _| counts[usize::from(hash.0[0])] += 1).unwrap();
        assert_eq!(report.problems, []);
        for (blob, count) in (0_u8..).zip(counts) {
            let stored = store().read(Family::BlobRef, &[&[blob; 32][..], &shard.0.to_be_bytes()].concat());
            let stored =
                stored.unwrap().map_or(0, |value| i64::from_be_bytes(value[1..].try_into().unwrap()));
            assert_eq!(stored, count);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, max_shrink_iters: 200, ..ProptestConfig::default() })]

    #[test]
    fn the_view_of_a_moment_is_the_state_at_that_moment(
        steps in proptest::collection::vec((prop_oneof![Just(0), 1..3000_u64, 1..3000_u64], step(), any::<Index>()), 1..70),
    ) {
        let mut run = Run::new();
        let Run { at, retention, .. } = run;
        for (number, (pause, step, index)) in steps.into_iter().enumerate() {
            run.time_ms += pause;
            match step {
                Step::Do(action) => drop(run.apply(action)),
                Step::Restore(index) => run.restore(run.moment(index)),
                Step::Expire => {
                    run.apply(Action::History(HistoryAction::Expire));
                    run.expired_ms = run.time_ms - KEEP_MS;
                    prop_assert!(!retention.is_exceeded(store(), at, run.time_ms).unwrap());
                }
            }
            let time_ms = run.moment(index);
            let direction = [Direction::Forward, Direction::Backward][number % 2];
            let expected = run.states.range(..=time_ms).next_back().map(|(_, state)| state.clone());
            prop_assert_eq!(past(at, time_ms, direction, 1 + number % 7), expected.unwrap_or_default());
        }
        run.assert_consistent();
        let deleted = History::open(store().view(), at, Source::DeletedSince(0)).unwrap();
        let deleted = listed(&deleted, Direction::Backward, 3);
        let usage = HistoryUsage::of(store(), at).unwrap();
        prop_assert_eq!((deleted.len() as u64, deleted.iter().map(|one| one.size).sum()), (usage.messages, usage.bytes));

        // In the end, only the counters are left.
        run.time_ms += KEEP_MS;
        run.apply(Action::History(HistoryAction::Expire));
        prop_assert!(rows_of(at.shard).iter().all(|(key, _)| key[12] <= 48));
        run.assert_consistent();
    }
}

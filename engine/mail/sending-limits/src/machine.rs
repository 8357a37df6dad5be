//! The replicated usage of accounts and domains: one part of the shared-state group.
//!
//! Each node proposes its counts in batches, one batch at a time. The machine remembers the last
//! batch of each node, so a batch that is proposed again counts once. All rows are also held in
//! memory.

use crate::rates::{Days, Outcomes, Rated};
use crate::texts::SuspectText;
use crate::usage::{DAY_MS, SentCounts, Subject, Usage};
use bytes::Bytes;
use estafette_model::SendingOutcomes;
use estafette_raft::{Context, Machine, MachineError};
use estafette_record::{Decode, Encode, decode, decode_after, encode, encode_after};
use estafette_storage::{BlobHash, Direction, Family, Key, Read, Transaction};
use estafette_types::AccountId;
use parking_lot::{RwLock, RwLockReadGuard};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// The first byte of this machine's commands.
const COMMAND: u8 = 9;
/// The first byte of this machine's keys.
const PREFIX: u8 = b'~';

/// The counts of one node since its previous batch.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Batch {
    #[n(0)] pub(crate) node: u64,
    /// The node's clock in ms since 1970. It also identifies the batch among those of the node.
    #[n(1)] pub(crate) time_ms: u64,
    #[n(2)] pub(crate) counts: BTreeMap<Subject, SentCounts>,
    #[cbor(n(3), default)] pub(crate) outcomes: BTreeMap<Rated, SendingOutcomes>,
    #[cbor(n(4), default)] pub(crate) reports: Vec<Reported>,
    /// The known recipients of spam. Each of these subjects is also in `counts`.
    #[cbor(n(5), default)] pub(crate) known_spam: BTreeMap<Subject, u32>,
    /// The suspect texts for new recipients. They require the cluster format of version 0.2.
    #[n(6)] pub(crate) texts: Option<Vec<(AccountId, SuspectText)>>,
}

impl Batch {
    /// The subjects whose usage the batch changes.
    pub(crate) fn subjects(&self) -> BTreeSet<Subject> {
        let reported = self.reports.iter().map(|report| Subject::Account(report.account));
        let authors = self.texts.iter().flatten().map(|(account, _)| Subject::Account(*account));
        self.counts.keys().copied().chain(reported).chain(authors).collect()
    }
}

/// A complaint or a late bounce for one recipient.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Reported {
    #[n(0)] pub(crate) account: AccountId,
    /// A hash of the account and the recipient.
    #[n(1)] pub(crate) mailbox: u64,
    #[n(2)] pub(crate) sent_ms: u64,
    /// What the report adds to the usage of the account.
    #[n(3)] pub(crate) counts: SentCounts,
    #[n(4)] pub(crate) rated: Vec<Rated>,
    /// What the report adds to each of `rated`.
    #[n(5)] pub(crate) outcomes: SendingOutcomes,
    /// Whether the report may lead to a hold.
    #[cbor(n(6), default)] pub(crate) is_proven: bool,
}

#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Command {
    #[n(0)] Add(#[n(0)] Batch),
    /// Removes the last 24 hours of an account, also from the usage of the subjects that enclose it.
    #[n(1)] Forget { #[n(0)] account: AccountId, #[n(1)] enclosing: Vec<Subject> },
}

estafette_record::cluster_formats!(unchecked Command {
    FORMAT_FIRST: [Add, Forget],
});

impl Command {
    pub(crate) fn encode(&self) -> Vec<u8> {
        encode_after(&[COMMAND], self)
    }
}

/// The value of a row.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
enum Row {
    #[n(0)] Usage(#[n(0)] Subject, #[n(1)] Usage),
    /// A node, and the time of its last batch.
    #[n(1)] LastBatch(#[n(0)] u64, #[n(1)] u64),
    #[n(2)] Outcomes(#[n(0)] Rated, #[n(1)] Days),
}

fn usage_key(subject: Subject) -> Vec<u8> {
    match subject {
        Subject::Account(account) => Key::new().u8(PREFIX).u8(b'a').u64(account.0).build(),
        Subject::Domain(domain) => Key::new().u8(PREFIX).u8(b'd').u64(domain.0).build(),
        Subject::Customer(customer) => Key::new().u8(PREFIX).u8(b'c').u64(customer.0).build(),
    }
}

/// A row to write, or to delete if it has no value.
type Write = (Vec<u8>, Option<Row>);

/// The machine's rows in memory.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct State {
    usage: BTreeMap<Subject, Usage>,
    last_batches: BTreeMap<u64, u64>,
    pub(crate) outcomes: Outcomes,
}

impl State {
    pub(crate) fn usage(&self, subject: Subject) -> Option<&Usage> {
        self.usage.get(&subject)
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = Subject> {
        self.usage.keys().copied()
    }

    /// Whether `batch` is the last one that was applied for its node.
    pub(crate) fn includes(&self, batch: &Batch) -> bool {
        self.last_batches.get(&batch.node) == Some(&batch.time_ms)
    }

    fn apply(&mut self, command: Command) -> Vec<Write> {
        match command {
            Command::Add(batch) if self.includes(&batch) => Vec::new(),
            Command::Add(batch) => self.add(&batch),
            Command::Forget { account, enclosing } => {
                let account = Subject::Account(account);
                let recent = self.usage.get_mut(&account).map(Usage::take_recent).unwrap_or_default();
                for subject in &enclosing {
                    self.usage.entry(*subject).and_modify(|usage| usage.subtract(&recent));
                }
                enclosing.into_iter().chain([account]).map(|subject| self.write(subject)).collect()
            }
        }
    }

    fn add(&mut self, batch: &Batch) -> Vec<Write> {
        let mut changed = batch.subjects();
        let mut rated = BTreeSet::new();
        // The first batch of a day also expires the subjects that have stopped sending.
        let today = batch.time_ms / DAY_MS;
        if self.last_batches.values().all(|time_ms| time_ms / DAY_MS != today) {
            rated.extend(self.outcomes.expire(batch.time_ms));
            for (subject, usage) in &mut self.usage {
                let before = usage.clone();
                usage.expire(batch.time_ms);
                changed.extend((before != *usage).then_some(*subject));
            }
        }
        for (subject, counts) in &batch.counts {
            let usage = self.usage.entry(*subject).or_default();
            usage.add(batch.time_ms, *counts);
            if let Some(recipients) = batch.known_spam.get(subject) {
                usage.add_known_spam(batch.time_ms, *recipients);
            }
        }
        rated.extend(
            batch.outcomes.iter().map(|(of, outcomes)| self.outcomes.add(of, batch.time_ms, *outcomes)),
        );
        for (account, text) in batch.texts.iter().flatten() {
            let text = SuspectText { time_ms: text.time_ms.min(batch.time_ms), ..text.clone() };
            self.usage.entry(Subject::Account(*account)).or_default().add_text(text);
        }
        for report in &batch.reports {
            let usage = self.usage.entry(Subject::Account(report.account)).or_default();
            if usage.note_report(report.mailbox, batch.time_ms) {
                match report.is_proven {
                    true => usage.add(report.sent_ms, report.counts),
                    false => usage.add_unproven(report.sent_ms, report.counts),
                }
                rated.extend(
                    report.rated.iter().map(|of| self.outcomes.add(of, report.sent_ms, report.outcomes)),
                );
            }
        }
        let row_of = |of: Rated| {
            let key = encode_after(&[PREFIX, b'o'], &of);
            (key, self.outcomes.0.get(&of).map(|days| Row::Outcomes(of, days.clone())))
        };
        let outcomes: Vec<Write> = rated.into_iter().map(row_of).collect();
        self.last_batches.insert(batch.node, batch.time_ms);
        let key = Key::new().u8(PREFIX).u8(b'n').u64(batch.node).build();
        let last = (key, Some(Row::LastBatch(batch.node, batch.time_ms)));
        changed.into_iter().map(|subject| self.write(subject)).chain(outcomes).chain([last]).collect()
    }

    /// Returns the row of a subject. An empty history is dropped.
    fn write(&mut self, subject: Subject) -> Write {
        if self.usage.get(&subject).is_some_and(Usage::is_empty) {
            self.usage.remove(&subject);
        }
        (usage_key(subject), self.usage.get(&subject).map(|usage| Row::Usage(subject, usage.clone())))
    }

    fn insert(&mut self, row: Row) {
        match row {
            Row::Usage(subject, usage) => drop(self.usage.insert(subject, usage)),
            Row::LastBatch(node, time_ms) => drop(self.last_batches.insert(node, time_ms)),
            Row::Outcomes(rated, days) => drop(self.outcomes.0.insert(rated, days)),
        }
    }
}

/// A read handle to the local replica of the usage.
#[derive(Clone, Debug, Default)]
pub struct UsageView(Arc<RwLock<State>>);

impl UsageView {
    pub(crate) fn read(&self) -> RwLockReadGuard<'_, State> {
        self.0.read()
    }
}

/// The state machine of the usage of accounts and domains.
#[derive(Default)]
pub struct UsageMachine {
    view: UsageView,
}

impl UsageMachine {
    /// Returns a handle that stays readable after the machine has been moved into its Raft group.
    pub fn view(&self) -> UsageView {
        self.view.clone()
    }

    /// Whether a command of the shared-state group is meant for this machine.
    pub fn handles(command: &[u8]) -> bool {
        command.first() == Some(&COMMAND)
    }
}

impl Machine for UsageMachine {
    fn apply(
        &mut self,
        _: &Context,
        command: &[u8],
        _: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let command = decode_after(&[COMMAND], command).ok_or(MachineError::BadCommand { tag: COMMAND })?;
        let writes = self.view.0.write().apply(command);
        for (key, row) in writes {
            match row {
                Some(row) => tx.put(Family::SharedState, key, encode(&row)),
                None => tx.delete(Family::SharedState, key),
            }
        }
        Ok(Bytes::new())
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::SharedState, Key::new().u8(PREFIX).range())]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let mut state = State::default();
        for row in rows.scan(Family::SharedState, Key::new().u8(PREFIX).range(), Direction::Forward)? {
            let row = row?;
            let bad = || MachineError::BadRow { family: Family::SharedState, key: row.key.to_vec() };
            state.insert(decode(&row.value).ok().ok_or_else(bad)?);
        }
        *self.view.0.write() = state;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::usage::HISTORY_DAYS;
    use estafette_types::DomainId;

    const ACCOUNT: Subject = Subject::Account(AccountId(7));
    const COUNTS: SentCounts = SentCounts {
        messages: 1,
        recipients: 2,
        new_recipients: 3,
        bounces: 4,
        spam_recipients: 5,
        forwarded_recipients: 6,
        complaints: 7,
        trusted_complaints: 8,
    };

    fn batch(node: u64, time_ms: u64, subject: Subject) -> Command {
        Command::Add(Batch {
            node,
            time_ms,
            counts: [(subject, COUNTS)].into(),
            outcomes: BTreeMap::new(),
            reports: Vec::new(),
            known_spam: BTreeMap::new(),
            texts: None,
        })
    }

    /// A complaint of one mailbox about mail that was sent at the time 5.
    fn complaint(node: u64, time_ms: u64) -> Command {
        let reports = vec![Reported {
            account: AccountId(7),
            mailbox: 9,
            sent_ms: 5,
            counts: SentCounts { complaints: 1, ..SentCounts::default() },
            rated: vec![Rated::Sender(ACCOUNT), Rated::Receiver("example.net".to_owned())],
            outcomes: SendingOutcomes { complaints: 1, ..SendingOutcomes::default() },
            is_proven: false,
        }];
        let (counts, outcomes, known_spam) = Default::default();
        Command::Add(Batch { node, time_ms, counts, outcomes, reports, known_spam, texts: None })
    }

    #[test]
    fn a_mailbox_counts_once_and_at_the_time_of_sending() {
        let day = |state: State, now_ms| state.usage(ACCOUNT).unwrap().activity(now_ms, 0).day.complaints;
        assert_eq!(day(run([complaint(1, 6), complaint(2, 7)]), 8), 1);
        assert_eq!(day(run([complaint(1, 2 * DAY_MS)]), 2 * DAY_MS), 0);
        let kept = |days| run([complaint(1, 6), batch(1, days * DAY_MS, ACCOUNT)]).outcomes.0.len();
        assert_eq!((kept(29), kept(30)), (2, 0));
    }

    /// Applies the commands, and checks after each that the rows give the state in memory.
    fn run(commands: impl IntoIterator<Item = Command>) -> State {
        let mut state = State::default();
        let mut rows = BTreeMap::new();
        for command in commands {
            rows.extend(state.apply(command));
            let mut loaded = State::default();
            rows.values().flatten().for_each(|row| loaded.insert(row.clone()));
            assert_eq!(loaded, state);
        }
        state
    }

    #[test]
    fn a_repeated_batch_counts_once() {
        let state =
            run([batch(1, 5, ACCOUNT), batch(2, 5, ACCOUNT), batch(1, 5, ACCOUNT), batch(1, 6, ACCOUNT)]);
        assert_eq!(state.usage(ACCOUNT).unwrap().activity(6, 0).hour.messages, 3);
    }

    #[test]
    fn idle_and_forgotten_subjects_are_removed() {
        let other = Subject::Domain(DomainId(1));
        let days = [2, HISTORY_DAYS].map(|days| batch(1, days * DAY_MS, other));
        assert!(run([batch(1, 5, ACCOUNT)].into_iter().chain(days)).subjects().eq([other]));
        let forget = Command::Forget { account: AccountId(7), enclosing: vec![other] };
        assert!(run([batch(1, 5, ACCOUNT), batch(1, 6, other), forget]).subjects().eq([other]));
    }

    #[test]
    fn commands_and_rows_keep_their_format() {
        let forget = Command::Forget { account: AccountId(7), enclosing: vec![Subject::Domain(DomainId(3))] };
        for (command, bytes) in [
            (
                batch(1, 5, ACCOUNT),
                &[9, 0x82, 0, 0x86, 1, 5, 0xa1, 0x82, 0, 7, 0x88, 1, 2, 3, 4, 5, 6, 7, 8, 0xa0, 0x80, 0xa0][..],
            ),
            (forget, &[9, 0x83, 1, 7, 0x81, 0x82, 1, 3]),
        ] {
            assert_eq!(command.encode(), bytes);
            assert_eq!(decode_after(&[COMMAND], bytes), Some(command));
            (0..bytes.len())
                .for_each(|end| assert_eq!(decode_after::<Command>(&[COMMAND], &bytes[..end]), None));
        }
        let usage = decode(&[0x83, 0, 0x82, 0, 7, 0x82, 0xa1, 0, 0x88, 1, 2, 3, 4, 5, 6, 7, 8, 0xa0]).ok();
        let last = decode(&[0x83, 1, 1, 5]).ok();
        let rows = [(b"~a\0\0\0\0\0\0\0\x07".to_vec(), usage), (b"~n\0\0\0\0\0\0\0\x01".to_vec(), last)];
        assert_eq!(State::default().apply(batch(1, 5, ACCOUNT)), rows);
    }

    #[test]
    fn suspect_texts_keep_their_format() {
        let Command::Add(batch) = batch(1, 5, ACCOUNT) else { panic!("not a batch") };
        let sketch = estafette_spam_checks::sketch::Sketch { features: vec![300], ..Default::default() };
        let text = SuspectText { time_ms: 5, is_spam: true, sketch };
        let command = Command::Add(Batch { texts: Some(vec![(AccountId(7), text)]), ..batch });
        let mut lines = vec![estafette_fixture::record(&command, &command)];
        for (key, row) in State::default().apply(command) {
            lines.push(estafette_fixture::row(&key, &encode(&row.unwrap())));
        }
        estafette_fixture::check("src/texts.hex", lines);
    }

    #[test]
    fn no_command_fails_at_the_boundaries() {
        let forget = Command::Forget { account: AccountId(7), enclosing: vec![Subject::Domain(DomainId(1))] };
        let script = [
            batch(1, 5, ACCOUNT),
            batch(2, 5, ACCOUNT),
            batch(1, 6, Subject::Domain(DomainId(1))),
            complaint(3, 7),
            forget,
        ];
        for mut case in estafette_fixture::boundaries::cases(200) {
            let state = run(script.iter().cycle().take(15).map(|sample| case.vary(sample)));
            for usage in state.usage.values() {
                usage.activity(case.pick(&[0, u64::MAX]), 0);
            }
        }
    }
}

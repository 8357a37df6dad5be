//! The training data: excerpts of users' messages, and the classifiers built from them.
//!
//! Only the excerpts are replicated. Each node builds the cluster's and the accounts' models from
//! them, so a new release can change the features, and any message can be untrained.
//!
//! An account has one row per message. A report counts for the cluster's model while the message
//! also has a row in [`Scope::Cluster`], so that each scope can be reset alone.
//!
//! Invariants: a report replaces a sample, and never the reverse. Fitting the cluster's model
//! takes seconds, so it happens outside the state machine, and no row depends on it.

mod refit;
mod shares;
#[cfg(test)]
mod tests;

pub use refit::{Fitted, Refit};

use super::StateError;
use super::rows::{Kind, Rows, Scan, decode, encode};
use crate::bayes::{Calibration, Census, Example, Excerpt, Model, Personal, Prediction, Sample};
use crate::sketch::Checksum;
use estafette_record::{Decode, Encode};
use shares::Shares;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// The most reported messages, and the most implicit ham, of the cluster.
const CLUSTER_MAX: usize = 20_000;
const IMPLICIT_MAX: usize = 5000;
/// The most reports, kept messages and sent messages of one account. The oldest are evicted.
const ACCOUNT_MAX: usize = 500;
const ACCOUNT_KEPT_MAX: usize = 50;
const ACCOUNT_SENT_MAX: usize = 25;
/// The most imported messages of each class: of the cluster, of one among several customers, and of
/// an account of such a customer. An account of a sole customer may have [`ACCOUNT_MAX`].
const IMPORTED_MAX: usize = 2500;
const CUSTOMER_IMPORTED_MAX: usize = 500;
const ACCOUNT_IMPORTED_MAX: usize = 50;

/// The owner of training data.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Scope {
    /// The whole cluster.
    #[n(0)] Cluster,
    /// The account with this ID.
    #[n(1)] Account(#[n(0)] u64),
}

impl Scope {
    pub(super) fn number(self) -> u64 {
        match self {
            Scope::Cluster => 0,
            Scope::Account(account) => account.saturating_add(1),
        }
    }

    fn of(number: u64) -> Scope {
        number.checked_sub(1).map_or(Scope::Cluster, Scope::Account)
    }
}

/// A spam or ham report, or its withdrawal.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Feedback {
    /// The reporter. Only an account's report trains the classifiers: its own and the cluster's.
    #[n(0)] pub by: Scope,
    /// The checksum of the body. A new report on the same message replaces the earlier one.
    #[n(1)] pub message: Checksum,
    /// Whether the message is reported as spam.
    #[n(2)] pub is_spam: bool,
    /// The training data. `None` withdraws an earlier report of the same class.
    #[n(3)] pub excerpt: Option<Excerpt>,
    /// The checksums of the attachments, and of the content together with the From address.
    #[n(4)] pub files: Vec<Checksum>,
    /// The campaigns of the message and its attachments.
    #[n(5)] pub campaigns: Vec<u64>,
    /// The ID of the reporter's customer.
    #[cbor(n(6), default)] pub customer: u64,
    /// The customer for whose mail alone the report counts against `files` and `campaigns`, until
    /// another customer agrees. It requires the cluster format of version 0.2.
    #[n(7)] pub confined_to: Option<u64>,
}

/// Ham that is inferred from what a user did with a message.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct ImplicitHam {
    /// The ID of the user's account.
    #[n(0)] pub account: u64,
    /// The checksum of the body.
    #[n(1)] pub message: Checksum,
    /// Whether the user sent the message. Otherwise the user answered it, or read and kept it.
    #[n(2)] pub is_sent: bool,
    /// The training data.
    #[n(3)] pub excerpt: Excerpt,
    /// The ID of the user's customer.
    #[cbor(n(4), default)] pub customer: u64,
}

/// A sample of an imported mailbox.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Imported {
    /// The ID of the account.
    #[n(0)] pub account: u64,
    /// The ID of its customer.
    #[n(1)] pub customer: u64,
    /// Whether the server has no other customer, whom the sample could harm.
    #[n(2)] pub is_vouched: bool,
    /// The checksum of the body.
    #[n(3)] pub message: Checksum,
    /// Whether the message was in a Junk folder.
    #[n(4)] pub is_spam: bool,
    /// The training data.
    #[n(5)] pub excerpt: Excerpt,
}

/// How the class of a message is known, the most reliable first.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
enum Source {
    #[default]
    #[n(0)] Report,
    #[n(1)] Kept,
    #[n(3)] ImportedHam,
    #[n(4)] ImportedSpam,
    #[n(2)] Sent,
}

impl Source {
    const ALL: [Source; 5] =
        [Source::Report, Source::Kept, Source::ImportedHam, Source::ImportedSpam, Source::Sent];

    fn imported(is_spam: bool) -> Source {
        if is_spam { Source::ImportedSpam } else { Source::ImportedHam }
    }

    /// Returns the source with which this one shares the cluster's limit.
    fn pool(self) -> Source {
        if self == Source::Sent { Source::Kept } else { self }
    }

    fn account_max(self) -> usize {
        match self {
            Source::Report | Source::ImportedHam | Source::ImportedSpam => ACCOUNT_MAX,
            Source::Kept => ACCOUNT_KEPT_MAX,
            Source::Sent => ACCOUNT_SENT_MAX,
        }
    }
}

/// A stored training message. In a row of [`Scope::Cluster`], only the number and the customer are used.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
struct Row {
    /// The position in the order of arrival.
    #[n(0)] number: u64,
    #[n(1)] is_spam: bool,
    #[n(2)] excerpt: Excerpt,
    #[n(3)] source: Source,
    #[cbor(n(4), default)] customer: u64,
    #[cbor(n(5), default)] is_vouched: bool,
}

/// One account's classification of a message.
#[derive(Clone, Debug)]
struct Vote {
    number: u64,
    is_spam: bool,
    source: Source,
    customer: u64,
    is_vouched: bool,
    sample: Arc<Sample>,
}

/// The training data and the models of the cluster and all accounts.
#[derive(Debug, Default)]
pub struct TrainingTable {
    model: Model,
    personal: HashMap<u64, Personal>,
    /// By message and account.
    votes: BTreeMap<(Checksum, u64), Vote>,
    /// By account, source and number.
    by_account: BTreeMap<(u64, Source, u64), Checksum>,
    /// The keys of all votes other than reports, by [`Source::pool`].
    sampled: BTreeMap<Source, Shares<(Checksum, u64)>>,
    /// The messages whose reports count for the cluster's model, with their customers and numbers.
    shared: HashMap<Checksum, (u64, u64)>,
    shared_by_age: Shares<Checksum>,
    /// The last number that was given out. It has a row of its own, because the row that carried it
    /// may be deleted, and every replica must give out the same numbers.
    next: u64,
    /// The accounts whose reports have changed in the current batch.
    changed_accounts: BTreeSet<u64>,
    /// Whether the training data has changed since the last [`Refit`] was taken.
    is_stale: bool,
    /// Identifies this table since its last reset, so that an obsolete model is not installed.
    generation: Arc<()>,
}

impl TrainingTable {
    /// Returns the amount of training data in the cluster's model.
    pub fn census(&self) -> Census {
        // An empty model has no accounts either, and must not pass for a corpus.
        let census = self.model.census();
        Census { accounts: Some(census.accounts.unwrap_or_default()), ..census }
    }

    /// Returns the result of cross-validating the cluster's model.
    pub fn calibration(&self) -> Calibration {
        self.model.calibration()
    }

    /// Returns how many more imported messages of a class an account may supply. The arguments are
    /// those of [`Imported`].
    pub fn import_room(&self, account: u64, customer: u64, is_vouched: bool, is_spam: bool) -> usize {
        let source = Source::imported(is_spam);
        let empty = Shares::default();
        let pool = self.sampled.get(&source).unwrap_or(&empty);
        let share = pool.share(customer, IMPORTED_MAX);
        let (of_account, of_customer) = match is_vouched {
            true => (ACCOUNT_MAX, share),
            false => (ACCOUNT_IMPORTED_MAX, share.min(CUSTOMER_IMPORTED_MAX)),
        };
        let of_account = of_account.saturating_sub(self.messages(account, source).count());
        of_account.min(of_customer.saturating_sub(pool.held(customer)))
    }

    /// Classifies a message with the cluster's model, if that has enough training data.
    pub fn classify(&self, sample: &Sample) -> Option<Prediction> {
        self.census().is_usable().then(|| self.model.classify(sample))
    }

    /// Adjusts a prediction by an account's own model. Returns `None` if it has none.
    pub fn classify_for(&self, account: u64, sample: &Sample, of_all: &Prediction) -> Option<Prediction> {
        Some(self.personal.get(&account)?.classify(sample, of_all))
    }

    /// Returns whether this report has been recorded already.
    pub fn is_reported(&self, by: Scope, message: Checksum, is_spam: bool) -> bool {
        let Scope::Account(account) = by else { return false };
        let vote = self.votes.get(&(message, account));
        vote.is_some_and(|vote| vote.source == Source::Report && vote.is_spam == is_spam)
    }

    /// Returns whether an account's training data includes a message, in either class.
    pub fn is_known(&self, account: u64, message: Checksum) -> bool {
        self.votes.contains_key(&(message, account))
    }

    /// Returns the IDs of the accounts that have training data.
    pub fn accounts(&self) -> BTreeSet<u64> {
        self.by_account.keys().map(|(account, ..)| *account).collect()
    }

    /// Returns the numbers of spam and ham messages in the cluster's model.
    pub fn learned(&self) -> (u32, u32) {
        let Census { spam, ham, .. } = self.census();
        (spam, ham)
    }

    pub(super) fn mark(&mut self, mark: Feedback, rows: &mut dyn Rows) {
        let Feedback { by: by @ Scope::Account(account), message, is_spam, excerpt, customer, .. } = mark
        else {
            return;
        };
        if excerpt.is_none() && !self.is_reported(by, message, is_spam) {
            return;
        }
        self.forget(account, message, rows);
        let Some(excerpt) = excerpt else { return self.store_next(rows) };
        self.unshare(message, rows);
        self.next = self.next.saturating_add(1);
        rows.put(
            key(Scope::Cluster, message),
            encode(&Row { number: self.next, customer, ..Row::default() }),
        );
        self.share(message, customer, self.next);
        if let Some(oldest) = self.shared_by_age.excess(CLUSTER_MAX) {
            self.unshare(oldest, rows);
        }
        self.next = self.next.saturating_add(1);
        let row =
            Row { number: self.next, is_spam, excerpt, source: Source::Report, customer, is_vouched: false };
        rows.put(key(by, message), encode(&row));
        self.insert(account, message, &row);
        self.evict(account, Source::Report, rows);
        self.store_next(rows);
    }

    pub(super) fn add_implicit(&mut self, ham: ImplicitHam, rows: &mut dyn Rows) {
        let ImplicitHam { account, message, is_sent, mut excerpt, customer } = ham;
        if is_sent {
            // A submission lacks the headers of transit, which would all come to mean spam.
            excerpt.header.clear();
        }
        let source = if is_sent { Source::Sent } else { Source::Kept };
        self.add_sample(account, message, Row { excerpt, source, customer, ..Row::default() }, rows);
    }

    pub(super) fn add_imported(&mut self, sample: Imported, rows: &mut dyn Rows) {
        let Imported { account, customer, is_vouched, message, is_spam, excerpt } = sample;
        if self.import_room(account, customer, is_vouched, is_spam) > 0 {
            let source = Source::imported(is_spam);
            self.add_sample(
                account,
                message,
                Row { number: 0, is_spam, excerpt, source, customer, is_vouched },
                rows,
            );
        }
    }

    fn add_sample(&mut self, account: u64, message: Checksum, row: Row, rows: &mut dyn Rows) {
        if self.is_known(account, message) {
            return;
        }
        self.next = self.next.saturating_add(1);
        let source = row.source;
        let row = Row { number: self.next, ..row };
        rows.put(key(Scope::Account(account), message), encode(&row));
        self.insert(account, message, &row);
        self.evict(account, source, rows);
        let capacity = if source.pool() == Source::Kept { IMPLICIT_MAX } else { IMPORTED_MAX };
        if let Some((message, account)) = self.sampled.entry(source.pool()).or_default().excess(capacity) {
            self.forget(account, message, rows);
        }
        self.store_next(rows);
    }

    /// Stores the counter. An empty table starts again at 0, and leaves no row.
    fn store_next(&mut self, rows: &mut dyn Rows) {
        if self.votes.is_empty() && self.shared.is_empty() {
            self.next = 0;
            rows.delete(counter_key());
        } else {
            rows.put(counter_key(), encode(&self.next));
        }
    }

    /// Yields an account's messages from one source, the oldest first.
    fn messages(&self, account: u64, source: Source) -> impl Iterator<Item = Checksum> {
        self.by_account.range((account, source, 0)..=(account, source, u64::MAX)).map(|(_, message)| *message)
    }

    fn evict(&mut self, account: u64, source: Source, rows: &mut dyn Rows) {
        let oldest = self.messages(account, source).next();
        if let Some(oldest) = oldest.filter(|_| self.messages(account, source).count() > source.account_max())
        {
            self.forget(account, oldest, rows);
        }
    }

    fn insert(&mut self, account: u64, message: Checksum, row: &Row) {
        let Row { number, is_spam, source, customer, is_vouched, .. } = *row;
        let sample = Arc::new(Sample::of_excerpt(&row.excerpt));
        self.votes.insert((message, account), Vote { number, is_spam, source, customer, is_vouched, sample });
        self.by_account.insert((account, source, number), message);
        if source == Source::Report {
            self.changed_accounts.insert(account);
        } else {
            self.sampled.entry(source.pool()).or_default().insert(customer, number, (message, account));
        }
        self.is_stale = true;
    }

    fn forget(&mut self, account: u64, message: Checksum, rows: &mut dyn Rows) {
        let Some(Vote { number, source, customer, .. }) = self.votes.remove(&(message, account)) else {
            return;
        };
        rows.delete(key(Scope::Account(account), message));
        self.by_account.remove(&(account, source, number));
        self.is_stale = true;
        if source != Source::Report {
            self.sampled.entry(source.pool()).or_default().remove(customer, number);
            return;
        }
        self.changed_accounts.insert(account);
        if self.votes.range((message, 0)..=(message, u64::MAX)).all(|(_, vote)| vote.source != Source::Report)
        {
            self.unshare(message, rows);
        }
    }

    fn share(&mut self, message: Checksum, customer: u64, number: u64) {
        self.shared.insert(message, (customer, number));
        self.shared_by_age.insert(customer, number, message);
    }

    fn unshare(&mut self, message: Checksum, rows: &mut dyn Rows) {
        if let Some((customer, number)) = self.shared.remove(&message) {
            self.shared_by_age.remove(customer, number);
            rows.delete(key(Scope::Cluster, message));
        }
    }

    /// Removes a scope's training data, also from the cluster's model. Returns whether the scope
    /// is an account that had reports.
    pub(super) fn reset(&mut self, scope: Scope, rows: &mut dyn Rows) -> bool {
        let Scope::Account(account) = scope else {
            for message in Vec::from_iter(self.shared_by_age.entries()) {
                self.unshare(message, rows);
            }
            for (message, account) in Vec::from_iter(self.sampled.values().flat_map(Shares::entries)) {
                self.forget(account, message, rows);
            }
            self.model = Model::default();
            self.generation = Arc::default();
            self.store_next(rows);
            return false;
        };
        let had_reports = self.messages(account, Source::Report).next().is_some();
        for source in Source::ALL {
            for message in Vec::from_iter(self.messages(account, source)) {
                self.forget(account, message, rows);
            }
        }
        self.store_next(rows);
        had_reports
    }

    /// Rebuilds the models of the accounts whose reports have changed.
    pub(super) fn refit_accounts(&mut self) {
        for account in std::mem::take(&mut self.changed_accounts) {
            let votes = self
                .messages(account, Source::Report)
                .filter_map(|message| self.votes.get(&(message, account)));
            let examples: Vec<Example<'_>> = votes.map(|vote| vote.example(account)).collect();
            match (!examples.is_empty()).then(|| Personal::fit(examples)) {
                Some(personal) => self.personal.insert(account, personal),
                None => self.personal.remove(&account),
            };
        }
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<TrainingTable, StateError> {
        let mut table = TrainingTable::default();
        scan(Kind::Training.range(), &mut |key, value| {
            if key == counter_key() {
                table.next = table.next.max(decode(key, value)?);
                return Ok(());
            }
            let bad = || StateError::Row(key.to_vec());
            let (scope, message) =
                key.get(1..).and_then(|tail| tail.split_first_chunk::<8>()).ok_or_else(bad)?;
            let message = Checksum(message.try_into().map_err(|_| bad())?);
            let row: Row = decode(key, value)?;
            table.next = table.next.max(row.number);
            match Scope::of(u64::from_be_bytes(*scope)) {
                Scope::Cluster => table.share(message, row.customer, row.number),
                Scope::Account(account) => table.insert(account, message, &row),
            }
            Ok(())
        })?;
        table.refit_accounts();
        if let Some(refit) = table.take_refit() {
            table.install(refit.run());
        }
        Ok(table)
    }
}

impl Vote {
    fn example(&self, supplier: u64) -> Example<'_> {
        Example { sample: &self.sample, is_spam: self.is_spam, supplier }
    }
}

fn counter_key() -> Vec<u8> {
    Kind::Training.key(&[])
}

fn key(scope: Scope, message: Checksum) -> Vec<u8> {
    Kind::Training.key(&[&scope.number().to_be_bytes(), &message.0])
}

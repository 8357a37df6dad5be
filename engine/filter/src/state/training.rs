//! The training data: excerpts of reported messages, and the classifiers built from them.
//!
//! Only the excerpts are replicated. Each node builds the cluster's and the accounts' models from
//! them, so a new release can change the features, and any message can be untrained.

use super::StateError;
use super::rows::{Kind, Rows, Scan, decode, encode};
use crate::bayes::{Excerpt, Model, Prediction, Sample, Training};
use crate::sketch::Checksum;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};

pub use crate::bayes::Personal;

/// The most training messages of the cluster and of one account. The oldest are evicted.
const CLUSTER_MAX: usize = 20_000;
const ACCOUNT_MAX: usize = 500;

/// The owner of training data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Scope {
    /// The whole cluster.
    Cluster,
    /// The account with this ID.
    Account(u64),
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Feedback {
    /// The reporter. An account's report also trains the cluster's model.
    pub by: Scope,
    /// The checksum of the body. A new report on the same message replaces the earlier one.
    pub message: Checksum,
    /// Whether the message is reported as spam.
    pub is_spam: bool,
    /// The training data. `None` withdraws an earlier report of the same class.
    pub excerpt: Option<Excerpt>,
    /// The checksums of the attachments, and of the content together with the From address.
    pub files: Vec<Checksum>,
    /// The campaigns of the message and its attachments.
    pub campaigns: Vec<u64>,
}

/// A stored training message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Kept {
    /// The position in the training order.
    number: u64,
    is_spam: bool,
    excerpt: Excerpt,
}

/// The training data and the models of the cluster and all accounts.
#[derive(Debug, Default)]
pub struct TrainingTable {
    model: Model,
    personal: HashMap<u64, Personal>,
    known: BTreeMap<(Scope, Checksum), (u64, Training, Sample)>,
    by_age: BTreeMap<(Scope, u64), Checksum>,
    next: u64,
}

impl TrainingTable {
    /// Returns whether the cluster's model has enough training data.
    pub fn is_ready(&self) -> bool {
        self.model.is_ready()
    }

    /// Classifies a message with the cluster's model, if that has enough training data.
    pub fn classify(&self, sample: &Sample) -> Option<Prediction> {
        self.model.is_ready().then(|| self.model.classify(sample))
    }

    /// Adjusts a prediction by an account's own model. Returns `None` if it has none.
    pub fn classify_for(&self, account: u64, sample: &Sample, of_all: &Prediction) -> Option<Prediction> {
        Some(self.personal.get(&account)?.classify(sample, of_all))
    }

    /// Returns whether this report has been recorded already.
    pub fn is_reported(&self, by: Scope, message: Checksum, is_spam: bool) -> bool {
        self.known.get(&(by, message)).is_some_and(|(_, training, _)| training.is_spam == is_spam)
    }

    /// Returns the numbers of spam and ham messages in the cluster's model.
    pub fn learned(&self) -> (u32, u32) {
        self.model.learned()
    }

    pub(super) fn mark(&mut self, mark: Feedback, rows: &mut dyn Rows) {
        let Feedback { by, message, is_spam, excerpt, .. } = mark;
        let scopes = if by == Scope::Cluster { vec![by] } else { vec![Scope::Cluster, by] };
        for scope in scopes {
            if excerpt.is_none() && !self.is_reported(scope, message, is_spam) {
                continue;
            }
            self.forget(scope, message, rows);
            let Some(excerpt) = excerpt.clone() else { continue };
            self.next += 1;
            let kept = Kept { number: self.next, is_spam, excerpt };
            rows.put(key(scope, message), encode(&kept));
            self.learn(scope, message, kept);
            let max = if scope == Scope::Cluster { CLUSTER_MAX } else { ACCOUNT_MAX };
            let of_scope = (scope, 0)..=(scope, u64::MAX);
            if self.by_age.range(of_scope.clone()).count() > max {
                let oldest = self.by_age.range(of_scope).next().map(|(_, message)| *message);
                oldest.into_iter().for_each(|oldest| self.forget(scope, oldest, rows));
            }
        }
    }

    fn learn(&mut self, scope: Scope, message: Checksum, kept: Kept) {
        let sample = Sample::of_excerpt(&kept.excerpt);
        let training = match scope {
            Scope::Cluster => self.model.learn(&sample, kept.is_spam),
            Scope::Account(account) => self.personal.entry(account).or_default().learn(&sample, kept.is_spam),
        };
        self.next = self.next.max(kept.number);
        self.by_age.insert((scope, kept.number), message);
        self.known.insert((scope, message), (kept.number, training, sample));
    }

    fn forget(&mut self, scope: Scope, message: Checksum, rows: &mut dyn Rows) {
        let Some((number, training, sample)) = self.known.remove(&(scope, message)) else { return };
        self.by_age.remove(&(scope, number));
        match scope {
            Scope::Cluster => self.model.forget(&sample, training),
            Scope::Account(account) => {
                if let Some(personal) = self.personal.get_mut(&account) {
                    personal.forget(&sample, training);
                }
            }
        }
        rows.delete(key(scope, message));
    }

    /// Removes a scope's training data, also from the cluster's model. Returns whether it had any.
    pub(super) fn reset(&mut self, scope: Scope, rows: &mut dyn Rows) -> bool {
        let of_scope = self.by_age.range((scope, 0)..=(scope, u64::MAX));
        let of_scope: Vec<(u64, Checksum)> =
            of_scope.map(|((_, number), message)| (*number, *message)).collect();
        for (number, message) in &of_scope {
            self.forget(scope, *message, rows);
            // The cluster's entry has the preceding number, unless another user has reported it
            // since.
            if self.by_age.get(&(Scope::Cluster, number.saturating_sub(1))) == Some(message) {
                self.forget(Scope::Cluster, *message, rows);
            }
        }
        if let Scope::Account(account) = scope {
            self.personal.remove(&account);
        }
        !of_scope.is_empty()
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<TrainingTable, StateError> {
        let mut training = Vec::new();
        scan(Kind::Training.range(), &mut |key, value| {
            let bad = || StateError::Row(key.to_vec());
            let (scope, message) =
                key.get(1..).and_then(|tail| tail.split_first_chunk::<8>()).ok_or_else(bad)?;
            let message = Checksum(message.try_into().map_err(|_| bad())?);
            training.push((Scope::of(u64::from_be_bytes(*scope)), message, decode::<Kept>(key, value)?));
            Ok(())
        })?;
        training.sort_by_key(|(_, _, kept)| kept.number);
        let mut table = TrainingTable::default();
        training.into_iter().for_each(|(scope, message, kept)| table.learn(scope, message, kept));
        Ok(table)
    }
}

fn key(scope: Scope, message: Checksum) -> Vec<u8> {
    Kind::Training.key(&[&scope.number().to_be_bytes(), &message.0])
}

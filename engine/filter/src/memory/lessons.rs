//! F-3: messages that people marked, kept as excerpts; the judge is made of them, for the cluster and for each account.
//!
//! The judge itself is no shared state: each node makes it from the same excerpts, so a newer program can look at messages in
//! another way without asking people again, and can forget.

use super::MemoryError;
use super::rows::{Kind, Rows, Scan, decode, encode};
use crate::bayes::{Excerpt, Judgement, Lesson, Model, Sample};
use crate::sketch::Checksum;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};

pub use crate::bayes::Personal;

/// Lessons of the cluster and of one account that are kept; past it the oldest go.
const CLUSTER_MAX: usize = 20_000;
const ACCOUNT_MAX: usize = 500;

/// For whom something is learned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Scope {
    /// For everybody.
    Cluster,
    /// For one account.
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

/// A message that somebody marked.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Mark {
    /// Who. What an account teaches, the cluster learns too.
    pub by: Scope,
    /// The message, by the checksum of its body: marking it again replaces the first mark.
    pub message: Checksum,
    /// It is spam.
    pub is_spam: bool,
    /// What is learned of it; `None`: it is forgotten, if this was what was said of it.
    pub excerpt: Option<Excerpt>,
    /// Its attachments.
    pub files: Vec<Checksum>,
    /// The campaigns that it and its attachments belong to.
    pub campaigns: Vec<u64>,
}

/// A lesson as it is kept.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Kept {
    /// In the order in which they came.
    number: u64,
    is_spam: bool,
    excerpt: Excerpt,
}

/// What was learned by whom.
#[derive(Debug, Default)]
pub struct LessonTable {
    model: Model,
    personal: HashMap<u64, Personal>,
    known: BTreeMap<(Scope, Checksum), (u64, Lesson, Sample)>,
    by_age: BTreeMap<(Scope, u64), Checksum>,
    next: u64,
}

impl LessonTable {
    /// It has learned enough to judge.
    pub fn is_ready(&self) -> bool {
        self.model.is_ready()
    }

    /// The judge, if it has learned enough to judge.
    pub fn judge(&self, sample: &Sample) -> Option<Judgement> {
        self.model.is_ready().then(|| self.model.judge(sample))
    }

    /// What becomes of that for an account that has taught it what it thinks itself.
    pub fn judge_for(&self, account: u64, sample: &Sample, of_all: &Judgement) -> Option<Judgement> {
        Some(self.personal.get(&account)?.judge(sample, of_all))
    }

    /// Somebody has marked a message like this already.
    pub fn is_marked(&self, by: Scope, message: Checksum, is_spam: bool) -> bool {
        self.known.get(&(by, message)).is_some_and(|(_, lesson, _)| lesson.is_spam == is_spam)
    }

    /// Spam and good messages that the cluster has learned.
    pub fn learned(&self) -> (u32, u32) {
        self.model.learned()
    }

    pub(super) fn mark(&mut self, mark: Mark, rows: &mut dyn Rows) {
        let Mark { by, message, is_spam, excerpt, .. } = mark;
        let scopes = if by == Scope::Cluster { vec![by] } else { vec![Scope::Cluster, by] };
        for scope in scopes {
            if excerpt.is_none() && !self.is_marked(scope, message, is_spam) {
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
        let lesson = match scope {
            Scope::Cluster => self.model.learn(&sample, kept.is_spam),
            Scope::Account(account) => self.personal.entry(account).or_default().learn(&sample, kept.is_spam),
        };
        self.next = self.next.max(kept.number);
        self.by_age.insert((scope, kept.number), message);
        self.known.insert((scope, message), (kept.number, lesson, sample));
    }

    fn forget(&mut self, scope: Scope, message: Checksum, rows: &mut dyn Rows) {
        let Some((number, lesson, sample)) = self.known.remove(&(scope, message)) else { return };
        self.by_age.remove(&(scope, number));
        match scope {
            Scope::Cluster => self.model.forget(&sample, lesson),
            Scope::Account(account) => {
                if let Some(personal) = self.personal.get_mut(&account) {
                    personal.forget(&sample, lesson);
                }
            }
        }
        rows.delete(key(scope, message));
    }

    /// Forgets the lessons of somebody, and what the cluster has of them. False: there were none.
    pub(super) fn reset(&mut self, scope: Scope, rows: &mut dyn Rows) -> bool {
        let of_scope = self.by_age.range((scope, 0)..=(scope, u64::MAX));
        let of_scope: Vec<(u64, Checksum)> =
            of_scope.map(|((_, number), message)| (*number, *message)).collect();
        for (number, message) in &of_scope {
            self.forget(scope, *message, rows);
            // The cluster learns first; its lesson has another number when somebody else has marked the message since.
            if self.by_age.get(&(Scope::Cluster, number.saturating_sub(1))) == Some(message) {
                self.forget(Scope::Cluster, *message, rows);
            }
        }
        if let Scope::Account(account) = scope {
            self.personal.remove(&account);
        }
        !of_scope.is_empty()
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<LessonTable, MemoryError> {
        let mut lessons = Vec::new();
        scan(Kind::Lesson.range(), &mut |key, value| {
            let bad = || MemoryError::Row(key.to_vec());
            let (scope, message) =
                key.get(1..).and_then(|tail| tail.split_first_chunk::<8>()).ok_or_else(bad)?;
            let message = Checksum(message.try_into().map_err(|_| bad())?);
            lessons.push((Scope::of(u64::from_be_bytes(*scope)), message, decode::<Kept>(key, value)?));
            Ok(())
        })?;
        lessons.sort_by_key(|(_, _, kept)| kept.number);
        let mut table = LessonTable::default();
        lessons.into_iter().for_each(|(scope, message, kept)| table.learn(scope, message, kept));
        Ok(table)
    }
}

fn key(scope: Scope, message: Checksum) -> Vec<u8> {
    Kind::Lesson.key(&[&scope.number().to_be_bytes(), &message.0])
}

//! Selects the messages that train the cluster's model, and fits it.
//!
//! Invariants: the selection does not depend on the order in which the stored votes arrived. An
//! account supplies at most [`SHARE_MIN`] messages of a class, or a tenth of the class if that is
//! more.

use super::{ACCOUNT_MAX, Source, TrainingTable, Vote};
use crate::bayes::Model;
use crate::sketch::Checksum;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The number of messages of each class that any account may supply.
const SHARE_MIN: usize = 25;
/// Beyond [`SHARE_MIN`], an account supplies at most one in so many messages of a class.
const SHARE_DIVISOR: usize = 10;

/// A vote with its message and its account.
type Cast = ((Checksum, u64), Vote);

/// A snapshot of the training data, from which a model can be fitted without holding a lock.
#[derive(Debug)]
pub struct Refit {
    /// Sorted by message.
    votes: Vec<Cast>,
    generation: Arc<()>,
}

/// The result of [`Refit::run`].
#[derive(Debug)]
pub struct Fitted {
    model: Model,
    generation: Arc<()>,
}

impl TrainingTable {
    /// Returns whether the cluster's model lags behind the training data, and no refit has begun.
    pub fn is_stale(&self) -> bool {
        self.is_stale
    }

    /// Takes a snapshot of the training data, if it has changed since the last one.
    pub fn take_refit(&mut self) -> Option<Refit> {
        std::mem::take(&mut self.is_stale).then(|| {
            let counted = self.votes.iter().filter(|((message, _), vote)| {
                vote.source != Source::Report || self.shared.contains_key(message)
            });
            let votes = counted.map(|(key, vote)| (*key, vote.clone())).collect();
            Refit { votes, generation: Arc::clone(&self.generation) }
        })
    }

    /// Replaces the cluster's model, unless the table was reset or reloaded since the snapshot.
    pub fn install(&mut self, fitted: Fitted) {
        if Arc::ptr_eq(&self.generation, &fitted.generation) {
            self.model = fitted.model;
        }
    }
}

impl Refit {
    /// Fits the model. Blocks for a time that grows with the number of messages.
    pub fn run(self) -> Fitted {
        let upheld: Vec<&Cast> =
            self.votes.chunk_by(|((one, _), _), ((other, _), _)| one == other).flat_map(upheld).collect();
        let [(spam, spam_accounts), (ham, ham_accounts)] = [true, false]
            .map(|is_spam| select(upheld.iter().copied().filter(|(_, vote)| vote.is_spam == is_spam)));
        let model = Model::fit(spam.into_iter().chain(ham).map(Vote::example));
        Fitted { model: model.reported_by(spam_accounts, ham_accounts), generation: self.generation }
    }
}

/// Yields those votes on one message that agree with the majority of its reports. Implicit ham
/// counts only if nobody has reported spam, or the majority has reported ham. A tie yields nothing.
fn upheld(votes: &[Cast]) -> impl Iterator<Item = &Cast> {
    let reports = |is_spam| {
        votes.iter().filter(|(_, vote)| vote.source == Source::Report && vote.is_spam == is_spam).count()
    };
    let spam = reports(true);
    let class = match spam.cmp(&reports(false)) {
        Ordering::Greater => Some(true),
        Ordering::Equal if spam > 0 => None,
        _ => Some(false),
    };
    votes.iter().filter(move |(_, vote)| Some(vote.is_spam) == class)
}

/// Caps each account's votes of one class. Returns one vote for each remaining message, and the
/// number of accounts that supplied received mail.
fn select<'a>(votes: impl Iterator<Item = &'a Cast>) -> (Vec<&'a Vote>, u32) {
    let mut by_account: BTreeMap<u64, Vec<&Cast>> = BTreeMap::new();
    for cast @ ((_, account), _) in votes {
        by_account.entry(*account).or_default().push(cast);
    }
    let total = |cap: usize| by_account.values().map(|votes| votes.len().min(cap)).sum::<usize>();
    let larger = (SHARE_MIN..=ACCOUNT_MAX).take_while(|cap| cap * SHARE_DIVISOR <= total(*cap));
    let cap = larger.last().unwrap_or(SHARE_MIN);
    let (mut messages, mut accounts) = (BTreeMap::<Checksum, &Vote>::new(), 0);
    for mut votes in by_account.into_values() {
        votes.sort_by_key(|((message, _), vote)| (vote.source, *message));
        accounts += u32::from(votes.iter().any(|(_, vote)| vote.source != Source::Sent));
        for ((message, _), vote) in votes.into_iter().take(cap) {
            let chosen = messages.entry(*message).or_insert(vote);
            if vote.source < chosen.source {
                *chosen = vote;
            }
        }
    }
    (messages.into_values().collect(), accounts)
}

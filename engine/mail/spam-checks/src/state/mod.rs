//! The filter's replicated state: a deterministic state machine in the shared-state Raft group.
//!
//! Each node collects [`Event`]s and proposes them as a [`Batch`]. Every node applies the batch to
//! its rows and to an in-memory copy, which serves reads. Events may be reordered or repeated,
//! because counts are kept per recipient or triplet, and repeated journal segments are ignored.
//! Keys of expiring rows start with a time period, so that expiry is a range deletion.
//!
//! This module must not read a clock or use randomness. All times come from the log.

mod audience;
mod campaign;
mod challenges;
mod duplicates;
mod former_checksums;
mod greylist;
mod reputation;
mod rows;
mod segments;
mod training;

pub use audience::Audience;
pub use campaign::{
    CampaignCopy, CampaignRef, Clawback, CopySender, DomainHash, OwnClawback, Stranger, Trigger,
};
pub use challenges::{Challenge, ChallengeTable};
pub use greylist::{GreylistStatus, Triplet};
pub use reputation::{Basis, Complaint, ContactHash, DomainUpdate, Reputation};
pub use rows::{MEMORY_PREFIX, Rows, Scan, Visit, key_range};
pub use training::{Feedback, Fitted, ImplicitHam, Imported, Refit, Scope};

use crate::memory;
use crate::sketch::Checksum;
use campaign::CampaignTable;
use estafette_record::{Decode, Encode, as_bytes};
use former_checksums::FormerChecksums;
use greylist::Greylist;
use reputation::ReputationTable;
use segments::SegmentTable;
use std::collections::BTreeSet;
use std::net::IpAddr;
use thiserror::Error;
use training::TrainingTable;

/// The first byte of a batch, which selects this machine in the shared-state group.
pub const COMMAND: u8 = 2;
/// One day in milliseconds.
pub const DAY_MS: u64 = 24 * 3600 * 1000;

/// An update of the shared state.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
#[cbor(flat)]
pub enum Event {
    /// An untrusted triplet was deferred.
    #[n(0)] Tried(#[n(0)] Triplet),
    /// A triplet passed greylisting.
    #[n(1)] Passed(#[n(0)] Triplet),
    /// A client sent to a spamtrap.
    #[n(2)] SpamtrapHit(#[n(0)] IpAddr),
    /// A remote server accepted mail from a local account. The address is then no new recipient.
    #[n(3)] MailSent(#[n(0)] ContactHash),
    /// The reputation of an authenticated domain changed.
    #[n(4)] Domain(#[n(0)] DomainUpdate),
    /// A user reported a message as spam or ham, or withdrew a report.
    #[n(5)] Reported(#[n(0)] Box<Feedback>),
    /// The training data of a scope is deleted.
    #[n(6)] Reset(#[n(0)] Scope),
    /// A message was quarantined, and its sender qualifies for a challenge.
    #[n(7)] Quarantined(#[n(0)] Box<Challenge>),
    /// The challenge with this ID was sent.
    #[n(8)] ChallengeSent(#[cbor(n(0), with = "as_bytes")] [u8; 16]),
    /// The sender released the message of this challenge.
    #[n(9)] Released(#[cbor(n(0), with = "as_bytes")] [u8; 16]),
    /// Clawback processed these copies. Others may have arrived since.
    #[n(10)] ClawbackDone(#[n(0)] Clawback),
    /// An account withdrew its spam report against a domain.
    #[n(11)] ComplaintWithdrawn(#[n(0)] u64, #[n(1)] String),
    /// Identifies a journal segment. If it was applied before, the rest of the batch is ignored.
    #[n(12)] Segment {
        /// The proposing node.
        #[n(0)] node: u64,
        /// The segment's identifier on that node.
        #[n(1)] name: u64,
    },
    /// A message was delivered, and counts towards a campaign.
    #[n(13)] Counted(#[n(0)] CampaignCopy),
    /// A user reported a message of an authenticated domain as spam.
    #[n(14)] Complained(#[n(0)] Complaint),
    /// A user sent a message, answered it, or read and kept it.
    #[n(15)] ImplicitHam(#[n(0)] Box<ImplicitHam>),
    /// The training data and the challenges of this account are deleted.
    #[n(16)] Forget(#[n(0)] u64),
    /// An import brought kept mail or a Junk folder.
    #[n(17)] Imported(#[n(0)] Box<Imported>),
    /// The memory of reports changes.
    #[n(18)] Memory(#[n(0)] memory::Change),
    /// The site's history of the sender with this name is deleted.
    #[n(19)] ForgetSender(#[n(0)] String),
}

estafette_record::cluster_formats!(Event {
    FORMAT_FIRST: [
        Tried,
        Passed,
        SpamtrapHit,
        MailSent,
        Domain,
        Reported,
        Reset,
        Quarantined,
        ChallengeSent,
        Released,
        ClawbackDone,
        ComplaintWithdrawn,
        Segment,
        Counted,
        Complained,
        ImplicitHam,
        Forget,
        Imported,
    ],
    FORMAT_V0_2: [Memory, ForgetSender],
});

impl Event {
    /// Returns the ID of the account from whose mail the event quotes text.
    pub fn quoted_account(&self) -> Option<u64> {
        match self {
            Event::Reported(feedback) => feedback.by.number().checked_sub(1),
            Event::ImplicitHam(ham) => Some(ham.account),
            Event::Imported(sample) => Some(sample.account),
            Event::Quarantined(challenge) => Some(challenge.account),
            Event::Memory(memory::Change::Reported(report)) => Some(report.opinion.account),
            _ => None,
        }
    }
}

/// The settings that affect the state. Each batch carries them, so all nodes apply the same values.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Limits {
    /// The number of recipients at which a campaign is bulk mail.
    #[n(0)] pub bulk_recipients: u32,
    /// The window in which recipients are counted.
    #[n(1)] pub bulk_window_ms: u64,
    /// The most campaigns. The oldest are evicted, a whole cohort at a time.
    #[n(2)] pub campaigns_max: u32,
    /// The time for which a triplet stays trusted after its last message.
    #[n(3)] pub grey_trusted_ms: u64,
    /// The time for which a quarantine challenge stays valid.
    #[n(4)] pub challenges_ms: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            bulk_recipients: 30,
            bulk_window_ms: DAY_MS,
            campaigns_max: 1_000_000,
            grey_trusted_ms: 36 * DAY_MS,
            challenges_ms: 30 * DAY_MS,
        }
    }
}

/// Events that are applied as one log entry.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Batch {
    /// The settings of the proposing node.
    #[n(0)] pub limits: Limits,
    /// The events, in order of occurrence.
    #[n(1)] pub events: Vec<Event>,
}

/// A decoding error in the shared state. It halts the Raft group.
#[derive(Debug, Error)]
pub enum StateError {
    /// A batch is corrupt or comes from a newer release.
    #[error("cannot decode filter events; the log is corrupt or from a newer release")]
    Batch,
    /// The row with this key cannot be decoded.
    #[error("cannot decode a row of the filter's state")]
    Row(Vec<u8>),
}

impl Batch {
    /// Serializes the batch for the log.
    pub fn encode(&self) -> Vec<u8> {
        estafette_record::encode_after(&[COMMAND], self)
    }

    /// Deserializes a batch from the log.
    ///
    /// # Errors
    /// [`StateError::Batch`] if the batch is corrupt or was written by a newer release.
    pub fn decode(bytes: &[u8]) -> Result<Batch, StateError> {
        estafette_record::decode_after(&[COMMAND], bytes).ok_or(StateError::Batch)
    }
}

/// The in-memory copy of the filter's replicated state.
#[derive(Debug, Default)]
pub struct FilterState {
    grey: Greylist,
    reputation: ReputationTable,
    former_checksums: FormerChecksums,
    campaigns: CampaignTable,
    training: TrainingTable,
    challenges: ChallengeTable,
    segments: SegmentTable,
    /// The day of the last expiry run, counted from the Unix epoch.
    swept: u64,
}

impl FilterState {
    /// Applies a batch at the log time `time_ms`, and writes the changes to `rows`.
    ///
    /// Returns the changes to the memory of reports. They read from the disk, so the caller applies them
    /// once it no longer locks this state.
    pub fn apply(&mut self, time_ms: u64, batch: Batch, rows: &mut dyn Rows) -> Vec<memory::Change> {
        let limits = batch.limits;
        if self.swept != time_ms / DAY_MS {
            self.swept = time_ms / DAY_MS;
            self.grey.sweep(time_ms, &limits, rows);
            self.reputation.sweep(time_ms, rows);
            self.former_checksums.sweep(time_ms, rows);
            self.challenges.sweep(time_ms, &limits, rows);
        }
        self.apply_without_sweep(time_ms, batch, rows)
    }

    /// Like [`FilterState::apply`], for a time that is in doubt. It keeps the greylist, the reputations and
    /// the challenges whatever their age. Campaigns are short-lived, and their number must stay bounded.
    pub fn apply_without_sweep(
        &mut self,
        time_ms: u64,
        batch: Batch,
        rows: &mut dyn Rows,
    ) -> Vec<memory::Change> {
        let Batch { limits, events } = batch;
        let mut changes = Vec::new();
        self.campaigns.sweep(time_ms, &limits, rows);
        for event in events {
            if let Event::Reset(Scope::Account(account)) | Event::Forget(account) = event {
                changes.push(memory::Change::Forgotten(account));
            }
            match event {
                Event::Memory(change) => changes.push(change),
                Event::Segment { node, name } => {
                    if !self.segments.enter(node, name, rows) {
                        break;
                    }
                }
                Event::Tried(triplet) => self.grey.tried(time_ms, triplet, &limits, rows),
                Event::Passed(triplet) => self.grey.passed(time_ms, triplet, rows),
                Event::SpamtrapHit(client) => {
                    self.reputation.record_spamtrap_hit(time_ms, client, rows);
                    self.campaigns.record_spamtrap_hit(time_ms, client, &limits);
                }
                Event::MailSent(contact) => self.reputation.wrote(time_ms, contact, rows),
                Event::Domain(event) => self.reputation.domain(time_ms, event, None, rows),
                Event::Counted(copy) => self.counted(time_ms, copy, &limits),
                Event::Complained(complaint) => {
                    self.campaigns.blame(time_ms, &complaint, &limits);
                    self.reputation.complain(time_ms, complaint, rows);
                }
                Event::ClawbackDone(Clawback { campaign, copies }) => {
                    let copies = BTreeSet::from_iter(copies);
                    self.campaigns.settled(campaign, |copy| copies.contains(copy));
                }
                Event::Reported(mark) => self.marked(time_ms, *mark, &limits, rows),
                Event::ImplicitHam(ham) => self.training.add_implicit(*ham, rows),
                Event::Imported(sample) => self.training.add_imported(*sample, rows),
                Event::Reset(scope) => self.reset(scope, rows),
                Event::ForgetSender(name) => self.reputation.forget(&name, rows),
                Event::Forget(account) => {
                    self.reset(Scope::Account(account), rows);
                    self.challenges.forget(account, rows);
                }
                Event::ComplaintWithdrawn(account, domain) => {
                    self.reputation.withdraw_complaint(account, &domain, rows)
                }
                Event::Quarantined(challenge) => self.challenges.held(time_ms, *challenge, rows),
                Event::ChallengeSent(challenge) => self.challenges.told(&challenge, rows),
                Event::Released(challenge) => self.challenges.released(&challenge, rows),
            }
        }
        self.campaigns.write(time_ms, rows);
        self.training.refit_accounts();
        changes
    }

    fn counted(&mut self, time_ms: u64, copy: CampaignCopy, limits: &Limits) {
        let has_spamtrap_hit =
            copy.source.is_some_and(|client| self.has_spamtrap_hit(client, time_ms, DAY_MS));
        self.campaigns.record_copy(time_ms, copy, has_spamtrap_hit, limits);
    }

    fn marked(&mut self, time_ms: u64, mark: Feedback, limits: &Limits, rows: &mut dyn Rows) {
        let by = mark.by.number();
        let reporter = (by, mark.confined_to);
        let is_withdrawn = mark.excerpt.is_none();
        for campaign in mark.campaigns.iter().copied() {
            match (is_withdrawn, mark.is_spam) {
                (true, was_spam) => self.campaigns.unmarked(campaign, by, was_spam),
                (false, true) => self.campaigns.marked(time_ms, campaign, reporter, limits),
                (false, false) => self.campaigns.report_ham(campaign, reporter),
            }
        }
        if is_withdrawn {
            self.former_checksums.unmarked(by, &mark.files, mark.is_spam, rows);
        } else {
            self.former_checksums.marked(time_ms, reporter, &mark.files, mark.is_spam, rows);
        }
        self.training.mark(mark, rows);
    }

    fn reset(&mut self, scope: Scope, rows: &mut dyn Rows) {
        // This scans all campaigns and attachments, so skip it for accounts without reports.
        if self.training.reset(scope, rows)
            && let Scope::Account(account) = scope
        {
            self.campaigns.reset(scope.number());
            self.former_checksums.reset(scope.number(), rows);
            self.reputation.reset(account, rows);
        }
    }

    /// Rebuilds the state from its rows.
    ///
    /// # Errors
    /// [`StateError::Row`] if a row cannot be read or decoded.
    pub fn load(scan: &Scan<'_>) -> Result<FilterState, StateError> {
        Ok(FilterState {
            grey: Greylist::load(scan)?,
            reputation: ReputationTable::load(scan)?,
            former_checksums: FormerChecksums::load(scan)?,
            campaigns: CampaignTable::load(scan)?,
            training: TrainingTable::load(scan)?,
            challenges: ChallengeTable::load(scan)?,
            segments: SegmentTable::load(scan)?,
            swept: 0,
        })
    }

    /// Returns the status of a triplet, given the greylisting delay and the trust period.
    pub fn grey(&self, triplet: &Triplet, now_ms: u64, delay_ms: u64, trusted_ms: u64) -> GreylistStatus {
        self.grey.of(triplet, now_ms, delay_ms, trusted_ms)
    }

    /// Returns whether a triplet passed so recently that [`Event::Passed`] would change nothing.
    pub fn is_renewed(&self, triplet: &Triplet, now_ms: u64) -> bool {
        self.grey.is_renewed(triplet, now_ms)
    }

    /// Returns whether the client hit a spamtrap within the last `within_ms`.
    pub fn has_spamtrap_hit(&self, client: IpAddr, now_ms: u64, within_ms: u64) -> bool {
        self.reputation.has_spamtrap_hit(client, now_ms, within_ms)
    }

    /// Returns whether the account of the pair has written to its address within about a year.
    pub fn has_written(&self, contact: &ContactHash) -> bool {
        self.reputation.has_written(contact)
    }

    /// Yields the names of all senders in the site's history.
    pub fn senders(&self) -> impl Iterator<Item = &str> {
        self.reputation.senders()
    }

    /// Returns the reputation that a domain has with `audience` at the time `now_ms`, if it has one.
    pub fn reputation(&self, domain: &str, audience: Audience, now_ms: u64) -> Option<Reputation> {
        self.reputation.reputation(domain, audience, now_ms)
    }

    /// Returns whether a checksum has at least three spam reports that count for `audience`, and three
    /// for each ham report. Only reports in the format of version 0.1.0 are considered.
    pub fn is_reported_hash(&self, file: &Checksum, audience: Audience) -> bool {
        self.former_checksums.is_reported_hash(file, audience)
    }

    /// Returns whether a checksum has any report in the format of version 0.1.0.
    pub fn has_former_checksum(&self, file: &Checksum) -> bool {
        self.former_checksums.contains(file)
    }

    /// Returns the campaigns of bulk detection.
    pub fn campaigns(&self) -> &CampaignTable {
        &self.campaigns
    }

    /// Returns the training data and the classifiers.
    pub fn training(&self) -> &TrainingTable {
        &self.training
    }

    /// Gives access to the cluster's model, which is local to the node, in order to refit it.
    pub fn training_mut(&mut self) -> &mut TrainingTable {
        &mut self.training
    }

    /// Returns the quarantine challenges.
    pub fn challenges(&self) -> &ChallengeTable {
        &self.challenges
    }

    /// Returns the numbers of waiting and of trusted triplets.
    pub fn triplets(&self) -> (usize, usize) {
        self.grey.counts()
    }
}

#[cfg(test)]
mod tests;

//! What all nodes remember together: a pure state machine of notes, driven by the traffic group.
//!
//! A node gathers its notes for some milliseconds and proposes them as one [`Batch`]; every node applies it to the same rows
//! and reads them from memory. Notes can come in any order, and again: counting is by recipient and triplet, not by note.
//! Rows carry their period in the key, so that what is too old goes as a range.
//!
//! Must not: look at a clock or at chance; time is that of the log.

mod campaign;
mod greylist;
mod lessons;
mod notices;
mod pages;
mod people;
mod rows;
mod sheaves;
mod traces;
mod twins;

pub use campaign::{Condemned, Copy, First};
pub use greylist::{Grey, Triplet};
pub use lessons::{Mark, Personal, Scope};
pub use notices::{Notice, NoticeTable};
pub use people::{Correspondence, DomainNote, Standing};
pub use rows::{Rows, Scan, Visit, key_range};
pub use traces::{Outcome, Trace, TraceKey};

use crate::sketch::Checksum;
use campaign::CampaignTable;
use greylist::GreyTable;
use lessons::LessonTable;
use pages::PageTable;
use people::PeopleTable;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::net::IpAddr;
use thiserror::Error;

/// The version of batches that are written now.
const BATCH_VERSION: u8 = 2;
/// A day.
pub const DAY_MS: u64 = 24 * 3600 * 1000;

/// What a node tells the others.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Note {
    /// A triplet was seen that is not trusted.
    Tried(Triplet),
    /// A triplet may pass, and did.
    Passed(Triplet),
    /// A client wrote to a hidden address.
    Fell(IpAddr),
    /// A user of ours wrote to somebody, and it was taken there.
    Wrote(Correspondence),
    /// What became of mail of a proved domain.
    Domain(DomainNote),
    /// Copies of a message were delivered.
    Came(Copy),
    /// All copies of a condemned campaign were looked at. Only in older logs: see [`Note::Recalled`].
    Settled(u64),
    /// Somebody marked a message.
    Marked(Box<Mark>),
    /// What was learned from somebody is forgotten.
    Reset(Scope),
    /// What was done with a message, and why.
    Judged {
        /// The name that the message has in the log.
        id: String,
        /// A [`Trace`], as [`Trace::encode`] writes it; in the log, a sheaf of them.
        #[serde(with = "serde_bytes")]
        trace: Vec<u8>,
    },
    /// A message is kept back whose sender may be told.
    Held(Box<Notice>),
    /// The sender was told, by this notice.
    Told([u8; 16]),
    /// The sender has released the message.
    Released([u8; 16]),
    /// Copies were moved after their delivery: those of a condemned campaign by account and the name of the delivery, those that
    /// were released from quarantine by account and [`TraceKey::released`].
    Moved(Vec<(u64, [u8; 16])>),
    /// These copies of a condemned campaign were looked at; others may have come since.
    Recalled(Condemned),
    /// An account does not complain of a domain any more.
    Pardoned(u64, String),
    /// The rest of the batch counts once, however often it comes.
    Page {
        /// Who noted it.
        node: u64,
        /// What tells it from others of that node.
        name: u64,
    },
}

/// Settings that the state depends on: in each batch, so that all nodes have the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// Recipients of the same mail from which on it is mass mail.
    pub bulk_recipients: u32,
    /// Within this time.
    pub bulk_window_ms: u64,
    /// Campaigns that are kept; past it the oldest go, those that began together at once.
    pub campaigns_max: u32,
    /// How long triplets are trusted after their last message.
    pub grey_trusted_ms: u64,
    /// How long traces are kept.
    pub traces_ms: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            bulk_recipients: 30,
            bulk_window_ms: DAY_MS,
            campaigns_max: 1_000_000,
            grey_trusted_ms: 36 * DAY_MS,
            traces_ms: 30 * DAY_MS,
        }
    }
}

/// Notes that are applied together.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// Settings of the node that gathered them.
    pub limits: Limits,
    /// In the order in which they came.
    pub notes: Vec<Note>,
}

/// Why memory cannot be read or applied. Fatal for the group.
#[derive(Debug, Error)]
pub enum MemoryError {
    /// A batch of a newer program, or none.
    #[error("notes of version {0} cannot be read")]
    Version(u8),
    /// A row that is none of these.
    #[error("a row of the filter's memory cannot be read")]
    Row(Vec<u8>),
}

impl Batch {
    /// As bytes, for the log. Its traces are bound into sheaves.
    pub fn encode(&self) -> Vec<u8> {
        let sheaves = sheaves::bound(&self.notes);
        let others = self.notes.iter().filter(|note| !matches!(note, Note::Judged { .. }));
        let notes: Vec<&Note> = others.chain(&sheaves).collect();
        // Plain values into memory: this cannot fail, and an empty batch would be refused.
        postcard::to_extend(&(self.limits, notes), vec![BATCH_VERSION]).unwrap_or_default()
    }

    /// From the log.
    ///
    /// # Errors
    /// When a newer program wrote it.
    pub fn decode(bytes: &[u8]) -> Result<Batch, MemoryError> {
        match bytes.split_first() {
            Some((&BATCH_VERSION, rest)) => {
                postcard::from_bytes(rest).map_err(|_| MemoryError::Version(BATCH_VERSION))
            }
            other => Err(MemoryError::Version(other.map_or(0, |(version, _)| *version))),
        }
    }
}

/// All that is remembered.
#[derive(Debug, Default)]
pub struct Memory {
    grey: GreyTable,
    people: PeopleTable,
    campaigns: CampaignTable,
    lessons: LessonTable,
    notices: NoticeTable,
    pages: PageTable,
    /// The last day on which old rows were removed.
    swept: u64,
}

impl Memory {
    /// Applies notes of the log at its time.
    pub fn apply(&mut self, time_ms: u64, batch: Batch, rows: &mut dyn Rows) {
        let Batch { limits, notes } = batch;
        if self.swept != time_ms / DAY_MS {
            self.swept = time_ms / DAY_MS;
            self.grey.sweep(time_ms, &limits, rows);
            self.people.sweep(time_ms, rows);
            traces::sweep(time_ms, &limits, rows);
            self.notices.sweep(time_ms, &limits, rows);
        }
        self.campaigns.sweep(time_ms, &limits, rows);
        for note in notes {
            match note {
                Note::Page { node, name } => {
                    if !self.pages.enter(node, name, rows) {
                        break;
                    }
                }
                Note::Tried(triplet) => self.grey.tried(time_ms, triplet, &limits, rows),
                Note::Passed(triplet) => self.grey.passed(time_ms, triplet, rows),
                Note::Fell(client) => self.people.fell(time_ms, client, rows),
                Note::Wrote(correspondence) => self.people.wrote(time_ms, correspondence, rows),
                Note::Domain(note) => self.people.domain(time_ms, note, rows),
                Note::Came(copy) => self.campaigns.came(time_ms, copy, &limits),
                Note::Moved(copies) => traces::moved(time_ms, copies, rows),
                Note::Settled(campaign) => self.campaigns.settled(campaign, |_| true),
                Note::Recalled(Condemned { campaign, copies }) => {
                    let copies = BTreeSet::from_iter(copies);
                    self.campaigns.settled(campaign, |copy| copies.contains(copy));
                }
                Note::Marked(mark) => self.marked(time_ms, *mark, &limits, rows),
                Note::Reset(scope) => self.reset(scope, rows),
                Note::Pardoned(account, domain) => self.people.pardoned(account, &domain, rows),
                Note::Judged { id, trace } => traces::keep(time_ms, &id, trace, rows),
                Note::Held(notice) => self.notices.held(time_ms, *notice, rows),
                Note::Told(notice) => self.notices.told(&notice, rows),
                Note::Released(notice) => self.notices.released(&notice, rows),
            }
        }
        self.campaigns.write(time_ms, rows);
    }

    fn marked(&mut self, time_ms: u64, mark: Mark, limits: &Limits, rows: &mut dyn Rows) {
        let (by, is_taken_back) = (mark.by.number(), mark.excerpt.is_none());
        for campaign in mark.campaigns.iter().copied() {
            match (is_taken_back, mark.is_spam) {
                (true, was_spam) => self.campaigns.unmarked(campaign, by, was_spam),
                (false, true) => self.campaigns.marked(time_ms, campaign, by, limits),
                (false, false) => self.campaigns.wanted(campaign, by),
            }
        }
        if is_taken_back {
            self.people.unmarked(by, &mark.files, mark.is_spam, rows);
        } else {
            self.people.files(time_ms, by, &mark.files, mark.is_spam, rows);
        }
        self.lessons.mark(mark, rows);
    }

    fn reset(&mut self, scope: Scope, rows: &mut dyn Rows) {
        // All campaigns and files are looked through, so only for who has marked something.
        if self.lessons.reset(scope, rows)
            && let Scope::Account(account) = scope
        {
            self.campaigns.reset(scope.number());
            self.people.reset(account, rows);
        }
    }

    /// Reads all rows again.
    ///
    /// # Errors
    /// When one cannot be read.
    pub fn load(scan: &Scan<'_>) -> Result<Memory, MemoryError> {
        Ok(Memory {
            grey: GreyTable::load(scan)?,
            people: PeopleTable::load(scan)?,
            campaigns: CampaignTable::load(scan)?,
            lessons: LessonTable::load(scan)?,
            notices: NoticeTable::load(scan)?,
            pages: PageTable::load(scan)?,
            swept: 0,
        })
    }

    /// Whether a triplet may pass. `delay_ms`: how long unknown ones wait.
    pub fn grey(&self, triplet: &Triplet, now_ms: u64, delay_ms: u64, trusted_ms: u64) -> Grey {
        self.grey.of(triplet, now_ms, delay_ms, trusted_ms)
    }

    /// A triplet has passed so shortly before that [`Note::Passed`] would change nothing.
    pub fn is_renewed(&self, triplet: &Triplet, now_ms: u64) -> bool {
        self.grey.is_renewed(triplet, now_ms)
    }

    /// The client wrote to a hidden address within this time.
    pub fn fell_for_honeypot(&self, client: IpAddr, now_ms: u64, within_ms: u64) -> bool {
        self.people.has_fallen(client, now_ms, within_ms)
    }

    /// A user of ours has written to somebody.
    pub fn has_written(&self, correspondence: &Correspondence) -> bool {
        self.people.has_written(correspondence)
    }

    /// How people received mail of a domain.
    pub fn standing(&self, domain: &str) -> Option<Standing> {
        self.people.standing(domain)
    }

    /// Several people marked messages with this attachment as spam, and hardly any as good.
    pub fn is_bad_file(&self, file: &Checksum) -> bool {
        self.people.is_bad_file(file)
    }

    /// Campaigns of mass mail.
    pub fn campaigns(&self) -> &CampaignTable {
        &self.campaigns
    }

    /// What was learned.
    pub fn lessons(&self) -> &LessonTable {
        &self.lessons
    }

    /// Who is told of messages that are kept back.
    pub fn notices(&self) -> &NoticeTable {
        &self.notices
    }

    /// Triplets that are known: waiting and trusted.
    pub fn triplets(&self) -> (usize, usize) {
        self.grey.counts()
    }
}

#[cfg(test)]
mod tests;

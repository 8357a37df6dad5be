//! The memory of reports: the texts, attachments, links and senders that users have reported in the
//! last 30 days (decision 163).
//!
//! A report consists of [`Mark`]s, and leaves a [`Vote`] under each of their keys. A scan reads the votes
//! under the keys of its own message, and [`Recalled`] weighs them. The rows stay on disk, so the runtime
//! of the filter applies the [`Change`]s.
//!
//! Invariants: an account has at most one vote under a key, and the votes under a key are bounded.

mod links;
mod recalled;
#[cfg(test)]
mod tests;

pub use links::{LinkPage, LinkUse};
pub use recalled::{Found, Recalled, Subject, Wording};

use crate::sketch::{Checksum, Likeness, TextHash};
use crate::state::DAY_MS;
use estafette_record::{Decode, Encode};

/// The time for which a report counts.
pub const REMEMBERED_MS: u64 = 30 * DAY_MS;
/// The most votes under one key, for spam and for ham.
const SPAM_VOTES_MAX: usize = 16;
const HAM_VOTES_MAX: usize = 8;

/// The hash of a name or of some content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct Key(pub u64);

impl Key {
    /// Returns the key of an attachment, a message or a blob with this checksum.
    pub fn of_content(checksum: &Checksum) -> Key {
        Key(checksum.0.first_chunk().copied().map_or(0, u64::from_be_bytes))
    }

    /// Returns the key of a linked domain or page.
    pub fn of_link(name: &str) -> Key {
        Key::of_name("link ", name)
    }

    /// Returns the key of an authenticated sender, by its name in the history of the site.
    pub fn of_sender(name: &str) -> Key {
        Key::of_name("sender ", name)
    }

    fn of_name(kind: &str, name: &str) -> Key {
        Key::of_content(&Checksum::of([kind, name].concat().as_bytes()))
    }
}

/// Something by which a message is recognized.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Mark {
    /// A text, which its near-copies match.
    #[n(0)] Text(#[n(0)] TextHash),
    /// Anything that must be equal to match.
    #[n(1)] Exact(#[n(0)] Key),
}

impl Mark {
    /// Returns the checksum, if the mark is a text.
    pub fn text(&self) -> Option<&TextHash> {
        match self {
            Mark::Text(text) => Some(text),
            Mark::Exact(_) => None,
        }
    }

    /// Yields the keys under which the votes on the mark are stored.
    pub fn keys(&self) -> impl Iterator<Item = Key> {
        let exact = match self {
            Mark::Text(_) => None,
            Mark::Exact(key) => Some(*key),
        };
        self.text().into_iter().flat_map(TextHash::keys).map(|key| Key(key.into())).chain(exact)
    }

    /// Returns how much the mark has in common with that of a vote under one of its keys.
    pub fn likeness(&self, vote: &Vote) -> Likeness {
        match (self, &vote.text) {
            (Mark::Text(own), Some(other)) => own.likeness(other),
            (Mark::Exact(_), None) => Likeness::NearIdentical,
            _ => Likeness::Unrelated,
        }
    }
}

/// Who has said what about the mail of which sender.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Opinion {
    /// The ID of the reporting account.
    #[n(0)] pub account: u64,
    /// The ID of its customer.
    #[n(1)] pub customer: u64,
    /// Whether the report counts only for that customer, until another one agrees.
    #[n(2)] pub is_confined: bool,
    /// Whether the message was reported as spam.
    #[n(3)] pub is_spam: bool,
    /// The authenticated sender of the message.
    #[n(4)] pub sender: Option<Key>,
    /// That sender's name in the history of a user.
    #[n(5)] pub author: Option<Key>,
    /// Whether that sender was established. The report then says nothing about the mail of others.
    #[n(6)] pub is_sender_established: bool,
}

/// A user's report on a message that was delivered to that user.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Report {
    /// The reporter and the class.
    #[n(0)] pub opinion: Opinion,
    /// Identifies the message. A later report on it replaces this one.
    #[n(1)] pub message: Key,
    /// The marks of the message. The first one is that of its text.
    #[n(2)] pub marks: Vec<Mark>,
    /// Whether the text was bulk mail.
    #[n(3)] pub is_bulk: bool,
}

/// What a report leaves under a key.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Vote {
    /// The number of the report, which grows with each one.
    #[n(0)] pub number: u64,
    /// The time of the report, in ms since 1970.
    #[n(1)] pub time_ms: u64,
    /// The reporter and the class.
    #[n(2)] pub opinion: Opinion,
    /// The reported text, if the key is one of its keys.
    #[n(3)] pub text: Option<TextHash>,
}

impl Vote {
    /// Returns whether the vote still counts.
    pub fn is_current(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.time_ms) <= REMEMBERED_MS
    }

    /// Adds the vote to those under a key, which are ordered by age.
    ///
    /// Without room, the customer with the most votes of the class loses its oldest. One customer can
    /// therefore not keep another from agreeing.
    pub fn cast(self, votes: &mut Vec<Vote>) {
        let Opinion { account, is_spam, .. } = self.opinion;
        votes.retain(|vote| vote.opinion.account != account);
        votes.push(self);
        let of_class = || votes.iter().filter(|vote| vote.opinion.is_spam == is_spam);
        if of_class().count() <= if is_spam { SPAM_VOTES_MAX } else { HAM_VOTES_MAX } {
            return;
        }
        let held = |customer: u64| of_class().filter(|vote| vote.opinion.customer == customer).count();
        let evicted = of_class().rev().max_by_key(|vote| held(vote.opinion.customer)).map(|vote| vote.number);
        votes.retain(|vote| Some(vote.number) != evicted);
    }
}

/// An update of the memory. It requires the cluster format of version 0.2.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Change {
    /// A user has reported a message.
    #[n(0)] Reported(#[n(0)] Box<Report>),
    /// A user has withdrawn a report.
    #[n(1)] Withdrawn {
        /// The ID of the account.
        #[n(0)] account: u64,
        /// The value of [`Report::message`].
        #[n(1)] message: Key,
        /// The class of the report. One of the other class stays.
        #[n(2)] was_spam: bool,
    },
    /// All reports of the account with this ID are deleted.
    #[n(2)] Forgotten(#[n(0)] u64),
    /// The text of the report with this number has become bulk mail.
    #[n(3)] Bulk(#[n(0)] u64),
    /// Wanted mail has linked to these domains.
    #[n(4)] Linked(#[n(0)] Vec<Key>),
}

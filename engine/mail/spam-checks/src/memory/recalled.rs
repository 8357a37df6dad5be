//! Weighs the votes that match a message.
//!
//! Invariants:
//! - One reporter never acts for other users.
//! - Only a text or an attachment reaches the default threshold alone. Links and a sender do so together.
//! - Reports on the mail of others never make the mail of a sender with a good reputation spam.

use super::{Key, Vote};
use crate::explain::printable;
use crate::sketch::{Likeness, TextHash};
use crate::state::{Audience, Reputation};
use estafette_model::{Phrase, phrase};
use std::cmp::Reverse;

/// The fewest users whose spam reports count for others, and the number that each ham report cancels.
const REPORTERS_MIN: usize = 2;
/// The score of reported content. It outweighs all negative scores.
const CONTENT_SCORE: f64 = 12.0;
/// The score of a text that may merely share its template with the reported mail.
const TEMPLATE_SCORE: f64 = 3.5;
/// The score of a link or a sender, and what each further reporter adds, up to a limit.
const NAME_SCORE: f64 = 4.0;
const FURTHER_REPORTER_SCORE: f64 = 1.0;
const NAME_SCORE_MAX: f64 = 6.0;
/// A sender may have one complaint per so many ham messages, if all of them concern one campaign.
const HAM_PER_COMPLAINT_OF_MAILING: u32 = 10;
/// The highest score of a sender with a good reputation, whose mailbox may have been hijacked.
const GOOD_SENDER_SCORE_MAX: f64 = 3.5;

/// The part of a message that a mark stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The text, or the image that takes its place.
    Text,
    /// The attachment with this name.
    File(String),
    /// The linked domain or page with this name.
    Link(String),
    /// The authenticated sender with this name.
    Sender(String),
}

/// How likely it is that honest senders share the words of a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wording {
    /// Nothing suggests it.
    #[default]
    Own,
    /// The text names its sender's domain, as the receipt of a shop does, or is a post or an invitation.
    Template,
    /// The message is a bounce, whose text is that of the software.
    Bounce,
}

/// The current votes on one part of a message.
#[derive(Clone, Debug, PartialEq)]
pub struct Found {
    /// The part.
    pub subject: Subject,
    /// The votes that match it, each with the degree of the match. A vote may be repeated.
    pub votes: Vec<(Vote, Likeness)>,
}

/// What the memory of reports holds about a message.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Recalled {
    /// The parts that have votes.
    pub found: Vec<Found>,
    /// The authenticated sender of the message.
    pub sender: Option<Key>,
    /// That sender's name in the history of a user.
    pub author: Option<Key>,
    /// The reputation of that sender.
    pub reputation: Option<Reputation>,
    /// The kind of its text.
    pub wording: Wording,
    /// The recipients of the message.
    pub audience: Audience,
}

/// The reporters who make a part spam.
#[derive(Clone, Copy)]
enum Reporters {
    Users(usize),
    Recipient,
}

/// The votes on a part that have the same meaning for a message, with the latest of each account.
struct Ballot<'a>(Vec<&'a Vote>);

impl<'a> Ballot<'a> {
    fn of(votes: impl Iterator<Item = &'a Vote>) -> Ballot<'a> {
        let mut votes: Vec<&Vote> = votes.collect();
        votes.sort_unstable_by_key(|vote| (vote.opinion.account, Reverse(vote.number)));
        votes.dedup_by_key(|vote| vote.opinion.account);
        Ballot(votes)
    }

    fn count(&self, is_spam: bool, audience: Audience) -> usize {
        let opinions = self.0.iter().map(|vote| vote.opinion).filter(|opinion| opinion.is_spam == is_spam);
        audience.count(opinions.map(|opinion| opinion.is_confined.then_some(opinion.customer)))
    }

    /// Returns who makes the part spam. The vote of `recipient` overrules all others.
    fn reporters(&self, audience: Audience, recipient: Option<u64>) -> Option<Reporters> {
        let spam = self.count(true, audience);
        let is_agreed = spam >= REPORTERS_MIN && spam > REPORTERS_MIN * self.count(false, audience);
        match self.0.iter().find(|vote| Some(vote.opinion.account) == recipient) {
            Some(own) if !own.opinion.is_spam => None,
            _ if is_agreed => Some(Reporters::Users(spam)),
            own => own.map(|_| Reporters::Recipient),
        }
    }

    /// Returns whether all spam reports concern the mail of one authenticated sender.
    fn has_one_sender(&self) -> bool {
        let mut senders = self.0.iter().filter(|vote| vote.opinion.is_spam).map(|vote| vote.opinion.sender);
        senders.next().flatten().is_some_and(|first| senders.all(|sender| sender == Some(first)))
    }
}

impl Found {
    /// Returns the part of a text that the spam reports of two customers share, if they outweigh the ham
    /// reports. Reports on the mail of established senders do not count.
    pub fn agreed_by_customers(&self, text: &TextHash) -> Option<TextHash> {
        let votes = self.votes.iter().map(|(vote, _)| vote);
        let ballot = Ballot::of(votes.filter(|vote| !vote.opinion.is_sender_established));
        ballot.reporters(Audience::Everybody, None)?;
        let spam = || ballot.0.iter().filter(|vote| vote.opinion.is_spam);
        let likeness = |vote: &&&Vote| vote.text.map(|other| text.likeness(&other));
        let nearest = spam().max_by_key(likeness)?;
        let second =
            spam().filter(|vote| vote.opinion.customer != nearest.opinion.customer).max_by_key(likeness)?;
        Some(nearest.text?.shared_with(&second.text?)).filter(TextHash::is_usable)
    }
}

/// Returns whether the reports on a sender leave its other mail alone. One unpopular promotion must not
/// cost a company its sign-in codes.
fn is_tolerated(reputation: Reputation) -> bool {
    let Reputation { ham, complaints, reported_campaigns, .. } = reputation;
    let is_one_mailing =
        reported_campaigns <= 1 && complaints.saturating_mul(HAM_PER_COMPLAINT_OF_MAILING) <= ham;
    reputation.has_few_complaints() || is_one_mailing
}

impl Recalled {
    fn is_good(&self) -> bool {
        self.reputation.is_some_and(Reputation::is_good)
    }

    fn is_about_sender(&self, vote: &Vote) -> bool {
        self.sender.is_some() && vote.opinion.sender == self.sender
    }

    /// Returns whether a vote on a part says something about this message.
    fn is_relevant(&self, subject: &Subject, vote: &Vote) -> bool {
        let is_text = *subject == Subject::Text;
        if !self.is_about_sender(vote) {
            // Phishing copies the text of genuine mail.
            return !vote.opinion.is_sender_established && !(is_text && self.is_good());
        }
        // Every large sender gets some reports. Their rate decides, as it does for its campaigns.
        if is_text { !self.is_good() } else { !self.reputation.is_some_and(is_tolerated) }
    }

    /// Returns the score and the description of one part.
    fn weigh(&self, found: &Found, audience: Audience, recipient: Option<u64>) -> Option<(f64, Phrase)> {
        let ballot = |least: Likeness| {
            let votes = found.votes.iter().filter(|(_, likeness)| *likeness >= least).map(|(vote, _)| vote);
            Ballot::of(votes.filter(|vote| self.is_relevant(&found.subject, vote)))
        };
        let all = ballot(Likeness::Similar);
        // The recipient's history of senders decides on the further mail of a sender, and can be undone.
        let own = all.0.iter().find(|vote| Some(vote.opinion.account) == recipient && vote.opinion.is_spam);
        let is_in_history = own.is_some_and(|own| match found.subject {
            Subject::Text => self.author.is_some() && own.opinion.author == self.author,
            _ => self.is_about_sender(own),
        });
        let recipient = recipient.filter(|_| !is_in_history);
        let near = ballot(Likeness::NearIdentical).reporters(audience, recipient);
        let reporters = near.or_else(|| all.reporters(audience, recipient))?;
        let may_be_template = match (&found.subject, self.wording) {
            (Subject::Text, Wording::Bounce) => true,
            (Subject::Text, Wording::Template) => near.is_none(),
            _ => near.is_none() && all.has_one_sender(),
        };
        let content_score = if may_be_template { TEMPLATE_SCORE } else { CONTENT_SCORE };
        let name_score = match reporters {
            Reporters::Users(count) => {
                let further = u8::try_from(count.saturating_sub(REPORTERS_MIN)).unwrap_or(u8::MAX);
                (NAME_SCORE + FURTHER_REPORTER_SCORE * f64::from(further)).min(NAME_SCORE_MAX)
            }
            Reporters::Recipient => NAME_SCORE,
        };
        let (score, part) = match &found.subject {
            Subject::Text if near.is_some() => (content_score, phrase!("reported-text")),
            Subject::Text => (content_score, phrase!("reported-similar")),
            Subject::File(name) => (content_score, phrase!("reported-file", name = printable(name))),
            Subject::Link(name) => (name_score, phrase!("reported-link", name = printable(name))),
            Subject::Sender(name) => (name_score, phrase!("reported-sender", name = printable(name))),
        };
        let description = match reporters {
            Reporters::Users(count) => phrase!("reported-by", count = count.to_string(), part = part),
            Reporters::Recipient => phrase!("reported-by-recipient", part = part),
        };
        Some((score, description))
    }

    /// Returns the score and the description of the message for `audience`. `recipient` is the ID of an
    /// account whose own reports count alone.
    ///
    /// The strongest content, the strongest link and the sender are added.
    pub fn score(&self, audience: Audience, recipient: Option<u64>) -> Option<(f64, Phrase)> {
        let kinds: [fn(&Subject) -> bool; 3] = [
            |subject| matches!(subject, Subject::Text | Subject::File(_)),
            |subject| matches!(subject, Subject::Link(_)),
            |subject| matches!(subject, Subject::Sender(_)),
        ];
        let strongest = |is_of_kind: fn(&Subject) -> bool| {
            // Of equal scores the last one wins, and the text comes first.
            let parts = self.found.iter().rev().filter(|found| is_of_kind(&found.subject));
            let weighed = parts.filter_map(|found| self.weigh(found, audience, recipient));
            weighed.max_by(|(one, _), (other, _)| one.total_cmp(other))
        };
        let mut parts: Vec<(f64, Phrase)> = kinds.into_iter().filter_map(strongest).collect();
        if parts.is_empty() {
            return None;
        }
        parts.sort_by(|(one, _), (other, _)| other.total_cmp(one));
        let most = if self.is_good() { GOOD_SENDER_SCORE_MAX } else { CONTENT_SCORE };
        let score = parts.iter().map(|(score, _)| score).sum::<f64>().min(most);
        Some((score, Phrase::clauses(parts.into_iter().map(|(_, description)| description).collect())))
    }
}

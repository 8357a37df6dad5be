//! The senders of a campaign's text. One text from several unrelated senders without a history is spam
//! (decision 167).
//!
//! Invariants:
//! - The table is bounded, and ordered by the log alone.
//! - The verdict names one [`Variant`], and concerns only the copies of strangers that have it. Nobody can
//!   turn it against an established sender, or against a text that names its sender's domain.

use super::DomainHash;
use crate::attribution::Variant;
use estafette_record::{Decode, Encode};

/// The number of strangers from which on a text is spam.
const STRANGERS_MIN: usize = 4;
/// The most strangers that are tracked per campaign.
const STRANGERS_MAX: usize = 32;
/// The share of all copies that they must have sent, in percent. A popular template has other senders too.
const SHARE_MIN_PERCENT: u64 = 66;
/// The number of recipients from which on a sender's copies are a mailing.
const MAILING_MIN: u32 = 5;
/// The number of spam reports that shows a text not to be transactional.
const REPORTS_MIN: usize = 2;

/// The sender of a copy, in relation to its text.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum CopySender {
    /// An established domain that the text names or leads to.
    #[n(0)] Owner,
    /// A sender without a history, whose domain the text does not name.
    #[n(1)] Stranger(#[n(0)] Stranger),
    /// Any other sender.
    #[n(2)] Other,
}

/// A sender without a history, and the form in which it has sent the text.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Stranger {
    /// The hash of the registrable From domain, or of the address if `is_shared`.
    #[n(0)] pub name: DomainHash,
    /// Whether anyone can get an address in the domain.
    #[n(1)] pub is_shared: bool,
    /// The form of the text.
    #[n(2)] pub variant: Variant,
    /// The hash of the text with its links, if it may be transactional.
    #[n(3)] pub body: u32,
}

#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
struct Tally {
    /// The sender, with the body of its latest copy.
    #[n(0)] stranger: Stranger,
    #[n(1)] recipients: u32,
    /// The number of recipients in a row who got the same body. It stays once it shows a mailing.
    #[n(2)] identical: u32,
}

impl Tally {
    /// People sign petitions and sites reset passwords for one recipient at a time.
    fn has_reach(&self) -> bool {
        let Stranger { is_shared, variant, .. } = self.stranger;
        self.recipients >= if is_shared || variant.may_be_transactional { MAILING_MIN } else { 1 }
    }

    /// Transactional mail has a code or a link of its own for each recipient.
    fn counts(&self, reports: usize) -> bool {
        let is_mailing = self.identical >= MAILING_MIN || reports >= REPORTS_MIN;
        self.has_reach() && (is_mailing || !self.stranger.variant.may_be_transactional)
    }

    fn add(&mut self, body: u32, recipients: u32) {
        if std::mem::replace(&mut self.stranger.body, body) != body && self.identical < MAILING_MIN {
            self.identical = 0;
        }
        self.identical = self.identical.saturating_add(recipients);
        self.recipients = self.recipients.saturating_add(recipients);
    }
}

#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(super) struct Senders {
    /// The number of copies of all senders, counted per recipient.
    #[n(0)] copies: u32,
    /// Whether the text is that of an established sender, so that others only pass it on.
    #[n(1)] has_owner: bool,
    #[n(2)] strangers: Vec<Tally>,
}

impl Senders {
    /// Counts a message to so many `recipients`, of whom `new` have had no copy before.
    pub(super) fn add(&mut self, sender: CopySender, recipients: usize, new: usize) {
        // All signers of a petition write to the same people.
        let is_person = matches!(sender, CopySender::Stranger(Stranger { is_shared: true, .. }));
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        match sender {
            // Somebody who later quotes the spam does not become its owner.
            CopySender::Owner => self.has_owner |= self.spam_variant(0).is_none(),
            CopySender::Stranger(stranger) => {
                self.add_stranger(stranger, count(if is_person { new } else { recipients }));
            }
            CopySender::Other => {}
        }
        self.copies = self.copies.saturating_add(count(recipients));
    }

    fn add_stranger(&mut self, stranger: Stranger, recipients: u32) {
        let is_alike = |known: &&mut Tally| known.stranger.variant == stranger.variant;
        let mut alike = self.strangers.iter_mut().filter(is_alike);
        if let Some(known) = alike.find(|known| known.stranger.name == stranger.name) {
            known.add(stranger.body, recipients);
        } else if self.strangers.len() < STRANGERS_MAX {
            self.strangers.reserve_exact(1);
            self.strangers.push(Tally { stranger, recipients, identical: recipients });
        } else {
            // Only the sum of a variant matters by now.
            let alike = self.strangers.iter_mut().filter(is_alike).filter(|known| known.has_reach());
            if let Some(known) = alike.max_by_key(|known| known.identical) {
                known.recipients = known.recipients.saturating_add(recipients);
            }
        }
    }

    /// Returns the variant of the text that several strangers have sent, if it makes up most copies.
    /// `reports` is the number of users who have reported the campaign as spam.
    pub(super) fn spam_variant(&self, reports: usize) -> Option<Variant> {
        if self.has_owner || self.strangers.len() < STRANGERS_MIN {
            return None;
        }
        let counted = || self.strangers.iter().filter(|tally| tally.counts(reports));
        counted().map(|tally| tally.stranger.variant).find(|variant| {
            let alike = counted().filter(|tally| tally.stranger.variant == *variant);
            let copies: u64 = alike.clone().map(|tally| u64::from(tally.recipients)).sum();
            alike.count() >= STRANGERS_MIN && copies * 100 >= u64::from(self.copies) * SHARE_MIN_PERCENT
        })
    }

    /// Returns the number of entries, as a measure of the encoded size.
    pub(super) fn entries(&self) -> usize {
        self.strangers.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OFFER: Variant = Variant { details: 0, may_be_transactional: false };
    const RESET: Variant = Variant { details: 0, may_be_transactional: true };

    fn stranger(number: u32, variant: Variant) -> Stranger {
        Stranger { name: DomainHash::of(&number.to_string()), is_shared: false, variant, body: 0 }
    }

    /// Adds so many copies of each sender. `make` gets the numbers of the sender and of its copy.
    fn send(all: &mut Senders, senders: u32, copies: u32, make: impl Fn(u32, u32) -> Stranger) {
        for sender in 0..senders {
            (0..copies).for_each(|copy| all.add(CopySender::Stranger(make(sender, copy)), 1, 1));
        }
    }

    fn sent(senders: u32, copies: u32, make: impl Fn(u32, u32) -> Stranger) -> Senders {
        let mut all = Senders::default();
        send(&mut all, senders, copies, make);
        all
    }

    #[test]
    fn four_strangers_with_one_variant_suffice() {
        for (senders, copies, expected) in [(3, 50, None), (4, 10, Some(OFFER)), (500, 1, Some(OFFER))] {
            let all = sent(senders, copies, |sender, _| stranger(sender, OFFER));
            assert_eq!(all.spam_variant(0), expected);
            assert!(all.entries() <= STRANGERS_MAX);
        }
        let shops = sent(50, 10, |sender, _| stranger(sender, Variant { details: sender, ..OFFER }));
        assert_eq!(shops.spam_variant(0), None);
    }

    #[test]
    fn a_text_that_may_be_transactional_needs_identical_copies_or_two_reports() {
        assert_eq!(sent(4, 5, |sender, _| stranger(sender, RESET)).spam_variant(0), Some(RESET));
        assert_eq!(sent(30, 4, |sender, _| stranger(sender, RESET)).spam_variant(2), None);
        let resets = sent(15, 10, |sender, body| Stranger { body, ..stranger(sender, RESET) });
        assert_eq!([0, 1, 2].map(|reports| resets.spam_variant(reports)), [None, None, Some(RESET)]);
    }

    #[test]
    fn an_address_at_a_shared_domain_counts_by_its_new_recipients() {
        let person = |sender, _| Stranger { is_shared: true, ..stranger(sender, OFFER) };
        assert_eq!(sent(4, 5, person).spam_variant(0), Some(OFFER));
        assert_eq!(sent(100, 4, person).spam_variant(0), None);
        let mut petition = Senders::default();
        for sender in 0..100 {
            petition.add(CopySender::Stranger(person(sender, 0)), 40, if sender == 0 { 40 } else { 0 });
        }
        assert_eq!(petition.spam_variant(0), None);
    }

    #[test]
    fn an_owner_or_many_other_senders_rule_the_evidence_out() {
        for (first, recipients, expected) in [
            (CopySender::Owner, 1, None),
            (CopySender::Other, 30, None),
            (CopySender::Other, 20, Some(OFFER)),
        ] {
            let mut all = Senders::default();
            all.add(first, recipients, recipients);
            send(&mut all, 5, 10, |sender, _| stranger(sender, OFFER));
            all.add(CopySender::Owner, 1, 1);
            assert_eq!(all.spam_variant(0), expected);
        }
    }
}

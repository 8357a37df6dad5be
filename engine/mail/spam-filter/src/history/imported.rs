//! Seeds the history of senders from imported mail, so that a migrated site starts with one.
//!
//! The signatures of old mail cannot be verified any more. That does no harm here: a history counts only
//! when new mail authenticates as the sender, and imported mail never counts against one.

use crate::SpamFilter;
use crate::implicit_ham::is_flagged;
use crate::imported::is_delivered_here;
use crate::scan::author_of;
use estafette_mailbox::{AccountRef, MessageRow, SenderChange, SenderEvent, known_senders};
use estafette_mailstore::Error;
use estafette_spam_checks::Message;
use estafette_spam_checks::identity::{Identity, address_name, domain_of};
use estafette_spam_checks::state::{Basis, DomainUpdate, Event};
use estafette_storage::now_ms;
use std::collections::{BTreeMap, BTreeSet};

/// The beginning of a message that is read for its header, in bytes.
const HEADER_MAX_BYTES: u64 = 32 * 1024;
/// The most recipients of one sent message, and of all, that become correspondents.
const RECIPIENTS_MAX: usize = 10;
const CORRESPONDENTS_MAX: usize = 1000;
/// The fewest and the most messages of one account that count for a domain in the site's history.
const SITE_HAM_MIN: u8 = 2;
const SITE_HAM_MAX: u8 = 20;

/// The kept mail of one sender.
#[derive(Clone, Copy)]
struct Kept {
    messages: u8,
    first_ms: u64,
}

fn count(all: &mut BTreeMap<String, Kept>, name: String, time_ms: u64) {
    let kept = all.entry(name).or_insert(Kept { messages: 0, first_ms: time_ms });
    kept.messages = kept.messages.saturating_add(1);
    kept.first_ms = kept.first_ms.min(time_ms);
}

impl SpamFilter {
    /// Seeds the histories from the `kept` and the `sent` messages of an account. Blocks.
    pub(crate) fn seed_histories(
        &self,
        at: AccountRef,
        kept: &[MessageRow],
        sent: &[MessageRow],
    ) -> Result<(), Error> {
        if !self.keeps_histories() {
            return Ok(());
        }
        // A migration synchronizes an account many times, and its mail must count once.
        let known = known_senders(self.mail.store(), at)?.into_iter().filter(|sender| sender.kept > 0);
        let known: BTreeSet<String> = known.map(|sender| sender.name).collect();
        let mut senders = BTreeMap::new();
        let mut domains = BTreeMap::new();
        self.visit_headers(kept, |message, time_ms| {
            let Some(identity) = self.claimed_identity(message).filter(|_| !is_flagged(message)) else {
                return;
            };
            if !identity.is_shared && !known.contains(&identity.author) {
                count(&mut domains, identity.domain, time_ms);
            }
            count(&mut senders, identity.author, time_ms);
        })?;
        let mut correspondents = BTreeSet::new();
        self.visit_headers(sent, |message, _| {
            let fields = message.fields("to").chain(message.fields("cc"));
            let addresses = fields.flat_map(|field| estafette_message::authors_of(field.as_bytes()));
            correspondents.extend(addresses.take(RECIPIENTS_MAX).map(|address| address_name(&address)));
        })?;
        for name in correspondents.into_iter().take(CORRESPONDENTS_MAX) {
            self.changes.push(at.account, SenderChange::Event(name, SenderEvent::Written));
        }
        for (name, Kept { messages, first_ms }) in senders {
            self.changes.push(
                at.account,
                SenderChange::Event(name, SenderEvent::Imported { kept: messages, first_ms }),
            );
        }
        // One customer of several could invent old mail, and so skip the probation of its own domain.
        let is_vouched = self.directory.read().has_one_customer();
        for (domain, kept) in domains.into_iter().filter(|(_, kept)| kept.messages >= SITE_HAM_MIN) {
            let ham = kept.messages.min(SITE_HAM_MAX).into();
            let basis = is_vouched.then_some(Basis::Imported(kept.first_ms));
            self.publish(Event::Domain(DomainUpdate { domain, ham, complained: None, basis }));
        }
        Ok(())
    }

    /// Passes the header and the date of each message that this server has not delivered itself to `visit`.
    fn visit_headers(
        &self,
        rows: &[MessageRow],
        mut visit: impl FnMut(&Message<'_>, u64),
    ) -> Result<(), Error> {
        let store = self.mail.store();
        for row in rows.iter().filter(|row| store.can_read(&row.blob)) {
            let bytes =
                store.blob_with_len(row.blob, row.size).read(0..row.size.min(HEADER_MAX_BYTES))?.concat();
            let message = Message::read(&bytes, false);
            if !is_delivered_here(&message) {
                visit(&message, u64::try_from(row.internal_date_ms).unwrap_or(0).min(now_ms()));
            }
        }
        Ok(())
    }

    /// Returns the identity that a message would have if its signatures were valid.
    fn claimed_identity(&self, message: &Message<'_>) -> Option<Identity> {
        let author = address_name(&author_of(message));
        let identity = |domain: &str| Identity::new(&author, domain, |domain| self.is_shared_domain(domain));
        let signer = |signature: &str| {
            let tags = signature.split(';').filter_map(|tag| tag.split_once('='));
            tags.filter(|(name, _)| name.trim() == "d").map(|(_, domain)| identity(domain.trim())).next()
        };
        let signers = message.fields("dkim-signature").filter_map(|signature| signer(&signature));
        let mut candidates = signers.chain([identity(domain_of(&author))]);
        candidates.find(|one| one.is_author && estafette_spam_checks::network::is_domain(&one.domain))
    }
}

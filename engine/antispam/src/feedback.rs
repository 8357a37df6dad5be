//! What people mark teaches the filter: moves into Junk and out of it, the keywords `$Junk` and `$NotJunk`, releases.

use super::scan::author_of;
use crate::Antispam;
use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_filter::bayes::Excerpt;
use estafette_filter::memory::{DomainNote, Mark, Note, Scope};
use estafette_filter::network::is_domain;
use estafette_filter::sketch::{Checksum, Checksums, counted_files};
use estafette_filter::{Attachment, Message, READ_MAX_BYTES};
use estafette_mailbox::{FlagChange, Keyword, MailboxRef, SpecialUse, read};
use estafette_mailstore::{Error, FeedbackObserver};
use estafette_storage::BodyHash;
use estafette_types::{AccountId, UidSet};
use std::sync::Arc;

/// Our field with the domain that was proved to have sent a message: complaints go to who had the credit for it.
pub const PROVED_FIELD: &str = "X-Client-Domain";

/// Messages of one move that are learned: more at once are no judgement of each.
const MARKED_MAX: usize = 50;
/// Smaller attachments, as they are encoded, say nothing of who sends them.
const TELLING_FILE_MIN_BYTES: usize = 256;

/// What somebody says of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Report {
    /// They are spam.
    Spam,
    /// They are not.
    Ham,
    /// What was said of them does not hold any more.
    TakenBack {
        /// It was that they are spam.
        was_spam: bool,
    },
}

impl Report {
    /// What a move says: into Junk is spam, out of it is not, unless to be thrown away.
    pub fn by_move(from: Option<SpecialUse>, to: Option<SpecialUse>) -> Option<Report> {
        match (from, to) {
            (Some(SpecialUse::Junk), Some(SpecialUse::Junk | SpecialUse::Trash)) => None,
            (_, Some(SpecialUse::Junk)) => Some(Report::Spam),
            (Some(SpecialUse::Junk), _) => Some(Report::Ham),
            _ => None,
        }
    }

    /// What a change of keywords says (RFC 9051 §2.3.2). `Junk` and `NonJunk` do not count: programs set
    /// them by their own judgement.
    pub fn by_keywords(change: FlagChange, keywords: &[Keyword]) -> Option<Report> {
        let has = |known: &str| keywords.iter().any(|keyword| keyword.as_str().eq_ignore_ascii_case(known));
        match (change, has("$Junk"), has("$NotJunk")) {
            (_, true, true) | (_, false, false) => None,
            (FlagChange::Remove, was_spam, _) => Some(Report::TakenBack { was_spam }),
            (_, true, false) => Some(Report::Spam),
            (_, false, true) => Some(Report::Ham),
        }
    }
}

impl FeedbackObserver for Antispam {
    /// Messages were moved; learns from that, aside and without a promise.
    fn moved(self: Arc<Self>, from: MailboxRef, to: MailboxRef, there: &UidSet) {
        if !self.config.enabled {
            return;
        }
        let (antispam, there) = (self, there.clone());
        tokio::task::spawn_blocking(move || {
            let Some(marked) = Report::by_move(antispam.use_of(from), antispam.use_of(to)) else { return };
            if let Err(error) = antispam.mark(to, &there, marked) {
                tracing::warn!(%error, "a message that was moved could not be learned");
            }
        });
    }

    /// Keywords of messages were changed; likewise.
    fn keywords_changed(
        self: Arc<Self>,
        at: MailboxRef,
        uids: &UidSet,
        change: FlagChange,
        keywords: &[Keyword],
    ) {
        let Some(marked) = Report::by_keywords(change, keywords).filter(|_| self.config.enabled) else {
            return;
        };
        let (antispam, uids) = (self, uids.clone());
        tokio::task::spawn_blocking(move || {
            if let Err(error) = antispam.mark(at, &uids, marked) {
                tracing::warn!(%error, "a message that was marked could not be learned");
            }
        });
    }
}

impl Antispam {
    /// What a mailbox is for.
    fn use_of(&self, at: MailboxRef) -> Option<SpecialUse> {
        let names = read::names(self.mail.store(), at.owner()).ok()?;
        names
            .into_iter()
            .find(|(_, row)| row.mailbox == Some(at.mailbox))
            .and_then(|(_, row)| row.special_use)
    }

    /// Learns messages of a mailbox. Says how many.
    pub fn mark(&self, at: MailboxRef, uids: &UidSet, marked: Report) -> Result<usize, Error> {
        let uids: Vec<_> = uids.iter().take(MARKED_MAX).collect();
        let messages = read::messages_of(self.mail.store(), at, &uids)?;
        for message in &messages {
            self.mark_body(at.owner().account, message.row.body, message.row.size, marked)?;
        }
        Ok(messages.len())
    }

    fn mark_body(&self, account: AccountId, body: BodyHash, size: u64, marked: Report) -> Result<(), Error> {
        let pieces = self.mail.store().body_of(body, size).read(0..size.min(READ_MAX_BYTES as u64))?;
        let bytes = self.without_marks(pieces);
        let message = Message::read(&bytes, size <= READ_MAX_BYTES as u64);
        let (by, name) = (Scope::Account(account.0), Checksum::of(message.body()));
        let (is_spam, is_learned) = match marked {
            Report::Spam => (true, true),
            Report::Ham => (false, true),
            Report::TakenBack { was_spam } => (was_spam, false),
        };
        // Programs set a keyword and move the message too.
        if is_learned && self.memory.read().lessons().is_marked(by, name, is_spam) {
            return Ok(());
        }
        let checksums = Checksums::of(&message);
        let limits = self.limits();
        let counted =
            counted_files(&message, &checksums).map(|(_, checksums)| checksums).chain([checksums.clone()]);
        let counted: Vec<_> = counted.collect();
        let campaigns: Vec<u64> = {
            let memory = self.memory.read();
            let found =
                counted.iter().filter_map(|checksums| memory.campaigns().find(checksums, &[], 0, &limits));
            found.map(|(campaign, _)| campaign).collect()
        };
        // Pictures are the logos of many, and small files are alike by chance.
        let is_telling =
            |file: &&Attachment<'_>| !file.is_image() && file.encoded_bytes() >= TELLING_FILE_MIN_BYTES;
        let files = message.files().iter().filter(is_telling).map(Checksum::of_attachment);
        let marked_whole = checksums.of_author(&author_of(&message));
        // From a header without an end, forged fields were not taken off.
        let is_endless = message.header().len() >= READ_MAX_BYTES;
        match (message.field(PROVED_FIELD).filter(|domain| is_domain(domain) && !is_endless), marked) {
            (Some(domain), Report::Spam) => {
                self.note(Note::Domain(DomainNote { domain, good: 0, complained: Some(account.0) }))
            }
            (Some(domain), Report::Ham | Report::TakenBack { was_spam: true }) => {
                self.note(Note::Pardoned(account.0, domain))
            }
            _ => {}
        }
        let mark = Mark {
            by,
            message: name,
            is_spam,
            excerpt: is_learned.then(|| Excerpt::of(&message)),
            files: files.chain([marked_whole]).collect(),
            campaigns,
        };
        self.note(Note::Marked(Box::new(mark)));
        Ok(())
    }

    /// A message as its sender wrote it: spam that is delivered all the same has marks of this server.
    fn without_marks(&self, pieces: Vec<Bytes>) -> Vec<u8> {
        let mut text = Text::split(pieces);
        if text.field("X-Spam-Flag").is_some() {
            let name = text.field("X-Trace").unwrap_or_default();
            text.take_off_marks(&self.config.tag, &name);
        }
        text.into_pieces().concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keywords_that_people_set_say_what_it_is() {
        let by = |change, words: &[&str]| {
            let keywords: Vec<_> = words.iter().filter_map(|word| Keyword::parse(word).ok()).collect();
            Report::by_keywords(change, &keywords)
        };
        assert_eq!(by(FlagChange::Add, &["x", "$junk"]), Some(Report::Spam));
        assert_eq!(by(FlagChange::Replace, &["$NotJunk"]), Some(Report::Ham));
        assert_eq!(by(FlagChange::Remove, &["$Junk"]), Some(Report::TakenBack { was_spam: true }));
        assert_eq!(
            (by(FlagChange::Add, &["Junk"]), by(FlagChange::Add, &["$Junk", "$NotJunk"])),
            (None, None)
        );
    }

    #[test]
    fn moves_say_what_people_think() {
        let (junk, trash) = (Some(SpecialUse::Junk), Some(SpecialUse::Trash));
        assert_eq!(Report::by_move(None, junk), Some(Report::Spam));
        assert_eq!(Report::by_move(junk, None), Some(Report::Ham));
        assert_eq!((Report::by_move(junk, trash), Report::by_move(None, trash)), (None, None));
    }
}

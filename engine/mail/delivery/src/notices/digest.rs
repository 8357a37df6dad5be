//! Writes the daily digest of an account's quarantine.
//!
//! Invariants:
//! - A digest is stored in the inbox without routing, so no filter, rule, forward or auto-reply sees it.
//! - Its ID is derived from the account and the day, so a repetition delivers nothing twice.
//! - It is plain text, and no mail client finds a link or an address in the text of a stranger.

use crate::generated::{Texts, language, translate};
use crate::notices::{Error, Notice, Notifier};
use estafette_model::QuarantineReason;
use estafette_types::AccountId;

/// The most messages that a digest lists.
pub(super) const DIGEST_ENTRIES_MAX: usize = 50;
/// The longest sender or subject in a digest, in characters.
const TEXT_MAX_CHARS: usize = 100;

/// A quarantined message in a digest. Its texts are hostile.
#[derive(Clone, Debug)]
pub(super) struct DigestEntry {
    /// The address of the sender; empty if it has none.
    pub(super) sender: String,
    /// The decoded subject.
    pub(super) subject: String,
    /// Why the message is in the quarantine.
    pub(super) reason: QuarantineReason,
}

impl Notifier {
    /// Stores the digest of a day, unless the account has it already, or is full or suspended. `day` is
    /// any number that identifies the day. Entries beyond [`DIGEST_ENTRIES_MAX`] are only mentioned.
    ///
    /// # Errors
    /// [`Error::Deferred`] if the account's shard is unavailable.
    pub(super) async fn store_digest(
        &self,
        id: AccountId,
        day: u64,
        entries: &[DigestEntry],
    ) -> Result<(), Error> {
        let (account, to, language) = {
            let directory = self.mail.directory().read();
            let Some(account) = directory.account(id).cloned() else { return Ok(()) };
            let Some(to) = directory.primary_address(&account) else { return Ok(()) };
            let language = language(&directory, Some(id), account.domain);
            (account, to, language)
        };
        let messages = describe(entries, &language);
        if !self.acceptor.full_mailboxes(&[id], messages.len() as u64).await.is_empty() {
            return Ok(());
        }
        let url = self.url(account.domain, &format!("/accounts/{}/quarantine", account.username));
        let values = vec![("address", to.to_string()), ("messages", messages), ("url", url)];
        let notice = Notice { to, about: Some(id), domain: account.domain, template: "digest", values };
        let seed = format!("quarantine digest {id} {day}");
        self.store_in_inbox(id, &notice, &language, &seed).await.map_err(|_| Error::Deferred)
    }
}

fn describe(entries: &[DigestEntry], language: &Texts) -> String {
    let one = |entry: &DigestEntry| {
        let sender = inert(&entry.sender);
        let subject = inert(&entry.subject);
        let values =
            [("sender", sender.as_str()), ("subject", subject.as_str()), ("reason", entry.reason.as_str())];
        translate(language, "digest-entry", &values)
    };
    let more = (entries.len() > DIGEST_ENTRIES_MAX).then(|| translate(language, "digest-more", &[]));
    entries.iter().take(DIGEST_ENTRIES_MAX).map(one).chain(more).collect::<Vec<_>>().join("\n\n")
}

/// Makes one short line of a text, and puts brackets around the characters that join a link or an address.
fn inert(text: &str) -> String {
    let is_hidden = |c: char| {
        c.is_control()
            || matches!(c, '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}')
            || matches!(c, '\u{2060}'..='\u{206f}' | '\u{feff}')
    };
    let visible: String = text.chars().filter(|c| c.is_whitespace() || !is_hidden(*c)).collect();
    let words = visible.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut shown = String::new();
    let mut rest = words.chars().take(TEXT_MAX_CHARS).peekable();
    while let Some(c) = rest.next() {
        // IDNA maps the other full stops to the first (RFC 3490 §3.1).
        let joins = matches!(c, '.' | '\u{3002}' | '\u{ff0e}' | '\u{ff61}' | ':' | '@' | '\\');
        if joins && rest.peek().is_some_and(|next| *next != ' ') {
            shown.extend(['[', c, ']']);
        } else {
            shown.push(c);
        }
    }
    shown.extend(words.chars().nth(TEXT_MAX_CHARS).map(|_| '…'));
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_stranger_is_one_line_without_links() {
        assert_eq!(inert("Re: see https://a.test/x. Now!"), "Re: see https[:]//a[.]test/x. Now!");
        assert_eq!(
            inert("a@b\u{3002}test\r\n\u{2028}\u{202e}c.\u{200b}test"),
            "a[@]b[\u{3002}]test c[.]test"
        );
        assert_eq!(inert(&"é".repeat(500)).chars().count(), TEXT_MAX_CHARS + 1);
    }

    #[test]
    fn a_long_list_is_cut_and_says_so() {
        let entry =
            DigestEntry { sender: String::new(), subject: "Offer".into(), reason: QuarantineReason::Virus };
        let text = describe(
            &vec![entry; DIGEST_ENTRIES_MAX + 1],
            &Texts::load(estafette_directory::Language::EN, |_| None),
        );
        assert_eq!((text.matches("Offer").count(), text.matches("virus").count()), (50, 50));
        assert!(text.ends_with("Further messages are not listed here."), "{text}");
    }
}

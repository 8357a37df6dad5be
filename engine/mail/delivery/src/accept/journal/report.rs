//! Writes a report in the format of Exchange (MS-XJRNL): a text with the envelope, and the message as an
//! attachment.
//!
//! Invariants:
//! - The attached message is unaltered.
//! - No value of the sender can add a line to the text.

use super::REPORT_FIELD;
use super::parties::{Line, Report};
use crate::compose::header_address;
use crate::generated::{Composer, Part};
use crate::{Acceptor, edits, loops, quarantined, summary};
use bytes::Bytes;
use estafette_directory::View;
use estafette_mailstore::{Error, spooling};
use estafette_queue::EntryId;
use estafette_raft::NewBlob;
use estafette_types::{Address, BodyType, ForwardPath, ReversePath};
use std::collections::HashSet;

/// The most addresses that are read from one field.
const ADDRESSES_MAX: usize = 10_000;

/// Returns the addresses in the first field called `name`, in the form of [`key`].
fn addresses(header: &[u8], name: &str) -> HashSet<String> {
    let value = estafette_mime::field_values(header, name).next().unwrap_or_default();
    let texts = estafette_mime::addresses(value, ADDRESSES_MAX);
    texts.iter().filter_map(|text| Address::parse(text).ok()).map(|address| key(&address)).collect()
}

/// The form in which addresses are compared.
fn key(address: &Address) -> String {
    header_address(address).to_lowercase()
}

impl Report {
    /// Returns the text with the envelope of the message that has this `header`.
    pub(super) fn text(&self, sender: &ReversePath, header: &[u8]) -> String {
        let (subject, message_id) = summary(header);
        let sender = match sender {
            ReversePath::Address(address) => header_address(address),
            ReversePath::Null => {
                addresses(header, "From").into_iter().min().unwrap_or_else(|| "<>".to_owned())
            }
        };
        let mut lines = vec![
            format!("Sender: {}", self.deputy.as_ref().map_or_else(|| sender.clone(), header_address)),
            format!("Subject: {}", quarantined::line(&subject)),
            format!("Message-ID: {}", quarantined::line(&message_id)),
        ];
        if self.deputy.is_some() {
            lines.push(format!("On-Behalf-Of: {sender}"));
        }
        let to = addresses(header, "To");
        let cc = addresses(header, "Cc");
        lines.extend(self.lines.iter().map(|line| self.recipient(line, &to, &cc)));
        // Some readers also end a line at these separators.
        lines.join("\n").replace(['\u{2028}', '\u{2029}'], " ")
    }

    /// Formats a recipient. In the mail of a stranger, an address that the header lacks may come from a
    /// list as well as from Bcc, so its role is left open.
    fn recipient(&self, line: &Line, to: &HashSet<String>, cc: &HashSet<String>) -> String {
        let role = match line.written.as_ref().filter(|_| !line.is_added).map(key) {
            Some(written) if to.contains(&written) => "To",
            Some(written) if cc.contains(&written) => "Cc",
            Some(_) if self.is_sent => "Bcc",
            _ => "Recipient",
        };
        let address = header_address(&line.address);
        let step = if line.is_forwarded { "Forwarded" } else { "Expanded" };
        match line.written.as_ref().filter(|written| key(written) != key(&line.address)) {
            Some(written) => format!("{role}: {address}, {step}: {}", header_address(written)),
            None => format!("{role}: {address}"),
        }
    }

    /// Returns the bytes of the report before and after the message.
    pub(super) fn frame(
        &self,
        directory: &View,
        id: EntryId,
        text: &str,
        (header, message): (&[u8], &NewBlob),
        body_type: BodyType,
    ) -> (Bytes, Bytes) {
        let domain = self.name.to_ascii();
        let encoding = if body_type == BodyType::BinaryMime { "binary" } else { "8bit" };
        let (start, tail) = Part::around_message(Part::unencoded_text(text), &message.hash().0, encoding);
        // A stranger chooses the subject, so the provider's own address must not vouch for it.
        let composer =
            Composer::new(&format!("{id}@{domain}"), estafette_storage::now_ms(), &summary(header).0)
                .address("From", "", &format!("postmaster@{domain}"))
                .address("To", "", &header_address(&self.archive.address))
                .auto_generated()
                .field(REPORT_FIELD, "")
                .field(loops::JOURNAL_HEADER, &loops::journal_token(directory, &self.name));
        let (_, head) = composer.with_envelope(ForwardPath::Address(self.archive.address.clone()), start);
        (head.concat().into(), tail)
    }
}

impl Acceptor {
    /// Makes the blob of a report. A message that is not in memory is copied piece by piece.
    pub(super) async fn enclose(
        &self,
        head: Bytes,
        message: &NewBlob,
        tail: Bytes,
    ) -> Result<NewBlob, Error> {
        let is_in_memory = message.memory_bytes() as u64 >= message.len();
        let Some(mail) = self.mail_store().filter(|_| !is_in_memory) else {
            return Ok(NewBlob::of([vec![head], message.read(0..message.len())?, vec![tail]].concat()));
        };
        let store = mail.store().clone();
        let message = message.clone();
        spooling(mail.store(), move || {
            let mut spool = edits::spool_from(&store, head, &message, 0)?;
            spool.push(&[tail])?;
            spool.finish()
        })
        .await
    }
}

//! Finds the POP3 unique IDs that the copies in INBOX have on the old server.
//!
//! IMAP does not show these IDs, and POP3 may list the messages in another order. A message is
//! therefore recognized by its header. Among equal headers, the size decides, and then the order.
//! Headers are read only for the IDs that no copy has yet.

use crate::imap::uid_of;
use crate::pass::{COPIES_MAX, Transfer};
use crate::pop3::Pop3;
use crate::transport::Stream;
use crate::{Error, steps};
use estafette_directory::ImapSource;
use estafette_mailbox::read::{self, Message};
use estafette_mailbox::{MirrorKey, SignInProtocol, SignInResult};
use estafette_types::Uid;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// The ports of IMAP and POP3, without and with implicit TLS.
const STANDARD_PORTS: [(u16, u16); 2] = [(143, 110), (993, 995)];
/// The longest wait for a POP3 service that may not exist.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// The fields that servers with mbox files hide or add, and not equally in both protocols.
const UNSTABLE_FIELDS: [&str; 8] =
    ["Content-Length", "Status", "X-IMAP", "X-IMAPbase", "X-Keywords", "X-Status", "X-UID", "X-UIDL"];
/// The most characters of a header that count.
const DIGESTED_MAX: usize = 8 << 10;
/// The most messages with equal headers among which one with an equal size is sought.
const SEARCHED_MAX: usize = 1024;

/// The unique IDs of the old server that no copy has.
#[derive(Default)]
pub(crate) struct Lacking {
    /// The IDs, each with the UID of the copy that should have it.
    pub(crate) matched: Vec<(Uid, String)>,
    /// An ID that matches no copy, although a copy is left without one.
    pub(crate) unmatched: Option<String>,
    /// The reason why no IDs were read.
    pub(crate) note: Option<String>,
}

/// Hashes the letters and digits of the header at the start of `message`. Servers differ in their
/// treatment of line ends, white space and 8-bit bytes.
pub fn header_digest(message: &[u8]) -> [u8; 32] {
    let mut text = Vec::new();
    let mut counts = true;
    for line in message.split(|byte| *byte == b'\n').take_while(|line| line.iter().any(|b| *b != b'\r')) {
        if !matches!(line.first(), Some(b' ' | b'\t')) {
            let name = line.split(|byte| *byte == b':').next().unwrap_or_default();
            counts = !UNSTABLE_FIELDS.iter().any(|field| name.eq_ignore_ascii_case(field.as_bytes()));
        }
        let room = if counts { DIGESTED_MAX - text.len() } else { 0 };
        text.extend(line.iter().copied().filter(u8::is_ascii_alphanumeric).take(room));
    }
    blake3::hash(&text).into()
}

impl Transfer<'_> {
    /// Compares the copy of the folder `inbox` with the old server's maildrop, if POP3 is to be used.
    #[crate::boxed]
    pub(crate) async fn lacking_ids(&self, inbox: MirrorKey) -> Result<Lacking, Error> {
        let mut lacking = Lacking::default();
        let Some(service) = self.source.pop3 else { return Ok(lacking) };
        let mut client = Pop3::log_in(*self, service).await?;
        let mut ids = client.listing("UIDL").await?;
        let copies = self.copies_without_id(inbox, &mut ids).await?;
        let mut by_header = BTreeMap::<[u8; 32], VecDeque<(u32, Option<u64>)>>::new();
        if !copies.is_empty() && !ids.is_empty() {
            let sizes = client.listing("LIST").await?;
            let numbers: Vec<u32> = ids.keys().copied().collect();
            let mut receive = |number: u32, header: &[u8]| {
                let size = sizes.get(&number).and_then(|size| size.parse().ok());
                by_header.entry(header_digest(header)).or_default().push_back((number, size));
            };
            client.headers(&numbers, &mut receive).await?;
        }
        client.log_out().await;
        for Message { uid, row } in &copies {
            if ids.is_empty() {
                break;
            }
            tokio::task::yield_now().await;
            let digest =
                header_digest(&steps::head(&self.importer.mail, self.account, (row.blob, row.size)).await?);
            let Some(equal) = by_header.get_mut(&digest) else { continue };
            let position = equal.iter().take(SEARCHED_MAX).position(|(_, size)| *size == Some(row.size));
            let id = equal.remove(position.unwrap_or(0)).and_then(|(number, _)| ids.remove(&number));
            lacking.matched.extend(id.map(|id| (*uid, id)));
        }
        // An ID alone is that of newer mail, and a copy alone is one that POP3 does not show.
        lacking.unmatched = ids.into_values().next().filter(|_| lacking.matched.len() < copies.len());
        Ok(lacking)
    }

    /// As [`Transfer::lacking_ids`], for a move. An account that the old server denies POP3 has no POP3
    /// client. The refusal stays an error if such a client has logged in through this cluster, because the
    /// cause is then another one, such as a master user who is valid only for IMAP.
    #[crate::boxed]
    pub(crate) async fn lacking_ids_unless_denied(&self, inbox: MirrorKey) -> Result<Lacking, Error> {
        let text = match self.lacking_ids(inbox).await {
            Err(Error::Pop3Denied(text)) => text,
            other => return other,
        };
        let history = self.read(|view| read::sign_ins(view.rows(), view.at())).await?;
        let mut attempts = history.0.iter().map(|one| (one.attempt.protocol, one.attempt.result));
        if attempts.any(|one| one == (SignInProtocol::Pop3, SignInResult::Success)) {
            return Err(Error::Pop3Denied(text));
        }
        let note = format!("the old server denies POP3 to the account, so no unique IDs were read ({text})");
        Ok(Lacking { note: Some(note), ..Lacking::default() })
    }

    /// As [`Transfer::lacking_ids`], for a source that names no POP3 service. If IMAP has its standard
    /// port, that of POP3 is tried. Behind other ports, it may belong to another server.
    #[crate::boxed]
    pub(crate) async fn lacking_ids_by_default(&self, inbox: MirrorKey) -> Option<Lacking> {
        let (_, port) = STANDARD_PORTS.into_iter().find(|(imap, _)| *imap == self.source.port)?;
        let service = (port, self.source.security);
        let probe = Stream::connect(&self.importer.net, self.source, service);
        drop(tokio::time::timeout(PROBE_TIMEOUT, probe).await.ok()?.ok()?);
        let source = ImapSource { pop3: Some(service), ..self.source.clone() };
        let transfer = Transfer {
            importer: self.importer,
            account: self.account,
            source: &source,
            password: self.password,
        };
        let lacking = transfer.lacking_ids(inbox).await;
        lacking.ok()
    }

    /// Removes the IDs that a copy has from `ids`, and returns the other copies.
    async fn copies_without_id(
        &self,
        inbox: MirrorKey,
        ids: &mut BTreeMap<u32, String>,
    ) -> Result<Vec<Message>, Error> {
        let mut free: BTreeSet<(String, u32)> =
            std::mem::take(ids).into_iter().map(|(number, id)| (id, number)).collect();
        let mut copies = Vec::new();
        let mut next = Some(1);
        while let Some(from) = next {
            let found = self.copies(inbox, from..=u32::MAX).await?.map(|folder| folder.messages);
            let found = found.unwrap_or_default();
            next = found.get(COPIES_MAX - 1).and_then(|last| uid_of(&last.key).checked_add(1));
            for message in found {
                // Two messages can have the same ID (RFC 1939 §7).
                let id = message.unique_id.unwrap_or_default();
                let taken = free.range((id.clone(), 0)..=(id, u32::MAX)).next().cloned();
                if !taken.is_some_and(|taken| free.remove(&taken)) && message.is_current {
                    copies.extend(message.copy);
                }
            }
        }
        ids.extend(free.into_iter().map(|(id, number)| (number, id)));
        Ok(copies)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_stable_text_of_a_header_counts() {
        let digest = header_digest(b"Subject: a b\r\n\r\nbody");
        assert_eq!(header_digest(b"X-Keywords: c\n d\nSubject: a\r\r\n\tb\xff\r\r\n\r\r\nother"), digest);
        assert_ne!(header_digest(b"Subject: a\r\n c\r\n\r\nbody"), digest);
    }
}

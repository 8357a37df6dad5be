//! Detects forwarding loops.
//!
//! A copy that is forwarded to another server names the local recipient in `Delivered-To`
//! (RFC 9228). That header proves nothing, because senders and servers in front of this one write it
//! too. So the copy also gets `X-Loop-Token: TIME HASH ADDRESS`, where the keyed hash covers the
//! time, the address and the `Message-ID`, and only that header is believed.
//!
//! If the copy returns to that recipient, it is stored and not forwarded again. It is not bounced,
//! which would cause backscatter. A token that has expired costs one more round of the loop,
//! in which the copy gets a new token.

use crate::compose::{self, Text};
use bytes::Bytes;
use estafette_directory::{Directory, Resolution, View};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Address, Domain, ForwardPath};
use std::sync::OnceLock;

/// The number of bytes that are searched. Each hop prepends its headers, so ours is near the top.
const SEARCHED_BYTES: u64 = 64 * 1024;
/// The number of tokens that are read. The hop limit ends any longer loop.
const HEADERS_MAX: usize = 30;
/// The name of the header that holds a token.
const TOKEN_HEADER: &str = "X-Loop-Token";
/// The name of the header that holds the token of a copy for an old server.
pub const RELAY_HEADER: &str = "X-Relay-Token";
/// The purpose from which the key of those tokens is derived.
const RELAY_KEY: &str = "relay token";
/// The name of the header that holds the token of a journal report.
pub(crate) const JOURNAL_HEADER: &str = "X-Journal-Token";
/// The purpose from which the key of those tokens is derived.
const JOURNAL_KEY: &str = "journal token";
/// How long a token is valid. This limits its reuse by somebody who has seen a forwarded copy.
const TOKEN_LIFETIME_SECONDS: u64 = 24 * 60 * 60;
/// The number of hexadecimal digits of the hash in a token.
const HASH_DIGITS: usize = 32;

/// Builds the `Delivered-To` and `X-Loop-Token` headers of a copy that is forwarded for `recipient`.
/// `message` is the start of the copy as it will be sent.
pub fn forwarding_headers(directory: &View, recipient: &Address, message: Vec<Bytes>) -> Bytes {
    let mut headers = compose::delivered_to(recipient).to_vec();
    let text = Text::split(message);
    if let (key, Some(header)) = (key(directory), text.pieces().next()) {
        let address = compose::header_address(recipient);
        let token = token(&key, estafette_storage::now_ms() / 1000, &address, &message_id(header));
        headers.extend_from_slice(format!("{TOKEN_HEADER}: {token}\r\n").as_bytes());
    }
    headers.into()
}

/// The key of the tokens, which is the same on all nodes.
fn key(directory: &View) -> [u8; 32] {
    directory.data_key().derive("loop token")
}

fn message_id(header: &[u8]) -> Vec<u8> {
    estafette_mime::field_values(header, "Message-ID")
        .next()
        .map(estafette_mime::unfolded)
        .unwrap_or_default()
}

fn token(key: &[u8; 32], seconds: u64, address: &str, message_id: &[u8]) -> String {
    let hash = blake3::keyed_hash(key, &[format!("{seconds} {address}\n").as_bytes(), message_id].concat());
    format!("{seconds} {:.HASH_DIGITS$} {address}", hash.to_hex().as_str())
}

/// Returns the address in the token `value` if the token is valid for this message at `now_seconds`.
fn verify(key: &[u8; 32], now_seconds: u64, value: &[u8], message_id: &[u8]) -> Option<Address> {
    let value = String::from_utf8(estafette_mime::unfolded(value)).ok()?.replace('\t', " ");
    let mut words = value.splitn(3, ' ');
    let seconds = words.next()?.parse().ok()?;
    let address = words.nth(1)?;
    // Hashes are compared in constant time.
    let given = blake3::hash(value.as_bytes());
    let is_for = |id: &[u8]| blake3::hash(token(key, seconds, address, id).as_bytes()) == given;
    // Another server may have added a missing Message-ID.
    let is_valid =
        now_seconds.abs_diff(seconds) <= TOKEN_LIFETIME_SECONDS && (is_for(message_id) || is_for(b""));
    Address::parse(address).ok().filter(|_| is_valid)
}

/// The recipients for which a message has already been forwarded. The header is read on first use,
/// so that mail without forwarding does not pay for it.
pub(crate) struct Forwarded {
    message: NewBlob,
    /// Each address, with the local account that it belongs to.
    recipients: OnceLock<Vec<(Address, Option<AccountId>)>>,
}

impl Forwarded {
    pub(crate) fn of(message: &NewBlob) -> Forwarded {
        Forwarded { message: message.clone(), recipients: OnceLock::new() }
    }

    /// Returns whether the message was forwarded for `path` before, or for another address of the
    /// same account.
    pub(crate) fn is_loop(&self, directory: &View, path: &ForwardPath) -> bool {
        let recipients = self.recipients.get_or_init(|| self.read(directory));
        let ForwardPath::Address(address) = path else { return false };
        if recipients.is_empty() {
            return false;
        }
        let account = addressee(&directory.read(), address);
        let is_loop = recipients
            .iter()
            .any(|(earlier, of)| is_same(earlier, address) || (account.is_some() && *of == account));
        if is_loop {
            tracing::warn!(recipient = %address, "mail forwarding loop; the message is not forwarded again");
        }
        is_loop
    }

    fn read(&self, directory: &View) -> Vec<(Address, Option<AccountId>)> {
        let with_account = |address: Address| {
            let account = addressee(&directory.read(), &address);
            (address, account)
        };
        addresses(&key(directory), TOKEN_HEADER, &self.message).into_iter().map(with_account).collect()
    }
}

/// Returns the addresses of the valid tokens in the fields called `name`.
fn addresses(key: &[u8; 32], name: &str, message: &NewBlob) -> Vec<Address> {
    // An unreadable message cannot be forwarded either, and delivery reports the error.
    let text = Text::split(message.read(0..SEARCHED_BYTES).unwrap_or_default());
    let Some(header) = text.pieces().next() else { return Vec::new() };
    let now_seconds = estafette_storage::now_ms() / 1000;
    let message_id = message_id(header);
    let values = estafette_mime::field_values(header, name).take(HEADERS_MAX);
    values.filter_map(|value| verify(key, now_seconds, value, &message_id)).collect()
}

/// Builds the `X-Relay-Token` header of a copy for `recipient` on an old server. `message` is the start
/// of the copy. There is no `Delivered-To`, which that server would take for a loop.
pub fn relay_header(directory: &View, recipient: &Address, message: Vec<Bytes>) -> Bytes {
    let id = Text::split(message).pieces().next().map(|header| message_id(header)).unwrap_or_default();
    let key = directory.data_key().derive(RELAY_KEY);
    let address = compose::header_address(recipient);
    format!("{RELAY_HEADER}: {}\r\n", token(&key, estafette_storage::now_ms() / 1000, &address, &id)).into()
}

/// Returns the addresses for which a message has already been relayed to an old server.
pub(crate) fn relayed_before(directory: &View, message: &NewBlob) -> Vec<Address> {
    addresses(&directory.data_key().derive(RELAY_KEY), RELAY_HEADER, message)
}

/// Returns the value of `X-Journal-Token` for a report of the journal of `domain`.
pub(crate) fn journal_token(directory: &View, domain: &Domain) -> String {
    let key = directory.data_key().derive(JOURNAL_KEY);
    token(&key, estafette_storage::now_ms() / 1000, &format!("postmaster@{}", domain.to_ascii()), b"")
}

/// Counts the reports of the journal of `domain` with which a message begins: the message itself, its
/// attachment, and so on. Whoever reads a report can copy its token, so the count must grant nothing.
pub(crate) fn journal_rounds(directory: &View, domain: &Domain, message: &NewBlob) -> usize {
    let key = directory.data_key().derive(JOURNAL_KEY);
    let start = message.read(0..SEARCHED_BYTES).unwrap_or_default().concat();
    let now_seconds = estafette_storage::now_ms() / 1000;
    memchr::memmem::find_iter(&start, JOURNAL_HEADER)
        .take(HEADERS_MAX)
        .filter_map(|at| {
            verify(&key, now_seconds, estafette_mime::fields(start.get(at..)?).next()?.value(), b"")
        })
        .filter(|address| address.domain == *domain)
        .count()
}

pub(crate) fn is_same(one: &Address, other: &Address) -> bool {
    one.domain == other.domain && one.local.folded() == other.local.folded()
}

fn addressee(directory: &Directory, address: &Address) -> Option<AccountId> {
    match directory.resolve(address) {
        Resolution::Deliver(targets) => targets.addressee(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_is_bound_to_key_time_address_and_message() {
        let key = [1; 32];
        let id = b"<1@example.net>";
        let made = token(&key, 100, "a@example.org", id);
        assert_eq!(verify(&key, 100, made.as_bytes(), id), Some(Address::parse("a@example.org").unwrap()));
        assert_eq!(verify(&[2; 32], 100, made.as_bytes(), id), None);
        assert_eq!(verify(&key, 101 + TOKEN_LIFETIME_SECONDS, made.as_bytes(), id), None);
        assert_eq!(verify(&key, 100, made.replace("a@", "b@").as_bytes(), id), None);
        assert_eq!(verify(&key, 100, made.as_bytes(), b"<2@example.net>"), None);
    }
}

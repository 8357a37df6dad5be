//! Marks a forwarded copy, so that a late bounce finds the owners of the forward without stored state.
//!
//! - The envelope ID (RFC 3461 §4.4) holds a hash and a few owners. A DSN returns that ID even if it
//!   returns nothing of the message.
//! - The header `X-Forward-Token: HASH OWNERS ADDRESS` also names the address that was written to.
//!
//! Invariant: both marks have a keyed hash that covers the original sender, and name owners by ID.

use crate::compose::header_address;
use bytes::Bytes;
use estafette_directory::View;
use estafette_queue::{DsnKind, Entry, Fallback, Forwarder, Forwarders};
use estafette_types::{AccountId, Address, DomainId, Envelope, ReversePath};

/// The name of the header that holds a token.
pub(super) const TOKEN_HEADER: &str = "X-Forward-Token";
/// The number of hexadecimal digits of the hash in the header.
const HEADER_HASH_DIGITS: usize = 32;
/// The number of hexadecimal digits of the hash in an envelope ID.
const ENVID_HASH_DIGITS: usize = 24;
/// The most owners in the header, which must fit one line.
const HEADER_OWNERS_MAX: usize = 32;
/// The most owners in an envelope ID, which has at most 100 characters.
const ENVID_OWNERS_MAX: usize = 4;
/// The letter after the hexadecimal ID of an owner, whether that owner is an account, and its fallback.
const KINDS: [(char, bool, Fallback); 4] = [
    ('k', true, Fallback::Keep),
    ('n', true, Fallback::Notify),
    ('x', false, Fallback::Keep),
    ('y', false, Fallback::Notify),
];
/// The end of an envelope ID whose sender must not learn of a failure.
const QUIET: &str = "q";

/// The content of a valid header or envelope ID.
#[derive(Debug)]
pub(super) struct Token {
    pub(super) owners: Vec<(Forwarder, Fallback)>,
    /// Whether the sender is to learn of a failure.
    pub(super) tells_sender: bool,
    /// The address that was written to, if it is known.
    pub(super) written_to: Option<Address>,
}

/// Marks a transaction with the recipients at `indexes`, which share their forwarders. Sets the ID of
/// `envelope` if SRS has rewritten its sender, and returns the `X-Forward-Token` header. Returns `None`
/// unless the recipients are forwarded and can cause a bounce.
pub fn mark_forward(
    directory: &View,
    (entry, indexes): (&Entry, &[u32]),
    envelope: &mut Envelope,
) -> Option<Bytes> {
    let ReversePath::Address(sender) = &entry.reverse_path else { return None };
    let first = *indexes.first()?;
    let hops = entry.control.forwarders.get(&first)?;
    let mut recipients =
        indexes.iter().filter_map(|index| entry.recipients.get(usize::try_from(*index).ok()?));
    let tells_sender = recipients.all(|to| to.wants(DsnKind::Failure));
    if envelope.reverse_path != entry.reverse_path {
        let content = encode(hops, ENVID_OWNERS_MAX) + if tells_sender { "" } else { QUIET };
        let hash = hash(directory, &header_address(sender), &content, ENVID_HASH_DIGITS);
        envelope.dsn_envelope_id = Some(format!("{hash}{content}"));
    }
    let written_to = entry.written_to(first).map(header_address).filter(|to| tells_sender && to.is_ascii());
    let content = format!("{} {}", encode(hops, HEADER_OWNERS_MAX), written_to.as_deref().unwrap_or("-"));
    let hash = hash(directory, &header_address(sender), &content, HEADER_HASH_DIGITS);
    Some(format!("{TOKEN_HEADER}: {hash} {content}\r\n").into())
}

impl Token {
    /// Verifies the envelope `id` of a message from `sender`.
    pub(super) fn of_envelope_id(directory: &View, sender: &Address, id: &str) -> Option<Token> {
        let (given, content) = id.split_at_checked(ENVID_HASH_DIGITS)?;
        is_same(given, &hash(directory, &header_address(sender), content, ENVID_HASH_DIGITS)).then(|| Token {
            owners: decode(content),
            tells_sender: !content.ends_with(QUIET),
            written_to: None,
        })
    }

    /// Verifies the `value` of the header in a message from `sender`.
    pub(super) fn of_header(directory: &View, sender: &Address, value: &str) -> Option<Token> {
        let (given, content) = value.split_once(' ')?;
        let (owners, address) = content.split_once(' ')?;
        is_same(given, &hash(directory, &header_address(sender), content, HEADER_HASH_DIGITS)).then(|| {
            let written_to = Address::parse(address).ok();
            Token { owners: decode(owners), tells_sender: written_to.is_some(), written_to }
        })
    }
}

/// Lists at most `max` owners, beginning with those that lack the message.
fn encode(hops: &Forwarders, max: usize) -> String {
    let mut owners: Vec<_> = hops.owners().collect();
    owners.sort_by_key(|(_, fallback)| *fallback != Fallback::Keep);
    let words = owners.into_iter().take(max).filter_map(|(owner, fallback)| {
        let (letter, ..) =
            KINDS.iter().find(|kind| (kind.1, kind.2) == (owner.account.is_some(), fallback))?;
        let id = owner.account.map(|id| id.0).or(owner.domain.map(|id| id.0))?;
        Some(format!("{id:x}{letter}"))
    });
    words.collect()
}

fn decode(text: &str) -> Vec<(Forwarder, Fallback)> {
    let owners = text.split_inclusive(|c: char| !c.is_ascii_hexdigit()).filter_map(|word| {
        let (letter, is_account, fallback) = KINDS.into_iter().find(|kind| word.ends_with(kind.0))?;
        let id = u64::from_str_radix(word.strip_suffix(letter)?, 16).ok()?;
        let account = is_account.then_some(AccountId(id));
        let domain = (!is_account).then_some(DomainId(id));
        Some((Forwarder { account, domain }, fallback))
    });
    owners.collect()
}

/// Servers may change the case of an SRS address.
fn hash(directory: &View, sender: &str, content: &str, digits: usize) -> String {
    let input = format!("{}\n{content}", sender.to_lowercase());
    let hash = blake3::keyed_hash(&directory.data_key().derive_lasting("forward owners"), input.as_bytes());
    format!("{:.digits$}", hash.to_hex().as_str())
}

/// Compares in constant time.
fn is_same(one: &str, other: &str) -> bool {
    blake3::hash(one.as_bytes()) == blake3::hash(other.as_bytes())
}

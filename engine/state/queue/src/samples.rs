//! Sample queue entries for the tests of this crate and of the crates above it.
#![allow(clippy::unwrap_used)]

use crate::{Entry, Recipient, State};
use estafette_storage::BlobHash;
use estafette_types::{Address, BodyType, ReversePath};

/// Parses an address; panics if it is invalid.
pub fn address(text: &str) -> Address {
    Address::parse(text).unwrap()
}

/// A pending remote recipient.
pub fn recipient(text: &str) -> Recipient {
    Recipient {
        address: address(text),
        local: None,
        notify: None,
        original: None,
        forwarded: false,
        state: State::Pending,
        owed: None,
        last: None,
        last_ms: 0,
    }
}

/// An entry from `sender@example.org` that has not been attempted.
pub fn entry(recipients: Vec<Recipient>) -> Entry {
    Entry {
        message: [7; 16],
        reverse_path: ReversePath::Address(address("sender@example.org")),
        body_type: BodyType::SevenBit,
        smtputf8: false,
        require_tls: false,
        dsn_return: None,
        dsn_envelope_id: None,
        submitter: None,
        body: BlobHash([1; 32]),
        size: 10,
        created_ms: 0,
        attempts: 0,
        next_ms: 0,
        delay_dsn_sent: false,
        recipients,
        local_actions: std::collections::BTreeMap::new(),
        control: crate::Control::default(),
    }
}

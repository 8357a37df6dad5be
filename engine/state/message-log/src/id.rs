//! The queue ID, which names a message from the 250 reply to its last delivery attempt.

use estafette_record::{Decode, Encode, as_bytes};
use std::fmt;

/// The ID of a message, written as 32 hexadecimal digits. Queue entries and mailboxes deduplicate
/// by the same bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct QueueId(#[cbor(n(0), with = "as_bytes")] pub [u8; 16]);

impl QueueId {
    /// Builds the ID of a received message: 48 bits of time, and then `random`.
    pub fn new(time_ms: u64, random: [u8; 10]) -> QueueId {
        let random = random.into_iter().fold(0, |all, byte| all << 8 | u128::from(byte));
        QueueId((u128::from(time_ms) << 80 | random).to_be_bytes())
    }

    /// The time that was given to [`QueueId::new`], in ms since 1970. It is meaningless for a message
    /// that this server generated, whose ID is a hash.
    pub fn time_ms(self) -> u64 {
        let [a, b, c, d, e, f, ..] = self.0;
        u64::from_be_bytes([0, 0, a, b, c, d, e, f])
    }

    /// Parses 32 hexadecimal digits of either case.
    pub fn parse(text: &str) -> Option<QueueId> {
        let is_hex = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        u128::from_str_radix(text, 16).ok().filter(|_| is_hex).map(|number| QueueId(number.to_be_bytes()))
    }
}

impl fmt::Display for QueueId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

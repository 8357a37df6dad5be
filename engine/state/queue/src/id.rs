//! Identifiers of queue entries.

use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::ShardId;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The ID of a queue entry within its shard. It is derived from the ID of the accepted message.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Encode, Decode,
)]
#[cbor(transparent)]
pub struct EntryId(#[cbor(n(0), with = "as_bytes")] pub [u8; 16]);

impl EntryId {
    /// Derives a deterministic, collision-resistant ID, such as that of a DSN for this entry.
    #[must_use]
    pub fn derived(self, what: &str, numbers: &[u32]) -> EntryId {
        let mut hasher = blake3::Hasher::new_derive_key("estafette: names that follow from queue items");
        hasher.update(&self.0);
        hasher.update(what.as_bytes());
        for number in numbers {
            hasher.update(&number.to_be_bytes());
        }
        let mut id = [0; 16];
        hasher.finalize_xof().fill(&mut id);
        EntryId(id)
    }

    /// Returns a pseudo-random number that depends only on the ID and `salt`, for use as jitter.
    pub fn spread(self, salt: u32) -> u32 {
        let [a, b, c, d, ..] = self.derived("spread", &[salt]).0;
        u32::from_be_bytes([a, b, c, d])
    }
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

/// The string is not a valid queue entry ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid queue entry ID: expected a shard number, '-' and 32 hexadecimal digits")]
pub struct EntryKeyError;

impl FromStr for EntryId {
    type Err = EntryKeyError;
    fn from_str(text: &str) -> Result<EntryId, EntryKeyError> {
        let mut id = [0; 16];
        let digits = text.as_bytes();
        if digits.len() != 32 {
            return Err(EntryKeyError);
        }
        for (byte, pair) in id.iter_mut().zip(digits.chunks(2)) {
            let digit = |at: usize| pair.get(at).and_then(|c| char::from(*c).to_digit(16));
            let (Some(high), Some(low)) = (digit(0), digit(1)) else { return Err(EntryKeyError) };
            *byte = u8::try_from(high * 16 + low).map_err(|_| EntryKeyError)?;
        }
        Ok(EntryId(id))
    }
}

/// A queue entry and its shard, written as `4-00112233445566778899aabbccddeeff`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryKey {
    /// The shard whose queue holds the entry.
    pub shard: ShardId,
    /// The ID within that shard.
    pub id: EntryId,
}

impl fmt::Display for EntryKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.shard, self.id)
    }
}

impl FromStr for EntryKey {
    type Err = EntryKeyError;
    fn from_str(text: &str) -> Result<EntryKey, EntryKeyError> {
        let (shard, id) = text.split_once('-').ok_or(EntryKeyError)?;
        Ok(EntryKey { shard: ShardId(shard.parse().map_err(|_| EntryKeyError)?), id: id.parse()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_round_trip_and_invalid_ones_are_rejected() {
        let key = EntryKey { shard: ShardId(4), id: EntryId(*b"0123456789abcdef") };
        assert_eq!(key.to_string(), "4-30313233343536373839616263646566");
        assert_eq!(key.to_string().parse(), Ok(key));
        for bad in [
            "",
            "4-",
            "4",
            "x-30313233343536373839616263646566",
            "4-3031323334353637383961626364656",
            "4-é0313233343536373839616263646566",
        ] {
            assert_eq!(bad.parse::<EntryKey>(), Err(EntryKeyError), "{bad}");
        }
    }

    #[test]
    fn derived_ids_are_stable_and_distinct() {
        let id = EntryId([7; 16]);
        assert_eq!(id.derived("a", &[1, 2]), id.derived("a", &[1, 2]));
        assert_ne!(id.derived("a", &[1, 2]), id.derived("a", &[1]));
        assert_ne!(id.derived("a", &[1]), id.derived("b", &[1]));
        // Mailboxes store derived IDs, so the derivation must never change.
        assert_eq!(id.derived("failure", &[0]).to_string(), FIXED);
    }

    const FIXED: &str = "7d96baae64b1431abb5bd6a811002037";
}

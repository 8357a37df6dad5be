//! The text of a cursor, for every list of the API: a position as JSON, in base64url (RFC 4648 §5).

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Encodes a position in a list as the value of `next`.
pub fn encode_cursor(position: &impl Serialize) -> String {
    // Serializing numbers and strings to memory cannot fail.
    BASE64_URL_SAFE_NO_PAD.encode(serde_json::to_vec(position).unwrap_or_default())
}

/// Reverses [`encode_cursor`]; `None` if `text` is not a position of this type.
pub fn parse_cursor<P: DeserializeOwned>(text: &str) -> Option<P> {
    serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(text).ok()?).ok()
}

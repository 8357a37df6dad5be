//! The limits of requests and responses. The session object announces those that RFC 8620 §2 names.

use crate::Error;
use serde_json::Value;
use std::cell::Cell;

/// `maxSizeRequest`, in bytes.
pub const REQUEST_MAX_BYTES: usize = 10_000_000;
/// The maximum number of JSON values in a request. A parsed value is far larger than its text.
pub const REQUEST_VALUES_MAX: usize = 50_000;
/// `maxCallsInRequest`.
pub const CALLS_MAX: usize = 32;
/// `maxObjectsInGet`, which is also the most changes in one response.
pub const GET_OBJECTS_MAX: usize = 1000;
/// `maxObjectsInSet`.
pub const SET_OBJECTS_MAX: usize = 500;
/// `maxConcurrentRequests` of one account.
pub const CONCURRENT_REQUESTS_MAX: usize = 8;
/// `maxConcurrentUpload` of one account.
pub const CONCURRENT_UPLOADS_MAX: usize = 4;
/// The most IDs in the response to a query.
pub const QUERY_IDS_MAX: usize = 10_000;
/// The most operators and conditions in a filter.
pub const FILTER_NODES_MAX: usize = 256;
/// The longest text in a filter, in bytes.
pub const FILTER_TEXT_MAX_BYTES: usize = 1024;
/// The most comparators in a sort order.
pub const COMPARATORS_MAX: usize = 8;
/// The most properties that a call can ask for.
pub const PROPERTIES_MAX: usize = 128;
/// The memory for the responses to one request, in bytes.
pub const RESPONSE_MAX_BYTES: usize = 64 << 20;
/// `maxDelayedSend`, in seconds.
pub const DELAY_MAX_SECONDS: u64 = 30 * 24 * 3600;

/// The approximate size of a node of a map, which holds several members.
const MAP_NODE_BYTES: usize = 640;

/// The bytes that a request can spend without its pool, so that small ones always succeed.
const UNPOOLED_BYTES: usize = 1 << 20;

/// Takes so many more bytes from the memory that all large responses share, if they are free.
type Reserve = Box<dyn Fn(usize) -> bool + Send>;

/// The memory that the responses to a request may use.
pub struct Budget {
    max_bytes: usize,
    spent_bytes: Cell<usize>,
    pool: Option<Reserve>,
}

impl std::fmt::Debug for Budget {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Budget({} of {} bytes)", self.spent_bytes.get(), self.max_bytes)
    }
}

fn pooled(spent_bytes: usize) -> usize {
    spent_bytes.saturating_sub(UNPOOLED_BYTES)
}

impl Default for Budget {
    fn default() -> Budget {
        Budget::new(RESPONSE_MAX_BYTES)
    }
}

impl Budget {
    /// Creates a budget of so many bytes.
    pub fn new(bytes: usize) -> Budget {
        Budget { max_bytes: bytes, spent_bytes: Cell::new(0), pool: None }
    }

    /// Creates a budget of [`RESPONSE_MAX_BYTES`] that draws on a pool. `reserve` takes bytes from the
    /// pool if they are free, and returns them when it is dropped.
    pub fn of(reserve: impl Fn(usize) -> bool + Send + 'static) -> Budget {
        Budget { max_bytes: RESPONSE_MAX_BYTES, spent_bytes: Cell::new(0), pool: Some(Box::new(reserve)) }
    }

    /// Subtracts bytes.
    ///
    /// # Errors
    /// `requestTooLarge` if they are not left; `serverUnavailable` if the pool lacks them.
    pub fn spend(&self, bytes: usize) -> Result<(), Error> {
        let before = self.spent_bytes.get();
        let after = self.spent_bytes.get().saturating_add(bytes);
        if after > self.max_bytes {
            return Err(Error::too_large("the response would be too large; ask for less in one request"));
        }
        let more = pooled(after) - pooled(before);
        if more > 0 && self.pool.as_ref().is_some_and(|reserve| !reserve(more)) {
            return Err(Error::new(
                "serverUnavailable",
                "the server is busy; ask for less, or try again later",
            ));
        }
        self.spent_bytes.set(after);
        Ok(())
    }

    /// Subtracts the size of a value, and returns the value.
    ///
    /// # Errors
    /// As [`Budget::spend`].
    pub fn charge(&self, value: Value) -> Result<Value, Error> {
        self.spend(weight(&value)).map(|()| value)
    }

    /// Subtracts the size of an object without that of its values, which are charged one by one.
    pub(crate) fn spend_on_members(&self, names: &[String]) -> Result<(), Error> {
        self.spend(MAP_NODE_BYTES + names.iter().map(|name| member_weight(name)).sum::<usize>())
    }
}

fn member_weight(name: &str) -> usize {
    name.len() + 2 * size_of::<String>()
}

/// The size of a byte in a JSON string (RFC 8259 §7).
fn escaped_size(byte: u8) -> usize {
    match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 2,
        0..0x20 => 6,
        _ => 1,
    }
}

/// The approximate size of a value in memory or as text, whichever is larger, in bytes.
pub(crate) fn weight(value: &Value) -> usize {
    let inner: usize = match value {
        Value::String(text) => text.bytes().map(escaped_size).sum(),
        Value::Array(items) => items.iter().map(weight).sum(),
        Value::Object(map) => {
            MAP_NODE_BYTES
                + map.iter().map(|(name, value)| member_weight(name) + weight(value)).sum::<usize>()
        }
        _ => 0,
    };
    size_of::<Value>() + inner
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_responses_share_a_pool_and_small_ones_need_none() {
        let first = Budget::of(|bytes| bytes == 100);
        let second = Budget::of(|_| false);
        first.spend(UNPOOLED_BYTES + 100).unwrap();
        second.spend(UNPOOLED_BYTES).unwrap();
        assert_eq!(second.spend(1).unwrap_err().kind, "serverUnavailable");
        assert_eq!(second.spend(RESPONSE_MAX_BYTES).unwrap_err().kind, "requestTooLarge");
        first.spend(100).unwrap();
    }

    #[test]
    fn a_text_is_charged_with_its_escapes() {
        let value = Value::from("\u{1}\n\"é".repeat(1000));
        assert!(weight(&value) >= value.to_string().len());
    }
}

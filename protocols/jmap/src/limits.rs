//! The limits of requests and responses. The session object announces those that RFC 8620 §2 names.

use crate::Error;
use serde_json::Value;
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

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

/// The bytes that a request can spend without its [`Pool`], so that small ones always succeed.
const UNPOOLED_BYTES: usize = 1 << 20;

/// The memory that the large responses of all requests share.
#[derive(Debug)]
pub struct Pool {
    max_bytes: usize,
    used_bytes: AtomicUsize,
}

impl Pool {
    /// Creates a pool of so many bytes.
    pub fn new(max_bytes: usize) -> Arc<Pool> {
        Arc::new(Pool { max_bytes, used_bytes: AtomicUsize::new(0) })
    }

    fn take(&self, bytes: usize) -> Result<(), Error> {
        if self.used_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes <= self.max_bytes {
            return Ok(());
        }
        self.used_bytes.fetch_sub(bytes, Ordering::Relaxed);
        Err(Error::new("serverUnavailable", "the server is busy; ask for less, or try again later"))
    }
}

/// The memory that the responses to a request may use. Dropping it returns that memory to its pool.
#[derive(Debug)]
pub struct Budget {
    max_bytes: usize,
    spent_bytes: Cell<usize>,
    pool: Option<Arc<Pool>>,
}

impl Drop for Budget {
    fn drop(&mut self) {
        if let Some(pool) = &self.pool {
            pool.used_bytes.fetch_sub(pooled(self.spent_bytes.get()), Ordering::Relaxed);
        }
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

    /// Creates a budget of [`RESPONSE_MAX_BYTES`] that draws on a pool.
    pub fn of(pool: &Arc<Pool>) -> Budget {
        Budget { max_bytes: RESPONSE_MAX_BYTES, spent_bytes: Cell::new(0), pool: Some(Arc::clone(pool)) }
    }

    /// Subtracts bytes.
    ///
    /// # Errors
    /// `requestTooLarge` if they are not left; `serverUnavailable` if the pool lacks them.
    pub fn spend(&self, bytes: usize) -> Result<(), Error> {
        let (before, after) = (self.spent_bytes.get(), self.spent_bytes.get().saturating_add(bytes));
        if after > self.max_bytes {
            return Err(Error::too_large("the response would be too large; ask for less in one request"));
        }
        if let Some(pool) = self.pool.as_ref().filter(|_| pooled(after) > 0) {
            pool.take(pooled(after) - pooled(before))?;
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
        let pool = Pool::new(100);
        let (first, second) = (Budget::of(&pool), Budget::of(&pool));
        first.spend(UNPOOLED_BYTES + 100).unwrap();
        second.spend(UNPOOLED_BYTES).unwrap();
        assert_eq!(second.spend(1).unwrap_err().kind, "serverUnavailable");
        assert_eq!(second.spend(RESPONSE_MAX_BYTES).unwrap_err().kind, "requestTooLarge");
        drop(first);
        second.spend(100).unwrap();
    }

    #[test]
    fn a_text_is_charged_with_its_escapes() {
        let value = Value::from("\u{1}\n\"é".repeat(1000));
        assert!(weight(&value) >= value.to_string().len());
    }
}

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

/// The memory that the responses to a request may still use.
#[derive(Debug)]
pub struct Budget(Cell<usize>);

impl Default for Budget {
    fn default() -> Budget {
        Budget::new(RESPONSE_MAX_BYTES)
    }
}

impl Budget {
    /// Creates a budget of so many bytes.
    pub fn new(bytes: usize) -> Budget {
        Budget(Cell::new(bytes))
    }

    /// Subtracts bytes.
    ///
    /// # Errors
    /// `requestTooLarge` if they are not left.
    pub fn spend(&self, bytes: usize) -> Result<(), Error> {
        let exceeded = || Error::too_large("the response would be too large; ask for less in one request");
        self.0.set(self.0.get().checked_sub(bytes).ok_or_else(exceeded)?);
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

/// The approximate size of a value in memory, in bytes.
pub(crate) fn weight(value: &Value) -> usize {
    let inner: usize = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(weight).sum(),
        Value::Object(map) => {
            MAP_NODE_BYTES
                + map.iter().map(|(name, value)| member_weight(name) + weight(value)).sum::<usize>()
        }
        _ => 0,
    };
    size_of::<Value>() + inner
}

//! When a name is ordered. All times are in milliseconds since the Unix epoch, and nothing here reads
//! a clock.
//!
//! The figures stay within the limits of Let's Encrypt: 300 orders in three hours for an account,
//! and five failed validations in an hour for a name.

use estafette_directory::{CertifiedHost, IssuanceCause, IssuanceFailure, StoredCertificate};

pub(crate) const MINUTE_MS: u64 = 60 * 1000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
/// The backoff after the first failed order. It doubles with each further one.
const BACKOFF_MIN_MS: u64 = 5 * MINUTE_MS;
const BACKOFF_MAX_MS: u64 = 24 * HOUR_MS;
/// The bounds of the wait after a rate limit, whatever its `Retry-After` says.
const RATE_LIMIT_MS: (u64, u64) = (BACKOFF_MIN_MS, 7 * 24 * HOUR_MS);
/// The number of failed orders from which a person's request has to wait too.
const IMMEDIATE_ORDERS: u32 = 3;
const REQUEST_INTERVAL_MS: u64 = 15 * MINUTE_MS;
/// The bounds of the interval between DNS checks of a name that does not point at the server.
const DNS_INTERVAL_MS: (u64, u64) = (MINUTE_MS, HOUR_MS);
/// The orders that may be placed at once, and the time in which one more is earned.
const BURST: u64 = 100;
const ORDER_INTERVAL_MS: u64 = 54 * 1000;
/// The part of the burst that is kept for requests and for the server's own names.
pub(crate) const RESERVED_ORDERS: usize = 20;
/// The longest message that is stored, in bytes.
const MESSAGE_MAX_BYTES: usize = 900;

/// A certificate is renewed after two thirds of its lifetime, however long that is.
pub(crate) fn renewal_ms(certificate: &StoredCertificate) -> u64 {
    certificate.not_after_ms - certificate.not_after_ms.saturating_sub(certificate.not_before_ms) / 3
}

/// The time of the next automatic order.
pub(crate) fn due_ms(record: Option<&CertifiedHost>) -> u64 {
    let Some(record) = record else { return 0 };
    let retry_ms = record.failure.as_ref().map_or(0, |failure| failure.retry_ms);
    record.certificate.as_ref().map_or(0, renewal_ms).max(retry_ms)
}

/// Whether a person's request may skip the backoff.
pub(crate) fn may_request(record: Option<&CertifiedHost>, now_ms: u64) -> bool {
    let Some(failure) = record.and_then(|record| record.failure.as_ref()) else { return true };
    let has_waited = now_ms >= failure.at_ms.saturating_add(REQUEST_INTERVAL_MS);
    now_ms >= failure.retry_ms
        || match failure.cause {
            IssuanceCause::Dns => true,
            IssuanceCause::Order => failure.failed_orders < IMMEDIATE_ORDERS || has_waited,
            IssuanceCause::RateLimit => false,
        }
}

/// The wait before the next DNS check, given the previous wait.
pub(crate) fn dns_interval_ms(previous_ms: u64) -> u64 {
    previous_ms.saturating_mul(2).clamp(DNS_INTERVAL_MS.0, DNS_INTERVAL_MS.1)
}

/// Why an attempt ended without a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    /// The name does not point at the server.
    Dns(String),
    /// The CA rejected the name, or the attempt failed for a local reason.
    Order(String),
    /// The CA is unreachable or failing, which affects all names.
    Unavailable(String),
    /// The CA reported a rate limit, possibly with the time to wait.
    RateLimit(String, Option<u64>),
}

impl Problem {
    pub(crate) fn into_message(self) -> String {
        match self {
            Problem::Dns(message)
            | Problem::Order(message)
            | Problem::Unavailable(message)
            | Problem::RateLimit(message, _) => message,
        }
    }

    /// Whether orders for other names would probably fail too.
    pub(crate) fn affects_all(&self) -> bool {
        matches!(self, Problem::Unavailable(_) | Problem::RateLimit(..))
    }

    /// Builds the record of this failure, with its backoff.
    pub(crate) fn failure(&self, record: Option<&CertifiedHost>, now_ms: u64) -> IssuanceFailure {
        let before = record.and_then(|record| record.failure.as_ref()).map_or(0, |last| last.failed_orders);
        let backoff_ms = BACKOFF_MIN_MS.saturating_mul(2u64.saturating_pow(before)).min(BACKOFF_MAX_MS);
        let after = before.saturating_add(1);
        let (cause, message, failed_orders, wait_ms) = match self {
            // The leader schedules DNS checks in memory.
            Problem::Dns(message) => (IssuanceCause::Dns, message, before, 0),
            Problem::Order(message) => (IssuanceCause::Order, message, after, backoff_ms),
            Problem::Unavailable(message) => (IssuanceCause::Order, message, after, backoff_ms.min(HOUR_MS)),
            Problem::RateLimit(message, wait_ms) => {
                let wait_ms = wait_ms.unwrap_or(HOUR_MS).clamp(RATE_LIMIT_MS.0, RATE_LIMIT_MS.1);
                (IssuanceCause::RateLimit, message, after, wait_ms)
            }
        };
        // The text comes from the CA, and the directory refuses control characters.
        let mut message = message.replace(char::is_control, " ");
        message.truncate(message.floor_char_boundary(MESSAGE_MAX_BYTES));
        IssuanceFailure {
            cause,
            message,
            failed_orders,
            at_ms: now_ms,
            retry_ms: now_ms.saturating_add(wait_ms),
        }
    }
}

/// A token bucket for orders.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    /// The time at which the bucket is full again.
    full_ms: u64,
}

impl Budget {
    pub(crate) fn available(&self, now_ms: u64) -> usize {
        let spent = self.full_ms.saturating_sub(now_ms).div_ceil(ORDER_INTERVAL_MS);
        usize::try_from(BURST.saturating_sub(spent)).unwrap_or(0)
    }

    pub(crate) fn spend(&mut self, now_ms: u64) {
        self.full_ms = self.full_ms.max(now_ms) + ORDER_INTERVAL_MS;
    }
}

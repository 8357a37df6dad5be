//! Limits on the requests that make the server send mail, counted by each node in memory.

use crate::ApiError;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use axum::http::StatusCode;
use estafette_directory::Directory;
use estafette_storage::now_ms;
use estafette_types::{AccountId, client_network};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;

const WINDOW_MS: u64 = 60 * 60 * 1000;
/// The most requests for a reset link from one client network per window.
const RESETS_PER_CLIENT: u32 = 20;
/// The most mails to a chosen address that an owner causes per window.
const MAILS_PER_OWNER: u32 = 10;
/// The same for an administrator or a delegate, who may invite a whole company at once.
const MAILS_PER_ADMINISTRATOR: u32 = 2_000;
/// The most counters in one window. Further clients are not counted; the directory still limits the
/// reset links of each account.
const CLIENTS_MAX: usize = 100_000;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Subject {
    Client(IpAddr),
    Account(AccountId),
}

/// The number of the present window, and its counters.
#[derive(Default)]
pub(crate) struct Throttles(Mutex<(u64, HashMap<Subject, u32>)>);

impl Throttles {
    /// Counts a request for a reset link, whatever account it names.
    pub(super) fn reset(&self, client: IpAddr) -> Result<(), ApiError> {
        self.count(Subject::Client(client_network(client)), RESETS_PER_CLIENT, now_ms())
    }

    /// Counts a mail to an address that the caller has chosen. Operators have no limit.
    pub(super) fn mail(&self, directory: &Directory, caller: Caller) -> Result<(), ApiError> {
        let Some(account) = caller.own().filter(|_| !caller.is_operator(directory)) else { return Ok(()) };
        let limit =
            if caller.require_staff(directory).is_ok() { MAILS_PER_ADMINISTRATOR } else { MAILS_PER_OWNER };
        self.count(Subject::Account(account), limit, now_ms())
    }

    fn count(&self, subject: Subject, limit: u32, now_ms: u64) -> Result<(), ApiError> {
        let (window, counts) = &mut *self.0.lock();
        if *window != now_ms / WINDOW_MS {
            *window = now_ms / WINDOW_MS;
            *counts = HashMap::new();
        }
        if counts.len() >= CLIENTS_MAX
            && matches!(subject, Subject::Client(_))
            && !counts.contains_key(&subject)
        {
            return Ok(());
        }
        let count = counts.entry(subject).or_default();
        if *count >= limit {
            let message = "too many mails were requested; try again in an hour";
            return Err(Coded::new(StatusCode::TOO_MANY_REQUESTS, "too-many-mails", message).into());
        }
        *count += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_subject_has_its_own_count_in_each_window() {
        let throttles = Throttles::default();
        let passes =
            |account, now_ms| throttles.count(Subject::Account(AccountId(account)), 2, now_ms).is_ok();
        assert_eq!([passes(1, 0), passes(1, 1), passes(1, 2), passes(2, 3)], [true, true, false, true]);
        assert!(passes(1, WINDOW_MS));
    }
}

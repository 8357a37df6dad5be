//! Deduplication of commands that carry a request ID. The response is stored for one to two times
//! [`REQUEST_DEDUP_WINDOW_MS`] of log time, and is returned again for a retry.
//!
//! Rows expire by period, like those in `delivery`.

use super::{Abort, Applier};
use crate::command::{REQUEST_DEDUP_WINDOW_MS, RequestId, Response};
use crate::key::Kind;
use crate::read;
use estafette_storage::Family;

fn tail(period: u32, id: RequestId) -> Vec<u8> {
    [&period.to_be_bytes()[..], &id.0].concat()
}

impl Applier<'_> {
    fn newest_request_period(&self) -> u32 {
        let period = u32::try_from(self.context.time_ms / REQUEST_DEDUP_WINDOW_MS).unwrap_or(u32::MAX);
        period.max(self.account.request_period)
    }

    /// Returns the stored response if this request was already executed.
    pub(super) fn stored_response(&self, id: RequestId) -> Result<Option<Response>, Abort> {
        let newest = self.newest_request_period();
        for period in [newest, newest.saturating_sub(1)] {
            if period > self.account.request_period {
                continue;
            }
            let key = self.at.key(Kind::Request, &tail(period, id));
            let decode = |bytes: &[u8]| Response::decode(bytes).ok();
            if let Some(response) = read::row(&*self.tx, Kind::Request, key, decode)? {
                return Ok(Some(response));
            }
        }
        Ok(None)
    }

    /// Stores the response to a request, and removes expired periods.
    pub(super) fn remember_request(&mut self, id: RequestId, response: &Response) {
        let newest = self.newest_request_period();
        if newest > self.account.request_period {
            let end = self.at.key(Kind::Request, &newest.saturating_sub(1).to_be_bytes());
            self.tx.delete_range(Family::Row, self.at.key(Kind::Request, &[])..end);
            self.account.request_period = newest;
        }
        self.put(self.at.key(Kind::Request, &tail(newest, id)), response.encode());
    }
}

//! Deduplication of deliveries. Each delivery leaves a row, which is kept for one to two times
//! [`DELIVERY_DEDUP_WINDOW_MS`] of log time. The rows of imports are kept permanently.
//!
//! Keys begin with the period. When a new period starts, all periods before the previous one are
//! removed with one range deletion, so expiry needs no scan.

use super::{Abort, Applier};
use crate::command::{DELIVERY_DEDUP_WINDOW_MS, DeliveryId};
use crate::key::Kind;
use crate::read;
use crate::rows::Delivered;
use estafette_storage::Family;

/// The period of rows that never expire.
pub(crate) const PERMANENT: u32 = u32::MAX;

pub(super) fn period_of(time_ms: u64) -> u32 {
    u32::try_from(time_ms / DELIVERY_DEDUP_WINDOW_MS)
        .map_or(PERMANENT - 1, |period| period.min(PERMANENT - 1))
}

fn tail(period: u32, id: DeliveryId) -> Vec<u8> {
    let mut tail = Vec::with_capacity(24);
    tail.extend_from_slice(&period.to_be_bytes());
    tail.extend_from_slice(&id.message);
    tail.extend_from_slice(&id.recipient.to_be_bytes());
    tail
}

impl Applier<'_> {
    fn newest_period(&self) -> u32 {
        period_of(self.context.time_ms).max(self.account.delivery_period)
    }

    /// Looks up an earlier delivery with this ID in the current and the previous period.
    pub(super) fn delivered(&self, id: DeliveryId) -> Result<Option<Delivered>, Abort> {
        let newest = self.newest_period();
        for period in [newest, newest.saturating_sub(1)] {
            if period <= self.account.delivery_period
                && let Some(found) = self.delivered_in(period, id)?
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    pub(super) fn delivered_in(&self, period: u32, id: DeliveryId) -> Result<Option<Delivered>, Abort> {
        let key = self.at.key(Kind::Delivery, &tail(period, id));
        Ok(read::row(&*self.tx, Kind::Delivery, key, Delivered::decode)?)
    }

    /// Records a delivery, and removes expired periods.
    pub(super) fn remember(&mut self, id: DeliveryId, delivered: Delivered) {
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("delivery-forgotten") {
            return;
        }
        let newest = self.newest_period();
        if newest > self.account.delivery_period {
            let end = self.at.key(Kind::Delivery, &newest.saturating_sub(1).to_be_bytes());
            self.tx.delete_range(Family::Row, self.at.key(Kind::Delivery, &[])..end);
            self.account.delivery_period = newest;
        }
        self.remember_in(newest, id, delivered);
    }

    pub(super) fn remember_in(&mut self, period: u32, id: DeliveryId, delivered: Delivered) {
        self.put(self.at.key(Kind::Delivery, &tail(period, id)), delivered.encode());
    }
}

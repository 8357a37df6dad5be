//! The level of each mailbox as it was last reported, so that only its changes become events.
//!
//! Invariants:
//! - Only a mailbox above its warning level has a record.
//! - A rise is reported at once, and a fall only [`FALL_PAUSE_MS`] after the last report. A mailbox
//!   therefore causes at most three commands in that time, however often it is filled and emptied.

use super::changes::Changes;
use super::{Event, WebhookChange, WebhookEventType};
use crate::command::Change;
use crate::decide::Draft;
use crate::model::Account;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;

const FALL_PAUSE_MS: u64 = 60 * 60 * 1000;
/// Use stops short of the quota. A mailbox is full if its room is less than a hundredth of the quota,
/// within these bounds: the size of an empty message, and that of an ordinary one.
const ROOM_MIN_BYTES: u64 = 300;
const ROOM_MAX_BYTES: u64 = 64 * 1024;

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub(crate) enum QuotaLevel {
    #[n(0)] Normal,
    #[n(1)] Warning,
    #[n(2)] Full,
}

impl QuotaLevel {
    const ALL: [QuotaLevel; 3] = [QuotaLevel::Normal, QuotaLevel::Warning, QuotaLevel::Full];

    fn event_type(self) -> WebhookEventType {
        match self {
            QuotaLevel::Normal => WebhookEventType::AccountQuotaOk,
            QuotaLevel::Warning => WebhookEventType::AccountQuotaWarning,
            QuotaLevel::Full => WebhookEventType::AccountQuotaFull,
        }
    }
}

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct QuotaState {
    #[n(0)] pub(crate) level: QuotaLevel,
    /// The log time of the report.
    #[n(1)] pub(crate) since_ms: u64,
}

impl Directory {
    /// Whether some webhook gets the quota events of an account that can have them.
    pub fn reports_quota(&self, id: AccountId) -> bool {
        if self.webhooks.is_empty() {
            return false;
        }
        let has_quota = self.account(id).is_some_and(|account| account.quota_bytes.is_some());
        let reseller = self.customer_of_account(id).and_then(|customer| self.reseller_of(customer));
        let mut covering = self.webhooks().filter(|webhook| webhook.covers(reseller));
        (has_quota || self.quota_states.contains_key(&id))
            && covering.any(|one| QuotaLevel::ALL.iter().any(|level| one.subscribes_to(level.event_type())))
    }

    /// The change that reports a new level of a mailbox, if one is due. `now_ms` is in milliseconds since
    /// the Unix epoch.
    pub fn quota_report(&self, id: AccountId, used_bytes: u64, now_ms: u64) -> Option<Change> {
        let level = self.quota_level(self.account(id)?, used_bytes);
        let is_due = self.quota_states.get(&id).map_or(level != QuotaLevel::Normal, |old| {
            level > old.level || (level < old.level && now_ms.abs_diff(old.since_ms) >= FALL_PAUSE_MS)
        });
        (is_due && self.reports_quota(id)).then(|| WebhookChange::QuotaLevel(id, used_bytes).into())
    }

    fn quota_level(&self, account: &Account, used_bytes: u64) -> QuotaLevel {
        let Some(quota) = account.quota_bytes.filter(|quota| *quota > 0) else { return QuotaLevel::Normal };
        let percent = u128::from(self.quota_warning_percent(account.id));
        if quota.saturating_sub(used_bytes) < (quota / 100).clamp(ROOM_MIN_BYTES, ROOM_MAX_BYTES) {
            QuotaLevel::Full
        } else if percent > 0 && u128::from(used_bytes) >= u128::from(quota) * percent / 100 {
            QuotaLevel::Warning
        } else {
            QuotaLevel::Normal
        }
    }
}

impl Draft<'_> {
    /// Refuses the level that is recorded already, which several nodes may notice at once.
    pub(super) fn set_quota_level(&mut self, id: AccountId, used_bytes: u64) -> Result<(), Refusal> {
        let directory = self.directory;
        let (account, entry) = directory.need_mailbox(id)?;
        let level = directory.quota_level(account, used_bytes);
        if level == directory.quota_states.get(&id).map_or(QuotaLevel::Normal, |old| old.level) {
            return Err(Refusal::NotAllowed);
        }
        if level == QuotaLevel::Normal {
            self.remove(RecordName::QuotaState(id));
        } else {
            self.put(Record::QuotaState(id, QuotaState { level, since_ms: self.time_ms }));
        }
        self.audit.object = account.username.to_string();
        self.audit.domain = account.domain;
        self.audit.parent = Some(directory.root_of(&entry.record));
        self.audit.set("used-bytes", used_bytes);
        let event = Changes::new(directory, &[]).about_account(level.event_type(), account);
        self.audit.events.push(Event { used_bytes: Some(used_bytes), ..event });
        Ok(())
    }
}

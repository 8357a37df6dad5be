//! The settings of a filter policy that do not influence the verdict's score: how spam is marked,
//! how long it is kept, and when a mailbox counts as nearly full.
//!
//! They are stored in the row of their policy. A row without them keeps version 1.

use crate::error::Error;
use crate::policy::filter::{FilterPolicy, FilterRecord};
use crate::store::encoding::{decode, encode};
use crate::store::tables::Directory;
use estafette_types::AccountId;
use serde::{Deserialize, Serialize};

/// The longest subject tag, in bytes.
pub const SUBJECT_TAG_MAX_BYTES: usize = 100;
/// The longest warning text, in bytes. It fits into one line of a message (RFC 5322 §2.1.1).
pub const WARNING_TEXT_MAX_BYTES: usize = 998;
/// The longest time in Junk that a policy can set, in days.
pub const JUNK_DAYS_MAX: u16 = 3650;
/// The share of the quota at which an owner is warned, unless a policy says otherwise.
pub const QUOTA_WARNING_PERCENT: u8 = 90;

const PLAIN_ROW_VERSION: u8 = 1;
const OPTIONS_ROW_VERSION: u8 = 2;
const WHAT: &str = "a filter policy";

/// The options of a [`FilterPolicy`]. Fields that are `None` are inherited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterOptions {
    /// The prefix for the subject of tagged spam. An empty one leaves the subject unchanged.
    pub subject_tag: Option<String>,
    /// The text that precedes the content of tagged spam. An empty one adds nothing.
    pub warning_text: Option<String>,
    /// The days after which a message in Junk is expunged. 0 keeps it.
    pub junk_days: Option<u16>,
    /// The share of the quota at which the owner is warned. 0 sends no warning.
    pub quota_warning_percent: Option<u8>,
    /// Whether a sender who solves a quarantine challenge is allowlisted.
    pub allowlist_on_release: Option<bool>,
    /// Whether the senders on the allowlists of wider scopes are ignored. It is not inherited.
    pub ignore_inherited_allowlists: bool,
}

/// The options to update. `None` leaves a field unchanged, and `Some(None)` inherits it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterOptionsChange {
    /// The new [`FilterOptions::subject_tag`].
    pub subject_tag: Option<Option<String>>,
    /// The new [`FilterOptions::warning_text`].
    pub warning_text: Option<Option<String>>,
    /// The new [`FilterOptions::junk_days`].
    pub junk_days: Option<Option<u16>>,
    /// The new [`FilterOptions::quota_warning_percent`].
    pub quota_warning_percent: Option<Option<u8>>,
    /// The new [`FilterOptions::allowlist_on_release`].
    pub allowlist_on_release: Option<Option<bool>>,
    /// The new [`FilterOptions::ignore_inherited_allowlists`].
    pub ignore_inherited_allowlists: Option<bool>,
}

impl FilterRecord {
    pub(crate) fn encode(&self) -> Result<Vec<u8>, Error> {
        if self.policy.options == FilterOptions::default() {
            return encode(PLAIN_ROW_VERSION, WHAT, self);
        }
        encode(OPTIONS_ROW_VERSION, WHAT, &(self, &self.policy.options))
    }

    pub(crate) fn decode(value: &[u8]) -> Result<FilterRecord, Error> {
        if value.first() != Some(&OPTIONS_ROW_VERSION) {
            return decode(PLAIN_ROW_VERSION, WHAT, value);
        }
        let (FilterRecord { scope, policy }, options) = decode(OPTIONS_ROW_VERSION, WHAT, value)?;
        Ok(FilterRecord { scope, policy: FilterPolicy { options, ..policy } })
    }
}

impl Directory {
    /// The share of its quota, in percent, at which an account is warned; 0 if it is never warned.
    pub fn quota_warning_percent(&self, account: AccountId) -> u8 {
        let set = self.filter_policies(account).find_map(|policy| policy.options.quota_warning_percent);
        set.unwrap_or(QUOTA_WARNING_PERCENT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FilterScope;

    #[test]
    fn the_row_format_is_stable() {
        let mut record = FilterRecord { scope: FilterScope::Cluster, policy: FilterPolicy::default() };
        assert_eq!(record.encode().unwrap(), [1, 0, 0, 0, 0, 0, 0, 0]);
        record.policy.options = FilterOptions {
            subject_tag: Some("S".to_owned()),
            warning_text: None,
            junk_days: Some(300),
            quota_warning_percent: Some(80),
            allowlist_on_release: Some(false),
            ignore_inherited_allowlists: true,
        };
        let bytes = [2, 0, 0, 0, 0, 0, 0, 0, 1, 1, b'S', 0, 1, 0xac, 2, 1, 80, 1, 0, 1];
        assert_eq!(record.encode().unwrap(), bytes);
        assert_eq!(FilterRecord::decode(&bytes).unwrap(), record);
    }
}

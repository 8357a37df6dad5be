//! The settings of a filter policy that do not influence the verdict's score: how spam is marked,
//! when it is rejected, how long it is kept, and when a mailbox counts as nearly full.

use crate::policy::filter::FilterScope;
use crate::policy::filter_lists::PolicyView;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode, nested_option};
use estafette_types::AccountId;

/// The longest subject tag, in bytes.
pub const SUBJECT_TAG_MAX_BYTES: usize = 100;
/// The longest warning text, in bytes. It fits into one line of a message (RFC 5322 §2.1.1).
pub const WARNING_TEXT_MAX_BYTES: usize = 998;
/// The longest time in Junk that a policy can set, in days.
pub const JUNK_DAYS_MAX: u16 = 3650;
/// The share of the quota at which an owner is warned, unless a policy says otherwise.
pub const QUOTA_WARNING_PERCENT: u8 = 90;

/// The options of a [`crate::FilterPolicy`]. Fields that are `None` are inherited.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct FilterOptions {
    /// The prefix for the subject of tagged spam. An empty one leaves the subject unchanged.
    #[n(0)] pub subject_tag: Option<String>,
    /// The text that precedes the content of tagged spam. An empty one adds nothing.
    #[n(1)] pub warning_text: Option<String>,
    /// The days after which a message in Junk is expunged. 0 keeps it.
    #[n(2)] pub junk_days: Option<u16>,
    /// The share of the quota at which the owner is warned. 0 sends no warning.
    #[n(3)] pub quota_warning_percent: Option<u8>,
    /// Whether a sender who solves a quarantine challenge is allowlisted.
    #[n(4)] pub allowlist_on_release: Option<bool>,
    /// Whether the senders on the allowlists of wider scopes are ignored. It is not inherited.
    #[n(5)] pub ignore_inherited_allowlists: bool,
    /// Whether mail that fails DMARC under `p=reject` is rejected during SMTP.
    #[n(6)] pub reject_dmarc: Option<bool>,
    /// The score from which spam is rejected during SMTP, in tenths. 0 rejects none.
    #[n(7)] pub reject_tenths: Option<u16>,
    /// Whether the owner gets a daily list of the newly quarantined messages.
    #[n(8)] pub quarantine_digest: Option<bool>,
}

/// The options to update. `None` leaves a field unchanged, and `Some(None)` inherits it.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct FilterOptionsChange {
    /// The new [`FilterOptions::subject_tag`].
    #[cbor(n(0), with = "nested_option")] pub subject_tag: Option<Option<String>>,
    /// The new [`FilterOptions::warning_text`].
    #[cbor(n(1), with = "nested_option")] pub warning_text: Option<Option<String>>,
    /// The new [`FilterOptions::junk_days`].
    #[cbor(n(2), with = "nested_option")] pub junk_days: Option<Option<u16>>,
    /// The new [`FilterOptions::quota_warning_percent`].
    #[cbor(n(3), with = "nested_option")] pub quota_warning_percent: Option<Option<u8>>,
    /// The new [`FilterOptions::allowlist_on_release`].
    #[cbor(n(4), with = "nested_option")] pub allowlist_on_release: Option<Option<bool>>,
    /// The new [`FilterOptions::ignore_inherited_allowlists`].
    #[n(5)] pub ignore_inherited_allowlists: Option<bool>,
    /// The new [`FilterOptions::reject_dmarc`].
    #[cbor(n(6), with = "nested_option")] pub reject_dmarc: Option<Option<bool>>,
    /// The new [`FilterOptions::reject_tenths`].
    #[cbor(n(7), with = "nested_option")] pub reject_tenths: Option<Option<u16>>,
    /// The new [`FilterOptions::quarantine_digest`].
    #[cbor(n(8), with = "nested_option")] pub quarantine_digest: Option<Option<bool>>,
}

impl Directory {
    /// The policies of an account, its domain and the cluster, in that order of precedence.
    pub fn filter_policies(&self, account: AccountId) -> impl Iterator<Item = PolicyView<'_>> {
        let domain = self.account(account).and_then(|account| account.domain);
        let scopes = [
            Some(FilterScope::Account(account)),
            domain.map(FilterScope::Domain),
            Some(FilterScope::Cluster),
        ];
        scopes.into_iter().flatten().filter_map(|scope| self.filter_policy(scope))
    }

    /// Whether an account has chosen or inherited the daily digest of its quarantine.
    pub fn wants_quarantine_digest(&self, account: AccountId) -> bool {
        self.filter_policies(account).find_map(|policy| policy.options.quarantine_digest) == Some(true)
    }

    /// Whether any policy switches the digest on.
    pub fn has_quarantine_digests(&self) -> bool {
        self.filters.values().any(|policy| policy.options.quarantine_digest == Some(true))
    }

    /// The share of its quota, in percent, at which an account is warned; 0 if it is never warned.
    pub fn quota_warning_percent(&self, account: AccountId) -> u8 {
        let set = self.filter_policies(account).find_map(|policy| policy.options.quota_warning_percent);
        set.unwrap_or(QUOTA_WARNING_PERCENT)
    }
}

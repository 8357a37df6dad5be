//! Adds the limit on an account's messages to the commands that add some (decision 142).
//!
//! Invariant: the directory has no limit before the cluster format of version 0.2 is active, so no
//! older replica meets a command that has one.

use estafette_directory::Directory;
use estafette_mailbox::Action;
use estafette_types::AccountId;

/// The multiple of the limit that an action may reach if it may exceed the account's quota.
const GRACE_FACTOR: u64 = 2;

/// The quota in bytes of an action that has grace in an account with unlimited storage. No account reaches
/// it. It only tells such an action from the ordinary ones, which have no quota there.
pub const UNLIMITED_WITH_GRACE: u64 = u64::MAX - 1;
/// The quota in bytes of a delivery that no limit may stop, such as a security notice.
pub const EXEMPT_FROM_LIMITS: u64 = u64::MAX;

/// Returns the [`estafette_mailbox::Command::max_messages`] for an action in an account.
///
/// An action has the same exemptions from this limit as from the quota. A full account thus still gets
/// security notices and DSNs, and can copy mail to Trash in order to delete it.
pub fn max_messages(directory: &Directory, account: AccountId, action: &Action) -> Option<u64> {
    if matches!(action, Action::Deliver { quota: Some(EXEMPT_FROM_LIMITS), .. }) {
        return None;
    }
    let granted_bytes = action.quota_for_messages()?;
    let limit = directory.message_limit(account)?;
    let quota_bytes = directory.account(account)?.quota_bytes.unwrap_or(u64::MAX);
    match granted_bytes {
        UNLIMITED_WITH_GRACE => Some(limit.saturating_mul(GRACE_FACTOR)),
        _ if granted_bytes <= quota_bytes => Some(limit),
        u64::MAX => None,
        _ => Some(limit.saturating_mul(GRACE_FACTOR)),
    }
}

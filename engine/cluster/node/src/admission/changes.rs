//! Limits how fast one account changes the directory, whose log all customers share.
//!
//! An owner who is over the limit is refused. A change that must not fail is slowed down instead: staff
//! make changes in bulk, the webmail saves its preferences unasked, and an intruder who has used up the
//! limit must not keep the owner from securing the account. Operators have no limit.

use super::{Claimant, Pool, RateLimit, Shares};
use crate::Error;
use estafette_directory::{
    Actor, Change, Command, CredentialChange, CredentialEdit, OwnerChange, Role, SignInChange, View,
};
use std::time::Duration;

/// The changes that can be made in a row before one is refused, and before one is slowed down.
const REFUSED_BURST: u32 = 200;
const PACED_BURST: u32 = 1000;
/// The interval at which either allowance grows by one.
const INTERVAL: Duration = Duration::from_secs(5);
/// The changes that are being slowed down, and the time for which each keeps its place.
const PAUSES: Shares = Shares::new(1024, 4).per_account(1);
const PAUSE: Duration = Duration::from_millis(20);
/// A change counts once more for so many bytes that it writes, up to a maximum. A small command can
/// rewrite a large record, such as a group with all its members.
const BYTES_PER_CHANGE: u64 = 64 * 1024;
const WEIGHT_MAX: u32 = 16;

fn may_be_refused(change: &Change) -> bool {
    match change {
        Change::Credential(CredentialChange::Account(_, edit)) => {
            matches!(
                edit,
                CredentialEdit::CreateAppPassword { .. }
                    | CredentialEdit::AnnounceIdentity(_)
                    | CredentialEdit::AddLoginName(_)
            )
        }
        Change::Credential(_)
        | Change::SetPassword { .. }
        | Change::SignIn { change: SignInChange::RevokeToken { .. }, .. }
        | Change::Owner { change: OwnerChange::ChangeWebmail(_), .. } => false,
        _ => true,
    }
}

pub(crate) struct ChangeLimits {
    refused: RateLimit,
    paced: RateLimit,
    pauses: Pool,
}

impl ChangeLimits {
    pub(crate) fn new() -> ChangeLimits {
        ChangeLimits {
            refused: RateLimit::new("directory-changes", REFUSED_BURST, INTERVAL),
            paced: RateLimit::new("paced-changes", PACED_BURST, INTERVAL),
            pauses: Pool::new("paced-changes", PAUSES),
        }
    }

    /// Waits until the command may be proposed. It would write `bytes` to the directory.
    pub(crate) async fn admit(&self, directory: &View, command: &Command, bytes: u64) -> Result<(), Error> {
        let Actor::Account(account) = command.actor else { return Ok(()) };
        let weight = u32::try_from(1 + bytes / BYTES_PER_CHANGE).unwrap_or(u32::MAX).min(WEIGHT_MAX);
        let claimant = {
            let directory = directory.read();
            if directory.account(account).is_some_and(|own| own.role == Role::Operator) {
                return Ok(());
            }
            // A refusal would drop the record of what support has opened.
            let is_support = directory.account(account).is_some_and(|own| own.role == Role::Support);
            if may_be_refused(&command.change) && !is_support && !directory.is_staff(account) {
                return if self.refused.admit_many(account, weight) {
                    Ok(())
                } else {
                    Err(Error::TooManyChanges)
                };
            }
            Claimant::account(&directory, account)
        };
        if !self.paced.admit_many(account, weight) {
            let _place = self.pauses.acquire(claimant).await;
            tokio::time::sleep(PAUSE * weight).await;
        }
        Ok(())
    }
}

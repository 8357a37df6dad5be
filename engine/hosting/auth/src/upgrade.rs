//! Replaces an imported password hash by Argon2id after the first login that proves the password.
//!
//! The login does not wait for it. The new hash equals the old one, so no session ends.

use crate::{Authenticator, Proof};
use estafette_directory::password::PasswordHash;
use estafette_directory::{Account, Change, CredentialChange, ScramSecret};
use estafette_node::job::{Done, JobResult};
use estafette_types::AccountId;
use std::sync::Arc;
use zeroize::Zeroizing;

/// The most passwords that wait for their upgrade. A further one waits for its next login.
pub(crate) const WAITING_MAX: usize = 256;

/// A password that a login has proved against an imported hash.
pub(crate) type Proved = (AccountId, PasswordHash, Zeroizing<String>);

impl Authenticator {
    /// Queues the password of a successful login if its hash was imported, and returns whether it was.
    pub(crate) fn note_imported(&self, account: &Account, proof: Proof, password: &str) -> bool {
        let hash = account.password_hash.as_ref().filter(|_| matches!(proof, Proof::Password));
        let Some(hash) = hash.filter(|hash| hash.is_imported()) else { return false };
        self.upgrades.push((account.id, hash.clone(), Zeroizing::new(password.to_owned())));
        true
    }

    /// Upgrades the next queued password. After a failure, a later login queues it again.
    pub(crate) async fn upgrade_password(self: Arc<Self>) -> JobResult {
        let Some((account, old, password)) = self.upgrades.pop() else { return Ok(Done) };
        let current = self.peers.directory().read().account(account).and_then(|a| a.password_hash.clone());
        if !current.is_some_and(|current| current == old && current.is_imported()) {
            return Ok(Done);
        }
        let hasher = self.hasher();
        let text = password.clone();
        let hash =
            self.hashes.run(self.peers.claimant(account), move || hasher.upgrade(&old, &text)).await??;
        let change = Change::Credential(CredentialChange::UpgradePassword(account, hash.clone()));
        self.peers.system_change(change).await?;
        self.store_scram_verifier(account, ScramSecret::Password(hash), &password).await;
        Ok(Done)
    }
}

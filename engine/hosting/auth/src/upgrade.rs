//! Replaces an imported password hash by Argon2id after the first login that proves the password.
//!
//! The login does not wait for it. The new hash equals the old one, so no session ends.

use crate::{Authenticator, Proof};
use estafette_directory::password::PasswordHash;
use estafette_directory::{Account, Change, CredentialChange, ScramSecret};
use estafette_types::AccountId;
use std::sync::Arc;
use tokio::sync::{Mutex, mpsc};
use zeroize::Zeroizing;

/// The most passwords that wait for their upgrade. A further one waits for its next login.
const WAITING_MAX: usize = 256;

type Proved = (AccountId, PasswordHash, Zeroizing<String>);

/// The queue of passwords that logins have proved against imported hashes.
pub(crate) struct Upgrades {
    sender: mpsc::Sender<Proved>,
    receiver: Mutex<mpsc::Receiver<Proved>>,
}

impl Default for Upgrades {
    fn default() -> Upgrades {
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        Upgrades { sender, receiver: Mutex::new(receiver) }
    }
}

impl Authenticator {
    /// Queues the password of a successful login if its hash was imported, and returns whether it was.
    pub(crate) fn note_imported(&self, account: &Account, proof: Proof, password: &str) -> bool {
        let hash = account.password_hash.as_ref().filter(|_| matches!(proof, Proof::Password));
        let Some(hash) = hash.filter(|hash| hash.is_imported()) else { return false };
        drop(self.upgrades.sender.try_send((account.id, hash.clone(), Zeroizing::new(password.to_owned()))));
        true
    }

    /// Upgrades the queued passwords, one at a time, until the node stops.
    pub(crate) async fn upgrade_passwords(self: Arc<Self>) {
        let mut receiver = self.upgrades.receiver.lock().await;
        while let Some((account, old, password)) = receiver.recv().await {
            let current =
                self.peers.directory().read().account(account).and_then(|a| a.password_hash.clone());
            if !current.is_some_and(|current| current == old && current.is_imported()) {
                continue;
            }
            let (hasher, text) = (self.hasher(), password.clone());
            let hashed = {
                let _permit = self.hash_permits.acquire().await;
                tokio::task::spawn_blocking(move || hasher.upgrade(&old, &text)).await
            };
            let Ok(Ok(hash)) = hashed else { continue };
            let change = Change::Credential(CredentialChange::UpgradePassword(account, hash.clone()));
            match Box::pin(self.peers.system_change(change)).await {
                Ok(_) => self.store_scram_verifier(account, ScramSecret::Password(hash), &password).await,
                Err(error) => {
                    tracing::warn!(%error, "cannot upgrade a password hash; a later login tries again")
                }
            }
        }
    }
}

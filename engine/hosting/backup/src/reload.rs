//! New settings of backups: their test, and their application while the node runs.

use crate::repository::Environment;
use crate::{Backups, Condition, Error, Settings};
use estafette_api_types as wire;
use estafette_node::admission::Claimant;
use std::sync::atomic::Ordering;

impl Backups {
    /// Applies new settings. A running job ends in the repository in which it began.
    pub fn reload(&self, settings: &Settings) {
        let old = self.environment.settings.get();
        if !self.environment.settings.update(settings.clone()) {
            return;
        }
        if !old.has_same_repository(settings) {
            *self.condition.lock() = Condition::default();
            self.current_ms.store(0, Ordering::Relaxed);
        }
        self.reloaded.notify_one();
    }

    /// Checks that the repository of `settings` can be listed and written, and that the key opens the
    /// backups that it has. Returns the result in a sentence.
    ///
    /// # Errors
    /// [`Error::NotConfigured`], [`Error::NoKey`], [`Error::WrongKey`] or [`Error::Access`].
    #[crate::boxed]
    pub async fn test(&self, settings: Settings) -> Result<String, Error> {
        let environment = Environment { settings: settings.into(), ..self.environment.clone() };
        let test = move || {
            let repository = environment.open(&wire::BackupLocation::default())?;
            repository.test_access()?;
            if repository.lock_period_ms > 0 {
                crate::object_lock::require_support(&repository)?;
            }
            let backups = repository.backups()?.len();
            Ok(format!("{} can be read and written. Backups in it: {backups}.", repository.name))
        };
        self.listings.run(Claimant::UNRESTRICTED, test).await.map_err(|_| Error::Cancelled)?
    }
}

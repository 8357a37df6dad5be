//! The DNS records of DKIM keys, and the activation of pending keys once their records appear.
//!
//! Only the leader of the control group looks for them unasked. A failed look-up changes nothing.

use crate::signing::keys::algorithm_of;
use crate::signing::{Error, Keyring};
use estafette_directory::{Change, DkimAlgorithm, DkimChange, DkimKey, DkimState, Refusal};
use estafette_dkim::RecordProblem;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::Domain;
use futures_util::future::join_all;
use std::sync::Arc;

/// How long the record of a retired key must stay. This exceeds the five days for which servers
/// customarily keep trying to deliver a message.
const GRACE_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// The number of names that the background task checks at the same time.
const CONCURRENT_CHECKS_MAX: usize = 16;

/// A key and the state of its record.
#[derive(Clone, Debug)]
pub struct Checked {
    /// The key, after any activation.
    pub key: DkimKey,
    /// Why verifiers cannot use the key; `None` if its record is right.
    pub problem: Option<String>,
}

/// The name of a key's TXT record, in A-labels and without the final dot.
pub fn record_name(key: &DkimKey, domain: &Domain) -> String {
    format!("{}._domainkey.{}", key.selector, domain.to_ascii())
}

/// The two selectors that the keys of an algorithm take in turn, so that a domain can delegate their
/// records once (decision 157).
pub fn delegated_selectors(algorithm: DkimAlgorithm) -> [String; 2] {
    ["a", "b"].map(|letter| format!("{}-{letter}", algorithm.as_str()))
}

/// The text of a key's TXT record. For RSA it is longer than one string of 255 bytes.
pub fn record_value(key: &DkimKey) -> String {
    estafette_dkim::record(algorithm_of(key.algorithm), &key.public_key)
}

/// Checks the TXT records that were found at [`record_name`], each with its strings joined.
///
/// # Errors
/// What keeps verifiers from using the key.
pub fn check_record(key: &DkimKey, texts: &[String]) -> Result<(), RecordProblem> {
    estafette_dkim::check_record(algorithm_of(key.algorithm), &key.public_key, texts)
}

/// The time from which the record of a retired key is not needed, in ms since 1970.
pub fn removable_ms(key: &DkimKey) -> Option<u64> {
    (key.state == DkimState::Retired).then(|| key.since_ms.saturating_add(GRACE_MS))
}

/// Whether the key is retired and its record is no longer needed.
pub fn is_removable(key: &DkimKey, now_ms: u64) -> bool {
    removable_ms(key).is_some_and(|from| from <= now_ms)
}

impl Keyring {
    /// Looks up the records of all keys of a name, and activates the pending keys that they show.
    ///
    /// # Errors
    /// As [`Keyring::keys`], and [`Error::Peers`] if an activation cannot be committed.
    #[crate::boxed]
    pub async fn check(&self, name: &Domain) -> Result<Vec<Checked>, Error> {
        let keys = self.keys(name).await?;
        let problems = join_all(keys.iter().map(|key| self.check_key(name, key))).await;
        let now = self.keys(name).await?;
        let mut checked = Vec::new();
        for (key, problem) in keys.iter().zip(problems) {
            let problem = problem?;
            let key = now.iter().find(|now| now.selector == key.selector).cloned();
            checked.extend(key.map(|key| Checked { key, problem }));
        }
        Ok(checked)
    }

    /// Returns the problem with the key's record. If there is none, activates a pending key.
    async fn check_key(&self, name: &Domain, key: &DkimKey) -> Result<Option<String>, Error> {
        let problem = match self.resolver.txt(&record_name(key, name)).await {
            Ok(answer) => check_record(key, &answer.records).err().map(|problem| problem.to_string()),
            Err(error) => Some(error.to_string()),
        };
        if problem.is_none() && key.state == DkimState::Pending {
            let selector = key.selector.clone();
            let public_key = key.public_key.clone();
            let change =
                Change::Dkim { name: name.clone(), change: DkimChange::Confirm { selector, public_key } };
            match self.peers.system_change(change).await {
                Ok(_) => {
                    tracing::info!(domain = %name, selector = key.selector, "DKIM key found in the DNS and activated")
                }
                // The key was activated or removed during the look-up.
                Err(estafette_node::Error::Refused(Refusal::UnknownDkimKey { .. })) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(problem)
    }

    /// Starts activating published keys at each `dkim.check_interval`.
    pub fn start(self: &Arc<Keyring>, jobs: &mut Jobs) {
        jobs.restart_on(&self.reloaded, self, |keyring, jobs| {
            let job = Job::every("dkim-activation", keyring.settings.get().check_interval.get());
            jobs.add(job.on_control_leader(), keyring, Keyring::check_all_pending);
        });
    }

    async fn check_all_pending(self: Arc<Keyring>) -> JobResult {
        let mut result = Ok(Done);
        let names: Vec<Domain> = self.directory().read().names_with_pending_dkim_keys().cloned().collect();
        for names in names.chunks(CONCURRENT_CHECKS_MAX) {
            for checked in join_all(names.iter().map(|name| self.check_pending(name))).await {
                result = result.and(checked);
            }
        }
        result
    }

    async fn check_pending(&self, name: &Domain) -> JobResult {
        let mut result = Ok(Done);
        let keys = self.directory().read().dkim_keys(name).to_vec();
        for key in keys.into_iter().filter(|key| key.state == DkimState::Pending) {
            match self.check_key(name, &key).await {
                Ok(None) => {}
                Ok(Some(problem)) => {
                    tracing::debug!(domain = %name, selector = key.selector, problem, "DKIM key stays pending")
                }
                Err(error) => {
                    result =
                        Err(format!("cannot activate the key {} of {name}: {error}", key.selector).into());
                }
            }
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_directory::Sealed;

    #[test]
    fn only_a_retired_key_becomes_removable_and_only_after_a_week() {
        let key = |state| DkimKey {
            selector: "one".into(),
            algorithm: DkimAlgorithm::Ed25519,
            private_key: Sealed::from_bytes(Vec::new()),
            public_key: Vec::new(),
            state,
            created_ms: 0,
            since_ms: 1000,
        };
        assert!(!is_removable(&key(DkimState::Retired), 604_800_999));
        assert!(is_removable(&key(DkimState::Retired), 604_801_000));
        assert!(!is_removable(&key(DkimState::Active), u64::MAX));
        assert!(!is_removable(&key(DkimState::Pending), u64::MAX));
    }
}

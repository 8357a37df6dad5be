//! Makes and imports DKIM keys, and signs with the active ones.

use crate::signing::{Error, Keyring};
use estafette_directory::{
    Actor, Change, Command, DataKey, DkimAlgorithm, DkimChange, DkimKey, DkimState, NewDkimKey, Origin,
    Refusal,
};
use estafette_dkim::{Algorithm, Digest, PrivateKey};
use estafette_node::admission::{Claimant, Pool};
use estafette_storage::now_ms;
use estafette_types::Domain;
use std::sync::Arc;

impl Keyring {
    /// Returns all keys of a domain or domain alias, oldest first. Makes the first RSA key if there
    /// is none.
    ///
    /// # Errors
    /// [`Error::Peers`] if the name is not hosted, or the first key cannot be committed.
    #[crate::boxed]
    pub async fn keys(&self, name: &Domain) -> Result<Vec<DkimKey>, Error> {
        if let Some(keys) = self.existing(name)? {
            return Ok(keys);
        }
        // Another node may have made the key. Without a quorum, making one would be in vain.
        self.barrier().await?;
        let name = name.clone();
        let made = self.in_task(move |keyring| async move { keyring.make_first_key(&name).await }).await;
        made.ok_or(Error::Interrupted)?
    }

    async fn make_first_key(&self, name: &Domain) -> Result<Vec<DkimKey>, Error> {
        let _initializing = self.initializing.lock().await;
        if let Some(keys) = self.existing(name)? {
            return Ok(keys);
        }
        let key =
            self.generate(name, self.free_selector(name, DkimAlgorithm::Rsa), DkimAlgorithm::Rsa).await?;
        self.initialize(Change::Dkim { name: name.clone(), change: DkimChange::Initialize(key) }).await?;
        self.existing(name)?.ok_or_else(|| Refusal::UnknownDomain.into())
    }

    /// The keys of a name, unless it still lacks its RSA key.
    fn existing(&self, name: &Domain) -> Result<Option<Vec<DkimKey>>, Refusal> {
        let directory = self.directory().read();
        directory.domain_named(name).ok_or(Refusal::UnknownDomain)?;
        let keys = directory.dkim_keys(name);
        Ok(keys.iter().any(|key| key.is(DkimAlgorithm::Rsa, DkimState::Active)).then(|| keys.to_vec()))
    }

    /// Generates a pending key. Without `selector`, one is derived from the date.
    ///
    /// # Errors
    /// [`Error::Peers`] if the directory refuses the key or cannot commit it.
    #[crate::boxed]
    pub async fn rotate(
        &self,
        (actor, origin): (Actor, Origin),
        name: &Domain,
        algorithm: DkimAlgorithm,
        selector: Option<String>,
    ) -> Result<(), Error> {
        let selector = selector.unwrap_or_else(|| self.free_selector(name, algorithm));
        let add = |key| Change::Dkim { name: name.clone(), change: DkimChange::Add { key, activate: false } };
        // A request that would be refused must not cost the time of generating a key.
        let private_key = self.directory().data_key().seal(&[]);
        let public_key = Vec::new();
        let empty = NewDkimKey { selector: selector.clone(), algorithm, private_key, public_key };
        self.directory().read().validate(&Command { actor, origin, change: add(empty) })?;
        let key = self.generate(name, selector, algorithm).await?;
        self.peers.change(actor, origin, add(key)).await?;
        Ok(())
    }

    /// Adds the key of a PEM file. It is pending, unless it is the first RSA key or `activate` is
    /// set.
    ///
    /// # Errors
    /// [`Error::Key`] if the key cannot sign. [`Error::Peers`] as for [`Keyring::rotate`].
    #[crate::boxed]
    pub async fn import(
        &self,
        (actor, origin): (Actor, Origin),
        name: &Domain,
        (selector, pem): (String, String),
        activate: bool,
    ) -> Result<(), Error> {
        let key = stored(
            self.directory().data_key(),
            selector,
            &blocking(&self.generating, self.claimant(name), move || PrivateKey::from_pem(&pem)).await?,
        );
        let change = Change::Dkim { name: name.clone(), change: DkimChange::Add { key, activate } };
        self.peers.change(actor, origin, change).await?;
        Ok(())
    }

    /// Returns one `DKIM-Signature` field for each active key of a domain or domain alias. The work counts
    /// in the share of `claimant`.
    ///
    /// # Errors
    /// As [`Keyring::keys`], and [`Error::Key`] if a stored key cannot sign.
    #[crate::boxed]
    pub async fn sign(
        &self,
        name: &Domain,
        digest: Arc<Digest>,
        claimant: Claimant,
    ) -> Result<String, Error> {
        let mut active = Vec::new();
        for key in self.keys(name).await?.into_iter().filter(|key| key.state == DkimState::Active) {
            let parse = || {
                let der = self.directory().data_key().open(&key.private_key)?;
                Ok::<_, Error>(Arc::new(PrivateKey::from_der(&der)?))
            };
            active.push((self.parsed.get_or_insert_with(&key.public_key, parse)?, key.selector));
        }
        // Some receivers report only the first signature, and RSA is the one that all support.
        active.sort_by_key(|(key, _)| key.algorithm() != Algorithm::Rsa);
        let domain = name.to_ascii();
        let sign = move || {
            let mut fields = String::new();
            for (key, selector) in active {
                fields += &digest.sign(&key, &domain, &selector, now_ms() / 1000)?;
                let algorithm = key.algorithm().as_str();
                metrics::counter!("estafette_dkim_signatures_total", "algorithm" => algorithm).increment(1);
            }
            Ok(fields)
        };
        blocking(&self.signing, claimant, sign).await
    }

    fn claimant(&self, name: &Domain) -> Claimant {
        Claimant::domain_named(&self.directory().read(), name)
    }

    async fn generate(
        &self,
        name: &Domain,
        selector: String,
        algorithm: DkimAlgorithm,
    ) -> Result<NewDkimKey, Error> {
        let key = blocking(&self.generating, self.claimant(name), move || {
            PrivateKey::generate(algorithm_of(algorithm))
        })
        .await?;
        Ok(stored(self.directory().data_key(), selector, &key))
    }

    /// A delegated selector if one is free. Otherwise one such as `rsa-20270131`, with a number appended if
    /// that is taken.
    fn free_selector(&self, name: &Domain, algorithm: DkimAlgorithm) -> String {
        let (year, month, day) = time::OffsetDateTime::now_utc().to_calendar_date();
        let base = format!("{}-{year}{:02}{day:02}", algorithm.as_str(), u8::from(month));
        let directory = self.directory().read();
        let keys = directory.dkim_keys(name);
        let numbered = (2..keys.len() + 2).map(|number| format!("{base}-{number}"));
        let delegated =
            super::delegated_selectors(algorithm).into_iter().filter(|_| self.is_delegated.value());
        let mut candidates = delegated.chain([base.clone()]).chain(numbered);
        candidates.find(|selector| keys.iter().all(|key| key.selector != *selector)).unwrap_or_default()
    }
}

pub(crate) fn algorithm_of(algorithm: DkimAlgorithm) -> Algorithm {
    match algorithm {
        DkimAlgorithm::Rsa => Algorithm::Rsa,
        DkimAlgorithm::Ed25519 => Algorithm::Ed25519,
    }
}

fn stored(data_key: &DataKey, selector: String, key: &PrivateKey) -> NewDkimKey {
    let algorithm = match key.algorithm() {
        Algorithm::Rsa => DkimAlgorithm::Rsa,
        Algorithm::Ed25519 => DkimAlgorithm::Ed25519,
    };
    let private_key = data_key.seal(key.der());
    NewDkimKey { selector, algorithm, private_key, public_key: key.public_key() }
}

/// Runs `work` on a blocking thread of `pool`.
async fn blocking<T: Send + 'static>(
    pool: &Pool,
    claimant: Claimant,
    work: impl FnOnce() -> Result<T, estafette_dkim::Error> + Send + 'static,
) -> Result<T, Error> {
    Ok(pool.run(claimant, work).await.map_err(|_| Error::Interrupted)??)
}

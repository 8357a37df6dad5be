//! The cache of recently verified credentials, which lets a returning client skip Argon2.
//!
//! The cache stores no password. Its one entry per account is a keyed BLAKE3 hash of the account
//! ID, the stored password hash and the password. The key is generated at start and exists only in
//! memory. A changed password hash therefore misses by construction, and the directory decides at
//! every login whether the account may log in. Evicting the entries of changed accounts is not
//! needed for correctness.
//!
//! Guesses at such a tag are cheap for somebody who has a copy of the memory, so it lives for minutes.
//! The second tier, [`Retained`], keeps only a reduced Argon2id hash of the tag, and for much longer.
//!
//! Only the correct password produces a hit. Every other attempt is verified as if there were no
//! cache, and the lookup costs the same whether or not the login name exists.
//!
//! Callers must check the failure limit before they consult the cache, and must never reject a
//! login because of a miss.

use crate::Settings;
use crate::retained::{self, Retained};
use blake3::Hash;
use estafette_directory::password::{HashError, Hasher};
use estafette_directory::{Change, Directory, Login, Observer};
use estafette_types::Current;
use estafette_types::{AccountId, CustomerId, DomainId};
use metrics::Counter;
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use std::fmt;
use std::time::{Duration, Instant};
use zeroize::{Zeroize, Zeroizing};

/// Replaces the stored hash of an unknown name or of an account without a password. It has the
/// length of a hash with the default parameters.
const PLACEHOLDER_HASH: [u8; 97] = [b'-'; 97];
/// The ID that is looked up for an unknown name. No account has it, and it is never cached.
const NO_ACCOUNT: AccountId = AccountId(0);

/// A bounded cache of recently verified credentials, with at most one entry per account.
pub struct CredentialCache {
    key: Zeroizing<[u8; 32]>,
    /// The time to live of an entry. A hit does not extend it.
    lifetime: Current<Duration>,
    /// `None` if the cache has no room.
    entries: Option<Cache<AccountId, Entry>>,
    /// The time by which an entry of the second tier outlives that of the first.
    retention: Current<Duration>,
    retained: Mutex<Retained>,
    hits: Counter,
    retained_hits: Counter,
    misses: Counter,
}

#[derive(Clone)]
struct Entry {
    tag: Zeroizing<Hash>,
    domain: Option<DomainId>,
    until: Instant,
}

/// The cache key of a login attempt. `account` is `None` for an unknown name or an account without
/// a password.
pub(super) struct Credential {
    account: Option<AccountId>,
    domain: Option<DomainId>,
    tag: Zeroizing<Hash>,
    /// `None` if the attempt does not use the second tier.
    retained_as: Option<retained::Key>,
    reduced: Option<Hash>,
}

impl Credential {
    /// Computes the hash for the second tier. Blocks equally long for known and unknown names.
    pub(super) fn reduce(&mut self, hasher: &Hasher) {
        self.reduced = self.retained_as.and_then(|_| hasher.reduced(self.tag.as_bytes())).map(Hash::from);
    }
}

/// The tier that has answered a lookup, if any.
#[derive(Clone, Copy)]
pub(super) enum Lookup {
    Hit,
    Retained,
    Miss,
}

/// The second tier is used only together with the first.
fn retention(config: &Settings) -> Duration {
    let is_enabled = config.cache_ttl.millis() > 0 && config.cache_entries > 0;
    if is_enabled { config.cache_retention.get() } else { Duration::ZERO }
}

impl CredentialCache {
    /// Creates an empty cache with a random key.
    ///
    /// # Errors
    /// [`HashError::Random`] if the system's random number generator fails.
    pub fn new(config: &Settings) -> Result<CredentialCache, HashError> {
        let mut key = Zeroizing::new([0; 32]);
        getrandom::fill(key.as_mut()).map_err(HashError::Random)?;
        let counter = |outcome: &'static str| metrics::counter!("estafette_login_cache_lookups_total", "result" => outcome);
        Ok(CredentialCache {
            key,
            lifetime: Current::new(config.cache_ttl.get()),
            entries: (config.cache_entries > 0).then(|| Cache::new(config.cache_entries)),
            retention: Current::new(retention(config)),
            retained: Mutex::new(Retained::new(config.cache_entries)),
            hits: counter("hit"),
            retained_hits: counter("retained"),
            misses: counter("miss"),
        })
    }

    /// Applies new lifetimes. After a change, the entries that have the old ones are dropped.
    pub(super) fn reload(&self, config: &Settings) {
        let has_new_lifetime = self.lifetime.update(config.cache_ttl.get());
        let has_new_retention = self.retention.update(retention(config));
        if has_new_lifetime || has_new_retention {
            self.evict_all();
            *self.retained.lock() = Retained::new(config.cache_entries);
        }
    }

    /// The first tier; `None` if the cache is disabled.
    fn enabled_entries(&self) -> Option<&Cache<AccountId, Entry>> {
        self.entries.as_ref().filter(|_| !self.lifetime.value().is_zero())
    }

    /// Computes the cache key. The work is the same for known and unknown names.
    pub(super) fn credential(&self, login: Option<&Login>, password: &str) -> Credential {
        let stored = login.and_then(Login::password_hash);
        let account = login.filter(|_| stored.is_some()).map(|login| login.account.id);
        let stored = stored.map_or(&PLACEHOLDER_HASH[..], |hash| hash.as_str().as_bytes());
        let mut hasher = blake3::Hasher::new_keyed(&self.key);
        hasher.update(&account.unwrap_or(NO_ACCOUNT).0.to_le_bytes());
        hasher.update(&(stored.len() as u64).to_le_bytes());
        hasher.update(stored);
        hasher.update(password.as_bytes());
        let tag = Zeroizing::new(hasher.finalize());
        hasher.zeroize();
        let domain = login.and_then(|login| login.account.domain);
        Credential { account, domain, tag, retained_as: None, reduced: None }
    }

    /// Lets the attempt use the second tier, within the share of `customer`.
    pub(super) fn allow_retention(&self, credential: &mut Credential, customer: Option<CustomerId>) {
        let key = (customer, credential.account.unwrap_or(NO_ACCOUNT));
        credential.retained_as = (!self.retention.value().is_zero()).then_some(key);
    }

    /// Whether the second tier has the credential, which must have been [reduced](Credential::reduce).
    pub(super) fn retains(&self, credential: &Credential, now: Instant) -> bool {
        let entry = credential.retained_as.zip(credential.reduced);
        entry.is_some_and(|(key, hash)| self.retained.lock().contains(key, &hash, now))
    }

    /// Whether the credential was verified within the time to live.
    pub(super) fn contains(&self, credential: &Credential, now: Instant) -> bool {
        let account = credential.account.unwrap_or(NO_ACCOUNT);
        let entry = self.entries.as_ref().and_then(|entries| entries.get(&account));
        let entry = entry.filter(|_| credential.account.is_some());
        // Hashes are compared in constant time.
        entry.is_some_and(|entry| (*entry.tag == *credential.tag) & (now < entry.until))
    }

    /// Caches a verified credential in both tiers, replacing the account's previous entries.
    pub(super) fn insert(&self, credential: Credential, now: Instant) {
        if let (Some(entries), Some(account), Some(until)) =
            (self.enabled_entries(), credential.account, now.checked_add(self.lifetime.value()))
        {
            entries.insert(account, Entry { tag: credential.tag, domain: credential.domain, until });
            if let (Some(key), Some(hash), Some(until)) =
                (credential.retained_as, credential.reduced, until.checked_add(self.retention.value()))
            {
                self.retained.lock().insert(key, hash, until);
            }
        }
    }

    /// Counts a lookup in the metrics.
    pub(super) fn count(&self, lookup: Lookup) {
        if self.enabled_entries().is_some() {
            match lookup {
                Lookup::Hit => self.hits.increment(1),
                Lookup::Retained => self.retained_hits.increment(1),
                Lookup::Miss => self.misses.increment(1),
            }
        }
    }

    /// Removes expired entries.
    pub(super) fn expire(&self, now: Instant) {
        if let Some(entries) = &self.entries {
            entries.retain(|_, entry| now < entry.until);
        }
        self.retained.lock().expire(now);
    }

    fn evict(&self, account: AccountId) {
        if let Some(entries) = &self.entries {
            entries.remove(&account);
        }
    }

    fn evict_domain(&self, domain: DomainId) {
        if let Some(entries) = &self.entries {
            entries.retain(|_, entry| entry.domain != Some(domain));
        }
    }

    fn evict_all(&self) {
        if let Some(entries) = &self.entries {
            entries.clear();
        }
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.entries.as_ref().map_or(0, Cache::len)
    }
}

impl fmt::Debug for CredentialCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CredentialCache").finish_non_exhaustive()
    }
}

impl Observer for CredentialCache {
    fn applied(&self, directory: &Directory, change: &Change) {
        match change {
            Change::SetPassword { account, .. } | Change::DeleteAccount { account } => {
                self.evict(*account);
                self.retained.lock().remove(*account);
            }
            Change::ChangeAccount { account, .. } => self.evict(*account),
            Change::ChangeDomain { domain, .. } => self.evict_domain(*domain),
            Change::DeleteDomain { domain } => {
                self.evict_domain(*domain);
                self.retained.lock().remove_deleted(directory);
            }
            _ => {}
        }
    }

    fn replaced(&self, directory: &Directory) {
        self.evict_all();
        self.retained.lock().remove_deleted(directory);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_directory::password::{Parameters, PasswordHash};
    use estafette_directory::{Account, Role, Services};
    use estafette_types::Username;
    use std::sync::Arc;

    const SECOND: Duration = Duration::from_secs(1);

    fn cache(seconds: u64, entries: usize) -> CredentialCache {
        let config = Settings {
            cache_ttl: estafette_types::TimeSpan::seconds(seconds),
            cache_entries: entries,
            ..Settings::default()
        };
        CredentialCache::new(&config).unwrap()
    }

    fn login(id: u64, hash: Option<&str>) -> Login {
        let account = Account {
            id: AccountId(id),
            username: Username::parse("example0001").unwrap(),
            domain: Some(DomainId(1)),
            addresses: Vec::new(),
            real_name: "".into(),
            quota_bytes: None,
            password_hash: hash.map(PasswordHash::new),
            role: Role::Owner,
            services: Services::default(),
            disabled: false,
            locked: false,
            shard: None,
            forwarding: None,
            group: None,
            created_ms: 0,
            password_ms: 0,
            cut_off: None,
            shared_kind: None,
            retention_since_ms: None,
        };
        Login { account: Arc::new(account), block: None }
    }

    fn insert(cache: &CredentialCache, login: &Login, password: &str, now: Instant) {
        cache.insert(cache.credential(Some(login), password), now);
    }

    fn contains(cache: &CredentialCache, login: &Login, password: &str, now: Instant) -> bool {
        cache.contains(&cache.credential(Some(login), password), now)
    }

    #[test]
    fn a_verified_credential_hits_until_it_expires() {
        let cache = cache(300, 10);
        let now = Instant::now();
        let zoe = login(1, Some("hash"));
        assert!(!contains(&cache, &zoe, "kilo7 bravo", now));
        insert(&cache, &zoe, "kilo7 bravo", now);
        assert!(contains(&cache, &zoe, "kilo7 bravo", now + 299 * SECOND));
        assert!(!contains(&cache, &zoe, "kilo7 bravo", now + 300 * SECOND), "and a use has not renewed it");
        cache.expire(now + 299 * SECOND);
        assert_eq!(cache.len(), 1);
        cache.expire(now + 300 * SECOND);
        assert_eq!(cache.len(), 0);
    }

    #[test]
    fn any_other_credential_misses() {
        let cache = cache(300, 10);
        let now = Instant::now();
        insert(&cache, &login(1, Some("hash")), "kilo7 bravo", now);
        assert!(!contains(&cache, &login(1, Some("hash")), "kilo7 brav", now), "another password");
        assert!(!contains(&cache, &login(1, Some("hash2")), "kilo7 bravo", now), "another stored hash");
        assert!(!contains(&cache, &login(1, Some("hashk")), "ilo7 bravo", now), "the same bytes in a row");
        assert!(!contains(&cache, &login(1, None), "kilo7 bravo", now), "no stored hash any more");
        assert!(!contains(&cache, &login(2, Some("hash")), "kilo7 bravo", now), "another account");
        assert!(!cache.contains(&cache.credential(None, "kilo7 bravo"), now), "no account");
        assert!(contains(&cache, &login(1, Some("hash")), "kilo7 bravo", now), "misses evict nothing");
    }

    #[test]
    fn unknown_names_and_accounts_without_a_password_are_not_cached() {
        let cache = cache(300, 10);
        let now = Instant::now();
        cache.insert(cache.credential(None, "x"), now);
        insert(&cache, &login(1, None), "", now);
        assert_eq!(cache.len(), 0);
        assert!(!contains(&cache, &login(1, None), "", now));
    }

    /// A shorter placeholder would let the hashing time reveal whether a name exists.
    #[test]
    fn the_placeholder_is_as_long_as_a_stored_hash() {
        let memory_kib = Settings::default().argon2_memory_kib();
        let passes = Settings::default().argon2_passes;
        let hasher = Hasher::new(Parameters { memory_kib, passes, lanes: 1 }).unwrap();
        assert_eq!(hasher.hash("kilo7 bravo").unwrap().as_str().len(), PLACEHOLDER_HASH.len());
        let cache = cache(300, 10);
        let tags = [cache.credential(None, "x"), cache.credential(Some(&login(1, None)), "x")].map(|c| c.tag);
        assert_eq!(*tags[0], *tags[1], "the same for one that has no password");
        let stored = std::str::from_utf8(&PLACEHOLDER_HASH).unwrap();
        assert_eq!(*tags[0], *cache.credential(Some(&login(0, Some(stored))), "x").tag);
    }

    #[test]
    fn the_capacity_is_bounded() {
        let cache = cache(300, 16);
        let now = Instant::now();
        for id in 1..=1000 {
            insert(&cache, &login(id, Some("hash")), "kilo7 bravo", now);
            assert!(cache.len() <= 16);
        }
        assert!(cache.len() >= 8, "the cache is nearly empty: {}", cache.len());
    }

    #[test]
    fn two_processes_do_not_have_the_same_key() {
        let one = cache(300, 10);
        let two = cache(300, 10);
        let zoe = login(1, Some("hash"));
        assert_ne!(*one.credential(Some(&zoe), "a").tag, *two.credential(Some(&zoe), "a").tag);
    }

    #[test]
    fn the_cache_can_be_disabled() {
        for cache in [cache(0, 10), cache(300, 0)] {
            let zoe = login(1, Some("hash"));
            let now = Instant::now();
            insert(&cache, &zoe, "kilo7 bravo", now);
            assert!(!contains(&cache, &zoe, "kilo7 bravo", now) && cache.len() == 0);
        }
    }

    #[test]
    fn account_changes_evict_one_entry_and_domain_changes_those_of_the_domain() {
        let cache = cache(300, 10);
        let now = Instant::now();
        let account = AccountId(1);
        let fill = || {
            cache.evict_all();
            for id in [1, 2] {
                insert(&cache, &login(id, Some("hash")), "kilo7 bravo", now);
            }
            assert_eq!(cache.len(), 2);
        };
        for change in [
            Change::SetPassword { account, password_hash: None },
            Change::ChangeAccount { account, change: Default::default() },
            Change::DeleteAccount { account },
        ] {
            fill();
            cache.applied(&Directory::default(), &change);
            assert!(!contains(&cache, &login(1, Some("hash")), "kilo7 bravo", now), "{change:?}");
            assert_eq!(cache.len(), 1, "{change:?}");
        }
        fill();
        cache.applied(&Directory::default(), &Change::SetServices { account, services: Services::default() });
        cache.applied(&Directory::default(), &Change::DeleteDomain { domain: DomainId(2) });
        assert_eq!(cache.len(), 2);
        cache.applied(&Directory::default(), &Change::DeleteDomain { domain: DomainId(1) });
        assert_eq!(cache.len(), 0);
        fill();
        cache.replaced(&Directory::default());
        assert_eq!(cache.len(), 0);
    }
}

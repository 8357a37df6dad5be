//! Decides commands on DKIM keys and on SRS. The audit log never gets a key or a secret.

use crate::command::Reply;
use crate::decide::{Draft, check_range};
use crate::domain::dkim::{DKIM_KEYS_MAX, DkimAlgorithm, DkimChange, DkimKey, DkimState, NewDkimKey};
use crate::domain::srs::{SRS_SECRET_MAX_BYTES, SRS_SECRETS_MAX, SrsChange, SrsSettings};
use crate::refusal::Refusal;
use crate::store::tables::Record;
use estafette_types::Domain;

/// The longest name in the DNS, without the final dot (RFC 1035 §2.3.4).
const DNS_NAME_MAX: usize = 253;

impl Draft<'_> {
    pub(crate) fn change_dkim(&mut self, name: &Domain, change: &DkimChange) -> Result<Reply, Refusal> {
        self.directory.domain_named(name).ok_or(Refusal::UnknownDomain)?;
        self.audit.object = name.to_string();
        let before = self.directory.dkim_keys(name);
        let mut keys = before.to_vec();
        let has_rsa = keys.iter().any(|key| key.is(DkimAlgorithm::Rsa, DkimState::Active));
        match change {
            DkimChange::Initialize(_) if has_rsa => {
                return Err(Refusal::NameTaken { name: name.to_string() });
            }
            DkimChange::Initialize(key) => self.add_key(name, &mut keys, key, true)?,
            DkimChange::Add { key, activate } => {
                let is_first = key.algorithm == DkimAlgorithm::Rsa && !has_rsa;
                self.add_key(name, &mut keys, key, *activate || is_first)?;
            }
            DkimChange::Confirm { selector, public_key } => {
                let key = find(before, selector)?;
                if key.state != DkimState::Pending || key.public_key != *public_key {
                    return Err(Refusal::UnknownDkimKey { selector: selector.clone() });
                }
                self.activate_key(&mut keys, &key.selector, key.algorithm);
            }
            DkimChange::Activate { selector } => {
                let key = find(before, selector)?;
                self.activate_key(&mut keys, &key.selector, key.algorithm);
            }
            DkimChange::Remove { selector } => {
                let key = find(before, selector)?;
                if key.is(DkimAlgorithm::Rsa, DkimState::Active) {
                    return Err(Refusal::DkimKeyActive { selector: key.selector.clone() });
                }
                keys.retain(|other| other.selector != key.selector);
            }
        }
        let is_new = |key: &&DkimKey| find(before, &key.selector).is_err();
        for key in before.iter().chain(keys.iter().filter(is_new)) {
            let state = |keys: &[DkimKey]| find(keys, &key.selector).ok().map(|key| key.state.as_str());
            let field = format!("{} key {}", key.algorithm.as_str(), key.selector);
            self.audit.changed(&field, state(before), state(&keys));
        }
        self.put(Record::Dkim(name.clone(), keys));
        Ok(Reply::Done)
    }

    fn add_key(
        &self,
        name: &Domain,
        keys: &mut Vec<DkimKey>,
        new: &NewDkimKey,
        activate: bool,
    ) -> Result<(), Refusal> {
        let NewDkimKey { selector, algorithm, private_key, public_key } = new.clone();
        let selector = selector.to_ascii_lowercase();
        if !is_selector(&selector)
            || format!("{selector}._domainkey.{}", name.to_ascii()).len() > DNS_NAME_MAX
        {
            return Err(Refusal::InvalidSelector);
        }
        if find(keys, &selector).is_ok() {
            return Err(Refusal::NameTaken { name: selector });
        }
        if let Some(pending) = keys.iter().find(|key| key.is(algorithm, DkimState::Pending) && !activate) {
            return Err(Refusal::DkimKeyPending { selector: pending.selector.clone() });
        }
        if keys.len() >= DKIM_KEYS_MAX {
            return Err(Refusal::TooMany { field: "DKIM keys".to_owned(), max: DKIM_KEYS_MAX as u64 });
        }
        keys.push(DkimKey {
            selector: selector.clone(),
            algorithm,
            private_key,
            public_key,
            state: DkimState::Pending,
            created_ms: self.time_ms,
            since_ms: self.time_ms,
        });
        if activate {
            self.activate_key(keys, &selector, algorithm);
        }
        Ok(())
    }

    /// Makes one key active, and retires the other active key of its algorithm.
    fn activate_key(&self, keys: &mut [DkimKey], selector: &str, algorithm: DkimAlgorithm) {
        for key in keys.iter_mut().filter(|key| key.algorithm == algorithm) {
            let state = match key.state {
                _ if key.selector == selector => DkimState::Active,
                DkimState::Active => DkimState::Retired,
                other => other,
            };
            if state != key.state {
                key.state = state;
                key.since_ms = self.time_ms;
            }
        }
    }

    pub(crate) fn change_srs(&mut self, change: &SrsChange) -> Result<Reply, Refusal> {
        let before = self.directory.srs();
        let mut srs = before.clone();
        self.audit.object = "srs".to_owned();
        match change {
            SrsChange::Initialize(_) if !srs.secrets.is_empty() => {
                return Err(Refusal::NameTaken { name: "srs".to_owned() });
            }
            SrsChange::Initialize(secret) => srs.secrets.push(secret.clone()),
            SrsChange::AddSecrets(secrets) => {
                srs.secrets.clear();
                for secret in secrets.iter().chain(&before.secrets) {
                    check_range(
                        "the length of a secret",
                        secret.secret_len() as u64,
                        1,
                        SRS_SECRET_MAX_BYTES,
                    )?;
                    if !srs.secrets.contains(secret) {
                        srs.secrets.push(secret.clone());
                    }
                    if srs.secrets.len() > SRS_SECRETS_MAX {
                        let max = SRS_SECRETS_MAX as u64;
                        return Err(Refusal::TooMany { field: "SRS secrets".to_owned(), max });
                    }
                }
            }
            SrsChange::RemoveOldSecrets => srs.secrets.truncate(1),
            SrsChange::Update { enabled, domain } => {
                if domain.iter().flatten().any(|name| !self.directory.is_local_domain(name)) {
                    return Err(Refusal::UnknownDomain);
                }
                srs.disabled = enabled.map_or(srs.disabled, |enabled| !enabled);
                srs.domain = domain.clone().unwrap_or(srs.domain);
            }
        }
        self.audit.changed("enabled", Some(!before.disabled), Some(!srs.disabled));
        self.audit.changed("domain", before.domain.as_ref(), srs.domain.as_ref());
        self.audit.changed("secrets", Some(before.secrets.len()), Some(srs.secrets.len()));
        self.put(Record::Srs(srs));
        Ok(Reply::Done)
    }

    /// Ends the role of a domain or domain alias that is being removed as the SRS domain.
    pub(crate) fn forget_srs_domain(&mut self, name: &Domain) {
        if self.directory.srs().domain.as_ref() == Some(name) {
            self.audit.changed("srs-domain", Some(name), None);
            self.put(Record::Srs(SrsSettings { domain: None, ..self.directory.srs().clone() }));
        }
    }
}

fn find<'a>(keys: &'a [DkimKey], selector: &str) -> Result<&'a DkimKey, Refusal> {
    let found = keys.iter().find(|key| key.selector.eq_ignore_ascii_case(selector));
    found.ok_or_else(|| Refusal::UnknownDkimKey { selector: selector.to_owned() })
}

/// RFC 6376 §3.1. Underscores are allowed too, because selectors in use have them.
fn is_selector(text: &str) -> bool {
    text.split('.').all(|label| {
        (1..=63).contains(&label.len())
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    })
}

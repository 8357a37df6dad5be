//! Decides commands on certificates, ACME accounts and the host names of nodes.

use crate::command::Reply;
use crate::decide::{Draft, check_range, check_text};
use crate::domain::certificates::{CertificateChange, CertifiedHost, StoredCertificate};
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_types::{Domain, DomainId};

/// The most host names in one command.
const NAMES_MAX: u64 = 300;
/// The longest host name (RFC 1035 §2.3.4).
const NAME_MAX_BYTES: usize = 253;
/// The largest chain, key or account, in bytes.
const PEM_MAX_BYTES: u64 = 32 * 1024;

impl Draft<'_> {
    pub(crate) fn change_certificate(&mut self, change: &CertificateChange) -> Result<Reply, Refusal> {
        match change {
            CertificateChange::Store { names, certificate } => self.store_certificate(names, certificate)?,
            CertificateChange::Remove { name } => {
                check_host(name)?;
                self.audit.object.clone_from(name);
                self.remove(RecordName::Certificate(name.clone()));
            }
            CertificateChange::Request { names, domain } => self.request_certificates(names, *domain)?,
            CertificateChange::Rollover { name, from } => {
                self.audit.object.clone_from(name);
                self.update_host(name, |host| {
                    if host.certificate.as_ref().is_some_and(|stored| stored.key == *from) {
                        host.requested = true;
                        host.rollover = true;
                    }
                })?;
            }
            CertificateChange::Challenge { name, key_authorization } => {
                check_text("key authorization", key_authorization, false)?;
                self.update_host(name, |host| host.challenge = Some(key_authorization.clone()))?;
            }
            CertificateChange::Fail { name, failure } => {
                check_text("message", &failure.message, false)?;
                self.update_host(name, |host| {
                    host.challenge = None;
                    host.failure = Some(failure.clone());
                    host.requested = false;
                    // A later attempt must not rely on an old check of the TLSA records.
                    host.rollover = false;
                })?;
            }
            CertificateChange::SetAccount { authority, credentials } => {
                check_text("ACME directory", authority, false)?;
                check_range("size of the account", credentials.secret_len() as u64, 1, PEM_MAX_BYTES)?;
                self.audit.object.clone_from(authority);
                self.put(Record::AcmeAccount(authority.clone(), credentials.clone()));
            }
            CertificateChange::SetNodeNames { node, names } => {
                if self.directory.former_node(*node).is_some() {
                    return Err(Refusal::NodeRemoved { node: node.0 });
                }
                check_range("number of host names", names.certificate_names.len() as u64, 0, NAMES_MAX)?;
                check_text("host name", &names.hostname, false)?;
                names.certificate_names.iter().try_for_each(|name| check_host(name))?;
                self.put(Record::NodeNames(*node, names.clone()));
            }
        }
        Ok(Reply::Done)
    }

    fn store_certificate(&mut self, names: &[String], new: &StoredCertificate) -> Result<(), Refusal> {
        check_range("number of host names", names.len() as u64, 1, NAMES_MAX)?;
        check_range("size of the chain", new.chain.len() as u64, 1, PEM_MAX_BYTES)?;
        check_range("size of the key", new.key.secret_len() as u64, 1, PEM_MAX_BYTES)?;
        self.audit.object = names.first().cloned().unwrap_or_default();
        self.audit.set("names", names.join(", "));
        self.audit.set("issuer", &new.issuer);
        self.audit.set("expires-ms", new.not_after_ms);
        for name in names {
            // The import for a domain's own host name only bridges the time until ACME can take over.
            let replaces_import =
                new.imported || Domain::parse(name).is_ok_and(|name| self.directory.is_own_host(&name));
            self.update_host(name, |host| {
                // A renewal that was already under way does not end a rollover.
                let keeps_key = host.certificate.as_ref().is_some_and(|old| old.key == new.key);
                let rollover = host.rollover && keeps_key && !new.imported;
                // An order may end after an operator has imported a certificate for its name.
                let kept = host.certificate.take().filter(|old| old.imported && !replaces_import);
                let certificate = Some(kept.unwrap_or_else(|| new.clone()));
                *host = CertifiedHost { name: name.clone(), certificate, ..CertifiedHost::default() };
                host.requested = rollover;
                host.rollover = rollover;
            })?;
        }
        Ok(())
    }

    fn request_certificates(&mut self, names: &[String], domain: Option<DomainId>) -> Result<(), Refusal> {
        check_range("number of host names", names.len() as u64, 1, NAMES_MAX)?;
        self.audit.object = names.first().cloned().unwrap_or_default();
        self.audit.set("names", names.join(", "));
        for name in names {
            let parent = name.split_once('.').and_then(|(_, parent)| Domain::parse(parent).ok());
            let owner = parent.and_then(|parent| Some(self.directory.proven_domain(&parent)?.id));
            if domain.is_some() && owner != domain {
                return Err(Refusal::NotAllowed);
            }
            self.update_host(name, |host| host.requested = true)?;
        }
        Ok(())
    }

    fn update_host(&mut self, name: &str, update: impl FnOnce(&mut CertifiedHost)) -> Result<(), Refusal> {
        check_host(name)?;
        let mut host = match self.directory.certified_host(name) {
            Some(host) => CertifiedHost::clone(host),
            None => CertifiedHost { name: name.to_owned(), ..CertifiedHost::default() },
        };
        update(&mut host);
        self.put(host);
        Ok(())
    }
}

/// Accepts a host name in lower-case ASCII, whose first label may be a wildcard.
fn check_host(name: &str) -> Result<(), Refusal> {
    let allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(allowed);
    if name.len() <= NAME_MAX_BYTES && name.strip_prefix("*.").unwrap_or(name).split('.').all(is_label) {
        return Ok(());
    }
    Err(Refusal::InvalidDomain { name: name.to_owned() })
}

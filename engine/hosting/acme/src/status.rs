//! The operations of the API: list, request, import and remove.

use crate::schedule::{due_ms, may_request};
use crate::survey::Host;
use crate::{CertificateService, Error, now_ms, pem, to_ms};
use estafette_api_types::{Certificate, CertificateSource, CertificateState};
use estafette_directory::{Actor, CertificateChange, Change, IssuanceCause, Origin};
use estafette_reactor::tls::FileStatus;
use estafette_types::{Domain, DomainId};

/// The most names that one request marks. A repeated request continues with the others.
const REQUEST_NAMES_MAX: usize = 90;

impl CertificateService {
    /// Lists the host names of one domain, or else all host names and this node's files, ordered by
    /// `id`. This function blocks.
    pub fn list(&self, domain: Option<DomainId>) -> Vec<Certificate> {
        let now_ms = now_ms();
        let files = domain.is_none().then(|| self.files.files());
        let mut list: Vec<_> = files.into_iter().flatten().map(|file| describe_file(file, now_ms)).collect();
        let hosts = self.survey().into_iter().filter(|(_, host)| domain.is_none() || host.domain == domain);
        list.extend(hosts.map(|(name, host)| describe(name, &host, now_ms)));
        list.sort_by(|one, other| one.id.cmp(&other.id));
        list
    }

    /// Lists this node's files and the host names that have a record. The names of customers that point
    /// elsewhere are left out, because they are no fault of the server. This function blocks.
    pub fn list_in_use(&self) -> Vec<Certificate> {
        let now_ms = now_ms();
        let files = self.files.files().into_iter();
        let hosts =
            self.survey().into_iter().filter(|(_, host)| host.record.is_some() && !host.is_elsewhere());
        let hosts = hosts.map(|(name, host)| describe(name, &host, now_ms));
        files.map(|file| describe_file(file, now_ms)).chain(hosts).collect()
    }

    /// Whether the directory or a file of this node has a certificate that a CA has issued for `host`.
    /// The names in the certificate count, not those for which the settings use it.
    pub fn is_certified(&self, host: &str) -> bool {
        let names: Vec<String> = crate::source::wildcard(host).into_iter().chain([host.to_owned()]).collect();
        let record = |name: &String| self.peers.directory().read().certified_host(name).cloned();
        let stored = names.iter().filter_map(|name| pem::details(&record(name)?.certificate.as_ref()?.chain));
        let files = self.files.files().into_iter();
        let configured = files.filter(|file| !file.files.generated).filter_map(|file| file.details);
        let mut all = stored.chain(configured);
        all.any(|one| !one.is_self_issued && one.names.iter().any(|name| names.contains(name)))
    }

    /// Asks the renewing node to order certificates at once, and returns their state. `name` is a
    /// host name or a hosted domain. For an operator, a domain also stands for the server's names,
    /// unless `renew` is set. Names are skipped if their certificates are not due and `renew` is not
    /// set, or if the CA's limits forbid another order.
    ///
    /// # Errors
    /// [`Error::Disabled`], [`Error::NotManaged`], or [`Error::Peers`] if the change fails.
    #[crate::boxed]
    pub async fn request(
        &self,
        (actor, origin): (Actor, Origin),
        name: &Domain,
        is_operator: bool,
        renew: bool,
    ) -> Result<Vec<Certificate>, Error> {
        if !self.is_enabled() {
            return Err(Error::Disabled);
        }
        let domain = self.peers.directory().read().domain_named(name).map(|domain| domain.id);
        let name = name.to_ascii();
        let now_ms = now_ms();
        let mut hosts = self.survey();
        hosts.retain(|candidate, host| {
            let of_domain = domain.is_some() && host.domain == domain;
            let of_server = *candidate == name || (domain.is_some() && host.is_server && !renew);
            host.is_managed && (of_domain || (of_server && is_operator))
        });
        if hosts.is_empty() && domain.is_none() {
            return Err(Error::NotManaged(name));
        }
        let wanted = hosts.iter().filter(|(_, host)| {
            (renew || host.needs_order(now_ms))
                && !host.is_requested()
                && may_request(host.record.as_deref(), now_ms)
        });
        let names: Vec<_> = wanted.map(|(name, _)| name.clone()).take(REQUEST_NAMES_MAX).collect();
        if !names.is_empty() {
            let change = CertificateChange::Request { names, domain: domain.filter(|_| !is_operator) };
            self.peers.change(actor, origin, Change::Certificate(change)).await?;
        }
        Ok(self.describe_current(hosts, now_ms))
    }

    /// Stores a certificate for each of its DNS names, and returns their state.
    ///
    /// # Errors
    /// [`Error::Invalid`] if it cannot be served, or [`Error::Peers`] if the change fails.
    #[crate::boxed]
    pub async fn import(
        &self,
        (actor, origin): (Actor, Origin),
        chain: String,
        key: String,
    ) -> Result<Vec<Certificate>, Error> {
        let now_ms = now_ms();
        let (certificate, names) =
            pem::inspect(self.peers.directory().data_key(), chain, &key, true, now_ms)?;
        let change = CertificateChange::Store { names: names.clone(), certificate: Box::new(certificate) };
        self.peers.change(actor, origin, Change::Certificate(change)).await?;
        Ok(self.describe_current(names.into_iter().map(|name| (name, Host::default())), now_ms))
    }

    /// Removes the stored certificate of a name. ACME orders a new one if it manages the name.
    ///
    /// # Errors
    /// [`Error::NotStored`], or [`Error::Peers`] if the change fails.
    #[crate::boxed]
    pub async fn remove(&self, (actor, origin): (Actor, Origin), name: &str) -> Result<(), Error> {
        let name = Domain::parse(name).map_or_else(|_| name.to_ascii_lowercase(), |name| name.to_ascii());
        if self.peers.directory().read().certified_host(&name).is_none() {
            return Err(Error::NotStored(name));
        }
        self.peers.change(actor, origin, Change::Certificate(CertificateChange::Remove { name })).await?;
        Ok(())
    }

    pub(crate) fn describe_current(
        &self,
        hosts: impl IntoIterator<Item = (String, Host)>,
        now_ms: u64,
    ) -> Vec<Certificate> {
        let directory = self.peers.directory().read();
        let current = |(name, host): (String, Host)| {
            let record = directory.certified_host(&name).cloned();
            describe(name, &Host { record, ..host }, now_ms)
        };
        hosts.into_iter().map(current).collect()
    }
}

fn validity(expires_ms: u64, now_ms: u64) -> CertificateState {
    if expires_ms > now_ms { CertificateState::Valid } else { CertificateState::Expired }
}

fn describe(name: String, host: &Host, now_ms: u64) -> Certificate {
    let record = host.record.as_deref();
    let certificate = host.certificate();
    let failure = record.and_then(|record| record.failure.as_ref());
    let in_progress = record.is_some_and(|record| record.requested || record.challenge.is_some());
    let state = match (certificate, host.cause()) {
        (Some(certificate), _) => validity(certificate.not_after_ms, now_ms),
        _ if in_progress => CertificateState::Pending,
        (None, None) if host.is_server => CertificateState::Pending,
        (None, None | Some(IssuanceCause::Dns)) => CertificateState::WaitingForDns,
        (None, Some(_)) => CertificateState::Failed,
    };
    Certificate {
        names: vec![name.clone()],
        id: name,
        source: if host.is_imported() { CertificateSource::Imported } else { CertificateSource::Acme },
        state,
        issuer: certificate.map(|certificate| certificate.issuer.clone()),
        expires_ms: certificate.map(|certificate| certificate.not_after_ms),
        renews_ms: Some(due_ms(record)).filter(|due_ms| host.is_managed && *due_ms > now_ms),
        requested: host.is_requested(),
        error: failure.map(|failure| failure.message.clone()),
        error_ms: failure.map(|failure| failure.at_ms),
    }
}

fn describe_file(FileStatus { files, details, error }: FileStatus, now_ms: u64) -> Certificate {
    let expires_ms = details.as_ref().map(|details| to_ms(details.not_after));
    let mut names = files.names;
    names.extend(details.iter().flat_map(|details| details.names.iter().cloned()));
    names.sort();
    names.dedup();
    Certificate {
        id: files.chain.display().to_string(),
        names,
        source: if files.generated { CertificateSource::SelfSigned } else { CertificateSource::File },
        state: expires_ms.map_or(CertificateState::Failed, |expires_ms| validity(expires_ms, now_ms)),
        issuer: details.map(|details| details.issuer),
        expires_ms,
        renews_ms: None,
        requested: false,
        error,
        error_ms: None,
    }
}

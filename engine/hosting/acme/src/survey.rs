//! Joins the host names that need certificates with the records of the directory.

use crate::CertificateService;
use crate::schedule::renewal_ms;
use crate::source::wildcard;
use estafette_directory::{CertifiedHost, IssuanceCause, StoredCertificate};
use estafette_types::{Domain, DomainId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The labels of the host names that each hosted domain has.
const DOMAIN_LABELS: [&str; 3] = ["mta-sts", "autoconfig", "autodiscover"];
/// The label of a further one, which a domain has while access tokens are accepted for it.
const OAUTH_LABEL: &str = "ua-auto-config";
/// The longest host name (RFC 1035 §2.3.4).
const NAME_MAX_BYTES: usize = 253;

/// What is known about one host name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Host {
    /// Whether a node has listed the name as its own.
    pub(crate) is_server: bool,
    /// The hosted domain to which the name belongs.
    pub(crate) domain: Option<DomainId>,
    /// Whether the certificate is to be obtained by ACME.
    pub(crate) is_managed: bool,
    /// Whether ACME also renews a certificate that was imported for exactly this name.
    pub(crate) replaces_import: bool,
    pub(crate) record: Option<Arc<CertifiedHost>>,
}

impl Host {
    pub(crate) fn certificate(&self) -> Option<&StoredCertificate> {
        self.record.as_ref()?.certificate.as_ref()
    }

    pub(crate) fn is_imported(&self) -> bool {
        self.certificate().is_some_and(|certificate| certificate.imported)
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.record.as_ref().is_some_and(|record| record.requested)
    }

    pub(crate) fn cause(&self) -> Option<IssuanceCause> {
        Some(self.record.as_ref()?.failure.as_ref()?.cause)
    }

    /// Whether the name has no certificate, or one that should have been renewed by `now_ms`.
    pub(crate) fn needs_order(&self, now_ms: u64) -> bool {
        self.certificate().is_none_or(|certificate| renewal_ms(certificate) <= now_ms)
    }

    /// The reason why ACME has not supplied a certificate that is due.
    pub(crate) fn failure(&self, now_ms: u64) -> Option<&str> {
        let failure = self.record.as_ref()?.failure.as_ref()?;
        (self.is_managed && !self.is_elsewhere() && self.needs_order(now_ms))
            .then_some(failure.message.as_str())
    }

    /// Whether the name is that of a customer's domain which points elsewhere. That is no fault.
    pub(crate) fn is_elsewhere(&self) -> bool {
        !self.is_server && self.cause() == Some(IssuanceCause::Dns)
    }
}

/// All host names that have a record or are to get a certificate, ordered by name.
pub(crate) type Survey = BTreeMap<String, Host>;

impl CertificateService {
    /// Takes time in proportion to the number of domains, but little of it under the directory's lock.
    pub(crate) fn survey(&self) -> Survey {
        let mut survey = Survey::new();
        let directory = self.peers.directory().read();
        let records: Vec<_> = directory.certified_hosts().cloned().collect();
        let setup = self.setup.get();
        let covers_domains = setup.acme.enabled && setup.acme.domains;
        // MTA-STS and autoconfiguration use no other port.
        let has_labels = covers_domains && setup.https_port == Some(443);
        let hosted = directory.hosted_names().filter(|_| has_labels);
        let domains: Vec<(Domain, DomainId)> = hosted.map(|(name, id)| (name.clone(), id)).collect();
        for name in directory.node_names().flat_map(|(_, names)| &names.certificate_names) {
            survey.insert(name.clone(), Host { is_server: true, is_managed: true, ..Host::default() });
        }
        let with_hosts = directory.domains_with_hosts();
        drop(directory);
        for id in with_hosts.into_iter().filter(|_| covers_domains) {
            let names: Vec<String> =
                self.peers.directory().read().own_hosts(id).iter().map(Domain::to_ascii).collect();
            for name in names.into_iter().filter(|name| !self.has_file_for(name)) {
                // A node's own name stays the operator's.
                let host =
                    Host { domain: Some(id), is_managed: true, replaces_import: true, ..Host::default() };
                survey.entry(name).or_insert(host);
            }
        }
        for (domain, id) in domains {
            let domain = domain.to_ascii();
            let labels = DOMAIN_LABELS.into_iter().chain(self.accepts_tokens(id).then_some(OAUTH_LABEL));
            let names = labels.map(|label| format!("{label}.{domain}"));
            for name in names.filter(|name| name.len() <= NAME_MAX_BYTES && !self.has_file_for(name)) {
                let host = survey.entry(name).or_default();
                host.domain = Some(id);
                host.is_managed = true;
            }
        }
        for record in records {
            survey.entry(record.name.clone()).or_default().record = Some(Arc::clone(&record));
        }
        exclude_imported(&mut survey);
        survey
    }

    fn accepts_tokens(&self, domain: DomainId) -> bool {
        let directory = self.peers.directory().read();
        let provider = directory.customer_of_domain(domain).and_then(|id| directory.openid_provider_in(id));
        provider.is_some_and(|provider| provider.settings.accepts_tokens())
    }
}

/// Withdraws from ACME the names that an imported certificate serves.
fn exclude_imported(survey: &mut Survey) {
    let is_imported = |name: &str| survey.get(name).is_some_and(Host::is_imported);
    let stays = |name: &str| survey.get(name).is_some_and(|host| host.is_imported() && !host.replaces_import);
    let served = |name: &&String| stays(name) || wildcard(name).is_some_and(|name| is_imported(&name));
    for name in survey.keys().filter(served).cloned().collect::<Vec<_>>() {
        survey.entry(name).or_default().is_managed = false;
    }
    survey.retain(|_, host| host.is_managed || host.record.is_some());
}

/// Updates the gauges. They summarize the certificates, because there may be thousands.
pub(crate) fn record_metrics(survey: &Survey, now_ms: u64) {
    let renewed = |host: &Host| host.is_managed && !host.is_elsewhere();
    let earliest = |label: &'static str, belongs: &dyn Fn(&Host) -> bool| {
        let certificates = survey.values().filter(|host| belongs(host)).filter_map(Host::certificate);
        let expiry_ms = certificates.map(|certificate| certificate.not_after_ms).min();
        metrics::gauge!("estafette_stored_certificate_expiry_timestamp_seconds", "kind" => label)
            .set(expiry_ms.map_or(f64::NAN, |ms| (ms / 1000) as f64));
    };
    earliest("server", &|host| renewed(host) && host.is_server);
    earliest("domain", &|host| renewed(host) && !host.is_server);
    earliest("imported", &Host::is_imported);
    let failing = survey.values().filter(|host| host.failure(now_ms).is_some());
    metrics::gauge!("estafette_acme_failing_names").set(failing.count() as f64);
}

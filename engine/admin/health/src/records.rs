//! Describes the server to `estafette-domain-setup`, which derives a domain's DNS records and checks them.

use estafette_api_types as wire;
use estafette_delivery::{DMARC_REPORTS, TLS_REPORTS};
use estafette_directory::{DkimAlgorithm, DkimKey, DomainState, HostService, View};
use estafette_domain_setup::autoconfig::Public;
use estafette_domain_setup::{Key, MxKeys, OwnHost, Policy, Sender, Setup};
use estafette_egress::{Net, Tlsa};
use estafette_model::{Phrase, phrase};
use estafette_outbound::policy::dane;
use estafette_outbound::signing::{
    Keyring, RecordProblem, check_record, delegated_selectors, is_removable, record_name, record_value,
};
use estafette_outbound::{CurrentRouter, Shaper};
use estafette_storage::now_ms;
use estafette_types::{Current, Domain};
use std::net::IpAddr;
use std::sync::Arc;

/// The services that determine which DNS records a hosted domain needs.
pub struct DomainRecords {
    /// The local replica of the directory.
    pub directory: View,
    /// The node's host name, which is its name in EHLO by default.
    pub hostname: Arc<str>,
    /// The public host names and ports, and the MTA-STS policies.
    pub public: Arc<Public>,
    /// Looks up the published records.
    pub net: Net,
    /// The DKIM keys.
    pub keyring: Arc<Keyring>,
    /// The certificates, whose keys TLSA records name.
    pub certificates: Arc<estafette_acme::CertificateService>,
    /// The source addresses of outgoing mail.
    pub shaper: Arc<Shaper>,
    /// Knows whether a relay host takes a domain's mail.
    pub router: CurrentRouter,
    /// The name below which the server publishes DKIM keys, if there is one.
    pub delegation: Current<Option<String>>,
}

impl DomainRecords {
    /// Checks the published records without activating any key.
    pub(crate) async fn look_up(
        &self,
        name: &Domain,
    ) -> Result<wire::DomainDns, estafette_outbound::signing::Error> {
        let setup = self.setup(name, self.keyring.keys(name).await?);
        Ok(estafette_domain_setup::check(&setup, &self.net).await)
    }

    /// Checks the records that mail needs, with the keys that exist. This takes few look-ups and no HTTPS.
    pub(crate) async fn look_up_required(&self, name: &Domain) -> wire::DomainDns {
        let keys = self.directory.read().dkim_keys(name).to_vec();
        estafette_domain_setup::check(&self.required_setup(name, keys), &self.net).await
    }

    /// Checks the records that mail needs while the domain also sends from the addresses `old_server`.
    ///
    /// # Errors
    /// If the domain's first DKIM key cannot be made.
    #[crate::boxed]
    pub async fn look_up_for_move(
        &self,
        name: &Domain,
        old_server: Vec<IpAddr>,
    ) -> Result<wire::DomainDns, estafette_outbound::signing::Error> {
        let setup = Setup { old_server, ..self.required_setup(name, self.keyring.keys(name).await?) };
        Ok(estafette_domain_setup::check(&setup, &self.net).await)
    }

    fn required_setup(&self, name: &Domain, keys: Vec<DkimKey>) -> Setup {
        let mut setup = self.setup(name, keys);
        (setup.mx_keys, setup.own_hosts, setup.policy, setup.ports) = Default::default();
        setup
    }

    /// Describes what the domain or domain alias `name` should publish, given its DKIM keys.
    pub fn setup(&self, name: &Domain, keys: Vec<DkimKey>) -> Setup {
        let domain = name.to_ascii();
        let public = &self.public;
        let delegations = self.delegations(&domain, &keys);
        let needed = keys.into_iter().filter(|key| !is_removable(key, now_ms()));
        Setup {
            mx_hosts: public.mx_hosts(),
            mx_keys: public.mx_hosts().into_iter().filter_map(|host| self.mx_keys(host)).collect(),
            client_host: public.hostname(),
            own_hosts: self.own_hosts(name),
            state: self.state(name),
            senders: self.senders(name),
            old_server: Vec::new(),
            spf_include: public.spf_include(),
            keys: needed.map(|needed| key(needed, name)).collect(),
            delegations,
            is_published: self.directory.read().published_records(name).is_some_and(|ours| ours.is_in_zone),
            policy: public.mta_sts(name).map(|policy| Policy { id: policy.id, text: policy.text }),
            user_agent_record: public.user_agent_record(name),
            dmarc_reports: format!("{DMARC_REPORTS}@{domain}"),
            tls_reports: format!("{TLS_REPORTS}@{domain}"),
            ports: public.ports(),
            domain,
        }
    }

    /// The CNAMEs of the delegated selectors, for each algorithm that the domain has a key of.
    fn delegations(&self, domain: &str, keys: &[DkimKey]) -> Vec<(String, String)> {
        let Some(below) = self.delegation.value() else { return Vec::new() };
        let is_used = |algorithm: &DkimAlgorithm| keys.iter().any(|key| key.algorithm == *algorithm);
        let algorithms = [DkimAlgorithm::Rsa, DkimAlgorithm::Ed25519].into_iter().filter(is_used);
        let alias =
            |selector| (format!("{selector}._domainkey.{domain}"), format!("{selector}.{domain}.{below}"));
        algorithms.flat_map(delegated_selectors).map(alias).collect()
    }

    /// The published records are judged as this server judges those of others.
    fn mx_keys(&self, host: String) -> Option<MxKeys> {
        let keys = self.certificates.served_keys(&host)?;
        let base = host.clone();
        let records = [keys.current].into_iter().chain(keys.next).collect();
        let check = move |published: &[Tlsa]| {
            let record =
                |Tlsa { usage, selector, matching, data }| dane::Record { usage, selector, matching, data };
            let records = published.iter().cloned().map(record).collect();
            dane::Tlsa { base: base.clone(), records }.verify(&keys.chain, &[]).is_ok()
        };
        Some(MxKeys { host, records, check: Box::new(check) })
    }

    /// The state of the domain that has `name`.
    fn state(&self, name: &Domain) -> DomainState {
        self.directory.read().domain_named(name).map(|domain| domain.state).unwrap_or_default()
    }

    /// Those of the domain's own host names that are directly below `name`.
    fn own_hosts(&self, name: &Domain) -> Vec<OwnHost> {
        let directory = self.directory.read();
        let describe = |service| {
            let domain = directory.domain_named(name)?.id;
            let host = directory.own_host(domain, service)?;
            let working = directory.working_host(domain, service);
            (host.as_str().split_once('.')?.1 == name.as_str()).then(|| OwnHost {
                service,
                name: host.to_ascii(),
                working: working.cloned(),
            })
        };
        HostService::ALL.into_iter().filter_map(describe).collect()
    }

    /// Pools are settings of one node, so the pool addresses of other nodes are not known here.
    fn senders(&self, name: &Domain) -> Vec<Sender> {
        let imposed = self.directory.read().customer_pool(Some(name), None).map(str::to_owned);
        let pool = imposed.or_else(|| self.directory.read().sending_of(name)?.pool.clone());
        let mut senders = Vec::new();
        for source in self.shaper.sources(&self.router.get(), name, pool.as_deref()) {
            let own = source.ehlo.as_deref().unwrap_or(&self.hostname);
            let ehlo = Domain::parse(own).map_or_else(|_| own.to_owned(), |own| own.to_ascii());
            let addresses = [source.ipv4.map(IpAddr::from), source.ipv6.map(IpAddr::from)];
            if addresses == [None, None] {
                let hosts = if source.ehlo.is_some() { vec![ehlo] } else { self.public.node_hosts() };
                senders.extend(hosts.into_iter().map(|ehlo| Sender { ehlo, address: None }));
            } else {
                let bound = addresses.into_iter().filter(Option::is_some);
                senders.extend(bound.map(|address| Sender { ehlo: ehlo.clone(), address }));
            }
        }
        senders
    }
}

fn key(key: DkimKey, domain: &Domain) -> Key {
    Key {
        name: record_name(&key, domain),
        value: record_value(&key),
        state: key.state,
        check: Box::new(move |texts| check_record(&key, texts).map_err(describe)),
    }
}

fn describe(problem: RecordProblem) -> Phrase {
    match problem {
        RecordProblem::Missing => phrase!("dkim-absent"),
        RecordProblem::Several => phrase!("dkim-several"),
        RecordProblem::Malformed => phrase!("dkim-invalid"),
        RecordProblem::Revoked => phrase!("dkim-revoked"),
        RecordProblem::Truncated => phrase!("dkim-cut"),
        RecordProblem::OtherKey => phrase!("dkim-differs"),
        RecordProblem::Excluded(tag) => phrase!("dkim-tag", tag = tag),
    }
}

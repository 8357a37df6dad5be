//! Selects the records of a domain that the server may publish, and finds their zones.

use crate::ledger::SetName;
use crate::{Error, Publisher};
use estafette_api_types::{DnsPurpose, DnsRecord};
use estafette_directory::DomainState;
use estafette_dns_update::{Primary, Settings, Type};
use estafette_domain_setup::Setup;
use estafette_types::Domain;

/// The records of one name and type that a zone should have.
pub(crate) struct Wanted {
    pub(crate) purpose: DnsPurpose,
    pub(crate) zone: String,
    pub(crate) set: SetName,
    pub(crate) values: Vec<String>,
    /// Why the records are not to be published yet.
    pub(crate) skipped: Option<&'static str>,
    /// Whether the name is below the delegation name, where every record is the server's.
    pub(crate) is_delegated: bool,
}

impl Wanted {
    /// Whether a record of the set serves the same purpose. The TXT records of a domain have many.
    pub(crate) fn competes_with(&self, text: &str) -> bool {
        let version = match self.purpose {
            DnsPurpose::Spf => "v=spf1",
            DnsPurpose::Dmarc => "v=dmarc1",
            DnsPurpose::MtaSts => "v=stsv1",
            DnsPurpose::TlsRpt => "v=tlsrptv1",
            _ => "",
        };
        text.replace(' ', "").to_ascii_lowercase().starts_with(version)
    }
}

fn reason_to_skip(setup: &Setup, record: &DnsRecord) -> Option<&'static str> {
    let has_public_names = setup.mx_hosts.iter().chain([&setup.client_host]).all(|host| host.contains('.'));
    match record.purpose {
        _ if record.later => Some("the domain is still preparing"),
        DnsPurpose::Dkim => None,
        _ if !has_public_names => Some("the name of this server has no domain; set public.hostname"),
        DnsPurpose::Spf if setup.state != DomainState::Live => Some("it would leave out the old server"),
        DnsPurpose::Spf if setup.senders.is_empty() && setup.spf_include.is_none() => {
            Some("it would leave out the relay host; set public.spf_include")
        }
        _ => None,
    }
}

impl Publisher {
    /// `zone` is the zone in which the name server has the domain, if it has one.
    pub(crate) async fn wanted(
        &self,
        primary: &Primary,
        settings: &Settings,
        name: &Domain,
        zone: Option<&str>,
    ) -> Result<Vec<Wanted>, Error> {
        let delegation = settings.delegation();
        if zone.is_none() && delegation.is_none() {
            return Ok(Vec::new());
        }
        let setup = self.records.setup(name, self.records.keyring.keys(name).await?);
        let mut wanted = Vec::new();
        if let Some(below) = delegation {
            let zone = primary.zone_of(&below).await?.ok_or(estafette_dns_update::Error::NoZone(below))?;
            for (alias, target) in &setup.delegations {
                let Some(key) = setup.keys.iter().find(|key| key.name == *alias) else { continue };
                wanted.push(Wanted {
                    purpose: DnsPurpose::Dkim,
                    zone: zone.clone(),
                    set: (target.clone(), Type::Txt),
                    values: vec![key.value.clone()],
                    skipped: None,
                    is_delegated: true,
                });
            }
        }
        let Some(zone) = zone else { return Ok(wanted) };
        for record in estafette_domain_setup::records(&setup, &self.records.net).await.records {
            // A TLSA record belongs in the zone of its MX host, and is left to the operator.
            let Some(kind) = Type::named(&record.kind) else { continue };
            if self.belongs_to_another(name, &record.name) {
                continue;
            }
            wanted.push(Wanted {
                purpose: record.purpose,
                zone: zone.to_owned(),
                skipped: reason_to_skip(&setup, &record),
                set: (record.name, kind),
                values: record.values,
                is_delegated: false,
            });
        }
        Ok(wanted)
    }

    /// Whether a name such as `autoconfig.example.org` is itself a hosted domain.
    fn belongs_to_another(&self, domain: &Domain, record_name: &str) -> bool {
        let Ok(name) = Domain::parse(record_name) else { return false };
        name != *domain && self.peers.directory().read().proven_domain(&name).is_some()
    }
}

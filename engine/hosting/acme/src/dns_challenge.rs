//! The TXT record of a `dns-01` challenge (RFC 8555 §8.4).
//!
//! Invariant: a customer's CNAME cannot make the server write into another customer's zone. It is followed
//! only below `dns_update.delegation_name`, or for a name of the server itself.

use crate::schedule::Problem;
use crate::{CertificateService, Setup};
use estafette_dns_update::{Data, Error, Primary, Type, Update};
use estafette_egress::Net;

/// The TTL of the record in seconds, unless it joins others.
const TTL_SECONDS: u32 = 10;

/// The place of the record for one name.
pub(crate) struct ChallengeRecord {
    primary: Primary,
    zone: String,
    name: String,
    published: Option<Data>,
}

fn problem(error: Error) -> Problem {
    Problem::Order(format!("cannot publish the dns-01 challenge: {error}"))
}

impl ChallengeRecord {
    /// Returns `None` if the record of `host` is in no zone that the server may write to.
    pub(crate) async fn find(
        service: &CertificateService,
        setup: &Setup,
        host: &str,
    ) -> Result<Option<ChallengeRecord>, Problem> {
        let primary = Primary::new(&setup.dns_update).map_err(problem)?;
        let mut name = format!("_acme-challenge.{host}");
        let is_server_name = service.is_server_name(host);
        let mut zone = match primary.zone_of(&name).await {
            // Knot also rejects a right key for a zone that does not allow it.
            Err(Error::Signature(_)) if !is_server_name => None,
            zone => zone.map_err(problem)?,
        };
        let target = if zone.is_some() {
            primary.read(&name, Type::Cname).await.map_err(problem)?.data.first().map(Data::text)
        } else {
            let found = service.net.resolver().uncached().cname(&name).await;
            found.ok().and_then(|answer| answer.records.into_iter().next())
        };
        if let Some(target) = target {
            name = target.trim_end_matches('.').to_ascii_lowercase();
            let delegated =
                setup.dns_update.delegation().map(|below| format!("_acme-challenge.{host}.{below}"));
            if delegated.as_ref() != Some(&name) && !is_server_name {
                return Ok(None);
            }
            zone = primary.zone_of(&name).await.map_err(problem)?;
        }
        let Some(zone) = zone else { return Ok(None) };
        if !is_server_name {
            // An update without changes tells whether the key may write to a customer's zone.
            let probe = Update::new(&zone, &name).map_err(problem)?.if_name_is_unused();
            if matches!(primary.update(probe).await, Err(Error::Refused { .. })) {
                return Ok(None);
            }
        }
        Ok(Some(ChallengeRecord { primary, zone, name, published: None }))
    }

    /// Adds the record beside any others, reads it back, and waits for the secondary servers.
    pub(crate) async fn publish(&mut self, net: &Net, text: String) -> Result<(), Problem> {
        let ChallengeRecord { primary, zone, name, published } = self;
        let data = published.insert(Data::parse(Type::Txt, &text).map_err(problem)?);
        let ttl = primary.read(name, Type::Txt).await.map_err(problem)?.ttl.unwrap_or(TTL_SECONDS);
        let update = Update::new(zone, name).map_err(problem)?.add(std::slice::from_ref(data), ttl);
        primary.update(update).await.map_err(problem)?;
        if !primary.read(name, Type::Txt).await.map_err(problem)?.contains(&text) {
            return Err(Problem::Order(format!("the name server has ignored the TXT record at {name}")));
        }
        primary.await_secondaries(net, zone, name, &text).await.map_err(problem)
    }

    /// Deletes the record. One that stays does no harm, so a failure is only logged.
    pub(crate) async fn withdraw(self) {
        let Some(data) = &self.published else { return };
        let Ok(update) = Update::new(&self.zone, &self.name) else { return };
        if let Err(error) = self.primary.update(update.delete(data)).await {
            tracing::warn!(name = self.name, %error, "cannot delete the record of a dns-01 challenge");
        }
    }
}

impl CertificateService {
    fn is_server_name(&self, host: &str) -> bool {
        let directory = self.peers.directory().read();
        directory.node_names().flat_map(|(_, names)| &names.certificate_names).any(|name| name == host)
    }
}

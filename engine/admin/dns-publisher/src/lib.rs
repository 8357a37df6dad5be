//! Publishes the DNS records of domains at the provider's name server, and rotates their DKIM keys
//! (decision 157).
//!
//! Invariants:
//! - Nothing is written for a domain that is only claimed, and a proof is never among the records.
//! - A record is replaced or deleted only if the server has published it, or a person has confirmed that.
//! - A record counts as published only after it was read back.
//! - A new DKIM key signs only after the resolver has found its record, as with a rotation by hand.
#![forbid(unsafe_code)]

mod ledger;
mod rotation;
mod schedule;
mod wanted;
mod zone;

use estafette_api_types::{self as wire, DnsPublicationState as State};
use estafette_boxed::boxed;
use estafette_directory::{Actor, Change, Command, Origin, Publication, Refusal};
use estafette_dns_update::{Data, Primary, Settings, Type, Update};
use estafette_health::DomainRecords;
use estafette_node::Peers;
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_types::{Current, Domain};
use ledger::Ledger;
use std::sync::Arc;
use tokio::sync::Notify;
use zone::Writer;

/// The domains that are published at the same time. Each has one connection to the name server.
const PUBLISHING: Shares = Shares::new(8, 2);

/// Why the records of a domain were not published.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The domain is only claimed.
    #[error("nothing is published for {0} until its owner has proven the name")]
    NotProven(Domain),
    /// The name server cannot be used.
    #[error(transparent)]
    Server(#[from] estafette_dns_update::Error),
    /// A DKIM key cannot be made.
    #[error(transparent)]
    Keys(#[from] estafette_outbound::signing::Error),
    /// The directory has refused a change, or could not commit it.
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Error {
        Error::Peers(refusal.into())
    }
}

/// A node's access to the provider's zones.
pub struct Publisher {
    settings: Current<Settings>,
    /// Restarts the job after a change of the settings.
    reloaded: Arc<Notify>,
    peers: Arc<Peers>,
    records: Arc<DomainRecords>,
    publishing: Pool,
}

impl Publisher {
    /// Creates the service. Nothing is sent yet.
    pub fn new(settings: &Settings, peers: Arc<Peers>, records: Arc<DomainRecords>) -> Arc<Publisher> {
        let publishing = Pool::new("dns-updates", PUBLISHING);
        let settings = Current::new(settings.clone());
        Arc::new(Publisher { settings, reloaded: Arc::default(), peers, records, publishing })
    }

    /// Applies new settings. After a change, all domains are compared with their zones again.
    pub fn reload(&self, settings: &Settings) {
        self.records.delegation.set(settings.delegation());
        if self.settings.update(settings.clone()) {
            self.reloaded.notify_one();
        }
    }

    /// Brings the zone of a domain or domain alias in line with the records that it needs.
    ///
    /// # Errors
    /// [`Error::NotProven`], or if the name server or the directory fails. What the server refuses for a
    /// single record is in the result.
    #[crate::boxed]
    pub async fn publish(
        &self,
        (actor, origin): (Actor, Origin),
        name: &Domain,
        request: &wire::DnsPublicationRequest,
    ) -> Result<wire::DnsPublication, Error> {
        let settings = self.settings.get();
        let primary = Primary::new(&settings)?;
        let (claimant, before) = {
            let directory = self.peers.directory().read();
            directory.proven_domain(name).ok_or_else(|| Error::NotProven(name.clone()))?;
            // The zone must not change unless the directory will record that.
            let change =
                Change::PublishDns(Publication { name: name.clone(), records: None, replaced: Vec::new() });
            directory.validate(&Command { actor, origin, change })?;
            (Claimant::domain_named(&directory, name), directory.published_records(name).cloned())
        };
        let _permit = self.publishing.acquire(claimant).await;
        let zone = match primary.zone_of(&name.to_ascii()).await {
            // Knot also rejects a right key for a zone that does not allow it. A wrong key fails again at
            // the delegation name.
            Err(estafette_dns_update::Error::Signature(_)) if settings.delegation().is_some() => None,
            zone => zone?,
        };
        let wanted = self.wanted(&primary, &settings, name, zone.as_deref()).await?;
        let ledger = Ledger::decode(name, before.as_ref());
        let mut writer = Writer::new(&primary, ledger, &settings, request);
        let missing = zone.is_none().then(|| name.to_ascii());
        let written = writer.write_all(&wanted, missing.as_deref()).await;
        // What was written before a failure must be recorded too.
        let records = writer.ledger.encode(zone.is_some());
        if !request.dry_run && (records != before || !writer.replaced.is_empty()) {
            let publication = Publication { name: name.clone(), records, replaced: writer.replaced };
            self.peers.change(actor, origin, Change::PublishDns(publication)).await?;
        }
        let records = written?;
        for record in records.iter().filter(|record| record.state == State::Published && !request.dry_run) {
            tracing::info!(name = record.name, kind = record.kind, "DNS record published");
        }
        Ok(wire::DnsPublication { zone, records })
    }

    /// Deletes the published records of a name that is no longer hosted.
    async fn withdraw(&self, name: &Domain) -> Result<(), Error> {
        let settings = self.settings.get();
        if !settings.server.is_empty() {
            let primary = Primary::new(&settings)?;
            let ledger = Ledger::decode(name, self.peers.directory().read().published_records(name));
            let request = wire::DnsPublicationRequest::default();
            Writer::new(&primary, ledger, &settings, &request).write_all(&[], None).await?;
        }
        let publication = Publication { name: name.clone(), records: None, replaced: Vec::new() };
        self.peers.system_change(Change::PublishDns(publication)).await?;
        Ok(())
    }

    /// Writes, reads and deletes a TXT record with `settings`: below the delegation name if there is one,
    /// and else in the zone of one of the domains. Returns the result in a sentence.
    ///
    /// # Errors
    /// If the server cannot be reached, or does not accept the key or the update.
    #[crate::boxed]
    pub async fn test(&self, settings: &Settings) -> Result<String, estafette_dns_update::Error> {
        const DOMAINS_MAX: usize = 20;
        let primary = Primary::new(settings)?;
        let mut names: Vec<String> = settings.delegation().into_iter().collect();
        if names.is_empty() {
            let directory = self.peers.directory().read();
            names.extend(directory.hosted_names().take(DOMAINS_MAX).map(|(name, _)| name.to_ascii()));
            names.push(self.records.public.hostname());
        }
        for parent in &names {
            let Some(zone) = primary.zone_of(parent).await? else { continue };
            let name = format!("_estafette-test-{}.{parent}", self.peers.id());
            let data = [Data::parse(Type::Txt, "test")?];
            primary.update(Update::new(&zone, &name)?.add(&data, 1)).await?;
            let is_served = primary.read(&name, Type::Txt).await?.contains("test");
            primary.update(Update::new(&zone, &name)?.delete_set(Type::Txt)).await?;
            if is_served {
                return Ok(format!("A test record was written to the zone {zone}, read back and deleted."));
            }
        }
        Err(estafette_dns_update::Error::NoZone(names.join(", ")))
    }
}

//! Compares wanted records with the name server, and writes the difference.

use crate::ledger::{Ledger, SetName};
use crate::wanted::Wanted;
use estafette_api_types::{self as wire, DnsPublicationState as State};
use estafette_dns_update::{Data, Error, Primary, RecordSet, Settings, Type, Update};

/// The types that are looked for at a name which is to become a CNAME.
const BESIDE_CNAME: [Type; 5] = [Type::A, Type::Aaaa, Type::Mx, Type::Srv, Type::Txt];

/// Publishes the records of one domain.
pub(crate) struct Writer<'a> {
    primary: &'a Primary,
    request: &'a wire::DnsPublicationRequest,
    ttl_seconds: u32,
    pub(crate) ledger: Ledger,
    /// The records of others that were replaced: the name and type, and the old values.
    pub(crate) replaced: Vec<(String, String)>,
}

/// What the zone has at the name of a wanted set.
#[derive(Default)]
struct Present {
    set: RecordSet,
    /// The records of other types that cannot stand beside the wanted ones (RFC 1034 §3.6.2).
    in_the_way: Vec<(Type, Data)>,
}

impl<'a> Writer<'a> {
    pub(crate) fn new(
        primary: &'a Primary,
        ledger: Ledger,
        settings: &Settings,
        request: &'a wire::DnsPublicationRequest,
    ) -> Writer<'a> {
        let ttl_seconds = u32::try_from(settings.ttl.get().as_secs()).unwrap_or(u32::MAX);
        Writer { primary, request, ttl_seconds, ledger, replaced: Vec::new() }
    }

    /// Deletes the server's records that are no longer wanted, and then publishes the others.
    ///
    /// `missing` is a domain whose zone the name server does not serve at present. Its records are left
    /// alone: the zone may be back a moment later, and must then not lose its MX.
    pub(crate) async fn write_all(
        &mut self,
        wanted: &[Wanted],
        missing: Option<&str>,
    ) -> Result<Vec<wire::PublishedRecord>, Error> {
        let is_missing =
            |name: &str| missing.is_some_and(|domain| format!(".{name}").ends_with(&format!(".{domain}")));
        for set in self.ledger.set_names() {
            if !self.request.dry_run && !is_missing(&set.0) && wanted.iter().all(|one| one.set != set) {
                self.withdraw(&set).await?;
            }
        }
        let mut results = Vec::new();
        for one in wanted {
            let (name, kind) = &one.set;
            let mut result = wire::PublishedRecord {
                purpose: one.purpose,
                name: name.clone(),
                kind: kind.to_string(),
                state: State::Skipped,
                found: Vec::new(),
                message: one.skipped.map(str::to_owned),
            };
            if one.skipped.is_none() {
                let mut written = self.write(one, &mut result.found).await;
                if written == Err(Error::Prerequisite) {
                    // The job and a request may publish a new domain at the same time.
                    result.found.clear();
                    written = self.write(one, &mut result.found).await;
                }
                result.state = match written {
                    Ok(state) => state,
                    Err(error @ (Error::Connection(..) | Error::Signature(_))) => return Err(error),
                    Err(error) => {
                        result.message = Some(error.to_string());
                        State::Failed
                    }
                };
            }
            results.push(result);
        }
        Ok(results)
    }

    async fn withdraw(&mut self, set: &SetName) -> Result<(), Error> {
        let (name, kind) = set;
        if let Some(zone) = self.primary.zone_of(name).await? {
            let present = self.primary.read(name, *kind).await?;
            let mut kept = present.data.clone();
            kept.retain(|data| !self.ledger.has(set, &data.text()));
            if kept.len() < present.data.len() && !self.is_unused(&zone, name).await? {
                self.replace(&zone, set, &Present { set: present, ..Present::default() }, &kept).await?;
            }
        }
        self.ledger.record(set, &[]);
        Ok(())
    }

    /// Publishes one set. `foreign` gets the records of others that are in its place.
    async fn write(&mut self, wanted: &Wanted, foreign: &mut Vec<String>) -> Result<State, Error> {
        let (name, kind) = &wanted.set;
        let answer = self.primary.read(name, *kind).await?;
        let is_complete = |set: &RecordSet| {
            let competing = set.data.iter().filter(|data| wanted.competes_with(&data.text()));
            wanted.values.iter().all(|value| set.contains(value)) && competing.count() == wanted.values.len()
        };
        if is_complete(&answer) && wanted.values.iter().all(|value| self.ledger.has(&wanted.set, value)) {
            return Ok(State::Unchanged);
        }
        let present = self.look(wanted, answer).await?;
        if is_complete(&present.set) {
            // Somebody has published exactly this by hand. From now on it follows the server.
            self.ledger.record(&wanted.set, &wanted.values);
            return Ok(State::Unchanged);
        }
        let (competing, mut kept): (Vec<Data>, Vec<Data>) =
            present.set.data.iter().cloned().partition(|data| wanted.competes_with(&data.text()));
        let is_ours = |text: &String| wanted.values.contains(text) || self.ledger.has(&wanted.set, text);
        let others = competing.iter().map(Data::text).filter(|text| !is_ours(text));
        foreign.extend(others.map(|text| format!("{kind} {text}")));
        foreign.extend(present.in_the_way.iter().map(|(kind, data)| format!("{kind} {}", data.text())));
        if wanted.is_delegated {
            foreign.clear();
        }
        if !foreign.is_empty() && !self.request.replace.contains(&wanted.purpose) {
            return Ok(State::Conflict);
        }
        if self.request.dry_run {
            return Ok(State::Published);
        }
        for value in &wanted.values {
            kept.push(Data::parse(*kind, value)?);
        }
        self.replace(&wanted.zone, &wanted.set, &present, &kept).await?;
        if !foreign.is_empty() {
            self.replaced.push((format!("{name} {kind}"), foreign.join(", ")));
        }
        if !is_complete(&self.primary.read(name, *kind).await?) {
            return Err(Error::Ignored);
        }
        self.ledger.record(&wanted.set, &wanted.values);
        Ok(State::Published)
    }

    /// Tells the records of a name from those that a wildcard supplies, and finds what is in their way.
    async fn look(&self, wanted: &Wanted, answer: RecordSet) -> Result<Present, Error> {
        let (name, kind) = &wanted.set;
        if !answer.name_exists || self.is_unused(&wanted.zone, name).await? {
            return Ok(Present::default());
        }
        let mut in_the_way: Vec<_> = answer.alias.iter().map(|alias| (Type::Cname, alias.clone())).collect();
        if *kind == Type::Cname && answer.data.is_empty() {
            for other in BESIDE_CNAME {
                in_the_way
                    .extend(self.primary.read(name, other).await?.data.into_iter().map(|data| (other, data)));
            }
        }
        Ok(Present { set: answer, in_the_way })
    }

    /// Asks by an update that changes nothing.
    async fn is_unused(&self, zone: &str, name: &str) -> Result<bool, Error> {
        match self.primary.update(Update::new(zone, name)?.if_name_is_unused()).await {
            Ok(()) => Ok(true),
            Err(Error::Prerequisite) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Makes `new` the records of a set, unless it has changed since it was read. The whole set is written,
    /// because PowerDNS fails to delete some TXT records by their value.
    async fn replace(
        &self,
        zone: &str,
        (name, kind): &SetName,
        present: &Present,
        new: &[Data],
    ) -> Result<(), Error> {
        let old = &present.set;
        let changes = |mut update: Update| {
            for (other, _) in &present.in_the_way {
                update = update.delete_set(*other);
            }
            if !old.data.is_empty() {
                update = update.delete_set(*kind);
            }
            update.add(new, old.ttl.unwrap_or(self.ttl_seconds))
        };
        match self.primary.update(changes(Update::new(zone, name)?.if_set_is(*kind, &old.data))).await {
            // PowerDNS serves a long TXT record in several strings, which then fail as a prerequisite.
            Err(Error::Prerequisite) if *kind == Type::Txt && !old.data.is_empty() => {
                let again = self.primary.read(name, *kind).await?.data;
                if again.len() != old.data.len() || !again.iter().all(|data| old.data.contains(data)) {
                    return Err(Error::Prerequisite);
                }
                self.primary.update(changes(Update::new(zone, name)?)).await
            }
            result => result,
        }
    }
}

//! Turns the forwarders of whole domains into domain aliases, or else into aliases.

use crate::table::folded;
use crate::{DomainForwarder, Forwarder, LocalCopy, MailDomain, Remarks, Source};
use estafette_types::{Address, Domain};
use std::collections::{BTreeMap, HashSet};

/// The most aliases that are derived in one call.
const DERIVED_MAX: usize = 100_000;

/// A domain without addresses of its own becomes a domain alias. Any other gets an alias for each
/// address of the target that it lacks, and the catch-all of the target.
pub(crate) fn apply(
    domains: &mut BTreeMap<Domain, MailDomain>,
    forwarders: Vec<DomainForwarder>,
    remarks: &mut Remarks,
) {
    let forwarded: HashSet<Domain> = forwarders.iter().map(|forwarder| forwarder.name.clone()).collect();
    let mut room = DERIVED_MAX;
    for forwarder in forwarders {
        let DomainForwarder { place, name, target } = &forwarder;
        let mut refuse = |reason: &str| {
            remarks.problem(
                place,
                name.as_str(),
                format!("the forwarding to {target} is not kept: {reason}"),
            );
        };
        let Some(there) = domains.get(target) else {
            refuse("that domain has another owner, or is not on this server");
            continue;
        };
        if forwarded.contains(target) {
            refuse("that domain is forwarded itself");
            continue;
        }
        let own: HashSet<String> =
            domains.get(name).iter().flat_map(|one| one.addresses()).map(folded).collect();
        if own.is_empty() {
            domains.remove(name);
            if let Some(there) = domains.get_mut(target) {
                there.aliases.push(forwarder);
            }
            continue;
        }
        let Some(left) = room.checked_sub(there.addresses().count()) else {
            refuse("it would need too many aliases");
            continue;
        };
        room = left;
        let derived = derive(&forwarder, there, own);
        if let Some(here) = domains.get_mut(name) {
            here.forwarders.retain(|one| one.address().is_some());
            here.forwarders.extend(derived);
            let text =
                "the domain has addresses of its own, so its forwarding becomes one alias for each address";
            remarks.note(place, name.as_str(), text);
        }
    }
}

fn derive(forwarder: &DomainForwarder, target: &MailDomain, mut taken: HashSet<String>) -> Vec<Forwarder> {
    let new = |source, destinations| Forwarder {
        place: forwarder.place.clone(),
        source,
        destinations,
        local_copy: LocalCopy::No,
        rejects: false,
        problems: Vec::new(),
    };
    let mut derived = Vec::new();
    let is_kept = |one: &&Forwarder| !one.destinations.is_empty();
    let forwarded = target.forwarders.iter().filter(is_kept).filter_map(Forwarder::address);
    for to in target.mailboxes.iter().map(|mailbox| &mailbox.address).chain(forwarded) {
        let address = Address { local: to.local.clone(), domain: forwarder.name.clone() };
        if taken.insert(folded(&address)) {
            derived.push(new(Source::Address(address), vec![to.clone()]));
        }
    }
    if let Some(catch_all) = target.forwarders.iter().filter(is_kept).find(|one| one.address().is_none()) {
        derived.push(new(Source::CatchAll(forwarder.name.clone()), catch_all.destinations.clone()));
    }
    derived
}

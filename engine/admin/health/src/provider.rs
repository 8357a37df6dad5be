//! The checks of the provider's signature. They exist only while `dkim.provider_domain` is set.

use super::{List, Outcome};
use crate::Health;
use estafette_api_types::DnsPurpose;
use estafette_api_types::HealthSeverity::Warning;

pub(super) fn add(list: &mut List, health: &Health) {
    let keyring = &health.records.keyring;
    let Some(name) = keyring.configured_provider_domain() else { return };
    let domain = keyring.provider_domain().and_then(|name| health.directory().domain_named(&name).cloned());
    let usable = Outcome::naming(domain.is_none().then_some(&name));
    list.add("provider-domain", Warning, "/operator/configuration?q=provider_domain", usable);
    let Some(domain) = domain else { return };
    let published = health.checks.dns.of(&domain).map_or_else(Outcome::unknown, |checked| {
        Outcome::naming(checked.faults.contains(&DnsPurpose::Dkim).then_some(&name))
            .if_complete(!checked.unknown.contains(&DnsPurpose::Dkim))
    });
    list.add("provider-key", Warning, &format!("/domains/{name}/dns"), published);
}

//! Validates the own host names in a change of a domain, before any of them is stored.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::{Api, ApiError};
use estafette_directory::{HostService, HostingChange, Refusal, RoleRefusal};
use estafette_types::{Domain, DomainId};

/// The members of the request, in the order of [`HostService::ALL`].
const FIELDS: [&str; 4] = ["manager_host", "imap_host", "pop_host", "smtp_host"];
/// The first labels that other services use.
const RESERVED_LABELS: [&str; 4] = ["mta-sts.", "autoconfig.", "autodiscover.", "ua-auto-config."];

/// Returns the commands for those of the [`FIELDS`] that differ from the present names. Only an
/// operator in person may choose one of the server's own names.
pub(super) fn changes(
    api: &Api,
    caller: Caller,
    domain: DomainId,
    wanted: [Option<Option<String>>; 4],
) -> Result<Vec<HostingChange>, ApiError> {
    let of_server = [api.public.configured_names(), api.public.node_hosts()].concat();
    let directory = api.directory();
    let mut changes = Vec::new();
    let is_available = |host: &Domain| {
        directory.controls_host(domain, host)
            && !RESERVED_LABELS.iter().any(|label| host.as_str().starts_with(label))
            && (caller.is_operator_in_person(&directory) || !of_server.contains(&host.to_ascii()))
    };
    for ((service, field), text) in HostService::ALL.into_iter().zip(FIELDS).zip(wanted) {
        let Some(text) = text else { continue };
        match text.map(|text| Domain::parse(&text)).transpose() {
            Ok(host) if host == directory.own_host(domain, service) => {}
            Ok(host) if host.as_ref().is_none_or(is_available) => {
                changes.push(HostingChange::Host { domain, host, service });
            }
            _ => {
                if let Some(claim) = directory.domain(domain).filter(|one| directory.is_claim(one)) {
                    return Err(Refusal::from(RoleRefusal::Unproven { name: claim.name.to_string() }).into());
                }
                let name = directory.domain(domain).ok_or(Refusal::UnknownDomain)?.name.as_str();
                let message =
                    format!("choose an unused name directly below the domain, such as {service}.{name}");
                return Err(Coded::invalid(field, "invalid-manager-host", message)
                    .value("domain", name)
                    .into());
            }
        }
    }
    Ok(changes)
}

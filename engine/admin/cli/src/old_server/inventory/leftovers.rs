//! Names what a domain has here and not in the files. The old server may have dropped it since an earlier
//! run, or somebody may have added it here, so only the operator can decide.

use crate::CliError;
use crate::import::forwarders::CATCH_ALL_ALIAS;
use crate::import::session::{Report, Session};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::table::folded;
use estafette_inventory::{Forwarder, MailDomain};
use std::collections::HashSet;

pub(super) fn note(
    session: &mut Session,
    domain: &MailDomain,
    info: &wire::DomainInfo,
) -> Result<(), CliError> {
    let mailboxes: HashSet<String> =
        domain.mailboxes.iter().map(|mailbox| folded(&mailbox.address)).collect();
    let effective = || domain.forwarders.iter().filter(|one| one.rejects || !one.destinations.is_empty());
    let mut forwarded: HashSet<String> = effective().filter_map(Forwarder::address).map(folded).collect();
    let mut found = Vec::new();
    if effective().any(|one| one.address().is_none() && !one.rejects) {
        forwarded.insert(format!("{CATCH_ALL_ALIAS}@{}", info.name));
    } else if info.catch_all.is_some() {
        found.push((format!("@{}", info.name), "catch-all"));
    }
    let query = wire::AccountQuery { domain: Some(info.name.clone()), ..wire::AccountQuery::default() };
    for wire::AccountDetails { account, .. } in session.client.list(&op::ListAccounts {}, query)? {
        let Some(primary) = account.addresses.first() else { continue };
        let address = primary.address.to_lowercase();
        if account.migration == Some(wire::MigrationPhase::Moved) {
            continue;
        }
        if !mailboxes.contains(&address) {
            found.push((address, "account"));
        } else if !account.forward_to.is_empty() && !forwarded.contains(&address) {
            found.push((address, "forward"));
        }
    }
    let query = wire::ListQuery { domain: Some(info.name.clone()), ..wire::ListQuery::default() };
    for alias in session.client.list(&op::ListAliases {}, query)? {
        if !alias.default && !forwarded.contains(&alias.address.to_lowercase()) {
            found.push((alias.address, "alias"));
        }
    }
    for (entry, kind) in found {
        let mut report = Report::default();
        report.note(format!("the {kind} {entry} exists only here, and is not deleted"));
        session.rows.push(report.into_row(&domain.place, &entry));
    }
    Ok(())
}

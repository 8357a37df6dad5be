//! Makes aliases, forwards, catch-alls and domain aliases of the lines of an alias table.
//!
//! What is already as the line says is not written again. Destinations are sent as addresses, never as bare
//! names, which the server would take for usernames.

use super::session::{Report, Session, problem};
use crate::CliError;
use crate::output::joined;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::table::{self, folded};
use estafette_inventory::{DomainForwarder, Forwarder, LocalCopy, Source};
use estafette_types::{Address, Domain};
use std::collections::HashSet;

/// The alias through which a catch-all reaches several addresses, or one outside its customer.
pub(crate) const CATCH_ALL_ALIAS: &str = "catch-all";
pub(super) const NO_CATCH_ALL: &str = "nothing: unknown addresses are rejected unless there is a catch-all";
/// The longest chain of aliases that each name a later one.
const PASSES_MAX: usize = 16;

/// Which accounts get the forward of their line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Accounts {
    All,
    /// A moved account is managed here, and the files of the old server say nothing about it any more.
    Unmoved,
}

/// Imports forwarders, each with a row of its own.
pub(crate) fn import_all(
    session: &mut Session,
    all: &[&Forwarder],
    accounts: Accounts,
) -> Result<(), CliError> {
    // A catch-all may name an alias, and an alias one of a later line, for which it then waits.
    let (mut pending, catch_alls): (Vec<&Forwarder>, Vec<_>) =
        all.iter().partition(|one| one.address().is_some());
    let mut may_wait = true;
    for pass in 1..=PASSES_MAX {
        let count = pending.len();
        for forwarder in std::mem::take(&mut pending) {
            let mut report = Report::default();
            match import(session, &mut report, forwarder, accounts) {
                Err(error) if may_wait && pass < PASSES_MAX && error.code() == "unknown-recipient" => {
                    pending.push(forwarder);
                }
                result => record(session, report, forwarder, result)?,
            }
        }
        may_wait = pending.len() < count;
    }
    for forwarder in catch_alls {
        let mut report = Report::default();
        let result = import(session, &mut report, forwarder, accounts);
        record(session, report, forwarder, result)?;
    }
    Ok(())
}

fn record(
    session: &mut Session,
    mut report: Report,
    forwarder: &Forwarder,
    result: Result<(), CliError>,
) -> Result<(), CliError> {
    report.absorb("", result)?;
    for text in &forwarder.problems {
        report.problem(text);
    }
    let entry =
        forwarder.address().map_or_else(|| format!("@{}", forwarder.source.domain()), Address::to_string);
    session.rows.push(report.into_row(&forwarder.place, &entry));
    Ok(())
}

fn import(
    session: &mut Session,
    report: &mut Report,
    forwarder: &Forwarder,
    accounts: Accounts,
) -> Result<(), CliError> {
    session.require_domain(forwarder.source.domain())?;
    let to = forwarder.destinations.as_slice();
    let address = match &forwarder.source {
        Source::Address(address) => address,
        Source::CatchAll(_) if forwarder.rejects => {
            report.kept(NO_CATCH_ALL);
            return Ok(());
        }
        Source::CatchAll(_) if to.is_empty() => return Ok(()),
        Source::CatchAll(domain) => return catch_all(session, report, domain, to),
    };
    let account = session.find_account(address)?;
    if account.is_none() && !session.is_planned(address) {
        if forwarder.local_copy == LocalCopy::Required {
            return Err(problem("the entry needs an account with this address; import the accounts first"));
        }
        return if to.is_empty() && !forwarder.rejects {
            Ok(())
        } else {
            alias(session, report, address, to)
        };
    }
    if forwarder.rejects {
        return Err(problem("the rejection is not kept, because an account has this address"));
    }
    let is_moved = account.as_ref().is_some_and(|one| one.migration == Some(wire::MigrationPhase::Moved));
    if to.is_empty() || (is_moved && accounts == Accounts::Unmoved && !session.is_planned(address)) {
        report.kept("nothing: the account exists");
        return Ok(());
    }
    let keep_copy = forwarder.local_copy != LocalCopy::No;
    if let Some(account) = account.filter(|one| one.services.forward && one.forward_keeps_copy == keep_copy)
        && are_same(session, &account.forward_to, to)?
    {
        report.kept("nothing: the account has this forward");
        return Ok(());
    }
    let forward = wire::Forward { to: texts(to), keep_copy, enabled: true };
    session.change(&op::SetForward { account: address.to_string() }, &forward)?;
    report.did(format!("forward to {}{}", joined(to), if keep_copy { ", and keep a copy" } else { "" }));
    Ok(())
}

fn texts(addresses: &[Address]) -> Vec<String> {
    addresses.iter().map(Address::to_string).collect()
}

/// Whether the usernames and addresses that the server shows are those in `wanted`.
fn are_same(session: &mut Session, shown: &[String], wanted: &[Address]) -> Result<bool, CliError> {
    if shown.len() != wanted.len() {
        return Ok(false);
    }
    let wanted: HashSet<String> = wanted.iter().map(folded).collect();
    for name in shown.iter().filter(|name| !wanted.contains(&name.to_lowercase())) {
        let account = if name.contains('@') {
            None
        } else {
            session.find(&op::ShowAccount { account: name.clone() })?
        };
        let addresses = account.map(|found| found.account.addresses).unwrap_or_default();
        if !addresses.iter().any(|one| wanted.contains(&one.address.to_lowercase())) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Creates or changes an alias. Without destinations, it rejects mail.
fn alias(
    session: &mut Session,
    report: &mut Report,
    address: &Address,
    to: &[Address],
) -> Result<(), CliError> {
    let bounce = to.is_empty();
    let effect = if bounce { "reject mail".to_owned() } else { joined(to) };
    let Some(present) = session.find(&op::ShowAlias { alias: address.to_string() })? else {
        session.require_unprotected(&address.domain, &format!("create an alias to {effect}"))?;
        let alias = wire::NewAlias {
            address: address.to_string(),
            destinations: texts(to),
            options: wire::AliasOptions { bounce, ..wire::AliasOptions::default() },
            allowed_senders: Vec::new(),
        };
        session.change(&op::CreateAlias {}, &alias)?;
        report.did(format!("create an alias to {effect}"));
        return Ok(());
    };
    if present.options.bounce == bounce && are_same(session, &present.destinations, to)? {
        report.kept("nothing: the alias exists");
        return Ok(());
    }
    session.require_unprotected(&address.domain, &format!("set the alias to {effect}"))?;
    let update = wire::AliasUpdate {
        destinations: Some(texts(to)),
        bounce: Some(bounce),
        ..wire::AliasUpdate::default()
    };
    session.change(&op::ChangeAlias { alias: address.to_string() }, &update)?;
    report.did(format!("set the alias to {effect}"));
    Ok(())
}

/// Whether the server takes an address as the catch-all of a domain.
fn may_catch_all(session: &mut Session, domain: &Domain, to: &Address) -> Result<bool, CliError> {
    if to.domain == *domain {
        return Ok(true);
    }
    let is_colleague = session.customer_of(&to.domain)? == session.customer_of(domain)?;
    Ok(is_colleague && (session.is_planned(to) || session.find_account(to)?.is_some()))
}

fn catch_all(
    session: &mut Session,
    report: &mut Report,
    domain: &Domain,
    to: &[Address],
) -> Result<(), CliError> {
    let present = session.find_domain(domain)?.and_then(|details| details.domain.catch_all);
    let target = match to {
        [only] if may_catch_all(session, domain, only)? => only.clone(),
        _ => {
            let address = table::address(CATCH_ALL_ALIAS, Some(domain)).map_err(problem)?;
            let taken = session.find(&op::ShowAlias { alias: address.to_string() })?;
            if let Some(taken) = taken.filter(|taken| present.as_ref() != Some(&taken.address))
                && !are_same(session, &taken.destinations, to)?
            {
                return Err(problem(format!("the catch-all needs the alias {address}, which is in use")));
            }
            alias(session, report, &address, to)?;
            address
        }
    };
    if are_same(session, present.as_slice(), std::slice::from_ref(&target))? {
        report.kept("nothing: the catch-all is set");
        return Ok(());
    }
    session.require_unprotected(domain, &format!("set the catch-all to {target}"))?;
    session.change(
        &op::SetCatchAll { domain: domain.to_string() },
        &wire::CatchAll { to: target.to_string() },
    )?;
    report.did(format!("set the catch-all to {target}"));
    Ok(())
}

/// Makes a domain an alias of another.
pub(crate) fn domain_alias(
    session: &mut Session,
    report: &mut Report,
    forwarder: &DomainForwarder,
) -> Result<(), CliError> {
    let DomainForwarder { name, target, .. } = forwarder;
    let customer = session.require_domain(target)?;
    if let Some(found) = session.find_domain(name)? {
        if session.find_domain(target)?.is_none_or(|wanted| wanted.domain.id != found.domain.id) {
            return Err(problem("the name belongs to another domain"));
        }
        report.kept("nothing: the domain alias exists");
        return Ok(());
    }
    session.require_unprotected(target, &format!("make it a domain alias of {target}"))?;
    if !session.dry_run {
        let add = op::AddDomainAlias { domain: target.to_string(), alias: name.to_string() };
        session.client.query(&add, &wire::ProofQuery::default())?;
    }
    session.remember_domain(name, &customer);
    report.did(format!("make it a domain alias of {target}"));
    Ok(())
}

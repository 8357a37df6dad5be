//! Handlers for `/domains/{domain}/alias-imports` and `/domains/{domain}/alias-export`: aliases as CSV.
//!
//! Invariants:
//! - The preview and the import judge rows by the same code, and nothing is stored between them.
//! - Importing an export changes nothing, and a repeated import finds its rows done.

use super::address_test::address_in;
use super::aliases::Edit;
use crate::accounts::bulk_creation::{duplicate, extra_cells, refuse_bad_row, unreadable};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, check_lookups};
use crate::router::{Route, routes};
use crate::state::pause;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::alias_import::{self, AliasImportAction as Action, Row, SAVED_MAX};
use estafette_api_types::operations as op;
use estafette_directory::{
    Alias, AliasId, Command, DEPTH_MAX, Destination, Directory, HostedDomain, LimitKind, Refusal,
};
use estafette_node::admission::yield_turn;
use estafette_types::{Address, DomainId, Username};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// The largest export.
const EXPORT_MAX_BYTES: usize = 32 * 1024 * 1024;
/// The columns of a file, for error messages.
const COLUMNS: &str =
    "address, destinations, writers, allowed_senders, members_send_as, deliver_locally, everyone, bounce";

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::PreviewAliasImport => preview,
        op::ImportAliases => import,
        op::ExportAliases => export,
    ]
}

/// Names a destination by its address, because a username means another account on another server.
fn exported(directory: &Directory, to: &Destination) -> String {
    directory.destination_address(to).map_or_else(|| directory.destination_name(to), |to| to.to_string())
}

/// Judges rows in order, as if the good ones before had been saved.
struct Judge {
    api: Api,
    caller: Caller,
    domain: Arc<HostedDomain>,
    /// The line of each lower-case local part so far.
    seen: HashMap<String, u64>,
    /// The lower-case local parts of the new aliases whose rows are good.
    coming: HashSet<String>,
}

impl Judge {
    /// Completes a local part, unless it is the username of an account of the same customer.
    fn complete(&self, directory: &Directory, text: &str) -> String {
        let named = Username::parse(text).ok().and_then(|name| Some(directory.account_named(&name)?.id));
        let customer = named.and_then(|id| directory.customer_of_account(id));
        let is_whole = text.contains('@') || customer == Some(self.domain.customer);
        if is_whole { text.to_owned() } else { format!("{text}@{}", self.domain.name) }
    }

    /// The lower-case local part of an address of the domain that no account or alias has.
    fn free_name(&self, directory: &Directory, text: &str) -> Option<String> {
        let address = address_in(directory, &self.domain, "address", &self.complete(directory, text)).ok()?;
        let is_free = directory.account_at(&address).is_none() && directory.alias_at(&address).is_none();
        is_free.then(|| address.local.folded())
    }

    /// Completes the entries of a cell. The administrator stands in for an alias that is still to come.
    fn entries(&self, directory: &Directory, cell: &[String]) -> Vec<String> {
        let stand_in = exported(directory, &Destination::Account(self.domain.administrator));
        let entry = |text: &String| match self.free_name(directory, text) {
            Some(name) if self.coming.contains(&name) => stand_in.clone(),
            _ => self.complete(directory, text),
        };
        cell.iter().map(entry).collect()
    }

    /// The changes that a row asks for; `None` if its alias has those values already.
    fn edit(&self, directory: &Directory, address: &Address, row: &Row) -> Result<Option<Edit>, ApiError> {
        let old: Option<&Alias> = directory.alias_at(address).map(AsRef::as_ref);
        let options = row.options(old.map(|old| old.options).unwrap_or_default()).map_err(|column| {
            let choices = if column == "writers" { "anyone, domain, members, listed" } else { "yes, no" };
            Coded::invalid(column, "csv-choice", format!("{column}: write one of {choices}"))
                .value("column", column)
                .value("choices", choices)
        })?;
        let before = old.map(|old| old.destinations.as_slice()).unwrap_or_default();
        let known: HashMap<String, &Destination> =
            before.iter().map(|to| (exported(directory, to), to)).collect();
        let parse = |text: &String| match known.get(text) {
            Some(to) => Ok(Destination::clone(to)),
            None => self.caller.destination(directory, text),
        };
        let destinations = match &row.destinations {
            Some(cell) => {
                self.entries(directory, cell).iter().map(parse).collect::<Result<Vec<_>, Refusal>>()?
            }
            None => before.to_vec(),
        };
        let stored = old.map(|old| directory.alias_info(old).allowed_senders);
        let senders = row.allowed_senders.as_ref().map(|cell| self.entries(directory, cell));
        let senders = senders.filter(|senders| Some(senders) != stored.as_ref());
        if old.is_some_and(|old| old.options == options && old.destinations == destinations)
            && senders.is_none()
        {
            return Ok(None);
        }
        let at = (self.domain.id, address.local.clone());
        Edit::new(directory, self.caller, at, old, (destinations, options), senders.as_deref()).map(Some)
    }

    fn check(&mut self, row: &Row, result: &mut wire::AliasImportRow) -> Result<Action, ApiError> {
        let api = self.api.clone();
        let directory = api.directory();
        let address = address_in(&directory, &self.domain, "address", &row.address)?;
        result.address = format!("{}@{}", address.local, self.domain.name);
        if row.has_extra_cells {
            return Err(extra_cells());
        }
        row.destinations.iter().chain(&row.allowed_senders).try_for_each(|cell| check_lookups(cell))?;
        let line = *self.seen.entry(address.local.folded()).or_insert(row.line);
        if line != row.line {
            return Err(duplicate(line));
        }
        let Some(Edit { change, .. }) = self.edit(&directory, &address, row)? else {
            return Ok(Action::Keep);
        };
        directory.validate(&Command { actor: self.caller.actor, origin: self.caller.origin, change })?;
        if directory.alias_at(&address).is_some() {
            return Ok(Action::Change);
        }
        let usage = directory.domain_summary(self.domain.id).ok_or(Refusal::UnknownDomain)?.plan_aliases;
        let used = usage.used.saturating_add(self.coming.len() as u64);
        if let Some(allowed) = usage.allowed.filter(|allowed| used >= *allowed) {
            return Err(Refusal::PlanLimit { limit: LimitKind::Aliases, allowed, used, asked: 1 }.into());
        }
        self.coming.insert(address.local.folded());
        Ok(Action::Create)
    }

    /// Puts each row after those whose new aliases it names. Rows that name each other come last.
    fn order(&self, rows: Vec<Row>) -> Vec<Row> {
        let free = |text: &String| {
            yield_turn();
            self.free_name(&self.api.directory(), text)
        };
        let with_names = rows.into_iter().map(|row| {
            let entries = row.destinations.iter().chain(&row.allowed_senders).flatten();
            let needs: Vec<String> = entries.filter_map(free).collect();
            (free(&row.address), needs, row)
        });
        let mut waiting: Vec<_> = with_names.collect();
        let mut ordered: Vec<Row> = Vec::new();
        for _ in 0..DEPTH_MAX {
            let later: HashSet<String> = waiting.iter().filter_map(|(name, ..)| name.clone()).collect();
            let ready =
                waiting.extract_if(.., |(_, needs, _)| !needs.iter().any(|name| later.contains(name)));
            ordered.extend(ready.map(|(.., row)| row));
        }
        ordered.extend(waiting.into_iter().map(|(.., row)| row));
        ordered
    }

    /// Reads the selected rows of the file, and marks the bad ones.
    fn run(mut self, input: &wire::AliasImport) -> Result<Vec<(Row, wire::AliasImportRow)>, ApiError> {
        let mut rows = alias_import::parse(&input.csv).map_err(|error| unreadable(&error, COLUMNS))?;
        if let Some(lines) = &input.lines {
            let lines: HashSet<&u64> = lines.iter().collect();
            rows.retain(|row| lines.contains(&row.line));
        }
        let rows = self.order(rows);
        let judged = rows.into_iter().map(|row| {
            pause()?;
            let mut result = wire::AliasImportRow {
                line: row.line,
                address: row.address.clone(),
                destinations: row.destinations.clone().unwrap_or_default(),
                action: None,
                error: None,
            };
            match self.check(&row, &mut result) {
                Ok(action) => result.action = Some(action),
                Err(error) => result.error = Some(error.into_body()),
            }
            Ok((row, result))
        });
        judged.collect()
    }

    fn new(api: &Api, caller: Caller, domain: &Arc<HostedDomain>) -> Judge {
        let domain = Arc::clone(domain);
        Judge { api: api.clone(), caller, domain, seen: HashMap::new(), coming: HashSet::new() }
    }

    async fn save(&self, row: &Row) -> Result<(), ApiError> {
        let edit = {
            let directory = self.api.directory();
            self.edit(&directory, &address_in(&directory, &self.domain, "address", &row.address)?, row)?
        };
        if let Some(edit) = edit {
            edit.commit(&self.api, self.caller).await?;
        }
        Ok(())
    }
}

/// Handles [`op::PreviewAliasImport`].
async fn preview(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::AliasImport>,
) -> Result<Json<wire::AliasImportResult>, ApiError> {
    let judge = Judge::new(&api, caller, &domain);
    let rows = judge.run(&input)?;
    Ok(Json(wire::AliasImportResult { rows: rows.into_iter().map(|(_, result)| result).collect() }))
}

/// Handles [`op::ImportAliases`].
async fn import(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::AliasImport>,
) -> Result<Json<wire::AliasImportResult>, ApiError> {
    let judge = Judge::new(&api, caller, &domain);
    let takes_all = input.lines.is_none();
    let judged = judge.run(&input)?;
    if let Some((row, _)) = judged.iter().find(|(_, result)| takes_all && result.error.is_some()) {
        return Err(refuse_bad_row(row.line));
    }
    let is_due =
        |result: &wire::AliasImportRow| matches!(result.action, Some(Action::Create | Action::Change));
    if judged.iter().filter(|(_, result)| is_due(result)).count() > SAVED_MAX {
        return Err(Refusal::TooMany { field: "lines".to_owned(), max: SAVED_MAX as u64 }.into());
    }
    let saver = Judge::new(&api, caller, &domain);
    let mut rows = Vec::new();
    for (row, mut result) in judged {
        if is_due(&result)
            && let Err(error) = saver.save(&row).await
        {
            result.action = None;
            result.error = Some(error.into_body());
        }
        rows.push(result);
    }
    Ok(Json(wire::AliasImportResult { rows }))
}

/// Takes the lock of the directory for one alias at a time, because a domain can have many.
fn write_file(api: &Api, aliases: Vec<AliasId>) -> Result<String, ApiError> {
    let mut csv = alias_import::header();
    for id in aliases {
        pause()?;
        let directory = api.directory();
        let Some(alias) = directory.peek_alias(id).filter(|_| directory.disposable(id).is_none()) else {
            continue;
        };
        let destinations = alias.destinations.iter().map(|to| exported(&directory, to)).collect();
        csv.push_str(&alias_import::row(&wire::AliasInfo { destinations, ..directory.alias_info(&alias) }));
        if csv.len() > EXPORT_MAX_BYTES {
            return Err(Refusal::TooMany { field: "bytes".to_owned(), max: EXPORT_MAX_BYTES as u64 }.into());
        }
    }
    Ok(csv)
}

/// Handles [`op::ExportAliases`].
async fn export(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::AliasExport>, ApiError> {
    let aliases: Vec<AliasId> = {
        let directory = api.directory();
        directory.alias_ids_in(domain).collect()
    };
    let csv = write_file(&api, aliases)?;
    Ok(Json(wire::AliasExport { csv }))
}

//! Handlers for `/domains/{domain}/account-imports`: bulk creation of accounts from CSV.
//!
//! The preview and the creation judge rows by the same code. Nothing is stored between them, and
//! each account is one change of the directory, so a repeated request finds its addresses taken.
//! Team mailboxes and rooms come last, because the other rows may be their members.

use crate::domains::address_test::address_in;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::login::passwords::{self, Names};
use crate::router::{Route, routes};
use crate::state::pause;
use crate::{Api, ApiError, accounts, convert};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::account_import::{self, CREATED_MAX, CsvError, ROWS_MAX, Row};
use estafette_api_types::operations as op;
use estafette_directory::{
    Command, Directory, HostedDomain, LimitKind, NewAccount, PlanUsage, QuotaChoice, Refusal, Role,
    TeamRefusal,
};
use estafette_types::{Address, Size};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::PreviewAccountImport => preview,
        op::ImportAccounts => create,
    ]
}

/// The error for a file that cannot be read as a whole. `columns` lists the names that it may use.
pub(crate) fn unreadable(error: &CsvError, columns: &str) -> ApiError {
    let coded = match error {
        CsvError::NoHeader => Coded::invalid("csv", "csv-no-header", error),
        CsvError::BadColumn(name) => {
            Coded::invalid("csv", "csv-bad-column", format!("{error}; use {columns}"))
                .value("name", name)
                .value("columns", columns)
        }
        CsvError::NoRows => Coded::invalid("csv", "csv-no-rows", error),
        CsvError::TooManyRows => Coded::invalid("csv", "csv-too-many-rows", error).value("max", ROWS_MAX),
    };
    coded.into()
}

pub(crate) fn extra_cells() -> ApiError {
    let message = "the row has more cells than the header; put quotes around a cell with a separator";
    Coded::invalid("csv", "csv-extra-cells", message).into()
}

/// The error for a row that repeats the address of `line`.
pub(crate) fn duplicate(line: u64) -> ApiError {
    let error = Coded::invalid("address", "csv-duplicate", format!("line {line} has the same address"));
    error.value("line", line).into()
}

/// The error for a whole file, because of the bad row on `line`.
pub(crate) fn refuse_bad_row(line: u64) -> ApiError {
    let message = format!("line {line} is bad, so nothing was created; see the preview");
    Coded::invalid("csv", "csv-bad-row", message).value("line", line).into()
}

fn ignored_columns(judged: &[(Row, wire::AccountImportRow)]) -> Vec<String> {
    judged.first().into_iter().flat_map(|(row, _)| &row.ignored).map(ToString::to_string).collect()
}

/// Parses a quota as people type it into a spreadsheet, also in French. A size needs its unit,
/// because other products read a bare number as megabytes.
fn quota(cell: &str) -> Result<wire::Quota, Coded> {
    let text = cell.to_lowercase().replace(',', ".").replace(char::is_whitespace, "");
    let size = text.strip_suffix('o').map_or_else(|| text.clone(), |unit| format!("{unit}b"));
    match (text.as_str(), size.parse::<Size>()) {
        ("" | "default" | "défaut", _) => Ok(wire::Quota::Named(wire::NamedQuota::Default)),
        ("unlimited" | "illimité", _) => Ok(wire::Quota::Named(wire::NamedQuota::Unlimited)),
        (_, Ok(size)) if size.bytes() > 0 && text.ends_with(char::is_alphabetic) => {
            Ok(wire::Quota::Bytes(size.bytes()))
        }
        _ => {
            Err(Coded::invalid("quota", "csv-quota", "write a size such as '2 GB', 'default' or 'unlimited'"))
        }
    }
}

fn kind(row: &Row) -> Result<wire::AccountKind, Coded> {
    let named = wire::AccountKind::ALL.into_iter().find(|kind| kind.as_str().eq_ignore_ascii_case(&row.kind));
    let kind = named.or(row.kind.is_empty().then_some(wire::AccountKind::Person));
    kind.ok_or_else(|| Coded::invalid("kind", "csv-kind", "write 'person', 'team' or 'room'"))
}

fn is_person(row: &Row) -> bool {
    kind(row).is_ok_and(|kind| kind == wire::AccountKind::Person)
}

fn members(row: &Row) -> Vec<String> {
    let names = row.members.split(|c: char| c.is_whitespace() || c == ',' || c == ';');
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Judges rows in order, as if the good ones before had been created.
struct Judge<'a> {
    api: &'a Api,
    caller: Caller,
    domain: &'a HostedDomain,
    /// The line of each lower-case local part so far.
    seen: HashMap<String, u64>,
    /// Those of them that are persons.
    persons: HashSet<String>,
    mailboxes: u64,
    quota_bytes: u64,
}

impl Judge<'_> {
    fn check(&mut self, row: &Row, result: &mut wire::AccountImportRow) -> Result<(), ApiError> {
        let directory = self.api.directory();
        let Address { local, .. } = address_in(&directory, self.domain, "address", &row.address)?;
        let address = Address { local, domain: self.domain.name.clone() };
        result.address = address.to_string();
        if row.has_extra_cells {
            return Err(extra_cells());
        }
        if let Some(line) = self.seen.get(&address.local.folded()) {
            return Err(duplicate(*line));
        }
        let quota = convert::quota(quota(&row.quota)?);
        let kind = kind(row)?;
        if !(is_person(row) || (row.password.is_empty() && row.send_to.is_empty())) {
            return Err(Refusal::Team(TeamRefusal::NoLogin).into());
        }
        if is_person(row) && !row.members.is_empty() {
            return Err(Refusal::Team(TeamRefusal::NoTeam).into());
        }
        if !row.send_to.is_empty() {
            extract::address("send_to", &row.send_to)?;
        }
        if !row.password.is_empty() {
            let addresses = vec![address.to_string()];
            passwords::check(
                &row.password,
                &Names { username: None, prefix: Some(&self.domain.prefix), addresses },
            )?;
        }
        let account = NewAccount {
            local: address.local.clone(),
            real_name: row.name.clone(),
            quota,
            password_hash: None,
            role: Role::Owner,
            shard: *directory.shards().first().ok_or(ApiError::NotReady)?,
        };
        let mut existing = members(row);
        if !existing.is_empty() && !self.caller.administers(&directory, self.domain.id) {
            return Err(Refusal::NotAllowed.into());
        }
        existing.retain(|name| {
            let member = address_in(&directory, self.domain, "members", name);
            !member.is_ok_and(|member| self.persons.contains(&member.local.folded()))
        });
        let change =
            accounts::team::creation(&directory, self.caller, self.domain, account, kind, &existing)?;
        directory.validate(&Command { actor: self.caller.actor, origin: self.caller.origin, change })?;
        self.reserve(&directory, quota)?;
        self.seen.insert(address.local.folded(), row.line);
        self.persons.extend(is_person(row).then(|| address.local.folded()));
        Ok(())
    }

    /// Counts a row against the plan, on top of the rows before it.
    fn reserve(&mut self, directory: &Directory, quota: QuotaChoice) -> Result<(), Refusal> {
        let summary = directory.domain_summary(self.domain.id).ok_or(Refusal::UnknownDomain)?;
        let check = |limit, usage: PlanUsage, before: u64, asked: u64| {
            let used = usage.used.saturating_add(before);
            let exceeded = usage.allowed.filter(|allowed| used.saturating_add(asked) > *allowed);
            exceeded.map_or(Ok(()), |allowed| Err(Refusal::PlanLimit { limit, allowed, used, asked }))
        };
        let bytes = match quota {
            QuotaChoice::Default => self.domain.default_quota_bytes,
            QuotaChoice::Bytes(bytes) => bytes,
            QuotaChoice::Unlimited => 0,
        };
        check(LimitKind::Mailboxes, summary.mailboxes, self.mailboxes, 1)?;
        if !summary.domain.overcommit {
            check(LimitKind::Storage, summary.storage_bytes, self.quota_bytes, bytes)?;
        }
        self.mailboxes += 1;
        self.quota_bytes = self.quota_bytes.saturating_add(bytes);
        Ok(())
    }
}

/// Reads the selected rows of the file, and marks the bad ones.
fn judge(
    api: &Api,
    caller: Caller,
    domain: &HostedDomain,
    input: &wire::AccountImport,
) -> Result<Vec<(Row, wire::AccountImportRow)>, ApiError> {
    let columns = "address, name, quota, password, send_to, kind, members";
    let mut rows = account_import::parse(&input.csv).map_err(|error| unreadable(&error, columns))?;
    if let Some(lines) = &input.lines {
        let lines: HashSet<&u64> = lines.iter().collect();
        rows.retain(|row| lines.contains(&row.line));
    }
    rows.sort_by_cached_key(|row| kind(row).is_ok() && !is_person(row));
    let mut judge = Judge {
        api,
        caller,
        domain,
        seen: HashMap::new(),
        persons: HashSet::new(),
        mailboxes: 0,
        quota_bytes: 0,
    };
    let judged = rows.into_iter().map(|row| {
        pause()?;
        let mut result = wire::AccountImportRow {
            line: row.line,
            address: row.address.clone(),
            real_name: row.name.clone(),
            quota: quota(&row.quota).ok(),
            error: None,
            username: None,
            password: None,
            onboarding: None,
        };
        result.error = judge.check(&row, &mut result).err().map(ApiError::into_body);
        Ok((row, result))
    });
    judged.collect()
}

/// Handles [`op::PreviewAccountImport`].
async fn preview(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::AccountImport>,
) -> Result<Json<wire::AccountImportResult>, ApiError> {
    let rows = judge(&api, caller, &domain, &input)?;
    let ignored_columns = ignored_columns(&rows);
    let rows = rows.into_iter().map(|(_, result)| result).collect();
    Ok(Json(wire::AccountImportResult { rows, ignored_columns }))
}

/// Handles [`op::ImportAccounts`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::AccountImport>,
) -> Result<Json<wire::AccountImportResult>, ApiError> {
    let judged = judge(&api, caller, &domain, &input)?;
    let bad = judged.iter().find(|(_, result)| result.error.is_some()).filter(|_| input.lines.is_none());
    if let Some((Row { line, .. }, _)) = bad {
        return Err(refuse_bad_row(*line));
    }
    if judged.len() > CREATED_MAX {
        return Err(Refusal::TooMany { field: "lines".to_owned(), max: CREATED_MAX as u64 }.into());
    }
    let mut rows = Vec::new();
    let ignored_columns = ignored_columns(&judged);
    for (row, mut result) in judged {
        if result.error.is_none() {
            let new = wire::NewAccount {
                address: result.address.clone(),
                real_name: row.name.clone(),
                quota: result.quota,
                password: (!row.password.is_empty()).then(|| Some(row.password.clone())),
                role: None,
                onboarding: is_person(&row).then(|| input.onboarding(&row)),
                kind: kind(&row).ok(),
                members: members(&row),
            };
            match accounts::create(State(api.clone()), caller, JsonBody(new)).await {
                Ok(Json(created)) => {
                    result.username = Some(created.account.account.username);
                    result.password = created.password;
                    result.onboarding = created.onboarding;
                }
                Err(error) => result.error = Some(error.into_body()),
            }
        }
        rows.push(result);
    }
    Ok(Json(wire::AccountImportResult { rows, ignored_columns }))
}

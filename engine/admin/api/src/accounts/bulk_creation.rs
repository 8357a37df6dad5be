//! Handlers for `/domains/{domain}/account-imports`: bulk creation of accounts from CSV.
//!
//! The preview and the creation judge rows by the same code. Nothing is stored between them, and
//! each account is one change of the directory, so a repeated request finds its addresses taken.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{self, JsonBody, PathParams};
use crate::login::passwords::{self, Names};
use crate::{Api, ApiError, accounts, convert};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::account_import::{self, CREATED_MAX, CsvError, ROWS_MAX, Row};
use estafette_directory::{
    Change, Command, Directory, HostedDomain, LimitKind, NewAccount, PlanUsage, QuotaChoice, Refusal, Right,
    Role,
};
use estafette_types::{Address, Size};
use std::collections::HashMap;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(preview)).routes(routes!(create))
}

impl From<CsvError> for ApiError {
    fn from(error: CsvError) -> ApiError {
        let coded = match &error {
            CsvError::NoHeader => Coded::invalid("csv", "csv-no-header", &error),
            CsvError::BadColumn(name) => Coded::invalid("csv", "csv-bad-column", &error).value("name", name),
            CsvError::NoRows => Coded::invalid("csv", "csv-no-rows", &error),
            CsvError::TooManyRows => {
                Coded::invalid("csv", "csv-too-many-rows", &error).value("max", ROWS_MAX)
            }
        };
        coded.into()
    }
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

/// Judges rows in order, as if the good ones before had been created.
struct Judge<'a> {
    api: &'a Api,
    caller: Caller,
    domain: &'a HostedDomain,
    /// The line of each lower-case local part so far.
    seen: HashMap<String, u64>,
    mailboxes: u64,
    quota_bytes: u64,
}

impl Judge<'_> {
    fn address(&self, directory: &Directory, cell: &str) -> Result<Address, ApiError> {
        let name = &self.domain.name;
        let text = if cell.contains('@') { cell.to_owned() } else { format!("{cell}@{name}") };
        let address = extract::address("address", &text)?;
        if directory.domain_named(&address.domain).is_none_or(|domain| domain.id != self.domain.id) {
            let error =
                Coded::invalid("address", "not-in-domain", format!("the address must end in @{name}"));
            return Err(error.value("domain", name.as_str()).into());
        }
        Ok(Address { local: address.local, domain: name.clone() })
    }

    fn check(&mut self, row: &Row, result: &mut wire::AccountImportRow) -> Result<(), ApiError> {
        let directory = self.api.directory();
        let address = self.address(&directory, &row.address)?;
        result.address = address.to_string();
        if row.has_extra_cells {
            let message = "the row has more cells than the header; put quotes around a cell with a separator";
            return Err(Coded::invalid("csv", "csv-extra-cells", message).into());
        }
        if let Some(line) = self.seen.get(&address.local.folded()) {
            let error =
                Coded::invalid("address", "csv-duplicate", format!("line {line} has the same address"));
            return Err(error.value("line", line).into());
        }
        let quota = convert::quota(quota(&row.quota)?);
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
        let change = Change::CreateAccount { domain: self.domain.id, account };
        directory.validate(&Command { actor: self.caller.actor, origin: self.caller.origin, change })?;
        self.reserve(&directory, quota)?;
        self.seen.insert(address.local.folded(), row.line);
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
    name: &str,
    input: &wire::AccountImport,
) -> Result<Vec<(Row, wire::AccountImportRow)>, ApiError> {
    let domain = caller.domain_for(&api.directory(), name, Right::Accounts)?;
    let mut rows = account_import::parse(&input.csv)?;
    if let Some(lines) = &input.lines {
        let lines: std::collections::HashSet<&u64> = lines.iter().collect();
        rows.retain(|row| lines.contains(&row.line));
    }
    let mut judge =
        Judge { api, caller, domain: &domain, seen: HashMap::new(), mailboxes: 0, quota_bytes: 0 };
    let judged = rows.into_iter().map(|row| {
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
        (row, result)
    });
    Ok(judged.collect())
}

/// Checks a CSV file of accounts, and marks each row that could not be created. Nothing is changed.
#[utoipa::path(
    post, path = "/domains/{domain}/account-imports/preview", operation_id = "preview_account_import",
    tag = "accounts",
    request_body = wire::AccountImport,
    responses((status = 200, description = "Success, even if rows are bad.", body = wire::AccountImportResult)),
)]
pub(crate) async fn preview(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::AccountImport>,
) -> Result<Json<wire::AccountImportResult>, ApiError> {
    let rows = tokio::task::spawn_blocking(move || judge(&api, caller, &name, &input)).await??;
    Ok(Json(wire::AccountImportResult { rows: rows.into_iter().map(|(_, result)| result).collect() }))
}

/// Creates up to 50 accounts from a CSV file, and reports on each. For more, repeat the request with
/// other `lines`.
#[utoipa::path(
    post, path = "/domains/{domain}/account-imports", operation_id = "import_accounts", tag = "accounts",
    request_body = wire::AccountImport,
    responses((status = 200, description = "Success, even if rows failed.", body = wire::AccountImportResult)),
)]
pub(crate) async fn create(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::AccountImport>,
) -> Result<Json<wire::AccountImportResult>, ApiError> {
    let (own_api, own_input) = (api.clone(), input.clone());
    let judged = tokio::task::spawn_blocking(move || judge(&own_api, caller, &name, &own_input)).await??;
    let bad = judged.iter().find(|(_, result)| result.error.is_some()).filter(|_| input.lines.is_none());
    if let Some((Row { line, .. }, _)) = bad {
        let message = format!("line {line} is bad, so nothing was created; see the preview");
        return Err(Coded::invalid("csv", "csv-bad-row", message).value("line", line).into());
    }
    if judged.len() > CREATED_MAX {
        return Err(Refusal::TooMany { field: "lines".to_owned(), max: CREATED_MAX as u64 }.into());
    }
    let mut rows = Vec::new();
    for (row, mut result) in judged {
        if result.error.is_none() {
            let new = wire::NewAccount {
                address: result.address.clone(),
                real_name: row.name.clone(),
                quota: result.quota,
                password: (!row.password.is_empty()).then(|| Some(row.password.clone())),
                role: None,
                onboarding: Some(input.onboarding(&row)),
            };
            match accounts::create(State(api.clone()), caller, JsonBody(new)).await {
                Ok((_, Json(created))) => {
                    result.username = Some(created.account.account.username);
                    (result.password, result.onboarding) = (created.password, created.onboarding);
                }
                Err(error) => result.error = Some(error.into_body()),
            }
        }
        rows.push(result);
    }
    Ok(Json(wire::AccountImportResult { rows }))
}

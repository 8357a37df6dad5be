//! `estafette import virtual` and `sieve`: the aliases and scripts of another server.
//!
//! Each entry is judged and reported by itself, so a bad one stops no other, and a file can be imported
//! again after it has changed. Nothing is ever deleted, and no hash is printed.

use crate::client::Client;
use crate::output::{Column, optional};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations::{self as op, NoBody, NoQuery, Operation};
use estafette_mailfile::postfix::{self, TableEntry};
use estafette_types::Address;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::HashSet;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The largest file that is read.
const FILE_MAX_BYTES: u64 = 64 << 20;

#[derive(Args, Debug)]
pub struct TableArguments {
    /// The file
    pub(super) file: PathBuf,
    /// The domain of the names that have none
    #[arg(long)]
    domain: Option<String>,
    /// Only report what would be done
    #[arg(long)]
    pub(super) dry_run: bool,
}

#[derive(Args, Debug)]
pub struct SieveArguments {
    /// A script, which becomes the active one, or a directory of scripts that end with .sieve
    path: PathBuf,
    /// The target account: username or address
    #[arg(long)]
    account: String,
    /// The link to the active script of a directory [default: .dovecot.sieve beside the directory]
    #[arg(long, value_name = "LINK")]
    active: Option<PathBuf>,
    /// Only check the scripts
    #[arg(long)]
    dry_run: bool,
}

/// What became of an entry, or would become of it.
#[derive(Serialize)]
struct Outcome {
    entry: String,
    action: Option<String>,
    problem: Option<String>,
}

const COLUMNS: [Column<Outcome>; 3] = [
    ("ENTRY", |v| v.entry.clone()),
    ("ACTION", |v| optional(v.action.as_ref())),
    ("PROBLEM", |v| optional(v.problem.as_ref())),
];

pub(crate) fn read_text(path: &Path) -> Result<String, CliError> {
    let mut bytes = Vec::new();
    let read =
        std::fs::File::open(path).and_then(|file| file.take(FILE_MAX_BYTES + 1).read_to_end(&mut bytes));
    let wrong = |reason| CliError::Source { path: path.to_owned(), reason };
    if read.map_err(|source| CliError::File { path: path.to_owned(), source })? as u64 > FILE_MAX_BYTES {
        return Err(wrong("the file is larger than 64 MiB; split it"));
    }
    String::from_utf8(bytes).map_err(|_| wrong("the file is not in UTF-8; convert it with iconv"))
}

pub(super) fn problem(message: impl ToString) -> CliError {
    CliError::Refused { code: "invalid-value".to_owned(), message: message.to_string() }
}

/// Sends the changes of an import, unless it is a dry run, and collects the outcomes.
pub(super) struct Session {
    pub(super) client: Client,
    dry_run: bool,
    outcomes: Vec<Outcome>,
}

impl Session {
    pub(super) fn open(context: &Context, dry_run: bool) -> Result<Session, CliError> {
        Ok(Session { client: context.client()?, dry_run, outcomes: Vec::new() })
    }

    /// Reads an object, or returns `None` if it does not exist.
    pub(super) fn find<O>(&mut self, operation: &O) -> Result<Option<O::Response>, CliError>
    where
        O: Operation<Query = NoQuery, Request = NoBody, Response: DeserializeOwned>,
    {
        match self.client.call(operation) {
            Err(CliError::Refused { code, .. }) if code.starts_with("unknown-") => Ok(None),
            found => found.map(Some),
        }
    }

    fn find_domain(&mut self, name: &str) -> Result<Option<wire::DomainInfo>, CliError> {
        Ok(self.find(&op::ShowDomain { domain: name.to_owned() })?.map(|details| details.domain))
    }

    pub(super) fn require_domain(&mut self, name: &str) -> Result<wire::DomainInfo, CliError> {
        let found = self.find_domain(name)?;
        found.ok_or_else(|| problem(format!("the domain {name} does not exist; create it first")))
    }

    pub(super) fn change<O>(&mut self, operation: &O, body: &O::Request) -> Result<(), CliError>
    where
        O: Operation<Query = NoQuery, Request: Serialize, Response: DeserializeOwned>,
    {
        if !self.dry_run {
            self.client.send(operation, body)?;
        }
        Ok(())
    }

    pub(super) fn change_without_body<O>(&mut self, operation: &O) -> Result<(), CliError>
    where
        O: Operation<Query = NoQuery, Request = NoBody, Response: DeserializeOwned>,
    {
        if !self.dry_run {
            self.client.call(operation)?;
        }
        Ok(())
    }

    /// Records the outcome of an entry. Fails with an error that would also affect the following ones.
    pub(super) fn record(&mut self, entry: &str, result: Result<String, CliError>) -> Result<(), CliError> {
        let (action, problem) = match result {
            Ok(action) => (Some(action), None),
            Err(error @ (CliError::Refused { .. } | CliError::File { .. } | CliError::Source { .. })) => {
                (None, Some(error.to_string()))
            }
            Err(error) => return Err(error),
        };
        self.outcomes.push(Outcome { entry: entry.to_owned(), action, problem });
        Ok(())
    }

    pub(super) fn finish(self, context: &Context) -> Result<(), CliError> {
        context.output.list(&self.outcomes, &COLUMNS)?;
        if self.dry_run {
            context.output.line("this was a dry run; nothing was changed")?;
        }
        let bad = self.outcomes.iter().filter(|outcome| outcome.problem.is_some()).count();
        let message = format!("{bad} of {} entries have a problem", self.outcomes.len());
        if bad == 0 { Ok(()) } else { Err(CliError::Refused { code: "incomplete".to_owned(), message }) }
    }
}

impl TableArguments {
    pub(super) fn address(&self, name: &str) -> Result<Address, CliError> {
        let text = match &self.domain {
            _ if name.starts_with(['|', '/', ':']) => {
                return Err(problem("commands and files are not supported"));
            }
            _ if name.contains('@') => name.to_owned(),
            Some(domain) => format!("{name}@{domain}"),
            None => return Err(problem(format!("'{name}' has no domain; give one with --domain"))),
        };
        Address::parse(&text).map_err(|error| problem(format!("'{text}': {error}")))
    }

    pub(super) fn import_virtual(self, context: &Context) -> Result<(), CliError> {
        let text = read_text(&self.file)?;
        let mut session = Session::open(context, self.dry_run)?;
        let mut entries = postfix::table(&text);
        let mut seen = HashSet::new();
        for entry in entries.extract_if(.., |entry| !seen.insert(entry.key.to_lowercase())) {
            session.record(entry.key, Ok("nothing: an earlier line has this key".to_owned()))?;
        }
        // A catch-all may name an alias of the same file.
        self.address_entries(
            &mut session,
            entries.iter().filter(|entry| !entry.key.starts_with('@')).collect(),
        )?;
        for entry in &entries {
            if let Some(domain) = entry.key.strip_prefix('@') {
                let result = self.domain_entry(&mut session, domain, &entry.values);
                session.record(entry.key, result)?;
            }
        }
        session.finish(context)
    }

    /// An entry may name an alias of a later line, so it is repeated for as long as others are settled.
    fn address_entries(
        &self,
        session: &mut Session,
        mut entries: Vec<&TableEntry<'_>>,
    ) -> Result<(), CliError> {
        let mut may_wait = true;
        while !entries.is_empty() {
            let count = entries.len();
            for entry in std::mem::take(&mut entries) {
                match self.address_entry(session, entry) {
                    Err(CliError::Refused { code, .. }) if may_wait && code == "unknown-recipient" => {
                        entries.push(entry)
                    }
                    result => session.record(entry.key, result)?,
                }
            }
            may_wait = entries.len() < count;
        }
        Ok(())
    }

    fn address_entry(&self, session: &mut Session, entry: &TableEntry<'_>) -> Result<String, CliError> {
        let is_word = !entry.key.contains('@') && entry.key.contains('.');
        if is_word && (self.domain.is_none() || session.find_domain(entry.key)?.is_some()) {
            return session.require_domain(entry.key).map(|_| "nothing: the domain exists".to_owned());
        }
        let key = self.address(entry.key)?;
        session.require_domain(key.domain.as_str())?;
        let address = key.to_string();
        let to = entry.values.iter().map(|value| self.address(value).map(|to| to.to_string()));
        let mut to = to.collect::<Result<Vec<_>, _>>()?;
        let count = to.len();
        to.retain(|to| !to.eq_ignore_ascii_case(&address));
        let keep_copy = to.len() < count;
        let list = to.join(", ");
        if session.find(&op::ShowAccount { account: address.clone() })?.is_some() {
            if to.is_empty() {
                return Ok("nothing: the account exists".to_owned());
            }
            let forward = wire::Forward { to, keep_copy, enabled: true };
            session.change(&op::SetForward { account: address }, &forward)?;
            return Ok(format!("forward to {list}{}", if keep_copy { ", and keep a copy" } else { "" }));
        }
        if keep_copy || to.is_empty() {
            return Err(problem("the entry needs an account with this address; import the accounts first"));
        }
        if session.find(&op::ShowAlias { alias: address.clone() })?.is_some() {
            let update = wire::AliasUpdate { destinations: Some(to), ..wire::AliasUpdate::default() };
            session.change(&op::ChangeAlias { alias: address }, &update)?;
            return Ok(format!("set the alias to {list}"));
        }
        let options = wire::AliasOptions::default();
        let allowed_senders = Vec::new();
        let alias = wire::NewAlias { address, destinations: to, options, allowed_senders };
        session.change(&op::CreateAlias {}, &alias)?;
        Ok(format!("create an alias to {list}"))
    }

    fn domain_entry(&self, session: &mut Session, domain: &str, to: &[&str]) -> Result<String, CliError> {
        let [to] = to else { return Err(problem("a catch-all has one destination; make an alias of them")) };
        if let Some(target) = to.strip_prefix('@') {
            let wanted = session.require_domain(target)?.name;
            match session.find_domain(domain)? {
                None => {}
                Some(found) if found.name == wanted => {
                    return Ok("nothing: the domain alias exists".to_owned());
                }
                Some(_) => return Err(problem("the name belongs to another domain")),
            }
            if !session.dry_run {
                let add = op::AddDomainAlias { domain: target.to_owned(), alias: domain.to_owned() };
                session.client.query(&add, &wire::ProofQuery::default())?;
            }
            return Ok(format!("make it a domain alias of {target}"));
        }
        session.require_domain(domain)?;
        let to = self.address(to)?;
        if session.find_domain(to.domain.as_str())?.is_none() {
            return Err(problem("a catch-all must be an account or an alias here; make an alias for it"));
        }
        let catch_all = wire::CatchAll { to: to.to_string() };
        session.change(&op::SetCatchAll { domain: domain.to_owned() }, &catch_all)?;
        Ok(format!("set the catch-all to {to}"))
    }
}

impl SieveArguments {
    /// The scripts, each with whether it is the active one. Links in a directory are not followed.
    fn scripts(&self) -> std::io::Result<Vec<(PathBuf, bool)>> {
        if !self.path.is_dir() {
            return Ok(vec![(self.path.canonicalize()?, true)]);
        }
        let active = match &self.active {
            Some(link) => Some(link.canonicalize()?),
            None => std::fs::read_link(self.path.join("../.dovecot.sieve")).ok(),
        };
        let mut scripts = Vec::new();
        for entry in std::fs::read_dir(&self.path)? {
            let (path, kind) = entry.and_then(|entry| Ok((entry.path(), entry.file_type()?)))?;
            if kind.is_file() && path.extension().is_some_and(|ending| ending == "sieve") {
                let is_active = active.as_ref().is_some_and(|active| active.file_name() == path.file_name());
                scripts.push((path, is_active));
            }
        }
        scripts.sort();
        Ok(scripts)
    }

    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let scripts = self.scripts().map_err(|source| CliError::File { path: self.path.clone(), source })?;
        let mut session = Session::open(context, self.dry_run)?;
        let folders = super::sieve_folders::Folders::read(&mut session.client, &self.account)?;
        for (path, is_active) in scripts {
            let name =
                path.file_stem().unwrap_or_default().to_string_lossy().trim_start_matches('.').to_owned();
            let mut store = || {
                let script = read_text(&path)?;
                let warning = folders.warning(&script).map(|text| format!(" (warning: {text})"));
                if self.dry_run {
                    let check = wire::ImportCheck { hash: None, script: Some(script) };
                    session.client.send(&op::CheckImport {}, &check)?;
                } else {
                    let operation =
                        op::StoreSieveScript { account: self.account.clone(), name: name.clone() };
                    session.client.upload(&operation, script.into())?;
                }
                if is_active {
                    let active = wire::ActiveSieveScript { name: Some(name.clone()) };
                    session.change(&op::ActivateSieveScript { account: self.account.clone() }, &active)?;
                }
                let action = if is_active { "store and activate" } else { "store" };
                Ok::<_, CliError>(format!("{action}{}", warning.unwrap_or_default()))
            };
            let result = store();
            session.record(&name, result)?;
        }
        session.finish(context)
    }
}

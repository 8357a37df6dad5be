//! The connection of an import, and its report: one row for each entry.
//!
//! Each entry is judged by itself, so a bad one stops no other. A row names both what was done and what
//! was not. No hash is printed.

use crate::client::Client;
use crate::output::{Column, optional};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations::{self as op, NoBody, NoQuery, Operation};
use estafette_inventory::Place;
use estafette_inventory::table::folded;
use estafette_types::{Address, Domain};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{HashMap, HashSet};

/// What became of an entry, or would become of it.
#[derive(Serialize)]
pub(crate) struct Row {
    pub(crate) entry: String,
    pub(crate) file: String,
    pub(crate) line: Option<usize>,
    pub(crate) changed: bool,
    pub(crate) action: Option<String>,
    pub(crate) problem: Option<String>,
    pub(crate) note: Option<String>,
}

const COLUMNS: [Column<Row>; 4] = [
    ("LINE", |v| optional(v.line)),
    ("ENTRY", |v| v.entry.clone()),
    ("ACTION", |v| optional(v.action.as_ref())),
    ("PROBLEM", |v| optional(v.problem.as_ref())),
];

/// The row of an entry while it is being imported.
#[derive(Default)]
pub(crate) struct Report {
    changed: bool,
    actions: Vec<String>,
    problems: Vec<String>,
    notes: Vec<String>,
}

impl Report {
    /// Records a change.
    pub(crate) fn did(&mut self, action: impl ToString) {
        self.changed = true;
        self.actions.push(action.to_string());
    }

    /// Records why there is no change.
    pub(crate) fn kept(&mut self, action: impl ToString) {
        self.actions.push(action.to_string());
    }

    pub(crate) fn problem(&mut self, text: impl ToString) {
        self.problems.push(text.to_string());
    }

    pub(crate) fn note(&mut self, text: impl ToString) {
        self.notes.push(text.to_string());
    }

    /// Makes a problem of an error that concerns only this entry, with `context` before it. Returns any
    /// other error, which would also affect the following entries.
    pub(crate) fn absorb<T>(
        &mut self,
        context: &str,
        result: Result<T, CliError>,
    ) -> Result<Option<T>, CliError> {
        match result {
            Ok(value) => Ok(Some(value)),
            Err(error @ (CliError::Refused { .. } | CliError::File { .. } | CliError::Source { .. })) => {
                self.problem(format!("{context}{error}"));
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    pub(crate) fn into_row(self, place: &Place, entry: &str) -> Row {
        let join = |texts: Vec<String>, separator| (!texts.is_empty()).then(|| texts.join(separator));
        Row {
            entry: entry.to_owned(),
            file: place.file.display().to_string(),
            line: place.line,
            changed: self.changed,
            action: join(self.actions, ", "),
            problem: join(self.problems, "; "),
            note: join(self.notes, "; "),
        }
    }
}

pub(crate) fn problem(message: impl ToString) -> CliError {
    CliError::Refused { code: "invalid-value".to_owned(), message: message.to_string() }
}

/// The problem of an action that is not taken, because it might undo a change that was made here.
pub(crate) fn withheld(action: &str) -> CliError {
    problem(format!("this may have been changed here during the move; {action} by hand, or add --overwrite"))
}

/// Fails if a row has a problem.
pub(crate) fn require_complete(rows: &[Row]) -> Result<(), CliError> {
    let bad = rows.iter().filter(|row| row.problem.is_some()).count();
    let message = format!("{bad} of {} entries have a problem", rows.len());
    if bad == 0 { Ok(()) } else { Err(CliError::Refused { code: "incomplete".to_owned(), message }) }
}

/// Sends the changes of an import, unless it is a dry run, and collects the rows.
pub(crate) struct Session {
    pub(crate) client: Client,
    pub(crate) dry_run: bool,
    pub(crate) rows: Vec<Row>,
    /// The customers of the domains that exist, or that a dry run would have created.
    customers: HashMap<Domain, String>,
    /// The addresses of the accounts that a dry run would have created.
    planned: HashSet<String>,
    /// The domains in which a missing or different address may be the work of a user.
    protected: HashSet<Domain>,
}

impl Session {
    pub(crate) fn open(context: &Context, dry_run: bool) -> Result<Session, CliError> {
        let client = context.client()?;
        Ok(Session {
            client,
            dry_run,
            rows: Vec::new(),
            customers: HashMap::new(),
            planned: HashSet::new(),
            protected: HashSet::new(),
        })
    }

    /// Reads an object, or returns `None` if it does not exist.
    pub(crate) fn find<O>(&mut self, operation: &O) -> Result<Option<O::Response>, CliError>
    where
        O: Operation<Query = NoQuery, Request = NoBody, Response: DeserializeOwned>,
    {
        match self.client.call(operation) {
            Err(CliError::Refused { code, .. }) if code.starts_with("unknown-") => Ok(None),
            found => found.map(Some),
        }
    }

    pub(crate) fn find_domain(&mut self, name: &Domain) -> Result<Option<wire::DomainDetails>, CliError> {
        self.find(&op::ShowDomain { domain: name.to_string() })
    }

    pub(crate) fn find_account(&mut self, address: &Address) -> Result<Option<wire::AccountInfo>, CliError> {
        Ok(self.find(&op::ShowAccount { account: address.to_string() })?.map(|found| found.account))
    }

    /// The name of a domain's customer; `None` if there is no such domain.
    pub(crate) fn customer_of(&mut self, name: &Domain) -> Result<Option<String>, CliError> {
        if !self.customers.contains_key(name)
            && let Some(found) = self.find_domain(name)?
        {
            self.remember_domain(name, &found.domain.customer);
        }
        Ok(self.customers.get(name).cloned())
    }

    pub(crate) fn require_domain(&mut self, name: &Domain) -> Result<String, CliError> {
        self.customer_of(name)?.ok_or_else(|| no_domain(name))
    }

    pub(crate) fn remember_domain(&mut self, name: &Domain, customer: &str) {
        self.customers.insert(name.clone(), customer.to_owned());
    }

    pub(crate) fn protect(&mut self, name: &Domain) {
        self.protected.insert(name.clone());
    }

    /// Fails if the domain is protected. `action` is what was about to be done in it.
    pub(crate) fn require_unprotected(&self, name: &Domain, action: &str) -> Result<(), CliError> {
        if self.protected.contains(name) { Err(withheld(action)) } else { Ok(()) }
    }

    pub(crate) fn plan_account(&mut self, address: &Address) {
        if self.dry_run {
            self.planned.insert(folded(address));
        }
    }

    pub(crate) fn is_planned(&self, address: &Address) -> bool {
        self.planned.contains(&folded(address))
    }

    pub(crate) fn change<O>(&mut self, operation: &O, body: &O::Request) -> Result<(), CliError>
    where
        O: Operation<Query = NoQuery, Request: Serialize, Response: DeserializeOwned>,
    {
        if !self.dry_run {
            self.client.send(operation, body)?;
        }
        Ok(())
    }

    pub(crate) fn change_without_body<O>(&mut self, operation: &O) -> Result<(), CliError>
    where
        O: Operation<Query = NoQuery, Request = NoBody, Response: DeserializeOwned>,
    {
        if !self.dry_run {
            self.client.call(operation)?;
        }
        Ok(())
    }

    /// Imports an entry with `work`, and records its row. Returns `None` if the entry was refused.
    pub(crate) fn entry<T>(
        &mut self,
        place: &Place,
        entry: &str,
        work: impl FnOnce(&mut Session, &mut Report) -> Result<T, CliError>,
    ) -> Result<Option<T>, CliError> {
        let mut report = Report::default();
        let result = work(self, &mut report);
        let result = report.absorb("", result);
        self.rows.push(report.into_row(place, entry));
        result
    }

    /// Prints the rows of one file as a table.
    pub(crate) fn finish(mut self, context: &Context) -> Result<(), CliError> {
        self.rows.sort_by_key(|row| row.line);
        context.output.list(&self.rows, &COLUMNS)?;
        if self.dry_run {
            context.output.line("this was a dry run; nothing was changed")?;
        }
        require_complete(&self.rows)
    }
}

pub(crate) fn no_domain(name: &Domain) -> CliError {
    problem(format!("the domain {name} does not exist; create it first"))
}

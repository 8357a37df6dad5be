//! `estafette apply`: brings plans, customers, domains, accounts and aliases to the state of a TOML file.

use crate::output::{joined, print_json};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, AppliedAction};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::path::PathBuf;
use toml::Spanned;

#[derive(Args, Debug)]
pub struct ApplyArguments {
    /// A TOML file with lists of plans, customers, domains, accounts and aliases
    file: PathBuf,
    /// Show the difference, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Also delete the other domains of the declared customers, and the other accounts and aliases of the
    /// declared domains
    #[arg(long)]
    delete: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct File {
    plans: Vec<Spanned<wire::DeclaredPlan>>,
    customers: Vec<Spanned<wire::DeclaredCustomer>>,
    domains: Vec<Spanned<wire::DeclaredDomain>>,
    accounts: Vec<Spanned<wire::DeclaredAccount>>,
    aliases: Vec<Spanned<wire::DeclaredAlias>>,
}

/// The offsets in the file at which the entries of each list begin.
#[derive(Default)]
struct Offsets(HashMap<&'static str, Vec<usize>>);

impl Offsets {
    fn take<T>(&mut self, list: &'static str, entries: Vec<Spanned<T>>) -> Vec<T> {
        self.0.insert(list, entries.iter().map(|entry| entry.span().start).collect());
        entries.into_iter().map(Spanned::into_inner).collect()
    }

    /// The offset of the entry that a field of an error names, such as `accounts[7]`.
    fn of(&self, field: &str) -> Option<usize> {
        let (list, index) = field.strip_suffix(']')?.split_once('[')?;
        self.0.get(list)?.get(index.parse::<usize>().ok()?).copied()
    }
}

#[derive(Serialize)]
struct Aliases<'a> {
    aliases: &'a [wire::DeclaredAlias],
}

impl ApplyArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let text = std::fs::read_to_string(&self.file)
            .map_err(|source| CliError::File { path: self.file.clone(), source })?;
        let failure = |offset: Option<usize>, code: String, message: &str| {
            let line = offset.map(|offset| format!(":{}", line_at(&text, offset))).unwrap_or_default();
            CliError::Refused { code, message: format!("{}{line}: {message}", self.file.display()) }
        };
        let file: File = toml::from_str(&text).map_err(|error| {
            failure(error.span().map(|span| span.start), "invalid-file".to_owned(), error.message())
        })?;
        let mut offsets = Offsets::default();
        let state = wire::DeclaredState {
            plans: offsets.take("plans", file.plans),
            customers: offsets.take("customers", file.customers),
            domains: offsets.take("domains", file.domains),
            accounts: offsets.take("accounts", file.accounts),
            aliases: offsets.take("aliases", file.aliases),
            delete: self.delete,
            dry_run: self.dry_run,
        };
        match context.client()?.send_for_body(&op::ApplyState {}, &state)? {
            Ok(result) => self.report(context, &result),
            Err(error) => {
                Err(failure(error.field.and_then(|field| offsets.of(&field)), error.code, &error.message))
            }
        }
    }

    fn report(&self, context: &Context, result: &wire::AppliedState) -> Result<(), CliError> {
        let output = context.output;
        if output.is_json() {
            return print_json(result);
        }
        output.lines(&result.changes.iter().map(describe).collect::<Vec<_>>())?;
        if !self.dry_run && !result.deleted_aliases.is_empty() {
            let entries = toml::to_string(&Aliases { aliases: &result.deleted_aliases }).unwrap_or_default();
            output.line("To restore the deleted aliases, apply these entries:")?;
            entries.lines().try_for_each(|line| output.line(line))?;
        }
        output.line(&match result.changes.len() {
            0 => "Everything is as declared. Nothing was changed.".to_owned(),
            count if self.dry_run => format!("Objects that differ: {count}. Nothing was changed."),
            count => format!("Objects changed: {count}."),
        })
    }
}

fn line_at(text: &str, offset: usize) -> usize {
    text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1
}

fn describe(change: &wire::AppliedChange) -> String {
    let object = format!("{} {}", change.kind.as_str(), change.name);
    let fields =
        change.fields.iter().map(|field| format!("{} {} -> {}", field.name, field.before, field.after));
    match change.action {
        AppliedAction::Create => format!("create {object}"),
        AppliedAction::Change => format!("change {object}: {}", joined(fields)),
        AppliedAction::Delete => format!("delete {object}"),
    }
}

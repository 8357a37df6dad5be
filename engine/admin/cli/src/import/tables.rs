//! `estafette import virtual`: the alias table of Postfix, or that of a domain of cPanel.
//!
//! A file can be imported again after it has changed. Nothing is ever deleted.

use super::forwarders::{self, Accounts};
use super::session::{Session, problem};
use crate::{CliError, Context};
use clap::Args;
use estafette_inventory::Place;
use estafette_inventory::table::{self, Rule};
use estafette_types::Domain;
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
    #[arg(long, value_parser = Domain::parse)]
    pub(super) domain: Option<Domain>,
    /// Only report what would be done
    #[arg(long)]
    pub(super) dry_run: bool,
}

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

impl TableArguments {
    pub(super) fn import_virtual(self, context: &Context) -> Result<(), CliError> {
        let file = Place::of(&self.file);
        let lines = table::lines(&read_text(&self.file)?);
        let own = table::own_domain(&file, &lines);
        let mut session = Session::open(context, self.dry_run)?;
        let mut seen = HashSet::new();
        let mut found = Vec::new();
        for line in &lines {
            let mut failure = None;
            let rule = line.rule(&file, self.domain.as_ref(), own.as_ref(), &mut |name| {
                let known = Domain::parse(name).map_or(Ok(None), |name| session.customer_of(&name));
                known.map_err(|error| failure = Some(error)).is_ok_and(|customer| customer.is_some())
            });
            failure.map_or(Ok(()), Err)?;
            let is_first = seen.insert(line.key.to_lowercase());
            if is_first && let Ok(Rule::Forwarder(forwarder)) = rule {
                found.push(forwarder);
                continue;
            }
            session.entry(&file.at(line.number), &line.key, |session, report| {
                match rule.map_err(problem)? {
                    Rule::DomainForwarder(forwarder) if is_first => {
                        forwarders::domain_alias(session, report, &forwarder)?;
                    }
                    Rule::Domain(name) if is_first => {
                        session.require_domain(&name)?;
                        report.kept("nothing: the domain exists");
                    }
                    Rule::NoCatchAll if is_first => report.kept(forwarders::NO_CATCH_ALL),
                    _ => report.kept("nothing: an earlier line has this key"),
                }
                Ok(())
            })?;
        }
        forwarders::import_all(&mut session, &found.iter().collect::<Vec<_>>(), Accounts::All)?;
        session.finish(context)
    }
}

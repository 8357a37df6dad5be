//! `estafette import sieve`: the Sieve scripts of an account.

use super::session::Session;
use super::sieve_folders::Folders;
use super::tables::read_text;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::{Place, Script};
use std::path::PathBuf;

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

/// Stores a script, or checks it in a dry run, and returns the action.
pub(crate) fn store(session: &mut Session, account: &str, script: &Script) -> Result<&'static str, CliError> {
    if session.dry_run {
        let check = wire::ImportCheck { hash: None, script: Some(script.text.clone()) };
        session.client.send(&op::CheckImport {}, &check)?;
    } else {
        let operation = op::StoreSieveScript { account: account.to_owned(), name: script.name.clone() };
        session.client.upload(&operation, script.text.clone().into())?;
    }
    if !script.is_active {
        return Ok("store");
    }
    let active = wire::ActiveSieveScript { name: Some(script.name.clone()) };
    session.change(&op::ActivateSieveScript { account: account.to_owned() }, &active)?;
    Ok("store and activate")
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
        let folders = Folders::read(&mut session.client, &self.account)?;
        for (path, is_active) in scripts {
            let name =
                path.file_stem().unwrap_or_default().to_string_lossy().trim_start_matches('.').to_owned();
            let place = Place::of(&path);
            session.entry(&place, &name, |session, report| {
                let script =
                    Script { place: place.clone(), name: name.clone(), text: read_text(&path)?, is_active };
                let warning = folders.warning(&script.text).map(|text| format!(" (warning: {text})"));
                let action = store(session, &self.account, &script)?;
                report.did(format!("{action}{}", warning.unwrap_or_default()));
                Ok(())
            })?;
        }
        session.finish(context)
    }
}

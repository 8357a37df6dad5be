//! Finds the folders that an imported Sieve script names and that its account lacks.
//!
//! Names are resolved as at delivery. Those that a script computes from variables cannot be checked.

use crate::CliError;
use crate::client::Client;
use estafette_api_types::operations as op;
use estafette_sieve::Script;
use estafette_types::{FolderNaming, MailboxName, SEPARATOR};
use std::collections::HashSet;

/// The folders of an account.
pub(super) struct Folders {
    naming: FolderNaming,
    names: HashSet<String>,
}

impl Folders {
    /// Reads the folders of an account.
    pub(super) fn read(client: &mut Client, account: &str) -> Result<Folders, CliError> {
        let naming = client.call(&op::ShowFolderNaming { account: account.to_owned() })?;
        let list = client.call(&op::ListMailboxes { account: account.to_owned() })?;
        let separator = naming.separator.parse().unwrap_or(SEPARATOR);
        Ok(Folders {
            naming: FolderNaming::new(separator, &naming.prefix).unwrap_or_default(),
            names: list.items.into_iter().filter(|one| one.selectable).map(|one| one.name).collect(),
        })
    }

    /// Describes the folders of `script` that will not be found, if there are any.
    pub(super) fn warning(&self, script: &str) -> Option<String> {
        let exists = |name: &str| {
            MailboxName::parse(name).is_ok_and(|name| name.is_inbox() || self.names.contains(name.as_str()))
        };
        let named = script.parse::<Script>().ok()?.mailboxes().into_iter();
        let missing: Vec<String> = named.filter(|name| !exists(&self.naming.resolve(name, exists))).collect();
        let advice = "copy the mail, or see 'estafette account folder-naming'";
        (!missing.is_empty()).then(|| format!("no folder '{}' yet; {advice}", missing.join("', '")))
    }
}

//! The Sieve scripts that Dovecot keeps in the home of a user.

use crate::folder::Folder;
use crate::{Remarks, Script};

/// The most scripts of one user.
const SCRIPTS_MAX: usize = 100;
/// The link to the active script, or that script itself.
pub(crate) const ACTIVE: &str = ".dovecot.sieve";

/// Reads `sieve/NAME.sieve`. Only the last name in the text of the link is used, to tell the active one.
pub(crate) fn scripts(home: &Folder, user: &str, remarks: &mut Remarks) -> Vec<Script> {
    let link = home.link(ACTIVE);
    let active = link.as_deref().and_then(|target| target.rsplit('/').next());
    let mut scripts = Vec::new();
    if let Some(folder) = remarks.read(user, home.folder("sieve")) {
        let mut files = remarks.read(user, folder.names().map(Some)).unwrap_or_default();
        files.retain(|file| file.ends_with(".sieve"));
        if files.len() > SCRIPTS_MAX {
            remarks.problem(&home.place("sieve"), user, format!("only {SCRIPTS_MAX} scripts are read"));
        }
        for file in files.iter().take(SCRIPTS_MAX) {
            scripts.extend(script(&folder, file, active == Some(file.as_str()), user, remarks));
        }
    }
    if link.is_none() {
        scripts.extend(script(home, ACTIVE, true, user, remarks));
    } else if !scripts.iter().any(|script| script.is_active) {
        remarks.problem(&home.place(ACTIVE), user, "the active script is not one of those read from 'sieve'");
    }
    scripts
}

fn script(folder: &Folder, file: &str, is_active: bool, user: &str, remarks: &mut Remarks) -> Option<Script> {
    let place = folder.place(file);
    let Ok(text) = String::from_utf8(remarks.read(user, folder.bytes(file))?) else {
        remarks.problem(&place, user, "the script is not in UTF-8; convert it with iconv");
        return None;
    };
    let name = file.strip_suffix(".sieve").unwrap_or(file).trim_start_matches('.').to_owned();
    Some(Script { place, name, text, is_active })
}

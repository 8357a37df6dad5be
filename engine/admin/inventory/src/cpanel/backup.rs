//! The backups that cPanel's `pkgacct` writes, as archives or unpacked.
//!
//! A backup says itself whose it is, in its copy of root's file. It gets no domain that another backup of
//! the run claims, and none that the server's list of owners denies it, if that list is given.

use super::account::{Account, Settings, Tables};
use super::{DISPUTED, Owners, disputed, is_user, owners};
use crate::folder::Folder;
use crate::{Customer, Inventory, Place, Remarks, Unreadable, archive, sieve};
use estafette_types::Domain;
use std::collections::HashMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

/// One backup.
struct Backup {
    user: String,
    place: Place,
    claims: Vec<(Domain, Place)>,
    customer: Option<Customer>,
}

/// Reads backups, of which a damaged one stops no other. `userdomains` is the server's `/etc/userdomains`.
pub fn read_backups(paths: &[PathBuf], userdomains: Option<(&Place, &str)>) -> Inventory {
    let mut remarks = Remarks::default();
    let owners = userdomains.map(|(file, text)| owners(file, text, &mut remarks));
    let mut backups = Vec::new();
    for path in paths {
        backups.extend(read_one(path, open(path), owners.as_ref(), &mut remarks));
    }
    let claims = backups.iter().flat_map(|one| one.claims.iter().map(|(name, _)| (one.user.as_str(), name)));
    let disputed = disputed(claims);
    let mut counts: HashMap<String, usize> = HashMap::new();
    for backup in &backups {
        *counts.entry(backup.user.clone()).or_default() += 1;
    }
    let mut customers = Vec::new();
    for backup in backups {
        if counts.get(&backup.user).is_some_and(|count| *count > 1) {
            let text = "more than one backup has this account, so it is left out; name only one";
            remarks.problem(&backup.place, &backup.user, text);
        } else if let Some((name, place)) = backup.claims.iter().find(|(name, _)| disputed.contains(name)) {
            let text = format!("{DISPUTED} with the account {}; see --userdomains", backup.user);
            remarks.problem(place, name.as_str(), text);
        } else {
            customers.extend(backup.customer);
        }
    }
    Inventory { customers, remarks }
}

/// Reads one archive of `size` bytes from a stream. `path` is its name in remarks.
pub fn read_archive(path: &Path, source: impl Read, size: u64) -> Inventory {
    let mut remarks = Remarks::default();
    let backup = read_one(path, unpack(path, source, size), None, &mut remarks);
    Inventory { customers: backup.and_then(|backup| backup.customer).into_iter().collect(), remarks }
}

fn open(path: &Path) -> Result<Folder, Unreadable> {
    let failed = |error| Unreadable::new(path, error);
    let metadata = std::fs::metadata(path).map_err(failed)?;
    if metadata.is_dir() {
        return Folder::open(path)?.ok_or_else(|| Unreadable::new(path, "not found"));
    }
    if !metadata.is_file() {
        return Err(Unreadable::new(path, "this is neither an archive nor a directory"));
    }
    unpack(path, File::open(path).map_err(failed)?, metadata.len())
}

fn unpack(path: &Path, source: impl Read, size: u64) -> Result<Folder, Unreadable> {
    let result = archive::read(path, source, size, is_wanted);
    result.map_err(|error| Unreadable::new(path, format!("the archive is left out: {error}")))
}

/// Chooses the members that are read from an unpacked backup too. Mail and web sites are skipped.
fn is_wanted(path: &[&str], is_file: bool) -> bool {
    match *path {
        ["cp" | "va" | "vad" | "vf"] | ["cp" | "va" | "vad" | "vf", _] => true,
        ["shadow" | "homedir_paths" | "homedir" | "homedir.tar"] => true,
        ["homedir", ".forward" | ".autorespond" | "etc" | "mail"] | ["homedir", ".autorespond", _] => true,
        ["homedir", "etc", name] => !is_file || name == "filter" || name.ends_with(".suspended_incoming"),
        ["homedir", "etc", _, name] => !is_file || matches!(name, "passwd" | "shadow" | "quota"),
        ["homedir", "etc", _, _, "filter" | ".boxtrapperenable"] => true,
        ["homedir", "mail", _] | ["homedir", "mail", _, _] => !is_file,
        ["homedir", "mail", _, _, "sieve" | sieve::ACTIVE] => true,
        ["homedir", "mail", _, _, "sieve", name] => name.ends_with(".sieve"),
        _ => false,
    }
}

fn read_one(
    path: &Path,
    top: Result<Folder, Unreadable>,
    owners: Option<&Owners>,
    all: &mut Remarks,
) -> Option<Backup> {
    let mut remarks = Remarks::limited();
    let backup = top.and_then(|top| read_account(&top, owners, &mut remarks)).and_then(|backup| {
        if is_named_after(path, &backup.user, owners.is_some()) {
            return Ok(backup);
        }
        let reason = format!(
            "it says that it is the account {}, which its name does not; it is left out",
            backup.user
        );
        Err(Unreadable::new(path, reason))
    });
    if backup.is_ok() {
        all.append(remarks);
    }
    all.read("backup", backup.map(Some))
}

/// A forged backup could pose as another account, and only its name shows whose it should be. cPanel's names
/// are `cpmove-USER`, `backup-TIME_USER` and `USER`. Any other passes unless `is_required`.
fn is_named_after(path: &Path, user: &str, is_required: bool) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let timed = name.strip_prefix("backup-").and_then(|rest| rest.splitn(3, '_').nth(2));
    match name.strip_prefix("cpmove-").or(timed) {
        Some(rest) => rest.split('.').next() == Some(user),
        None => !is_required || name.split('.').next() == Some(user),
    }
}

fn read_account(top: &Folder, owners: Option<&Owners>, remarks: &mut Remarks) -> Result<Backup, Unreadable> {
    let no_backup = || Unreadable::new(top.path(), "this is no backup of one cPanel account: see its 'cp'");
    let users = top.folder("cp")?.ok_or_else(no_backup)?;
    let mut names = users.names()?;
    names.retain(|name| is_user(name));
    let [user] = names.as_slice() else { return Err(no_backup()) };
    if top.has("homedir.tar") && !top.folder("homedir")?.is_some_and(|home| home.has("etc")) {
        let advice = "the home is an archive of its own; unpack the backup, and 'homedir.tar' into 'homedir'";
        return Err(Unreadable::new(top.path(), advice));
    }
    let place = users.place(user);
    let settings = Settings::parse(&place, &users.text(user)?.ok_or_else(no_backup)?);
    let mut claims = settings.domains.clone();
    if let Some(owners) = owners {
        let own = owners.get(user).map(Vec::as_slice).unwrap_or_default();
        for (name, place) in claims.extract_if(.., |(name, _)| own.iter().all(|(own, _)| own != name)) {
            remarks.problem(&place, name.as_str(), format!("the account {user} does not own the domain"));
        }
    }
    if claims.is_empty() {
        remarks.problem(&place, user, "the account has no domain, and is left out");
    }
    let tables = Tables {
        forwarders: top.folder("va")?,
        domain_forwarders: top.folder("vad")?,
        filters: top.folder("vf")?,
    };
    let hash = remarks.read(user, top.text("shadow")).unwrap_or_default();
    let home_paths = remarks.read(user, top.text("homedir_paths")).unwrap_or_default();
    let home_path = home_paths.lines().next().unwrap_or_default();
    let account =
        Account { user, settings, domains: claims.clone(), hash: hash.trim(), home_path, tables: &tables };
    let customer = account.read(top.folder("homedir"), remarks);
    Ok(Backup { user: user.clone(), place, claims, customer })
}

//! The accounts of cPanel, from the file system of a server or from their backups.
//!
//! Root's files say which domains an account has. The files that a customer can write are only asked about
//! those domains: its home, and its tables in `/etc/valiases` and `/etc/vdomainaliases`.

mod account;
mod autoresponder;
mod backup;
mod forwarders;
mod mailboxes;

pub use backup::{read_archive, read_backups};

use crate::folder::Folder;
use crate::{Inventory, Place, Remarks, Unreadable, table};
use account::{Account, Settings, Tables};
use estafette_types::Domain;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;

/// The longest name of an account.
const USER_MAX_BYTES: usize = 32;

/// The domains of each account, with the lines that name them.
type Owners = BTreeMap<String, Vec<(Domain, Place)>>;

/// Reads all accounts of the server whose root directory, or a copy of it, is at `root`.
///
/// # Errors
/// Fails if the list of domains or one of the directories of the whole server cannot be read.
pub fn read_server(root: &Path) -> Result<Inventory, Unreadable> {
    let missing =
        |name: &str| Unreadable::new(&root.join(name), "not found; name the root of a cPanel server");
    let top = Folder::open(root)?.ok_or_else(|| missing(""))?;
    let required = |name: &str| top.resolve(name)?.ok_or_else(|| missing(name));
    let etc = required("etc")?;
    let owners_text = etc.server_table("userdomains")?.ok_or_else(|| missing("etc/userdomains"))?;
    let passwd = etc.server_table("passwd")?.ok_or_else(|| missing("etc/passwd"))?;
    let users = required("var/cpanel/users")?;
    let tables = Tables {
        forwarders: Some(required("etc/valiases")?),
        domain_forwarders: top.resolve("etc/vdomainaliases")?,
        filters: top.resolve("etc/vfilters")?,
    };
    let mut inventory = Inventory::default();
    let shadow =
        etc.server_table("shadow").and_then(|text| text.ok_or_else(|| missing("etc/shadow")).map(Some));
    let shadow = inventory.remarks.read("the passwords of the accounts", shadow).unwrap_or_default();
    let hashes = column(&shadow, 1);
    let homes = column(&passwd, 5);
    let remote = etc.server_table("remotedomains")?.unwrap_or_default();
    let remote: HashSet<Domain> = remote.lines().filter_map(|name| Domain::parse(name.trim()).ok()).collect();
    for (user, domains) in owners(&etc.place("userdomains"), &owners_text, &mut inventory.remarks) {
        let mut remarks = Remarks::limited();
        let place = users.place(&user);
        let text = users.text(&user).and_then(|text| {
            text.map(Some)
                .ok_or_else(|| Unreadable::new(&place.file, "not found, so the account is left out"))
        });
        if let Some(text) = remarks.read(&user, text) {
            let mut settings = Settings::parse(&place, &text);
            settings.remote.extend(domains.iter().filter_map(|(name, _)| remote.get(name)).cloned());
            let home_path = homes.get(user.as_str()).copied().unwrap_or_default();
            let home = if home_path.trim_matches('/').is_empty() { Ok(None) } else { top.resolve(home_path) };
            let hash = hashes.get(user.as_str()).copied().unwrap_or_default();
            let account = Account { user: &user, settings, domains, hash, home_path, tables: &tables };
            inventory.customers.extend(account.read(home, &mut remarks));
        }
        inventory.remarks.append(remarks);
    }
    Ok(inventory)
}

/// Maps the first field of each line to another one. The first line with a name counts.
fn column(text: &str, index: usize) -> HashMap<&str, &str> {
    text.lines()
        .rev()
        .filter_map(|line| Some((line.split(':').next()?, line.split(':').nth(index)?)))
        .collect()
}

/// Parses `/etc/userdomains`. A domain that two accounts have goes to neither.
fn owners(file: &Place, text: &str, remarks: &mut Remarks) -> Owners {
    let mut claims = Vec::new();
    // Wildcard subdomains serve only the web, and `nobody` stands for the server itself.
    for line in table::lines(text).iter().filter(|line| !line.key.starts_with('*')) {
        let place = file.at(line.number);
        match (table::domain(&line.key), line.only_name().filter(|user| is_user(user))) {
            (_, Some("nobody")) => {}
            (Ok(domain), Some(user)) => claims.push((user.to_owned(), domain, place)),
            (Err(problem), _) => remarks.problem(&place, &line.key, problem),
            (_, None) => remarks.problem(&place, &line.key, "the line names no account"),
        }
    }
    let disputed = disputed(claims.iter().map(|(user, domain, _)| (user.as_str(), domain)));
    let mut owners = Owners::new();
    for (user, domain, place) in claims {
        if disputed.contains(&domain) {
            remarks.problem(&place, domain.as_str(), DISPUTED);
        } else {
            owners.entry(user).or_default().push((domain, place));
        }
    }
    owners
}

const DISPUTED: &str = "more than one account has this domain, so it is left out";

/// The domains that more than one account claims.
fn disputed<'a>(claims: impl Iterator<Item = (&'a str, &'a Domain)>) -> HashSet<Domain> {
    let mut first = HashMap::new();
    let others = claims.filter(|(user, domain)| *first.entry(*domain).or_insert(*user) != *user);
    others.map(|(_, domain)| domain.clone()).collect()
}

fn is_user(name: &str) -> bool {
    name.len() <= USER_MAX_BYTES && is_plain_name(name) && !name.contains('.')
}

/// Whether a name has only the characters that cPanel permits. The old server takes others, such as `+`,
/// `%`, `/` and `*`, for the separator before a domain or a master user.
fn is_plain_name(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    name.split('.').all(|part| !part.is_empty() && part.chars().all(is_plain))
}

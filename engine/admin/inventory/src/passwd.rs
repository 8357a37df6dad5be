//! The inventory of a server with Dovecot's passwd-files and Postfix's alias tables.
//!
//! The operator vouches for these files, but not for the homes. Each domain is its own customer.
//!
//! A master user copies the mailbox that has an account's login name. A name without a domain may be a
//! stranger's on the old server, so it becomes a login name only on request.

use crate::folder::Folder;
use crate::table::{self, Rule, folded};
use crate::{Customer, Inventory, MailDomain, Mailbox, Place, Quota, Remarks, domain_forwarders, sieve};
use estafette_mailfile::dovecot::PasswdEntry;
use estafette_types::{Address, Domain};
use std::collections::{BTreeMap, HashSet};
use std::path::Path;

const AMBIGUOUS: &str = "another line has the address that this user would get; write another address here";
const ONLY_ALIASES: &str = "only an alias table names this domain; delete it if it is another site's";
const NO_HOME: &str = "the home was not found, so no Sieve script is read; see --homes";

/// How the lines of a passwd-file are read.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The domain of the names that have none.
    pub domain: Option<&'a Domain>,
    /// The scheme of the hashes that name none.
    pub scheme: &'a str,
    /// Whether a name without a domain stays a login name.
    pub bare_logins: bool,
}

/// A line of a passwd-file.
pub struct User<'a> {
    /// The line.
    pub place: Place,
    /// The name as it is written.
    pub name: &'a str,
    /// The home directory; empty if the line has none.
    pub home: &'a str,
    /// The mailbox, or why there is none. `None` if an earlier line has the same name.
    pub mailbox: Option<Result<Mailbox, String>>,
}

/// Interprets the lines of passwd-files, each of which is given with its text.
pub fn users<'a>(files: &'a [(Place, String)], options: Options<'_>) -> Vec<User<'a>> {
    let mut entries = Vec::new();
    for (file, text) in files {
        let lines = (1..).zip(text.lines());
        entries.extend(lines.filter_map(|(line, text)| Some((file.at(line), PasswdEntry::parse(text)?))));
    }
    let addresses = entries.iter().filter_map(|(_, entry)| Address::parse(entry.user).ok());
    let written: HashSet<String> = addresses.map(|address| folded(&address)).collect();
    let mut seen = HashSet::new();
    let mut users = Vec::new();
    for (place, entry) in entries {
        let mailbox = seen.insert(entry.user.to_lowercase()).then(|| {
            let address = table::address(entry.user, options.domain)?;
            // Two users of the old server must not share an account: one would get the other's mail.
            if !entry.user.contains('@') && written.contains(&folded(&address)) {
                return Err(AMBIGUOUS.to_owned());
            }
            Ok(mailbox(address, place.clone(), &entry, options))
        });
        users.push(User { place, name: entry.user, home: entry.home, mailbox });
    }
    users
}

/// No line opens an account further than Dovecot did.
fn mailbox(address: Address, place: Place, entry: &PasswdEntry<'_>, options: Options<'_>) -> Mailbox {
    let mut mailbox = Mailbox::new(address, place);
    mailbox.real_name = entry.real_name.to_owned();
    mailbox.is_disabled = entry.is_disabled;
    mailbox.quota = entry.quota_bytes.map_or(Quota::Unknown, Quota::from_bytes);
    if options.bare_logins && !entry.user.contains('@') {
        mailbox.login_name = Some(entry.user.to_owned());
    }
    match entry.login_condition {
        Some(field) => {
            let problem = format!("the restriction {field} cannot be kept; remove it to import the hash");
            mailbox.problems.push(problem);
        }
        None => mailbox.hash = labelled(entry.password, options.scheme),
    }
    if entry.limits_messages {
        mailbox.problems.push("the limit on the number of messages is not kept".to_owned());
    }
    mailbox
}

/// Returns a hash as `{SCHEME}hash`; `None` if it is empty.
pub(crate) fn labelled(hash: &str, scheme: &str) -> Option<String> {
    match hash {
        "" => None,
        _ if hash.starts_with('{') => Some(hash.to_owned()),
        _ => Some(format!("{{{scheme}}}{hash}")),
    }
}

/// Builds the inventory from passwd-files and alias tables, each of which is given with its text.
///
/// `homes` replaces the homes of the passwd-files. In it, `%u` is the user, `%n` the local part and `%d`
/// the domain.
pub fn read(
    passwd: &[(Place, String)],
    tables: &[(Place, String)],
    options: Options<'_>,
    homes: Option<&str>,
) -> Inventory {
    let mut remarks = Remarks::default();
    let mut domains = BTreeMap::new();
    for user in users(passwd, options) {
        match user.mailbox {
            None => remarks.note(&user.place, user.name, "an earlier line has this user"),
            Some(Err(problem)) => remarks.problem(&user.place, user.name, problem),
            Some(Ok(mut mailbox)) => {
                let home = homes.map(|pattern| expand(pattern, user.name, &mailbox.address));
                read_scripts(&mut mailbox, home.as_deref().unwrap_or(user.home), &mut remarks);
                entry(&mut domains, &mailbox.address.domain, &user.place).mailboxes.push(mailbox);
            }
        }
    }
    read_tables(tables, options.domain, &mut domains, &mut remarks);
    for domain in domains.values().filter(|domain| domain.mailboxes.is_empty()) {
        remarks.note(&domain.place, domain.name.as_str(), ONLY_ALIASES);
    }
    Inventory { customers: domains.into_values().filter_map(customer).collect(), remarks }
}

fn entry<'a>(
    domains: &'a mut BTreeMap<Domain, MailDomain>,
    name: &Domain,
    place: &Place,
) -> &'a mut MailDomain {
    domains.entry(name.clone()).or_insert_with(|| MailDomain::new(name.clone(), place.clone()))
}

fn expand(pattern: &str, user: &str, address: &Address) -> String {
    let mut parts = pattern.split('%');
    let mut path = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let value = match part.chars().next() {
            Some('u') => user.to_owned(),
            Some('n') => address.local.as_str().to_owned(),
            Some('d') => address.domain.to_ascii(),
            _ => {
                path.push('%');
                path.push_str(part);
                continue;
            }
        };
        // A customer may have chosen the name, which must not select another user's home.
        path.push_str(&value.replace('/', "%2F"));
        path.push_str(part.get(1..).unwrap_or_default());
    }
    path
}

fn read_scripts(mailbox: &mut Mailbox, home: &str, remarks: &mut Remarks) {
    let user = mailbox.address.to_string();
    let opened = Folder::open(Path::new(home)).and_then(|found| found.map(Folder::into_home).transpose());
    if matches!(opened, Ok(None)) {
        remarks.note(&mailbox.place, &user, NO_HOME);
    }
    if let Some(home) = remarks.read(&user, opened) {
        mailbox.scripts = sieve::scripts(&home, &user, remarks);
    }
}

fn read_tables(
    tables: &[(Place, String)],
    default: Option<&Domain>,
    domains: &mut BTreeMap<Domain, MailDomain>,
    remarks: &mut Remarks,
) {
    let tables: Vec<_> = tables.iter().map(|(file, text)| (file, table::lines(text))).collect();
    let keys = tables.iter().flat_map(|(_, lines)| lines).filter_map(|line| line.key.rsplit_once('@'));
    let mut known: HashSet<Domain> = keys.filter_map(|(_, name)| Domain::parse(name).ok()).collect();
    known.extend(domains.keys().cloned());
    let mut is_domain = |name: &str| Domain::parse(name).is_ok_and(|name| known.contains(&name));
    let mut seen = HashSet::new();
    let mut forwarded = Vec::new();
    for (file, lines) in &tables {
        let own = table::own_domain(file, lines);
        for line in lines {
            let place = file.at(line.number);
            let rule = line.rule(file, default, own.as_ref(), &mut is_domain);
            let key = match &rule {
                Ok(Rule::DomainForwarder(forwarder)) => Some(forwarder.name.to_string()),
                Ok(Rule::Forwarder(one)) => {
                    Some(one.address().map_or_else(|| one.source.domain().to_string(), folded))
                }
                _ => None,
            };
            if key.is_some_and(|key| !seen.insert(key)) {
                remarks.note(&place, &line.key, "an earlier line has this key");
                continue;
            }
            match rule {
                Err(problem) => remarks.problem(&place, &line.key, problem),
                Ok(Rule::NoCatchAll) => {}
                Ok(Rule::Domain(name)) => {
                    entry(domains, &name, &place);
                }
                Ok(Rule::DomainForwarder(forwarder)) => forwarded.push(forwarder),
                Ok(Rule::Forwarder(one)) => entry(domains, one.source.domain(), &place).forwarders.push(one),
            }
        }
    }
    domain_forwarders::apply(domains, forwarded, remarks);
}

/// The administrator gets an address that the old server does not use, so that no user gains its rights.
fn customer(domain: MailDomain) -> Option<Customer> {
    let taken: HashSet<String> = domain.addresses().map(folded).collect();
    let numbered = (1..=taken.len()).map(|number| format!("admin{number}"));
    let names = std::iter::once("admin".to_owned()).chain(numbered);
    let mut addresses = names.filter_map(|name| table::address(&name, Some(&domain.name)).ok());
    Some(Customer {
        name: None,
        place: domain.place.clone(),
        administrator: addresses.find(|address| !taken.contains(&folded(address)))?,
        is_suspended: false,
        is_sending_held: false,
        domains: vec![domain],
    })
}

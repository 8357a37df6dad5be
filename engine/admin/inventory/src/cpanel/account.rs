//! Makes a customer of one cPanel account.

use super::forwarders::{self, Reader};
use super::mailboxes::{self, Home};
use crate::folder::Folder;
use crate::table::{self, folded};
use crate::{Customer, MailDomain, Mailbox, Place, Remarks, Unreadable, domain_forwarders};
use estafette_types::{Address, Domain};
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// The most domains of one account.
const DOMAINS_MAX: usize = 10_000;
/// The local part under which cPanel itself offers the default mailbox.
pub(super) const MAIN_ACCOUNT: &str = "_mainaccount";

/// The directories that have a table for each domain.
pub(super) struct Tables {
    pub(super) forwarders: Option<Folder>,
    pub(super) domain_forwarders: Option<Folder>,
    pub(super) filters: Option<Folder>,
}

/// The file of an account in `/var/cpanel/users`, which only root writes.
pub(super) struct Settings {
    pub(super) place: Place,
    main: Option<Domain>,
    /// The domains of the lines `DNS=` and `DNS1=`, and so on.
    pub(super) domains: Vec<(Domain, Place)>,
    /// The domains whose mail is on another server.
    pub(super) remote: HashSet<Domain>,
    is_suspended: bool,
    is_sending_held: bool,
}

impl Settings {
    pub(super) fn parse(place: &Place, text: &str) -> Settings {
        let mut settings = Settings {
            place: place.clone(),
            main: None,
            domains: Vec::new(),
            remote: HashSet::new(),
            is_suspended: false,
            is_sending_held: false,
        };
        for (number, line) in (1..).zip(text.lines()) {
            let Some((key, value)) = line.trim().split_once('=') else { continue };
            let is_set = !matches!(value, "" | "0");
            let is_domain =
                key.strip_prefix("DNS").is_some_and(|rest| rest.bytes().all(|b| b.is_ascii_digit()));
            if is_domain && let Ok(domain) = Domain::parse(value) {
                if key == "DNS" {
                    settings.main = Some(domain.clone());
                }
                settings.domains.push((domain, place.at(number)));
            }
            if let Some(name) = key.strip_prefix("MXCHECK-").filter(|_| value == "remote") {
                settings.remote.extend(Domain::parse(name).ok());
            }
            settings.is_suspended |= key == "SUSPENDED" && is_set;
            settings.is_sending_held |=
                matches!(key, "OUTGOING_MAIL_SUSPENDED" | "OUTGOING_MAIL_HOLD") && is_set;
        }
        settings
    }
}

/// What root's files say about an account.
pub(super) struct Account<'a> {
    pub(super) user: &'a str,
    pub(super) settings: Settings,
    /// The domains that it owns.
    pub(super) domains: Vec<(Domain, Place)>,
    /// The hash of the system user; empty if it is unknown.
    pub(super) hash: &'a str,
    /// The path of the home on the old server; empty if it is unknown.
    pub(super) home_path: &'a str,
    pub(super) tables: &'a Tables,
}

impl Account<'_> {
    /// Returns `None` if the account has no domain whose mail is on this server.
    pub(super) fn read(
        &self,
        home: Result<Option<Folder>, Unreadable>,
        remarks: &mut Remarks,
    ) -> Option<Customer> {
        if self.domains.len() > DOMAINS_MAX {
            let text = format!("the account has over {DOMAINS_MAX} domains, and is left out");
            remarks.problem(&self.settings.place, self.user, text);
            return None;
        }
        if matches!(home, Ok(None)) {
            let text = "the home was not found, so the account is left out";
            remarks.problem(&self.settings.place, self.user, text);
        }
        let home = remarks.read(self.user, home.and_then(|home| home.map(Folder::into_home).transpose()))?;
        let mut home = Home::open(home, self.user, self.home_path, self.settings.is_suspended, remarks);
        let mut domains = self.local_domains(&mut home, remarks);
        let main = self.settings.main.clone().filter(|main| domains.contains_key(main));
        let main = main.or_else(|| domains.keys().min_by_key(|name| name.as_str().len()).cloned())?;
        let administrator = self.add_system_user(domains.get_mut(&main)?, &home, remarks)?;
        let mut reader = Reader::new(self.user, &administrator, self.tables, &home);
        let mut forwarded = Vec::new();
        for domain in domains.values_mut() {
            reader.read_forwarders(domain, remarks);
            forwarded.extend(reader.domain_forwarder(&domain.name, remarks));
            if let Some(filters) = &self.tables.filters {
                forwarders::report_filter(filters, &domain.name.to_ascii(), domain.name.as_str(), remarks);
            }
        }
        // The administrator needs its domain, even if the default mailbox was left out.
        if let Some(own) = domains.get(&main).filter(|own| own.addresses().next().is_none()) {
            for forwarder in forwarded.extract_if(.., |forwarder| forwarder.name == own.name) {
                remarks.problem(&forwarder.place, main.as_str(), "the forwarding of the domain is not kept");
            }
        }
        domain_forwarders::apply(&mut domains, forwarded, remarks);
        let domains = in_order(domains, &administrator, remarks);
        Some(Customer {
            name: Some(self.user.to_owned()),
            place: self.settings.place.clone(),
            administrator,
            is_suspended: self.settings.is_suspended,
            is_sending_held: self.settings.is_sending_held,
            domains,
        })
    }

    /// The domains whose mail is on this server, with their mailboxes.
    fn local_domains(&self, home: &mut Home<'_>, remarks: &mut Remarks) -> BTreeMap<Domain, MailDomain> {
        let mut domains = BTreeMap::new();
        let mut seen = HashSet::new();
        for (name, place) in self.domains.iter().filter(|(name, _)| seen.insert(name)) {
            let mut domain = MailDomain::new(name.clone(), place.clone());
            domain.mailboxes = home.mailboxes(name, remarks);
            let text = "the mail of the domain is on another server, so it is left out";
            if !self.settings.remote.contains(name) {
                domains.insert(name.clone(), domain);
            } else if domain.mailboxes.is_empty() {
                remarks.note(place, name.as_str(), text);
            } else {
                remarks.problem(place, name.as_str(), format!("{text} with its mailboxes"));
            }
        }
        home.report_foreign_domains(&seen, remarks);
        domains
    }

    /// Adds the default mailbox to the main domain, and returns its address.
    fn add_system_user(
        &self,
        main: &mut MailDomain,
        home: &Home<'_>,
        remarks: &mut Remarks,
    ) -> Option<Address> {
        let mut address = table::address(self.user, Some(&main.name)).ok()?;
        // Whoever reads that other mailbox must not become the administrator.
        if main.mailboxes.iter().any(|mailbox| folded(&mailbox.address) == folded(&address)) {
            address = table::address(MAIN_ACCOUNT, Some(&main.name)).ok()?;
        }
        if home.check_default_mailbox(remarks) {
            let mut mailbox = Mailbox::new(address.clone(), self.settings.place.clone());
            mailbox.login_name = Some(self.user.to_owned());
            // The suspension of the account locks this hash, and is kept for the whole customer.
            let hash = if self.settings.is_suspended { self.hash.trim_start_matches('!') } else { self.hash };
            mailboxes::set_password(&mut mailbox, hash, self.settings.is_suspended);
            main.mailboxes.insert(0, mailbox);
        }
        Some(address)
    }
}

/// Puts the main domain first and parents before their subdomains. A subdomain without any address serves
/// only the web: cPanel makes one for each addon domain, and may give it the system user as default address.
fn in_order(
    domains: BTreeMap<Domain, MailDomain>,
    system_user: &Address,
    remarks: &mut Remarks,
) -> Vec<MailDomain> {
    let main = &system_user.domain;
    let mut domains: Vec<MailDomain> = domains.into_values().collect();
    domains.sort_by_key(|domain| (domain.name != *main, domain.name.as_str().matches('.').count()));
    let aliases = domains.iter().flat_map(|domain| &domain.aliases);
    let aliases: BTreeSet<String> = aliases.map(|alias| alias.name.to_string()).collect();
    let mut parents: BTreeMap<String, Domain> = BTreeMap::new();
    let mut kept = Vec::new();
    for mut domain in domains {
        let name = domain.name.to_string();
        let suffixes = || name.match_indices('.').filter_map(|(dot, _)| name.get(dot + 1..));
        domain.parent = suffixes().find_map(|suffix| parents.get(suffix)).cloned();
        let is_subdomain = domain.parent.is_some() || suffixes().any(|suffix| aliases.contains(suffix));
        let has_own_default =
            domain.forwarders.iter().flat_map(|one| &one.destinations).any(|to| to != system_user);
        let is_unused = domain.addresses().next().is_none() && domain.aliases.is_empty() && !has_own_default;
        if is_subdomain && is_unused && domain.name != *main {
            for catch_all in domain.forwarders.iter().filter(|catch_all| !catch_all.rejects) {
                let text = "the subdomain has only a default address, and is left out";
                remarks.note(&catch_all.place, &name, text);
                for problem in &catch_all.problems {
                    remarks.problem(&catch_all.place, &name, problem);
                }
            }
            continue;
        }
        if domain.parent.is_none() {
            parents.insert(name, domain.name.clone());
        }
        kept.push(domain);
    }
    kept
}

//! The forwarders, default addresses and filters of an account's domains.
//!
//! The account writes these tables. Exim reads the table of a domain only for that domain, and so does this
//! module.

use super::account::Tables;
use super::autoresponder;
use super::mailboxes::Home;
use crate::folder::Folder;
use crate::remarks::quoted;
use crate::table::{self, Line, folded};
use crate::{DomainForwarder, LocalCopy, MailDomain, Place, Remarks, Source};
use estafette_types::{Address, Domain};
use std::collections::{HashMap, HashSet};

/// The most bytes of forwarders that are read for one account.
const TABLES_MAX_BYTES: usize = 4 << 20;
/// The beginnings of the lines that cPanel writes into a filter without any rule.
const FILTER_PREAMBLE: [&str; 4] = [
    "#",
    "headers charset",
    "if error_message then finish",
    "if not first_delivery and error_message then finish",
];

const FOREIGN_KEY: &str = "the line is not about the domain of this file, and is ignored";

/// Reads the tables of one account.
pub(super) struct Reader<'a> {
    user: &'a str,
    /// The address that stands for the default mailbox.
    system_user: &'a Address,
    tables: &'a Tables,
    home: &'a Home<'a>,
    bytes_left: usize,
}

impl<'a> Reader<'a> {
    pub(super) fn new(
        user: &'a str,
        system_user: &'a Address,
        tables: &'a Tables,
        home: &'a Home<'a>,
    ) -> Self {
        Reader { user, system_user, tables, home, bytes_left: TABLES_MAX_BYTES }
    }

    /// Adds the forwarders to a domain, and the autoresponders to its mailboxes.
    pub(super) fn read_forwarders(&mut self, domain: &mut MailDomain, remarks: &mut Remarks) {
        let tables = self.tables;
        let Some((file, lines)) = self.lines(tables.forwarders.as_ref(), &domain.name, remarks) else {
            return;
        };
        let mailboxes = domain.mailboxes.iter().enumerate();
        let positions: HashMap<String, usize> =
            mailboxes.map(|(at, one)| (folded(&one.address), at)).collect();
        let complete = |name: &str| match name == self.user {
            true => Ok(self.system_user.clone()),
            false => Err(format!("the destination '{}' is not the account's own user", quoted(name))),
        };
        let mut seen = HashSet::new();
        for line in lines {
            let place = file.at(line.number);
            let source = match Address::parse(&line.key) {
                _ if line.key == "*" => Source::CatchAll(domain.name.clone()),
                Ok(address) if address.domain == domain.name => Source::Address(address),
                _ => {
                    remarks.problem(&place, &line.key, FOREIGN_KEY);
                    continue;
                }
            };
            let mut forwarder = line.forwarder(place, source, &complete);
            let key = forwarder.address().map(folded);
            if !seen.insert(key.clone()) {
                remarks.problem(
                    &forwarder.place,
                    &line.key,
                    "an earlier line has this key, so this one is ignored",
                );
                continue;
            }
            let position = key.and_then(|key| positions.get(&key));
            // If the account is not created, an alias in its place would take the mail from the mailbox.
            forwarder.local_copy =
                if position.is_some() { LocalCopy::Required } else { LocalCopy::IfMailbox };
            if line.has_autoresponder() {
                let result = match position.and_then(|position| domain.mailboxes.get_mut(*position)) {
                    Some(mailbox) => autoresponder::read(&self.home.folder, &line.key, remarks)
                        .map(|reply| mailbox.auto_reply = Some(reply)),
                    None => Err("the address has no mailbox".to_owned()),
                };
                forwarder
                    .problems
                    .extend(result.err().map(|why| format!("the autoresponder is not kept: {why}")));
            }
            domain.forwarders.push(forwarder);
        }
    }

    /// Reads the line that forwards a whole domain.
    pub(super) fn domain_forwarder(
        &mut self,
        name: &Domain,
        remarks: &mut Remarks,
    ) -> Option<DomainForwarder> {
        let tables = self.tables;
        let (file, lines) = self.lines(tables.domain_forwarders.as_ref(), name, remarks)?;
        let mut found = None;
        for line in lines {
            let place = file.at(line.number);
            let target = line.only_name().and_then(|target| Domain::parse(target).ok());
            if !Domain::parse(&line.key).is_ok_and(|key| key == *name) {
                remarks.problem(&place, &line.key, FOREIGN_KEY);
            } else if let Some(target) = target.filter(|_| found.is_none()) {
                found = Some(DomainForwarder { place, name: name.clone(), target });
            } else {
                remarks.problem(
                    &place,
                    &line.key,
                    "a domain is forwarded to one domain; the line is ignored",
                );
            }
        }
        found
    }

    fn lines(
        &mut self,
        folder: Option<&Folder>,
        domain: &Domain,
        remarks: &mut Remarks,
    ) -> Option<(Place, Vec<Line>)> {
        let folder = folder?;
        let name = domain.to_ascii();
        let text = remarks.read(domain.as_str(), folder.text(&name))?;
        let Some(bytes_left) = self.bytes_left.checked_sub(text.len()) else {
            let text = "the tables of the account are too large in all, and this one is not read";
            remarks.problem(&folder.place(&name), domain.as_str(), text);
            return None;
        };
        self.bytes_left = bytes_left;
        Some((folder.place(&name), table::lines(&text)))
    }
}

/// Reports a filter of Exim at its first rule, if it has one.
pub(super) fn report_filter(folder: &Folder, file: &str, entry: &str, remarks: &mut Remarks) {
    let text = remarks.read(entry, folder.text(file)).unwrap_or_default();
    let is_rule =
        |line: &str| !line.is_empty() && !FILTER_PREAMBLE.iter().any(|start| line.starts_with(start));
    if let Some(index) = text.lines().map(str::trim).position(is_rule) {
        let text = "the Exim filter is not kept; write its rules again, in the webmail or in Sieve";
        remarks.problem(&folder.place(file).at(index + 1), entry, text);
    }
}

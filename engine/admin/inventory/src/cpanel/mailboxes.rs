//! The mailboxes that the files in the home of an account describe.
//!
//! A master user later opens each mailbox by its address. A line is therefore taken only if that address
//! can mean nothing but a Maildir in this home.

use super::account::MAIN_ACCOUNT;
use super::forwarders::report_filter;
use super::{column, is_plain_name};
use crate::folder::{Folder, below};
use crate::passwd::labelled;
use crate::{Mailbox, Quota, Remarks, sieve, table};
use estafette_mailfile::dovecot::PasswdEntry;
use estafette_types::Domain;
use std::collections::HashSet;

/// The most mailboxes of one account.
const MAILBOXES_MAX: usize = 50_000;
/// The highest costs of SHA-crypt and bcrypt. The customer writes its hashes, and every login pays for them.
const ROUNDS_MAX: u32 = 100_000;
const BCRYPT_COST_MAX: u32 = 12;
/// What the suspension of an account adds to the hashes of its mailboxes.
const LOCKED: &str = "*LOCKED*";

const BAD_NAME: &str = "cPanel permits no such name, and it may mean another mailbox; the line is left out";
const OTHER_MAILDIR: &str = "the line names a directory other than the mailbox's own, and is left out";
const UNUSUAL_HASH: &str = "the hash has a scheme or a cost that cPanel does not use, and is left out; the \
                            password is learned at a proxied login";
const LINKED_FOLDERS: &str = "the default mailbox shows the other mailboxes as folders; to copy their mail \
                              only once, give the old server --exclude '*@*'";

/// The home of an account.
pub(super) struct Home<'a> {
    pub(super) folder: Folder,
    user: &'a str,
    /// Its path on the old server.
    path: &'a str,
    is_suspended: bool,
    etc: Option<Folder>,
    /// `Err` if `mail` exists and cannot be trusted.
    mail: Result<Option<Folder>, ()>,
    count: usize,
}

impl<'a> Home<'a> {
    pub(super) fn open(
        folder: Folder,
        user: &'a str,
        path: &'a str,
        is_suspended: bool,
        remarks: &mut Remarks,
    ) -> Home<'a> {
        let etc = remarks.read(user, folder.folder("etc"));
        let mail = remarks.read(user, folder.folder("mail").map(Some)).ok_or(());
        Home { folder, user, path, is_suspended, etc, mail, count: 0 }
    }

    /// Reports what cannot be kept of the default mailbox, and returns whether it can be moved.
    pub(super) fn check_default_mailbox(&self, remarks: &mut Remarks) -> bool {
        if remarks.read(self.user, self.folder.text(".forward")).is_some_and(|text| !text.trim().is_empty()) {
            let text = "the forwarding of the default mailbox is not kept";
            remarks.problem(&self.folder.place(".forward").at(1), self.user, text);
        }
        if let Some(etc) = &self.etc {
            report_filter(etc, "filter", self.user, remarks);
        }
        if let Ok(Some(mail)) = &self.mail {
            let names = mail.names().unwrap_or_default();
            if let Some(name) = names.iter().find(|name| name.contains('@') && mail.link(name).is_some()) {
                remarks.note(&mail.place(name), self.user, LINKED_FOLDERS);
            }
        }
        self.mail.is_ok()
    }

    /// Notes the lists of mailboxes for domains that the account does not have, which are never read.
    pub(super) fn report_foreign_domains(&self, own: &HashSet<&Domain>, remarks: &mut Remarks) {
        let Some(etc) = &self.etc else { return };
        for name in remarks.read(self.user, etc.names().map(Some)).unwrap_or_default() {
            if name.contains('.')
                && Domain::parse(&name).is_ok_and(|domain| !own.contains(&domain))
                && let Ok(Some(folder)) = etc.folder(&name)
                && folder.text("passwd").is_ok_and(|text| text.is_some_and(|text| !text.trim().is_empty()))
            {
                let text = format!("the account {} does not own the domain, so this is ignored", self.user);
                remarks.problem(&folder.place("passwd").at(1), &name, text);
            }
        }
    }

    /// Reads `passwd`, `shadow` and `quota` in `etc/DOMAIN`.
    pub(super) fn mailboxes(&mut self, domain: &Domain, remarks: &mut Remarks) -> Vec<Mailbox> {
        let name = domain.to_ascii();
        let Some(etc) = remarks.read(&name, below(self.etc.as_ref(), &name)) else { return Vec::new() };
        let passwd = remarks.read(&name, etc.text("passwd")).unwrap_or_default();
        let shadow = remarks.read(&name, etc.text("shadow")).unwrap_or_default();
        let quotas = remarks.read(&name, etc.text("quota")).unwrap_or_default();
        let hashes = column(&shadow, 1);
        let quotas = column(&quotas, 1);
        let file = etc.place("passwd");
        let mut mailboxes = Vec::new();
        let mut seen = HashSet::new();
        for (number, line) in (1..).zip(passwd.lines()) {
            let Some(entry) = PasswdEntry::parse(line) else { continue };
            let place = file.at(number);
            let label = format!("{}@{domain}", entry.user);
            if self.count >= MAILBOXES_MAX {
                remarks.problem(
                    &place,
                    &label,
                    format!("only {MAILBOXES_MAX} mailboxes of an account are read"),
                );
                break;
            }
            let is_reserved =
                entry.user.eq_ignore_ascii_case(MAIN_ACCOUNT) || entry.user.starts_with("__cpanel");
            let address = table::address(entry.user, Some(domain)).ok();
            let Some(address) = address.filter(|_| is_plain_name(entry.user) && !is_reserved) else {
                remarks.problem(&place, &label, BAD_NAME);
                continue;
            };
            if !seen.insert(entry.user.to_lowercase()) {
                remarks.problem(&place, &label, "an earlier line has this name, so this one is left out");
                continue;
            }
            let maildir = match self.maildir(&name, &entry) {
                Ok(maildir) => maildir,
                Err(problem) => {
                    remarks.problem(&place, &label, problem);
                    continue;
                }
            };
            let mut mailbox = Mailbox::new(address, place);
            set_password(
                &mut mailbox,
                hashes.get(entry.user).copied().unwrap_or_default(),
                self.is_suspended,
            );
            set_quota(&mut mailbox, quotas.get(entry.user).copied());
            mailbox.scripts = maildir.map(|home| sieve::scripts(&home, &label, remarks)).unwrap_or_default();
            self.report_settings(&etc, entry.user, &label, remarks);
            mailboxes.push(mailbox);
            self.count += 1;
        }
        mailboxes
    }

    /// Checks that the mail of a line is in this home. A copy of the server may lack the Maildir.
    fn maildir(&self, domain: &str, entry: &PasswdEntry<'_>) -> Result<Option<Folder>, String> {
        let own = format!("/mail/{domain}/{}", entry.user);
        let is_this_home = |home: &str| {
            // An account that was moved to another partition may have the former path in its files.
            let partition = home.strip_prefix("/home").and_then(|rest| rest.strip_suffix(self.user));
            let number = partition.and_then(|partition| partition.strip_suffix('/'));
            home == self.path || number.is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit()))
        };
        if !entry.home.is_empty()
            && !entry.home.trim_end_matches('/').strip_suffix(&own).is_some_and(is_this_home)
        {
            return Err(OTHER_MAILDIR.to_owned());
        }
        let mail =
            self.mail.as_ref().map_err(|()| "the mailbox is left out, as 'mail' is not read".to_owned())?;
        let maildir = below(mail.as_ref(), domain).and_then(|domain| below(domain.as_ref(), entry.user));
        maildir.map_err(|error| format!("the mailbox is left out: {error}"))
    }

    /// Reports the settings of a mailbox that have no counterpart here.
    fn report_settings(&self, etc: &Folder, local: &str, address: &str, remarks: &mut Remarks) {
        let marker = format!(".{address}.suspended_incoming");
        if let Some(top) = self.etc.as_ref().filter(|top| top.has(&marker)) {
            remarks.problem(&top.place(&marker), address, "the suspension of incoming mail is not kept");
        }
        // The tables of the domain are in the same directory, and a mailbox may have the name of one.
        if matches!(local, "passwd" | "shadow" | "quota") {
            return;
        }
        let Some(own) = remarks.read(address, etc.folder(local)) else { return };
        report_filter(&own, "filter", address, remarks);
        if own.has(".boxtrapperenable") {
            remarks.problem(&own.place(".boxtrapperenable"), address, "BoxTrapper is not kept");
        }
    }
}

/// cPanel suspends a login with `!!` before the hash. A lock that the suspension of the whole account does
/// not explain disables the mailbox too.
pub(super) fn set_password(mailbox: &mut Mailbox, field: &str, is_account_suspended: bool) {
    let unlocked = field.trim().replace(LOCKED, "");
    let hash = unlocked.trim_start_matches('!');
    mailbox.is_disabled = unlocked.starts_with('!') || (field.contains(LOCKED) && !is_account_suspended);
    if matches!(hash, "" | "*") {
        mailbox.problems.push("no hash of the password was found".to_owned());
    } else if is_customary(hash) {
        mailbox.hash = labelled(hash, "CRYPT");
    } else {
        mailbox.problems.push(UNUSUAL_HASH.to_owned());
    }
}

/// Whether a hash is one of crypt(3), at a moderate cost. The server checks the rest of its form.
fn is_customary(hash: &str) -> bool {
    let is_within = |number: &str, max: u32| number.parse().is_ok_and(|number: u32| number <= max);
    match *hash.splitn(6, '$').collect::<Vec<_>>() {
        [des] => !des.starts_with('{'),
        // `j9T` is the default cost of yescrypt.
        ["", "1" | "5" | "6", _, _] | ["", "y", "j9T", _, _] => true,
        ["", "5" | "6", rounds, _, _] => {
            rounds.strip_prefix("rounds=").is_some_and(|rounds| is_within(rounds, ROUNDS_MAX))
        }
        ["", "2a" | "2b" | "2y", cost, _] => is_within(cost, BCRYPT_COST_MAX),
        _ => false,
    }
}

/// A mailbox that the file does not list has no limit.
fn set_quota(mailbox: &mut Mailbox, field: Option<&str>) {
    match field.map(str::trim).filter(|field| *field != "unlimited").map_or(Ok(0), str::parse) {
        Ok(bytes) => mailbox.quota = Quota::from_bytes(bytes),
        Err(_) => mailbox.problems.push("its line in the file 'quota' has no number of bytes".to_owned()),
    }
}

//! Opens the old mailbox of each account, to test its login name and to learn its size.
//!
//! Invariants:
//! - A mailbox is opened only with the credentials that its move would use.
//! - No login is repeated, and the logins end once several have failed in a row. Dovecot answers failed
//!   logins from one address with growing delays for all users behind it.

use super::findings::{Kind, subject};
use super::nodes::NodeReport;
use super::probe::Service;
use super::run::{Check, Entry};
use estafette_api_types as wire;
use estafette_dav_server::import::Mode;
use estafette_directory::{ImapSource, MigrationPhase, Sealed};
use estafette_import_export::{Error, MailboxIdentity, OldMailbox};
use estafette_model::{Phrase, phrase};
use estafette_types::AccountId;
use futures_util::StreamExt;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::time::timeout;

/// The most mailboxes that are open at once.
pub(super) const CONCURRENT_MAX: usize = 4;
/// The most logins in a row that may fail. The larger limit applies once the master password has proved
/// right at a server that trusts this node.
const FAILURES_MAX: u32 = 3;
const TRUSTED_FAILURES_MAX: u32 = 20;
/// How long the search for an account's calendars and address books may take.
const DAV_TIMEOUT: Duration = Duration::from_secs(60);
/// The most other accounts that a subject names.
const SHARERS_MAX: usize = 3;

/// The old mailbox of an account, and the password that opens it.
struct Login {
    source: ImapSource,
    password: String,
}

/// The failed logins since the last one that worked.
struct Failures {
    count: AtomicU32,
    limit: u32,
}

impl Check {
    /// Returns the mailboxes that could be opened.
    pub(super) async fn mailboxes(&self, reports: &[NodeReport]) -> Vec<(&Entry, OldMailbox)> {
        self.same_logins();
        let own = reports.iter().find(|report| report.node == self.api.peers.id().0);
        if own.is_some_and(|report| report.observed(Service::Imap).is_none()) {
            // The finding of the service explains it all.
            self.scope.accounts.iter().for_each(|entry| self.note_login(entry, Some("IMAP does not work")));
            return Vec::new();
        }
        let mut failures = Failures { count: AtomicU32::new(0), limit: FAILURES_MAX };
        let mut entries = self.scope.accounts.iter();
        let mut opened = Vec::new();
        // One login at a time, for as long as the master password may be wrong.
        for entry in entries.by_ref() {
            if let Some(found) = Box::pin(self.open(entry, &failures)).await {
                Box::pin(self.other_services(entry, reports)).await;
                opened.push(found);
                break;
            }
        }
        if !opened.is_empty() && own.and_then(NodeReport::has_trusted_logins) == Some(true) {
            failures.limit = TRUSTED_FAILURES_MAX;
        }
        let failures = &failures;
        let mut running = futures_util::stream::FuturesUnordered::new();
        loop {
            while running.len() < self.scope.concurrent_max.max(1)
                && let Some(entry) = entries.next()
            {
                running.push(Box::pin(self.open(entry, failures)));
            }
            let Some(found) = running.next().await else { break };
            opened.extend(found);
        }
        self.same_mailboxes(&opened);
        opened
    }

    /// Records a finding of one account.
    pub(super) fn fault(&self, kind: Kind, entry: &Entry, detail: Option<Phrase>) {
        let found = subject(&entry.address, detail);
        // The directory refuses an unconfirmed login itself, even with `force`.
        if kind.is_error() && kind != Kind::UnconfirmedLogin {
            let finding = wire::MoveFinding { count: 1, subjects: vec![found.clone()], ..kind.finding() };
            self.refused.lock().entry(entry.account).or_insert(finding);
        }
        if !self.scope.is_batch {
            self.findings.add(kind, found);
        }
    }

    /// Keeps the result of a login for the test of a single account.
    fn note_login(&self, entry: &Entry, error: Option<&str>) {
        self.note("login", &entry.login, error);
    }

    fn note(&self, service: &str, target: &str, error: Option<&str>) {
        if self.scope.accounts.len() == 1 {
            let mut results = self.account_results.lock();
            results.retain(|known| known.service != service);
            results.push(wire::OldServerCheck {
                service: service.to_owned(),
                target: target.to_owned(),
                error: error.map(str::to_owned),
                finding: None,
            });
        }
    }

    /// The credentials of the move, or the reason why there are none.
    fn login(&self, entry: &Entry) -> Result<Login, Kind> {
        let directory = self.api.directory();
        let server = &self.scope.server;
        let account = directory.peek_account(entry.account).ok_or(Kind::NoPassword)?;
        // A check can last for hours. A password that was stored meanwhile may be for another host, and a
        // master user may have been removed.
        let current = account.domain.and_then(|domain| directory.old_server(domain));
        if !current.is_some_and(|now| now.master == server.master && server.may_use_passwords_of(now)) {
            return Err(Kind::Unchecked);
        }
        if !entry.is_login_given && directory.old_login_doubt(&account).is_some() {
            return Err(Kind::UnconfirmedLogin);
        }
        let stored = directory.old_password(entry.account).filter(|known| known.login == entry.login);
        let own: Option<&Sealed> = entry.password.as_ref().or(stored.map(|known| &known.password));
        let sealed = server.master.as_ref().map(|master| &master.password).or(own).ok_or(Kind::NoPassword)?;
        let password = self.api.peers.directory().data_key().open(sealed).map_err(|_| Kind::NoPassword)?;
        Ok(Login {
            source: server.source(entry.login.clone()),
            password: String::from_utf8_lossy(&password).into_owned(),
        })
    }

    async fn open<'a>(&self, entry: &'a Entry, failures: &Failures) -> Option<(&'a Entry, OldMailbox)> {
        // An account that needs no login would otherwise never let the executor take a turn.
        estafette_node::admission::yield_turn();
        let login = match self.login(entry) {
            Ok(login) => login,
            Err(kind) => {
                self.checked_accounts.fetch_add(1, Ordering::Relaxed);
                if !entry.has_moved {
                    self.fault(kind, entry, None);
                }
                self.note_login(entry, Some(&kind.finding().message.to_string()));
                return None;
            }
        };
        if self.is_out_of_time() || failures.count.load(Ordering::Relaxed) >= failures.limit {
            if !entry.has_moved {
                self.fault(Kind::Unchecked, entry, None);
            }
            return None;
        }
        let outcome =
            self.api.for_mail.importer.inspect(&login.source, &login.password, !entry.has_moved).await;
        self.checked_accounts.fetch_add(1, Ordering::Relaxed);
        match outcome {
            Ok(mailbox) => {
                failures.count.store(0, Ordering::Relaxed);
                self.note_login(entry, None);
                Some((entry, mailbox))
            }
            Err(error) => {
                failures.count.fetch_add(1, Ordering::Relaxed);
                let kind = if matches!(error, Error::Login(_)) { Kind::Login } else { Kind::Unreadable };
                let text = error.to_string();
                self.note_login(entry, Some(&text));
                if !entry.has_moved {
                    self.fault(
                        kind,
                        entry,
                        Some(phrase!("move-as-login", name = &entry.login, detail = text)),
                    );
                }
                None
            }
        }
    }

    /// Tries POP3 and DAV with one account. Their faults lie in settings that all accounts share, and a POP3
    /// login locks the user's maildrop.
    async fn other_services(&self, entry: &Entry, reports: &[NodeReport]) {
        let importer = &self.api.for_mail.importer;
        if reports.iter().any(|report| report.observed(Service::Pop3).is_some())
            && let Ok(login) = self.login(entry)
            && let Err(error) = importer.test(&login.source, &login.password).await
        {
            self.note_login(entry, Some(&error.to_string()));
            self.fault(Kind::Pop3Login, entry, Some(error.to_string().into()));
        }
        let Ok(Some(copy)) = importer.collection_copy(entry.account, true) else { return };
        let url = copy.url.clone();
        let error =
            match timeout(DAV_TIMEOUT, self.api.dav.import(entry.account, copy.into(), Mode::Test)).await {
                Ok(Ok(done)) => done.problems.first().map(|one| format!("{}: {}", one.what, one.reason)),
                Ok(Err(error)) => Some(error.to_string()),
                Err(_) => Some("timed out".to_owned()),
            };
        self.note("dav", &url, error.as_deref());
        if let Some(error) = error {
            self.fault(Kind::Dav, entry, Some(phrase!("named", part = url, name = error)));
        }
    }

    /// Finds the accounts whose old login name is also that of another account of the server, even of one
    /// that is not being checked. Servers ignore the case of a name.
    fn same_logins(&self) {
        let mut holders = BTreeMap::<String, Vec<(AccountId, String)>>::new();
        let mut checked = BTreeMap::new();
        for entry in &self.scope.accounts {
            holders
                .entry(entry.login.to_lowercase())
                .or_default()
                .push((entry.account, entry.address.clone()));
            checked.insert(entry.account, entry);
        }
        let domains: Vec<_> = self.api.directory().domains_of_old_server(self.scope.id).cloned().collect();
        for domain in domains {
            let others: Vec<AccountId> = self
                .api
                .directory()
                .migration_phases(&domain)
                .filter(|(_, phase, row)| {
                    *phase != MigrationPhase::Moved || row.is_some_and(|row| row.copied)
                })
                .filter_map(|(id, ..)| (!checked.contains_key(&id)).then_some(id))
                .collect();
            for id in others {
                estafette_node::admission::yield_turn();
                if let Some(other) = Entry::of(&self.api.directory(), id)
                    && let Some(group) = holders.get_mut(&other.login.to_lowercase())
                {
                    group.push((id, other.address));
                }
            }
        }
        for group in holders.values().filter(|group| group.len() > 1) {
            for entry in group.iter().filter_map(|(id, _)| checked.get(id)) {
                self.shares(Kind::SameMailbox, entry, group.iter().map(|(_, address)| address));
            }
        }
    }

    /// Finds different names of one mailbox, as on a server that ignores the domain of a login name.
    fn same_mailboxes(&self, opened: &[(&Entry, OldMailbox)]) {
        let mut groups = BTreeMap::<&MailboxIdentity, Vec<&Entry>>::new();
        for (entry, mailbox) in opened {
            if let Some(identity) = &mailbox.identity {
                groups.entry(identity).or_default().push(entry);
            }
        }
        for (identity, group) in groups {
            let kind = match identity {
                MailboxIdentity::Certain(_) => Kind::SameMailbox,
                MailboxIdentity::Likely(_) => Kind::SimilarMailbox,
            };
            let has_other_name =
                |entry: &Entry| group.iter().any(|one| !one.login.eq_ignore_ascii_case(&entry.login));
            for entry in group.iter().filter(|entry| has_other_name(entry)) {
                self.shares(kind, entry, group.iter().map(|one| &one.address));
            }
        }
    }

    fn shares<'a>(&self, kind: Kind, entry: &Entry, group: impl Iterator<Item = &'a String>) {
        if !entry.has_moved {
            let others = group.filter(|address| **address != entry.address).take(SHARERS_MAX);
            let names = others.cloned().collect::<Vec<_>>().join(", ");
            self.fault(kind, entry, Some(phrase!("move-shares", name = names)));
        }
    }
}

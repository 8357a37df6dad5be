//! Decides the state of a domain, and its old server.
//!
//! Invariant: only a proven domain captures mail, and only an operator sends the mail of a live domain away.

use super::{
    AccountMigration, DomainState, MigrationChange, MigrationPhase, MigrationRefusal, OldServer, OldService,
    retired_in,
};
use crate::account::imap_import::ImapSecurity;
use crate::command::Reply;
use crate::decide::{Draft, check_range, check_text};
use crate::model::{Account, HostedDomain};
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Record, RecordName};
use crate::{Ownership, ProofMethod, RoleRefusal};
use estafette_types::{AccountId, DomainId};

/// The ports to which a customer may direct incoming mail (RFC 5321) and submission (RFC 8314 §7.3).
const SMTP_PORT: u16 = 25;
const SUBMISSION_PORTS: [u16; 2] = [465, 587];

/// The hosts and ports, other than the standard ones, to which SMTP is spoken for a server.
fn unusual_ports(server: &OldServer) -> impl Iterator<Item = (&str, u16)> {
    let smtp = (server.smtp_port != SMTP_PORT).then_some((server.smtp_host.as_str(), server.smtp_port));
    let submission = server.submission.filter(|service| !SUBMISSION_PORTS.contains(&service.port));
    smtp.into_iter().chain(submission.map(|service| (server.host.as_str(), service.port)))
}

/// The fields of a server in the audit log.
fn audited(server: Option<&OldServer>) -> [(&'static str, Option<String>); 8] {
    let service = |one: OldService| format!("{} {}", one.port, one.security);
    [
        ("host", server.map(|server| server.host.clone())),
        ("imap", server.map(|server| service(server.imap))),
        ("pop3", server.and_then(|server| server.pop3).map(service)),
        ("submission", server.and_then(|server| server.submission).map(service)),
        ("smtp", server.map(|server| format!("{} {}", server.smtp_host, server.smtp_port))),
        ("dav-url", server.and_then(|server| server.dav_url.clone())),
        ("master", server.and_then(|server| server.master.as_ref()).map(|master| master.name.clone())),
        ("split-delivery", server.map(|server| server.split_delivery.to_string())),
    ]
}

impl Draft<'_> {
    pub(crate) fn change_migration(&mut self, change: &MigrationChange) -> Result<Reply, Refusal> {
        let directory = self.directory;
        match change {
            MigrationChange::SetOldServer { domain, server, keeps_master, forgets_passwords } => {
                let domain = &directory.need_domain(*domain)?.record;
                self.set_old_server(domain, server.clone(), *keeps_master, *forgets_passwords)?;
            }
            MigrationChange::RemoveOldServer(id) => {
                self.need_old_server_right(*id)?;
                if directory.need_domain(*id)?.record.state == DomainState::Migrating {
                    return Err(MigrationRefusal::Migrating.into());
                }
                self.remove_for_accounts(*id, RecordName::OldPassword);
                self.put_old_server(*id, None);
            }
            MigrationChange::Finish(id) => self.finish_migration(&directory.need_domain(*id)?.record)?,
            MigrationChange::Account(id, change) => self.change_move(*id, change)?,
        }
        Ok(Reply::Done)
    }

    /// Refuses everybody but operators if an operator has named the old server.
    pub(super) fn need_old_server_right(&self, domain: DomainId) -> Result<(), Refusal> {
        let is_reserved = self.directory.old_server(domain).is_some_and(|server| server.by_operator);
        if is_reserved && !self.by_operator { Err(Refusal::NotAllowed) } else { Ok(()) }
    }

    /// The state of a new domain. A customer's subdomain of a preparing domain captures no mail either.
    pub(crate) fn first_state(
        &self,
        asked: DomainState,
        parent: Option<DomainId>,
    ) -> Result<DomainState, Refusal> {
        let is_preparing = parent.is_some_and(|id| self.directory.domain_state(id) == DomainState::Preparing);
        let is_resold = self.reseller.or_else(|| self.directory.reseller_of_domain(parent?)).is_some();
        match asked {
            _ if self.by_operator => Ok(asked),
            DomainState::Live | DomainState::Preparing if is_preparing => Ok(DomainState::Preparing),
            DomainState::Live => Ok(asked),
            DomainState::Preparing if is_resold => Ok(asked),
            _ => Err(Refusal::NotAllowed),
        }
    }

    /// Keeps an account here that joins `domain` and was never on its old server.
    pub(crate) fn keep_here(&mut self, id: AccountId, domain: &HostedDomain) {
        if domain.state != DomainState::Live {
            let row = AccountMigration::marked(self.time_ms);
            self.put(Record::Migration(id, AccountMigration { named_by_customer: !self.by_operator, ..row }));
        }
    }

    /// Refuses to take an account out of a domain whose old server has, or may get, its mail.
    pub(crate) fn check_may_leave(&self, account: &Account, domain: &HostedDomain) -> Result<(), Refusal> {
        let is_bound = self.directory.migration_phase(account) != MigrationPhase::Moved
            || self.directory.account_migration(account.id).is_some_and(|row| row.copied);
        match domain.state == DomainState::Migrating && is_bound {
            true => Err(MigrationRefusal::Migrating.into()),
            false => Ok(()),
        }
    }

    /// Writes `domain` with a state that differs from its present one.
    pub(crate) fn change_state(
        &mut self,
        mut domain: HostedDomain,
        state: DomainState,
        force: bool,
    ) -> Result<(), Refusal> {
        let is_open = match (domain.state, state) {
            (DomainState::Migrating, DomainState::Live) => true,
            // A customer does not end a preparation that an operator has chosen.
            (DomainState::Preparing, DomainState::Live) => {
                self.reseller.is_some() || (domain.is_proven_by_dns() && domain.live_until_ms.is_none())
            }
            _ => false,
        };
        if !self.by_operator && !is_open {
            return Err(Refusal::NotAllowed);
        }
        self.need_old_server_right(domain.id)?;
        self.carry_proof(&mut domain)?;
        if force {
            self.audit.set("forced", true);
        } else {
            self.check_state(&domain, state)?;
        }
        if state == DomainState::Live {
            self.go_live(domain);
            return Ok(());
        }
        self.need_no_move(&domain)?;
        self.set_finishing(domain.id, None);
        self.audit.changed("state", Some(domain.state), Some(state));
        if domain.state == DomainState::Live {
            domain.live_until_ms = Some(self.time_ms);
        }
        self.put(HostedDomain { state, ..domain });
        Ok(())
    }

    /// Keeps a claim in preparation, and a proven domain proven in whichever state it gets. Until the
    /// cluster format records proofs, only the proposer checks the former.
    fn carry_proof(&self, domain: &mut HostedDomain) -> Result<(), Refusal> {
        if self.directory.is_claim(domain) {
            return Err(RoleRefusal::Unproven { name: domain.name.to_string() }.into());
        }
        if self.directory.records_proofs() && !matches!(domain.ownership, Some(Ownership::Proven { .. })) {
            let is_waived = domain.state == DomainState::Preparing;
            let method = if is_waived { ProofMethod::Reseller } else { ProofMethod::Earlier };
            domain.ownership = Some(Ownership::Proven { method, time_ms: self.time_ms, waived_by: None });
        }
        domain.mx_elsewhere_ms = None;
        Ok(())
    }

    /// Refuses a state in which an account would miss mail.
    fn check_state(&self, domain: &HostedDomain, state: DomainState) -> Result<(), MigrationRefusal> {
        let mut all = self.directory.migration_phases(domain);
        // Without an old server, a preparing domain is filled by imports and switched at once.
        let moves_accounts = domain.state == DomainState::Migrating
            || self.directory.old_server(domain.id).is_some_and(|server| !server.split_delivery);
        match state {
            DomainState::Live if moves_accounts => {
                self.need_all_moved(domain)?;
                if self.has_copies(domain) { Err(MigrationRefusal::NotCollected) } else { Ok(()) }
            }
            DomainState::Preparing => {
                let is_used =
                    all.any(|(id, phase, _)| phase == MigrationPhase::Moved && id != domain.administrator);
                if is_used || self.has_copies(domain) { Err(MigrationRefusal::InService) } else { Ok(()) }
            }
            _ => Ok(()),
        }
    }

    fn has_copies(&self, domain: &HostedDomain) -> bool {
        self.directory.migration_phases(domain).any(|(_, _, row)| row.is_some_and(|row| row.copied))
    }

    pub(super) fn need_all_moved(&self, domain: &HostedDomain) -> Result<(), MigrationRefusal> {
        let all = self.directory.migration_phases(domain);
        match all.filter(|(_, phase, _)| *phase != MigrationPhase::Moved).count() as u64 {
            0 => Ok(()),
            count => Err(MigrationRefusal::Unmoved { count }),
        }
    }

    fn need_no_move(&self, domain: &HostedDomain) -> Result<(), MigrationRefusal> {
        let is_moving = self.directory.migration_phases(domain).any(|(_, phase, _)| phase.is_active());
        if is_moving { Err(MigrationRefusal::Moving) } else { Ok(()) }
    }

    fn finish_migration(&mut self, domain: &HostedDomain) -> Result<(), Refusal> {
        self.need_old_server_right(domain.id)?;
        match domain.state {
            DomainState::Live => return Ok(()),
            DomainState::Preparing => return Err(MigrationRefusal::NotMigrating.into()),
            DomainState::Migrating => self.need_all_moved(domain)?,
        }
        if self.has_copies(domain) {
            self.directory.old_server(domain.id).ok_or(MigrationRefusal::NoOldServer)?;
            self.set_finishing(domain.id, Some(self.time_ms));
        } else {
            self.go_live(domain.clone());
        }
        Ok(())
    }

    pub(super) fn set_finishing(&mut self, id: DomainId, finishing_ms: Option<u64>) {
        if let Some(server) = self.directory.old_server(id) {
            self.put(Record::OldServer(id, OldServer { finishing_ms, ..OldServer::clone(server) }));
        }
    }

    /// The domain is written first, because readers may see a part of the writes, and would take an
    /// account without a record for unmoved.
    pub(super) fn go_live(&mut self, domain: HostedDomain) {
        let id = domain.id;
        self.audit.changed("state", Some(domain.state), Some(DomainState::Live));
        self.put(HostedDomain { state: DomainState::Live, ..domain });
        self.remove_for_accounts(id, RecordName::Migration);
        self.remove_for_accounts(id, RecordName::OldPassword);
        for name in retired_in(self.directory, Owner::Domain(id)) {
            self.remove(RecordName::RetiredLogin(name));
        }
        let kept = self.directory.old_server(id).filter(|server| server.split_delivery);
        let kept =
            kept.map(|server| OldServer { master: None, finishing_ms: None, ..OldServer::clone(server) });
        self.put_old_server(id, kept);
    }

    /// The records in one table of a domain's accounts, including the deleted ones.
    fn held_by_accounts(&self, domain: DomainId, name: fn(AccountId) -> RecordName) -> Vec<RecordName> {
        let directory = self.directory;
        let existing = directory.domains.get(&domain).into_iter().flat_map(|entry| &entry.accounts).copied();
        let all = existing.chain(directory.deleted_accounts_of(domain).map(|one| one.account.id));
        all.map(name).filter(|name| directory.has_record(name)).collect()
    }

    fn remove_for_accounts(&mut self, domain: DomainId, name: fn(AccountId) -> RecordName) {
        self.held_by_accounts(domain, name).into_iter().for_each(|name| self.remove(name));
    }

    fn set_old_server(
        &mut self,
        domain: &HostedDomain,
        mut server: OldServer,
        keeps_master: bool,
        forgets_passwords: bool,
    ) -> Result<(), Refusal> {
        self.need_old_server_right(domain.id)?;
        let former = self.directory.old_server(domain.id);
        let takes_over = server.by_operator && !former.is_some_and(|former| former.by_operator);
        if keeps_master && !takes_over {
            server.master = former.and_then(|former| former.master.clone());
        }
        server.finishing_ms = None;
        self.check_old_server(&server)?;
        let is_new = |place| former.is_none_or(|former| unusual_ports(former).all(|known| known != place));
        if !self.by_operator && unusual_ports(&server).any(is_new) {
            return Err(MigrationRefusal::UnusualPort.into());
        }
        if !former.is_some_and(|former| server.may_use_passwords_of(former)) {
            if keeps_master && server.master.is_some() {
                return Err(MigrationRefusal::MasterPassword.into());
            }
            if !forgets_passwords && !self.held_by_accounts(domain.id, RecordName::OldPassword).is_empty() {
                return Err(MigrationRefusal::StoredPasswords.into());
            }
            self.need_no_move(domain)?;
        }
        if takes_over {
            self.drop_chosen_logins(domain)?;
        }
        if forgets_passwords {
            self.remove_for_accounts(domain.id, RecordName::OldPassword);
        }
        self.put_old_server(domain.id, Some(server));
        Ok(())
    }

    /// Forgets the login names that a customer may have chosen, or that its server has confirmed, before
    /// an operator's master user could open them. Refuses if late mail is being collected under such a name.
    fn drop_chosen_logins(&mut self, domain: &HostedDomain) -> Result<(), Refusal> {
        let directory = self.directory;
        self.need_no_move(domain)?;
        for name in [RecordName::Migration as fn(AccountId) -> RecordName, RecordName::OldPassword] {
            for record in
                self.held_by_accounts(domain.id, name).into_iter().filter_map(|name| directory.record(name))
            {
                let usual = |id| directory.account(id).and_then(|account| directory.old_login_name(account));
                match record {
                    Record::Migration(id, row) if row.login.is_some() && row.login != usual(id) => {
                        if row.copied {
                            return Err(MigrationRefusal::Migrating.into());
                        }
                        self.put(Record::Migration(
                            id,
                            AccountMigration { login: None, confirmed: None, ..row },
                        ));
                    }
                    Record::Migration(id, row) if row.confirmed.is_some() && !row.copied => {
                        self.put(Record::Migration(id, AccountMigration { confirmed: None, ..row }));
                    }
                    Record::OldPassword(id, known) if usual(id).as_ref() != Some(&known.login) => {
                        self.remove(RecordName::OldPassword(id));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn check_old_server(&self, server: &OldServer) -> Result<(), Refusal> {
        let services = [Some(server.imap), server.pop3, server.submission].into_iter().flatten();
        let is_plain = services.clone().any(|service| service.security == ImapSecurity::None)
            || server.dav_url.as_ref().is_some_and(|url| !url.starts_with("https://"));
        if (server.by_operator || is_plain) && !self.by_operator {
            return Err(Refusal::NotAllowed);
        }
        for port in services.map(|service| service.port).chain([server.smtp_port]) {
            check_range("port", port.into(), 1, u16::MAX.into())?;
        }
        check_text("host", &server.host, false)?;
        check_text("smtp_host", &server.smtp_host, false)?;
        server.dav_url.iter().try_for_each(|url| check_text("dav_url", url, false))?;
        server.master.iter().try_for_each(|master| check_text("master", &master.name, false))?;
        server.folders.check().map_err(|_| Refusal::InvalidText { field: "folders".to_owned() })
    }

    fn put_old_server(&mut self, id: DomainId, server: Option<OldServer>) {
        let before = audited(self.directory.old_server(id).map(|server| &**server));
        for ((name, before), (_, after)) in before.into_iter().zip(audited(server.as_ref())) {
            self.audit.changed(name, before, after);
        }
        match server {
            Some(server) => self.put(Record::OldServer(id, server)),
            None => self.remove(RecordName::OldServer(id)),
        }
    }
}

//! Decides the state of a domain, and its old server.
//!
//! Invariant: only a proven domain captures mail, and only an operator sends the mail of a live domain away.

use super::{
    AccountMigration, DomainState, MigrationChange, MigrationPhase, MigrationRefusal, OldServer, OldServerId,
    OldService, retired_in,
};
use crate::account::imap_import::ImapSecurity;
use crate::command::Reply;
use crate::decide::{Draft, check_range, check_text};
use crate::model::{Account, HostedDomain};
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Record, RecordName};
use crate::{FORMAT_V0_2, Ownership, ProofMethod, RoleRefusal};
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
fn audited(server: Option<&OldServer>) -> [(&'static str, Option<String>); 10] {
    let service = |one: OldService| format!("{} {}", one.port, one.security);
    [
        ("old-server", server.and_then(|server| server.name.clone())),
        ("host", server.map(|server| server.host.clone())),
        ("imap", server.map(|server| service(server.imap))),
        ("pop3", server.and_then(|server| server.pop3).map(service)),
        ("submission", server.and_then(|server| server.submission).map(service)),
        ("smtp", server.map(|server| format!("{} {}", server.smtp_host, server.smtp_port))),
        ("dav-url", server.and_then(|server| server.dav_url.clone())),
        ("master", server.and_then(|server| server.master.as_ref()).map(|master| master.name.clone())),
        ("split-delivery", server.map(|server| server.split_delivery.to_string())),
        ("login-format", server.and_then(|server| server.login_format.clone())),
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
                let domain = &directory.need_domain(*id)?.record;
                if domain.state == DomainState::Migrating {
                    return Err(MigrationRefusal::Migrating.into());
                }
                self.retire_shared_server(domain);
                self.remove_for_accounts(*id, RecordName::OldPassword);
                self.put_old_server(*id, None);
            }
            MigrationChange::Finish(id) => self.finish_migration(&directory.need_domain(*id)?.record)?,
            MigrationChange::Account(id, change) => self.change_move(*id, change)?,
            MigrationChange::Server(change) => self.change_shared_server(change)?,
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
        self.need_no_move(domain.id)?;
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

    fn need_no_move(&self, domain: DomainId) -> Result<(), MigrationRefusal> {
        let is_moving = self.directory.migrations_of(domain).any(|(_, row)| row.phase.is_active());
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
        if let Some(record) = self.directory.with_finishing(id, finishing_ms) {
            self.put(record);
        }
    }

    /// The domain is written first, because readers may see a part of the writes, and would take an
    /// account without a record for unmoved.
    pub(super) fn go_live(&mut self, domain: HostedDomain) {
        let id = domain.id;
        self.audit.changed("state", Some(domain.state), Some(DomainState::Live));
        self.put(HostedDomain { state: DomainState::Live, ..domain.clone() });
        self.remove_for_accounts(id, RecordName::Migration);
        self.remove_for_accounts(id, RecordName::OldPassword);
        for name in retired_in(self.directory, Owner::Domain(id)) {
            self.remove(RecordName::RetiredLogin(name));
        }
        if self.directory.old_server_members.contains_key(&id) {
            self.set_finishing(id, None);
            self.retire_shared_server(&domain);
            return;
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

    pub(super) fn remove_for_accounts(&mut self, domain: DomainId, name: fn(AccountId) -> RecordName) {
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
        self.need_no_shared_server(domain.id)?;
        let former = self.directory.old_server(domain.id);
        if keeps_master && !self.is_takeover(domain.id, &server) {
            server.master = former.and_then(|former| former.master.clone());
        }
        server.name = None;
        server.finishing_ms = None;
        self.check_old_server(&server)?;
        let is_new = |place| former.is_none_or(|former| unusual_ports(former).all(|known| known != place));
        if !self.by_operator && unusual_ports(&server).any(is_new) {
            return Err(MigrationRefusal::UnusualPort.into());
        }
        let has_same_address = former.is_some_and(|former| server.may_use_passwords_of(former));
        if !has_same_address && keeps_master && server.master.is_some() {
            return Err(MigrationRefusal::MasterPassword.into());
        }
        self.replace_old_server(domain, &server, forgets_passwords)?;
        self.put_old_server(domain.id, Some(server));
        Ok(())
    }

    /// Whether `server` is an operator's, and the domain's present one is not.
    fn is_takeover(&self, domain: DomainId, server: &OldServer) -> bool {
        server.by_operator && !self.directory.old_server(domain).is_some_and(|former| former.by_operator)
    }

    /// Prepares the accounts of a domain for `server`, which replaces its present old server.
    pub(super) fn replace_old_server(
        &mut self,
        domain: &HostedDomain,
        server: &OldServer,
        forgets_passwords: bool,
    ) -> Result<(), Refusal> {
        if !self.directory.old_server(domain.id).is_some_and(|former| server.may_use_passwords_of(former)) {
            self.check_new_address(domain.id, forgets_passwords)?;
        }
        if self.is_takeover(domain.id, server) {
            self.drop_chosen_logins(domain)?;
        }
        if forgets_passwords {
            self.remove_for_accounts(domain.id, RecordName::OldPassword);
        }
        Ok(())
    }

    /// Refuses a new address of the old server to which a stored password, or a move, would follow.
    pub(super) fn check_new_address(
        &self,
        domain: DomainId,
        forgets_passwords: bool,
    ) -> Result<(), MigrationRefusal> {
        if !forgets_passwords && !self.held_by_accounts(domain, RecordName::OldPassword).is_empty() {
            return Err(MigrationRefusal::StoredPasswords);
        }
        self.need_no_move(domain)
    }

    /// Forgets the login names that a customer may have chosen, or that its server has confirmed, before
    /// an operator's master user could open them. Refuses if late mail is being collected under such a name.
    fn drop_chosen_logins(&mut self, domain: &HostedDomain) -> Result<(), Refusal> {
        let directory = self.directory;
        self.need_no_move(domain.id)?;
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

    pub(super) fn check_old_server(&self, server: &OldServer) -> Result<(), Refusal> {
        if let Some(format) = &server.login_format {
            if self.directory.format() < FORMAT_V0_2 {
                return Err(Refusal::FormatNotActive { format: FORMAT_V0_2 });
            }
            if !OldServer::is_login_format(format) {
                return Err(Refusal::InvalidText { field: "login_format".to_owned() });
            }
        }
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

    pub(super) fn audit_old_server(&mut self, before: Option<&OldServer>, after: Option<&OldServer>) {
        for ((name, before), (_, after)) in audited(before).into_iter().zip(audited(after)) {
            self.audit.changed(name, before, after);
        }
    }

    /// Sets or removes the own server of a domain. Either ends its membership of a shared one.
    fn put_old_server(&mut self, domain: DomainId, server: Option<OldServer>) {
        let directory = self.directory;
        self.audit_old_server(directory.old_server(domain).map(|former| &**former), server.as_ref());
        let id = OldServerId::OfDomain(domain);
        match server {
            Some(server) => self.put(Record::OldServer(id, server)),
            None => self.remove(RecordName::OldServer(id)),
        }
        if directory.old_server_members.contains_key(&domain) {
            self.remove(RecordName::Membership(domain));
        }
    }
}

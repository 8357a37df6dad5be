//! The commands for the old servers that domains share (decision 172).
//!
//! Invariants:
//! - Only operators give them.
//! - A change of a server is judged for each of its domains like a change of that domain's own server.
//! - The master user ends when the last domain goes live, is removed or is purged.

use super::server::Membership;
use super::{DomainState, MigrationChange, MigrationRefusal, OldServer, OldServerId, WavesChange};
use crate::command::Change;
use crate::decide::Draft;
use crate::model::HostedDomain;
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_record::{Decode, Encode, cluster_formats};
use estafette_types::DomainId;
use std::sync::Arc;

/// The most shared servers.
const SERVERS_MAX: usize = 1_000;
/// The longest name, in bytes.
const NAME_MAX_BYTES: usize = 63;

/// A change to a shared old server. A domain leaves one with [`MigrationChange::RemoveOldServer`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ServerChange {
    /// Creates a server without domains.
    #[n(0)] Create(#[n(0)] OldServer),
    /// Replaces the name and the settings.
    #[n(1)] Replace {
        /// The server.
        #[n(0)] id: OldServerId,
        /// Its new record.
        #[n(1)] server: OldServer,
        /// Whether the stored master user takes the place of the one in `server`.
        #[n(2)] keeps_master: bool,
        /// Whether the passwords of the accounts are removed, which a new address requires.
        #[n(3)] forgets_passwords: bool,
    },
    /// Deletes a server of which no domain is migrating, with all passwords for it.
    #[n(2)] Delete(#[n(0)] OldServerId),
    /// Makes a domain a member. The server takes the place of the domain's own.
    #[n(3)] AddDomain {
        /// The server.
        #[n(0)] id: OldServerId,
        /// The domain.
        #[n(1)] domain: DomainId,
        /// Whether the passwords of the accounts are removed, which a new address requires.
        #[n(2)] forgets_passwords: bool,
    },
    /// Controls the move of all domains.
    #[n(4)] Waves(#[n(0)] OldServerId, #[n(1)] WavesChange),
}

cluster_formats!(ServerChange { FORMAT_V0_2: [Create, Replace, Delete, AddDomain, Waves] });

impl From<ServerChange> for Change {
    fn from(change: ServerChange) -> Change {
        MigrationChange::Server(change).into()
    }
}

impl ServerChange {
    pub(super) fn code(&self) -> &'static str {
        match self {
            ServerChange::Create(_) => "old-server.create",
            ServerChange::Replace { .. } => "old-server.change",
            ServerChange::Delete(_) => "old-server.delete",
            ServerChange::AddDomain { .. } => "migration.server",
            ServerChange::Waves(_, change) => change.code(),
        }
    }
}

impl OldServer {
    /// Whether a text can name a shared server. It has no dot, so it is never the name of a domain.
    pub fn is_name(name: &str) -> bool {
        name.len() <= NAME_MAX_BYTES
            && name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_'))
    }
}

impl<'a> Draft<'a> {
    pub(super) fn change_shared_server(&mut self, change: &ServerChange) -> Result<(), Refusal> {
        if !self.by_operator {
            return Err(Refusal::NotAllowed);
        }
        match change {
            ServerChange::Create(server) => self.create_shared_server(server.clone()),
            ServerChange::Replace { id, server, keeps_master, forgets_passwords } => {
                self.replace_shared_server(*id, server.clone(), *keeps_master, *forgets_passwords)
            }
            ServerChange::Delete(id) => self.delete_shared_server(*id),
            ServerChange::AddDomain { id, domain, forgets_passwords } => {
                self.add_member(*id, &self.directory.need_domain(*domain)?.record, *forgets_passwords)
            }
            ServerChange::Waves(id, change) => {
                self.audit.object = self.need_shared_server(*id)?.name.clone().unwrap_or_default();
                self.audit.set("waves", change.name());
                self.put(Record::Waves(*id, self.directory.waves(*id).after(change, self.time_ms)?));
                Ok(())
            }
        }
    }

    fn need_shared_server(&self, id: OldServerId) -> Result<&'a OldServer, MigrationRefusal> {
        let server = self.directory.old_server_by_id(id).ok_or(MigrationRefusal::UnknownServer)?;
        if id.owner().is_some() { Err(MigrationRefusal::NotShared) } else { Ok(server) }
    }

    fn create_shared_server(&mut self, server: OldServer) -> Result<(), Refusal> {
        if self.directory.shared_old_servers().count() >= SERVERS_MAX {
            return Err(Refusal::TooMany { field: "old servers".to_owned(), max: SERVERS_MAX as u64 });
        }
        let free = match self.directory.shared_old_servers().next_back() {
            Some((OldServerId::Shared(last), _)) => last.checked_add(1).ok_or(Refusal::Exhausted)?,
            _ => 0,
        };
        self.put_shared_server(OldServerId::Shared(free.max(self.time_ms)), server)
    }

    fn replace_shared_server(
        &mut self,
        id: OldServerId,
        mut server: OldServer,
        keeps_master: bool,
        forgets_passwords: bool,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let former = self.need_shared_server(id)?;
        if keeps_master {
            server.master = former.master.clone();
        }
        let has_new_address = !server.may_use_passwords_of(former);
        if has_new_address && keeps_master && server.master.is_some() {
            return Err(MigrationRefusal::MasterPassword.into());
        }
        // A deleted domain counts too, because an undo would bring its passwords back.
        for domain in directory.domains_sharing(id) {
            if has_new_address {
                self.check_new_address(domain, forgets_passwords)?;
                self.set_finishing(domain, None);
            }
            if forgets_passwords {
                self.remove_for_accounts(domain, RecordName::OldPassword);
            }
        }
        self.put_shared_server(id, server)
    }

    fn put_shared_server(&mut self, id: OldServerId, server: OldServer) -> Result<(), Refusal> {
        let server = OldServer { by_operator: true, finishing_ms: None, ..server };
        let name = server.name.clone().filter(|name| OldServer::is_name(name));
        let name = name.ok_or_else(|| Refusal::InvalidText { field: "name".to_owned() })?;
        if self.directory.old_server_named(&name).is_some_and(|holder| holder != id) {
            return Err(Refusal::NameTaken { name });
        }
        self.check_old_server(&server)?;
        self.audit.object = name;
        self.audit_old_server(self.directory.old_server_by_id(id).map(Arc::as_ref), Some(&server));
        self.put(Record::OldServer(id, server));
        Ok(())
    }

    fn delete_shared_server(&mut self, id: OldServerId) -> Result<(), Refusal> {
        let directory = self.directory;
        let server = self.need_shared_server(id)?;
        for domain in directory.domains_sharing(id) {
            if directory.domain_state(domain) == DomainState::Migrating {
                return Err(MigrationRefusal::ServerInUse.into());
            }
            self.remove_for_accounts(domain, RecordName::OldPassword);
            self.remove(RecordName::Membership(domain));
        }
        self.audit.object = server.name.clone().unwrap_or_default();
        self.audit_old_server(Some(server), None);
        self.remove(RecordName::Waves(id));
        self.remove(RecordName::OldServer(id));
        Ok(())
    }

    fn add_member(
        &mut self,
        id: OldServerId,
        domain: &HostedDomain,
        forgets_passwords: bool,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let server = self.need_shared_server(id)?;
        if directory.old_server_members.get(&domain.id).is_some_and(|member| member.server == id) {
            return Ok(());
        }
        self.need_no_shared_server(domain.id)?;
        self.replace_old_server(domain, server, forgets_passwords)?;
        let former = directory.old_server(domain.id);
        self.audit.changed("host", former.map(|former| &former.host), Some(&server.host));
        self.audit.changed("old-server", None, server.name.as_ref());
        self.put(Record::Membership(domain.id, Membership { server: id, finishing_ms: None }));
        self.remove(RecordName::OldServer(OldServerId::OfDomain(domain.id)));
        Ok(())
    }

    /// Refuses a domain that uses a shared server, whose settings are those of other domains too.
    pub(super) fn need_no_shared_server(&self, domain: DomainId) -> Result<(), MigrationRefusal> {
        match self.directory.old_server(domain).and_then(|server| server.name.clone()) {
            Some(name) => Err(MigrationRefusal::Shared { name }),
            None => Ok(()),
        }
    }

    /// Ends the master user and the waves of the shared server of `domain`, which goes live or leaves,
    /// unless another domain still needs them.
    pub(crate) fn retire_shared_server(&mut self, domain: &HostedDomain) {
        let directory = self.directory;
        let member = directory.old_server_members.get(&domain.id);
        // A live domain has not used the master user, which was therefore set for others.
        let Some(member) = member.filter(|_| domain.state != DomainState::Live) else { return };
        let id = member.server;
        let mut others = directory.domains_of_old_server(id).filter(|other| other.id != domain.id);
        if others.any(|other| other.state != DomainState::Live) {
            return;
        }
        if let Some(server) = directory.old_server_by_id(id) {
            self.put(Record::OldServer(id, OldServer { master: None, ..OldServer::clone(server) }));
            self.put(Record::Waves(id, directory.waves(id).stopped()));
        }
    }
}

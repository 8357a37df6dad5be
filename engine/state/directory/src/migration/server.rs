//! The old servers, and the domains that belong to them (decision 172).
//!
//! Invariants:
//! - A domain has its own old server, or is a member of a shared one, but never both.
//! - The row of a domain's own server has the key and the value of version 0.1.0.
//! - A shared server is an operator's. It is in no image, and counts in no budget.
//! - A member that has gone live stays listed, but uses the server only for split delivery.

use super::{DomainState, OldService, Waves};
use crate::account::imap_import::ImapSource;
use crate::model::HostedDomain;
use crate::seal::Sealed;
use crate::store::references::{IdMap, References};
use crate::store::table::{Indexing, Key, Owner};
use crate::store::tables::{Directory, Record};
use estafette_model::FolderRules;
use estafette_record::{Decode, Encode};
use estafette_types::{Domain, DomainId};
use std::sync::Arc;

/// The byte before the number of a shared server in a key. The key of a domain's own server is shorter.
const SHARED_KEY: u8 = 0xff;

/// Identifies an old server.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum OldServerId {
    /// The own server of one domain, which is deleted, restored and paid for with that domain.
    #[n(0)] OfDomain(#[n(0)] DomainId),
    /// A server that any number of domains share. The number is the log time of its creation, so that a
    /// domain from a backup never takes a later server for its own.
    #[n(1)] Shared(#[n(0)] u64),
}

impl OldServerId {
    /// The domain that owns the server; `None` for a shared one.
    pub fn owner(self) -> Option<DomainId> {
        match self {
            OldServerId::OfDomain(id) => Some(id),
            OldServerId::Shared(_) => None,
        }
    }
}

impl Key for OldServerId {
    fn append(&self, key: &mut Vec<u8>) {
        match self {
            OldServerId::OfDomain(id) => id.append(key),
            OldServerId::Shared(number) => {
                key.push(SHARED_KEY);
                number.append(key);
            }
        }
    }

    fn from_key(bytes: &[u8]) -> Option<OldServerId> {
        let shared = || u64::from_key(bytes.strip_prefix(&[SHARED_KEY])?).map(OldServerId::Shared);
        DomainId::from_key(bytes).map(OldServerId::OfDomain).or_else(shared)
    }
}

impl References for OldServerId {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        match self {
            OldServerId::OfDomain(id) => id.translate(ids),
            OldServerId::Shared(_) => true,
        }
    }
}

/// A user of the old server who can log in on behalf of every account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MasterUser {
    /// The login name.
    #[n(0)] pub name: String,
    /// The password.
    #[n(1)] pub password: Sealed,
}

/// The server from which domains migrate, or with which they share their addresses.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OldServer {
    /// The name or IP address for IMAP, POP3 and submission.
    #[n(0)] pub host: String,
    /// Its IMAP service.
    #[n(1)] pub imap: OldService,
    /// Its POP3 service, if it has one.
    #[n(2)] pub pop3: Option<OldService>,
    /// Its submission service, if it has one.
    #[n(3)] pub submission: Option<OldService>,
    /// The name or IP address that accepts the domain's mail.
    #[n(4)] pub smtp_host: String,
    /// The port of `smtp_host`.
    #[n(5)] pub smtp_port: u16,
    /// The user who copies the mail. Without one, each account's own password is needed.
    #[n(6)] pub master: Option<MasterUser>,
    /// The folders that are left out or renamed.
    #[n(7)] pub folders: FolderRules,
    /// Whether it gets the mail for unknown recipients even when the domain is live.
    #[n(8)] pub split_delivery: bool,
    /// Whether an operator has named the server, which may therefore be in a private network.
    #[n(9)] pub by_operator: bool,
    /// Holds [`Directory::finishing_ms`] if the server is a domain's own, as in version 0.1.0.
    #[n(10)] pub finishing_ms: Option<u64>,
    /// The URL of its CalDAV and CardDAV service, if calendars and contacts are copied.
    #[n(11)] pub dav_url: Option<String>,
    /// The name of a shared server.
    #[n(12)] pub name: Option<String>,
    /// The form of its login names, with `{local}` and `{domain}`; `None` if they are the addresses.
    #[n(13)] pub login_format: Option<String>,
}

impl OldServer {
    /// The mailbox with this login name, as a move opens it.
    pub fn source(&self, login: String) -> ImapSource {
        ImapSource {
            host: self.host.clone(),
            port: self.imap.port,
            security: self.imap.security,
            login,
            master: self.master.as_ref().map(|master| master.name.clone()),
            by_operator: self.by_operator,
            pop3: self.pop3.map(|pop3| (pop3.port, pop3.security)),
            folders: self.folders.clone(),
        }
    }

    /// Whether the passwords that are stored for `former` would reach no new host, port or plain connection.
    pub fn may_use_passwords_of(&self, former: &OldServer) -> bool {
        self.host == former.host
            && self.imap == former.imap
            && (self.pop3.is_none() || self.pop3 == former.pop3)
            && (self.dav_url.is_none() || self.dav_url == former.dav_url)
    }
}

/// The place of a domain among those of a shared server.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Membership {
    #[n(0)] pub(crate) server: OldServerId,
    /// See [`Directory::finishing_ms`].
    #[n(1)] pub(crate) finishing_ms: Option<u64>,
}

impl Membership {
    pub(crate) fn index(directory: &mut Directory, &id: &DomainId, member: &Membership, step: Indexing) {
        step.apply(&mut directory.members_by_old_server, [(member.server, id)]);
    }
}

/// The key under which an owner can have an old server.
pub(crate) fn own_server_key(_: &Directory, owner: Owner) -> Vec<OldServerId> {
    if let Owner::Domain(id) = owner { vec![OldServerId::OfDomain(id)] } else { Vec::new() }
}

impl Directory {
    /// The old server of a domain. Even a migrating domain may lack one, which is a temporary failure.
    pub fn old_server(&self, domain: DomainId) -> Option<&Arc<OldServer>> {
        self.old_server_by_id(self.old_server_id(domain)?)
    }

    /// The ID of the server that [`Directory::old_server`] returns.
    pub fn old_server_id(&self, domain: DomainId) -> Option<OldServerId> {
        let Some(member) = self.old_server_members.get(&domain) else {
            let own = OldServerId::OfDomain(domain);
            return self.old_servers.contains_key(&own).then_some(own);
        };
        let server = self.old_servers.get(&member.server)?;
        (server.split_delivery || self.domain_state(domain) != DomainState::Live).then_some(member.server)
    }

    /// An old server. That of a deleted domain is found until the purge.
    pub fn old_server_by_id(&self, id: OldServerId) -> Option<&Arc<OldServer>> {
        self.old_servers.get(&id)
    }

    /// The shared server with this name, or else the own server of the domain with this name.
    pub fn old_server_named(&self, name: &str) -> Option<OldServerId> {
        let mut shared = self.shared_old_servers();
        let found =
            shared.find(|(_, one)| one.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name)));
        found.map(|(id, _)| id).or_else(|| {
            let own = OldServerId::OfDomain(self.domain_named(&Domain::parse(name).ok()?)?.id);
            self.old_servers.contains_key(&own).then_some(own)
        })
    }

    /// The name of a shared server, or that of the domain that owns the server.
    pub fn old_server_name(&self, id: OldServerId) -> Option<String> {
        match id.owner() {
            Some(domain) => self.domain(domain).map(|domain| domain.name.to_string()),
            None => self.old_server_by_id(id)?.name.clone(),
        }
    }

    /// The shared servers, and the own servers of the existing domains.
    pub fn all_old_servers(&self) -> impl Iterator<Item = (OldServerId, &Arc<OldServer>)> {
        let all = self.old_servers.iter().map(|(id, server)| (*id, server));
        all.filter(|(id, _)| id.owner().is_none_or(|domain| self.domain(domain).is_some()))
    }

    /// The shared servers, oldest first.
    pub(super) fn shared_old_servers(
        &self,
    ) -> impl DoubleEndedIterator<Item = (OldServerId, &Arc<OldServer>)> {
        self.old_servers.range(OldServerId::Shared(0)..).map(|(id, server)| (*id, server))
    }

    /// The existing domains of an old server in the order of their IDs, including those that are live.
    pub fn domains_of_old_server(&self, id: OldServerId) -> impl Iterator<Item = &Arc<HostedDomain>> {
        id.owner().into_iter().chain(self.domains_sharing(id)).filter_map(|domain| self.domain(domain))
    }

    /// The members of a shared server, including the deleted ones.
    pub(super) fn domains_sharing(&self, id: OldServerId) -> impl Iterator<Item = DomainId> {
        let range = (id, DomainId(0))..=(id, DomainId(u64::MAX));
        self.members_by_old_server.range(range).map(|(_, domain)| *domain)
    }

    /// The log time of a domain's request to go live, while its last collection runs.
    pub fn finishing_ms(&self, domain: DomainId) -> Option<u64> {
        match self.old_server_members.get(&domain) {
            Some(member) => member.finishing_ms,
            None => self.old_server(domain)?.finishing_ms,
        }
    }

    /// The record that sets [`Directory::finishing_ms`]; `None` if the domain has no old server.
    pub(super) fn with_finishing(&self, domain: DomainId, finishing_ms: Option<u64>) -> Option<Record> {
        if let Some(member) = self.old_server_members.get(&domain) {
            return Some(Record::Membership(domain, Membership { finishing_ms, ..*member }));
        }
        let server = OldServer { finishing_ms, ..OldServer::clone(self.old_server(domain)?) };
        Some(Record::OldServer(OldServerId::OfDomain(domain), server))
    }

    /// The move of all domains of an old server. It is idle if none was requested.
    pub fn waves(&self, id: OldServerId) -> Waves {
        self.server_waves.get(&id).copied().unwrap_or_default()
    }

    /// The servers for which a move or a limit was ever requested.
    pub fn all_waves(&self) -> impl Iterator<Item = (OldServerId, Waves)> {
        self.server_waves.iter().map(|(id, waves)| (*id, *waves))
    }
}

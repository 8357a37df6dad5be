//! Remembers which reseller has chosen each server that decides on the logins of a customer. Whoever runs
//! such a server can sign in to the customer's accounts.
//!
//! Invariant: the author is the one who has entered the server's present address. A change of its other
//! settings leaves the author as it is.

use super::digest;
use super::former::{Item, LeftSetting};
use crate::command::Change;
use crate::decide::{Draft, Write};
use crate::ldap::LdapChange;
use crate::openid::OpenIdChange;
use crate::policy::permissions::Right;
use crate::resolve::Node;
use crate::store::tables::{Directory, Record, RecordName};
use crate::{MigrationChange, OldServer, OldServerId};
use estafette_model::{FormerStaffSetting, StaffSettingKind};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::BTreeMap;

/// A server of a customer.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum LoginServer {
    #[n(0)] IdentityProvider,
    #[n(1)] Ldap,
    /// The old server of this domain.
    #[n(2)] Old(#[n(0)] DomainId),
}

/// The resellers who have chosen the servers of one customer.
pub(crate) type ServerAuthors = BTreeMap<LoginServer, AccountId>;

impl LoginServer {
    /// The change that removes the server.
    pub(super) fn removal(self, customer: CustomerId) -> Change {
        match self {
            LoginServer::IdentityProvider => {
                Change::OpenId(Box::new(OpenIdChange::RemoveProvider(Some(customer))))
            }
            LoginServer::Ldap => Change::Ldap(customer, LdapChange::Remove),
            LoginServer::Old(domain) => Change::Migration(MigrationChange::RemoveOldServer(domain).into()),
        }
    }
}

/// The host that gets the logins, and the one that gets the mail if that is another.
fn hosts_of(server: &OldServer) -> String {
    if server.smtp_host == server.host {
        return server.host.clone();
    }
    format!("{}, {}", server.host, server.smtp_host)
}

impl Directory {
    fn server_address(&self, customer: CustomerId, server: LoginServer) -> Option<String> {
        Some(match server {
            LoginServer::IdentityProvider => self.openid_provider(Some(customer))?.settings.issuer.clone(),
            LoginServer::Ldap => self.ldap_source(customer)?.settings.url.clone(),
            LoginServer::Old(domain) => hosts_of(self.old_server_by_id(OldServerId::OfDomain(domain))?),
        })
    }

    /// The servers that former resellers have chosen for a domain, for its subdomains or for its customer.
    pub(super) fn servers_left_in(&self, domain: DomainId) -> Vec<LeftSetting> {
        let Some(customer) = self.customer_of_domain(domain) else { return Vec::new() };
        let all = self.server_authors.get(&customer).into_iter().flatten();
        all.filter(|(_, author)| self.has_lost(**author, (domain, Right::Accounts)))
            .filter_map(|(server, author)| self.describe_server(domain, *server, *author))
            .collect()
    }

    fn describe_server(
        &self,
        domain: DomainId,
        server: LoginServer,
        author: AccountId,
    ) -> Option<LeftSetting> {
        let entry = self.domain(domain)?;
        let customer = self.customer(entry.customer)?;
        let (kind, address) = match server {
            LoginServer::IdentityProvider => (StaffSettingKind::IdentityProvider, customer.name.clone()),
            LoginServer::Ldap => (StaffSettingKind::LdapServer, customer.name.clone()),
            LoginServer::Old(id) => {
                let moving = self.family(domain).find(|member| member.record.id == id)?;
                (StaffSettingKind::OldServer, moving.record.name.to_string())
            }
        };
        let value = self.server_address(customer.id, server)?;
        let info = FormerStaffSetting {
            id: format!("{:016x}", digest(&(customer.id, server, author, &value))),
            author: self.kept_account(author).map(|account| account.username.to_string()),
            address,
            kind,
            value: Some(value),
        };
        // Only those who manage the domain's administrator see the entry, so delegates do not.
        let holder = Node::Account(entry.administrator);
        Some(LeftSetting { info, holder, item: Item::Server { domain, customer: customer.id, server } })
    }
}

impl Draft<'_> {
    /// The server that a pending write stores, with its customer and its address.
    fn written_server(&self, write: &Write) -> Option<(CustomerId, LoginServer, String)> {
        let Write::Put(record) = write else { return None };
        Some(match record {
            Record::CustomerOpenId(id, new) => {
                (*id, LoginServer::IdentityProvider, new.settings.issuer.clone())
            }
            Record::LdapSource(id, new) => (*id, LoginServer::Ldap, new.settings.url.clone()),
            Record::OldServer(OldServerId::OfDomain(id), new) => {
                (self.directory.customer_of_domain(*id)?, LoginServer::Old(*id), hosts_of(new))
            }
            _ => return None,
        })
    }

    /// Records who has entered a new address for a server. A command sets at most one server.
    pub(super) fn track_server_author(&mut self) {
        let directory = self.directory;
        let mut written = self.writes.iter().filter_map(|write| self.written_server(write));
        let changed = written.find(|(customer, server, new)| {
            directory.server_address(*customer, *server).as_ref() != Some(new)
        });
        let Some((customer, server, _)) = changed else { return };
        let stored = directory.server_authors.get(&customer);
        let mut authors = stored.cloned().unwrap_or_default();
        authors.retain(|other, _| *other != server && directory.server_address(customer, *other).is_some());
        authors.extend(self.reseller.map(|reseller| (server, reseller)));
        if !authors.is_empty() {
            self.put(Record::ServerAuthors(customer, authors));
        } else if stored.is_some() {
            self.remove(RecordName::ServerAuthors(customer));
        }
    }
}

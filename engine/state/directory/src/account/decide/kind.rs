//! Decides [`TeamChange`]s, and keeps all other commands from giving a login or a role to a team mailbox
//! or a room.

use crate::account::acl::{AclRecord, Grantee};
use crate::account::kind::{AccountKind, Membership, TEAM_MEMBERS_MAX, TeamChange, TeamRefusal};
use crate::command::{Change, Reply};
use crate::decide::{Draft, Write};
use crate::login::credentials::AccountCredentials;
use crate::model::{Account, Role};
use crate::policy::permissions::PermissionScope;
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// Keeps only the counters, so that no ID of an app password or a passkey is used twice.
fn emptied(all: &AccountCredentials) -> AccountCredentials {
    AccountCredentials {
        last_app_password: all.last_app_password,
        last_passkey: all.last_passkey,
        ..AccountCredentials::default()
    }
}

impl Draft<'_> {
    pub(crate) fn change_team(&mut self, change: &TeamChange) -> Result<Reply, Refusal> {
        match change {
            TeamChange::Create { domain, account, kind, members } => {
                let membership = Membership::of(*kind).ok_or(TeamRefusal::NoTeam)?;
                self.directory.permit_plan_feature(PermissionScope::Domain(*domain), membership.feature)?;
                let reply = self.create_account(*domain, account, Some(*kind))?;
                self.audit.set("kind", kind);
                if let Reply::Account { id, .. } = reply {
                    self.set_members(id, *domain, *kind, members, &[])?;
                }
                Ok(reply)
            }
            TeamChange::Update { account, kind, add, remove } => {
                let (old, home) = self.directory.need_mailbox(*account)?;
                let kind = kind.unwrap_or(old.kind());
                if kind != old.kind() {
                    self.convert(old, kind)?;
                }
                self.set_members(*account, home.record.id, kind, add, remove)?;
                Ok(Reply::Done)
            }
        }
    }

    fn convert(&mut self, old: &Account, kind: AccountKind) -> Result<(), Refusal> {
        self.audit.changed("kind", Some(old.kind()), Some(kind));
        let Some(membership) = Membership::of(kind) else {
            self.put(Account { shared_kind: None, ..old.clone() });
            // The identity provider may have issued a token for the address in the meantime.
            self.cut_off(old.id);
            return Ok(());
        };
        self.directory.permit_plan_feature(PermissionScope::Account(old.id), membership.feature)?;
        let account = Account { shared_kind: Some(kind), ..old.clone() };
        if old.has_login() {
            return self.end_login(account);
        }
        self.put(account);
        Ok(())
    }

    /// Writes an account without any of its credentials. The new generation ends its sessions, its API
    /// tokens and the links between accounts.
    fn end_login(&mut self, account: Account) -> Result<(), Refusal> {
        let directory = self.directory;
        let id = account.id;
        if directory.seats(&account).next().is_some() {
            return Err(TeamRefusal::NoRole.into());
        }
        // A leaver is usually disabled, which would now shut out only the members.
        self.audit.changed("disabled", Some(account.disabled), Some(false));
        self.put(Account { password_hash: None, password_ms: self.time_ms, disabled: false, ..account });
        if let Some(all) = directory.credentials(id) {
            self.put(Record::Credentials(id, emptied(all)));
        }
        if directory.ldap_links.contains_key(&id) {
            self.remove(RecordName::LdapLink(id));
        }
        if directory.ldap_passwords.contains_key(&id) {
            self.remove(RecordName::LdapPassword(id));
        }
        self.unbind_openid(id);
        self.cut_off(id);
        Ok(())
    }

    /// Writes the grants of the members of an account that has `kind` after this command.
    fn set_members(
        &mut self,
        owner: AccountId,
        domain: DomainId,
        kind: AccountKind,
        add: &[AccountId],
        remove: &[AccountId],
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let stored = directory.acls.get(&owner).map(|record| &record.grants);
        let mut grants = stored.cloned().unwrap_or_default();
        let mut joining: BTreeSet<AccountId> = add.iter().copied().collect();
        let former_kind = directory.kind_of(owner);
        if let Some(former) = Membership::of(former_kind).filter(|_| former_kind != kind) {
            grants.retain(|(on, _), _| *on != former.on);
            joining.extend(directory.members_of(owner).into_iter().filter(|_| kind != AccountKind::Person));
        }
        match Membership::of(kind) {
            Some(Membership { on, rights, .. }) => {
                for member in joining {
                    self.check_member(owner, domain, member)?;
                    grants.insert((on.clone(), Grantee::Account(member)), rights);
                }
                for member in remove {
                    grants.remove(&(on.clone(), Grantee::Account(*member)));
                }
                if !add.is_empty() && grants.keys().filter(|(of, _)| *of == on).count() > TEAM_MEMBERS_MAX {
                    return Err(Refusal::TooMany {
                        field: "members".to_owned(),
                        max: TEAM_MEMBERS_MAX as u64,
                    });
                }
            }
            None if add.is_empty() && remove.is_empty() => {}
            None => return Err(TeamRefusal::NoTeam.into()),
        }
        self.audit.changed("members-added", None, self.member_names(add));
        self.audit.changed("members-removed", self.member_names(remove), None);
        if stored.is_some() || !grants.is_empty() {
            self.put_acl(AclRecord { owner, domain, grants });
        }
        Ok(())
    }

    fn check_member(&self, owner: AccountId, domain: DomainId, member: AccountId) -> Result<(), Refusal> {
        let directory = self.directory;
        let is_valid = member != owner
            && directory.account(member).is_some_and(|account| account.has_login())
            && directory.customer_of_account(member) == directory.customer_of_domain(domain);
        if is_valid { Ok(()) } else { Err(TeamRefusal::InvalidMember { name: member.to_string() }.into()) }
    }

    fn member_names(&self, members: &[AccountId]) -> Option<String> {
        let named = members.iter().filter_map(|id| self.directory.grantee_name(Grantee::Account(*id)));
        let names: Vec<String> = named.collect();
        (!names.is_empty()).then(|| names.join(" "))
    }

    /// Refuses a command that gives a credential or a role to an account without a login. It reads the
    /// pending writes, so no command can bypass it.
    pub(crate) fn check_logins(&self, change: &Change) -> Result<(), Refusal> {
        let directory = self.directory;
        let records = || {
            self.writes
                .iter()
                .filter_map(|write| if let Write::Put(record) = write { Some(record) } else { None })
        };
        let pending: BTreeMap<AccountId, bool> = records()
            .filter_map(|record| match record {
                Record::Account(id, account) => Some((*id, account.has_login())),
                _ => None,
            })
            .collect();
        let lacks_login = |id: &AccountId| match pending.get(id) {
            Some(has_login) => !has_login,
            None => directory.kept_account(*id).is_some_and(|account| !account.has_login()),
        };
        // An undo must work even if a former administrator has lost its login since.
        let appoints = !matches!(change, Change::Hosting(_));
        for record in records() {
            let gives_login = match record {
                Record::Account(_, account) => !account.has_login() && account.password_hash.is_some(),
                Record::Credentials(id, all) => lacks_login(id) && *all != emptied(all),
                Record::SignIn(id, all) => {
                    (all.shared_password.is_some() || !all.tokens.is_empty() || !all.links.is_empty())
                        && lacks_login(id)
                }
                Record::OpenIdBinding(id, _) | Record::LdapLink(id, _) => lacks_login(id),
                _ => false,
            };
            if gives_login {
                return Err(TeamRefusal::NoLogin.into());
            }
            let gives_role = match record {
                Record::Account(_, account) => !account.has_login() && account.role != Role::Owner,
                Record::Domain(id, domain) if appoints => {
                    directory.domain(*id).is_none_or(|old| old.administrator != domain.administrator)
                        && lacks_login(&domain.administrator)
                }
                Record::DomainAccess(id, access) if appoints => {
                    let is_new =
                        |account: &&AccountId| directory.domains_naming(**account).all(|one| one != *id);
                    access
                        .administrators
                        .iter()
                        .chain(access.delegates.keys())
                        .filter(is_new)
                        .any(lacks_login)
                }
                _ => false,
            };
            if gives_role {
                return Err(TeamRefusal::NoRole.into());
            }
        }
        Ok(())
    }
}

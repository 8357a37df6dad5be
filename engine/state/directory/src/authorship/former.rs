//! Lists what the former delegates and resellers of a domain have set, and what any account had set when
//! it was taken back.
//!
//! The list follows from the present rights of each author. It therefore covers every way in which a role
//! ends: a removal, fewer rights, another reseller, and an account that is disabled, moved or deleted.

use super::servers::LoginServer;
use super::{Author, Setting, digest};
use crate::account::acl::Grantee;
use crate::account::scripts::RULES_SCRIPT;
use crate::login::credentials::LinkPurpose;
use crate::model::{Account, AliasId, Role};
use crate::policy::permissions::Right;
use crate::resolve::Node;
use crate::store::tables::Directory;
use estafette_model::{FormerStaffSetting, ForwardKind, StaffSettingKind};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::BTreeSet;

/// Something that an author has left in a holder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Item {
    Password {
        by_invitation: bool,
    },
    Link(LinkPurpose),
    Setting(Setting),
    /// A server of a customer, as it is listed for one of its domains.
    Server {
        domain: DomainId,
        customer: CustomerId,
        server: LoginServer,
    },
    /// The journal of a domain.
    Journal(DomainId),
}

/// A setting, a password or a link whose author no longer has the right to make it.
#[derive(Clone, Debug)]
pub struct LeftSetting {
    /// Its description for the API.
    pub info: FormerStaffSetting,
    pub(super) holder: Node,
    pub(super) item: Item,
}

/// An account or an alias that has settings.
#[derive(Clone, Copy, Debug)]
pub struct SettingHolder(Node);

impl LeftSetting {
    /// The account that has the setting; `None` for an alias.
    pub fn account(&self) -> Option<AccountId> {
        if let Node::Account(id) = self.holder { Some(id) } else { None }
    }
}

impl Directory {
    /// What former delegates and resellers have left in a domain and its subdomains. `now_ms` is in
    /// milliseconds since the Unix epoch. It examines all accounts and aliases there.
    pub fn settings_of_former_staff(&self, domain: DomainId, now_ms: u64) -> Vec<LeftSetting> {
        let mut all = self.servers_left_in(domain);
        for entry in self.family(domain) {
            all.extend(self.journal_left_in(entry.record.id));
            let accounts = entry.accounts.iter().copied().map(Node::Account);
            for holder in accounts.chain(entry.aliases.iter().copied().map(Node::Alias)) {
                all.extend(self.left_in(holder, entry.record.id, now_ms));
            }
        }
        all
    }

    /// The accounts and aliases in which an account has made settings, beginning with the latest. At most
    /// `max` changes are examined; the flag says whether there are more.
    pub fn holders_changed_by(&self, author: AccountId, max: usize) -> (Vec<SettingHolder>, bool) {
        let range =
            (author, 0, Node::Account(AccountId(0)))..=(author, u64::MAX, Node::Alias(AliasId(u64::MAX)));
        let mut all = self.holders_by_author.range(range).rev().map(|(.., holder)| *holder);
        let mut seen = BTreeSet::new();
        let holders =
            all.by_ref().take(max).filter(|holder| seen.insert(*holder)).map(SettingHolder).collect();
        (holders, all.next().is_some())
    }

    /// The part of [`Directory::settings_of_former_staff`] that one author has left in one holder, without
    /// passwords and links, and the holder's domain. `None` if the holder is deleted.
    pub fn settings_left_by(
        &self,
        author: AccountId,
        SettingHolder(holder): SettingHolder,
    ) -> Option<(DomainId, Vec<LeftSetting>)> {
        let home = self.home_of(holder)?;
        let own = self.doubtful_settings(holder, home).into_iter().filter(|(by, _)| *by == author);
        Some((home, own.filter_map(|(_, item)| self.describe_left(holder, author, item)).collect()))
    }

    /// Whether a setting, a password or a link is still the one that was listed.
    pub(super) fn is_still_left(&self, left: &LeftSetting, now_ms: u64) -> bool {
        if let Item::Server { domain, .. } = left.item {
            return self.servers_left_in(domain).iter().any(|one| one.info.id == left.info.id);
        }
        if let Item::Journal(domain) = left.item {
            return self.journal_left_in(domain).is_some_and(|one| one.info.id == left.info.id);
        }
        let home = self.home_of(left.holder);
        let mut present = home.into_iter().flat_map(|home| self.left_in(left.holder, home, now_ms));
        present.any(|one| one.info.id == left.info.id)
    }

    /// Whether the issuer of a sign-in link still has the right to make one for an account. Without it, the
    /// link opens no session, and the session that it has opened is not valid.
    pub fn may_still_sign_in_as(&self, issuer: AccountId, account: &Account) -> bool {
        account.domain.is_none_or(|home| !self.has_lost(issuer, (home, Right::Accounts)))
    }

    /// Whether an account has lost a right in a domain, or can no longer use it. An operator never counts,
    /// because the provider's own work stays valid when one of its staff leaves.
    pub(super) fn has_lost(&self, author: AccountId, (domain, right): (DomainId, Right)) -> bool {
        if self.kept_account(author).is_some_and(|account| account.role == Role::Operator) {
            return false;
        }
        let works = self.account(author).is_some_and(|account| !account.disabled && !self.has_left(account));
        !works || !self.has_right(author, domain, right)
    }

    fn left_in(&self, holder: Node, home: DomainId, now_ms: u64) -> Vec<LeftSetting> {
        let mut found = Vec::new();
        if let Node::Account(id) = holder {
            // A password that the account has chosen since is not the author's to lose.
            let password = self.issued_passwords.get(&id).filter(|one| !one.is_replaced);
            found.extend(
                password.map(|one| (one.issuer.account, Item::Password { by_invitation: one.by_invitation })),
            );
            for purpose in [LinkPurpose::Invitation, LinkPurpose::SignIn] {
                let issuers = self.valid_links(id, purpose, now_ms).filter_map(|link| link.issuer);
                found.extend(issuers.map(|issuer| (issuer.account, Item::Link(purpose))));
            }
            found.retain(|(author, _)| *author != id && self.has_lost(*author, (home, Right::Accounts)));
        }
        found.extend(self.doubtful_settings(holder, home));
        found.into_iter().filter_map(|(author, item)| self.describe_left(holder, author, item)).collect()
    }

    /// Whether an author was a deputy and has lost the right that it has used, or has been taken back since,
    /// so that an intruder may have acted.
    pub(super) fn is_doubtful(&self, author: &Author, used: (DomainId, Right)) -> bool {
        let cut_off = self.kept_account(author.account).and_then(|account| account.cut_off);
        cut_off.is_some_and(|cut_off| cut_off.taken_back_ms >= author.time_ms)
            || (author.is_deputy && self.has_lost(author.account, used))
    }

    /// The present settings of a holder whose author was a deputy and has lost the right, or was taken back.
    fn doubtful_settings(&self, holder: Node, home: DomainId) -> Vec<(AccountId, Item)> {
        let authors = self.authors.get(&holder).into_iter().flat_map(|authors| &authors.of);
        let is_doubtful = |(setting, by): &(&Setting, &Author)| self.is_doubtful(by, setting.needs(home));
        let mut doubtful = authors.filter(is_doubtful).peekable();
        if doubtful.peek().is_none() {
            return Vec::new();
        }
        let present = self.settings_of(holder);
        let stored = doubtful.map(|(setting, by)| (by.account, self.present_form(home, setting.clone())));
        let existing = stored.filter(|(_, setting)| present.contains(setting));
        existing.map(|(author, setting)| (author, Item::Setting(setting))).collect()
    }

    fn describe_left(&self, holder: Node, author: AccountId, item: Item) -> Option<LeftSetting> {
        let (kind, value) = match &item {
            Item::Password { by_invitation: true } => (StaffSettingKind::InvitedPassword, None),
            Item::Password { by_invitation: false } => (StaffSettingKind::Password, None),
            Item::Link(LinkPurpose::SignIn) => (StaffSettingKind::SignInLink, None),
            Item::Link(_) => (StaffSettingKind::Invitation, None),
            Item::Setting(setting) => self.describe_setting(holder, setting)?,
            Item::Server { .. } | Item::Journal(_) => return None,
        };
        let address = match holder {
            Node::Account(id) => self.primary_address(self.account(id)?)?.to_string(),
            Node::Alias(id) => self.alias_address(self.alias(id)?),
        };
        let setting = if let Item::Setting(setting) = &item { Some(setting) } else { None };
        let info = FormerStaffSetting {
            id: format!("{:016x}", digest(&(holder, author, kind, setting))),
            author: self.kept_account(author).map(|account| account.username.to_string()),
            address,
            kind,
            value,
        };
        Some(LeftSetting { info, holder, item })
    }

    /// The kind and the value of a setting; `None` if it says nothing that the others do not.
    fn describe_setting(
        &self,
        holder: Node,
        setting: &Setting,
    ) -> Option<(StaffSettingKind, Option<String>)> {
        let domain_name = |id: &DomainId| self.domain(*id).map(|domain| domain.name.to_string());
        Some(match setting {
            Setting::Destination(kind, to) => {
                let kind = match kind {
                    ForwardKind::Group => StaffSettingKind::Member,
                    ForwardKind::Bcc => StaffSettingKind::Bcc,
                    ForwardKind::AutoReply => StaffSettingKind::AutoReply,
                    _ => StaffSettingKind::Forward,
                };
                (kind, Some(self.destination_name(to)))
            }
            Setting::AliasDestination(to) => (StaffSettingKind::Alias, Some(self.destination_name(to))),
            Setting::Redirect(to) => (StaffSettingKind::Redirect, Some(to.to_string())),
            Setting::Script(_) => {
                let Node::Account(id) = holder else { return None };
                // A list of rules spells out all its addresses.
                if self.active_rules(id).is_some() {
                    return None;
                }
                (StaffSettingKind::Script, self.sieve_scripts(id).active_name().map(str::to_owned))
            }
            Setting::SendAs(pattern) => (StaffSettingKind::SendAs, Some(pattern.to_string())),
            Setting::Grant(_, Grantee::Account(id)) if self.account(*id).is_none() => return None,
            Setting::Grant(_, to) => (StaffSettingKind::Grant, self.grantee_name(*to)),
            Setting::RecoveryAddress(to) => (StaffSettingKind::RecoveryAddress, Some(to.to_string())),
            Setting::OpenIdBinding(_) => (StaffSettingKind::OpenIdBinding, None),
            Setting::Administrator => (StaffSettingKind::Administrator, None),
            Setting::Delegate(domain) => (StaffSettingKind::Delegate, domain_name(domain)),
            Setting::CatchAll(domain) => (StaffSettingKind::CatchAll, domain_name(domain)),
        })
    }

    /// The list of rules of an account, if that is its active script.
    pub(super) fn active_rules(&self, id: AccountId) -> Option<Vec<estafette_sieve::rules::Rule>> {
        let scripts = self.sieve_scripts(id);
        let script = scripts.get(RULES_SCRIPT).filter(|_| scripts.active_name() == Some(RULES_SCRIPT))?;
        estafette_sieve::rules::read(script.text())
    }
}

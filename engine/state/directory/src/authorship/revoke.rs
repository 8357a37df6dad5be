//! Finds the ordinary changes that take a setting away. Their rights, audit entries and security notices
//! are therefore those of the same change made by hand.

use super::Setting;
use super::former::{Item, LeftSetting};
use crate::account::acl::AclChange;
use crate::account::owner::OwnerChange;
use crate::account::scripts::ScriptChange;
use crate::account::user_rules::AutoReplyRule;
use crate::command::{AccountChange, Change};
use crate::login::credentials::{CredentialEdit, LinkPurpose};
use crate::model::{AliasId, Destination, Forwarding, Role};
use crate::openid::OpenIdChange;
use crate::policy::permissions::PermissionsChange;
use crate::resolve::Node;
use crate::store::tables::Directory;
use crate::{HostingChange, JournalChange};
use estafette_model::ForwardKind;
use estafette_sieve::rules::{self, Actions};
use estafette_types::{AccountId, Address, Rights, RightsEdit};

fn without(list: &[Destination], to: &Destination) -> Vec<Destination> {
    list.iter().filter(|other| *other != to).cloned().collect()
}

fn deactivation(account: AccountId) -> Change {
    Change::Owner { account, change: OwnerChange::Script(ScriptChange::Activate(None)) }
}

impl Directory {
    /// The changes that revoke a setting in the present state of the directory. There are none if it is
    /// gone, or has been replaced since it was listed. `now_ms` is in milliseconds since the Unix epoch.
    pub fn revocation(&self, left: &LeftSetting, now_ms: u64) -> Vec<Change> {
        if !self.is_still_left(left, now_ms) {
            return Vec::new();
        }
        match (left.holder, &left.item) {
            (_, Item::Server { customer, server, .. }) => vec![server.removal(*customer)],
            (_, Item::Journal(domain)) => {
                vec![Change::Hosting(HostingChange::Journal {
                    domain: *domain,
                    change: JournalChange::Remove,
                })]
            }
            (_, Item::Setting(Setting::CatchAll(domain))) => {
                vec![Change::SetCatchAll { domain: *domain, to: None }]
            }
            (Node::Alias(id), Item::Setting(Setting::AliasDestination(to))) => {
                Vec::from_iter(self.removal_from_alias(id, to))
            }
            (Node::Alias(_), _) => Vec::new(),
            (Node::Account(account), Item::Password { .. }) => {
                vec![Change::SetPassword { account, password_hash: None }]
            }
            (Node::Account(id), Item::Link(LinkPurpose::SignIn)) => {
                vec![CredentialEdit::RevokeSignInLink.of(id)]
            }
            (Node::Account(id), Item::Link(_)) => vec![CredentialEdit::RevokeInvitation.of(id)],
            (Node::Account(id), Item::Setting(setting)) => self.removal_from_account(id, setting),
        }
    }

    fn removal_from_alias(&self, id: AliasId, to: &Destination) -> Option<Change> {
        let alias = self.alias(id)?;
        let options = alias.options;
        let mut destinations = without(&alias.destinations, to);
        if destinations.is_empty() && !options.everyone {
            if alias.is_default() {
                destinations.push(Destination::Account(self.domain(alias.domain)?.administrator));
            } else if !options.deliver_locally && !options.bounce {
                return Some(Change::DeleteAlias { alias: id });
            }
        }
        Some(Change::ChangeAlias { alias: id, destinations, options })
    }

    fn removal_from_account(&self, account: AccountId, setting: &Setting) -> Vec<Change> {
        let change = match setting {
            Setting::Destination(kind, to) => return self.removal_of_destination(account, *kind, to),
            Setting::AliasDestination(_) | Setting::CatchAll(_) => return Vec::new(),
            Setting::Redirect(to) => {
                self.removal_from_rules(account, to).unwrap_or_else(|| deactivation(account))
            }
            Setting::Script(_) => deactivation(account),
            Setting::SendAs(sender) => Change::SetSendAs { account, sender: sender.clone(), granted: false },
            Setting::Grant(on, grantee) => {
                let name = on.calendar_name().or(on.address_book_name()).unwrap_or(on.kind()).to_owned();
                let edit = RightsEdit::Replace(Rights::NONE);
                let change = AclChange::Edit { on: vec![on.clone()], name, grantee: *grantee, edit };
                Change::Owner { account, change: OwnerChange::Acl(change) }
            }
            Setting::RecoveryAddress(_) => CredentialEdit::RemoveRecoveryAddress.of(account),
            Setting::OpenIdBinding(_) => Change::OpenId(Box::new(OpenIdChange::Unbind(account))),
            Setting::Administrator => {
                let change = AccountChange { role: Some(Role::Owner), ..AccountChange::default() };
                Change::ChangeAccount { account, change }
            }
            Setting::Delegate(domain) => Change::Permissions(PermissionsChange::SetDelegate {
                domain: *domain,
                account,
                delegation: None,
            }),
        };
        vec![change]
    }

    fn removal_of_destination(&self, account: AccountId, kind: ForwardKind, to: &Destination) -> Vec<Change> {
        let Some(record) = self.account(account) else { return Vec::new() };
        let rules = self.user_rules(account);
        match kind {
            ForwardKind::Group => {
                let remove = vec![to.clone()];
                vec![Change::ChangeMembers { group: account, add: Vec::new(), remove, keep_copy: None }]
            }
            ForwardKind::Bcc => {
                let changes = record.addresses.iter().filter_map(|address| {
                    let list = rules?.bcc.get(&address.local.folded()).filter(|list| list.contains(to))?;
                    Some(Change::SetBcc { account, local: address.local.clone(), to: without(list, to) })
                });
                changes.collect()
            }
            ForwardKind::AutoReply => {
                let all = rules.into_iter().flat_map(|rules| &rules.responders);
                let changes =
                    all.filter(|(_, rule)| rule.forward_to.as_ref() == Some(to)).map(|(name, rule)| {
                        let responder = Some(Box::new(AutoReplyRule { forward_to: None, ..rule.clone() }));
                        Change::SetResponder { account, name: name.clone(), responder }
                    });
                changes.collect()
            }
            _ => {
                let stored =
                    record.forwarding.as_deref().cloned().or_else(|| self.paused_forwarding(account));
                let rest = stored.map(|old| Forwarding { to: without(&old.to, to), ..old });
                vec![match rest.filter(|rest| !rest.to.is_empty()) {
                    Some(rest) if record.forwarding.is_none() => {
                        Change::Owner { account, change: OwnerChange::PauseForwarding(rest) }
                    }
                    forwarding => Change::SetForwarding { account, forwarding },
                }]
            }
        }
    }

    /// Takes an address out of the list of rules; `None` for a script that was written by hand.
    fn removal_from_rules(&self, account: AccountId, to: &Address) -> Option<Change> {
        let mut list = self.active_rules(account)?;
        list.retain_mut(|rule| {
            let before = rule.actions.forward_to.len();
            rule.actions.forward_to.retain(|text| Address::parse(text).ok().as_ref() != Some(to));
            // Without its forward, a rule that also discards would lose the mail.
            rule.actions.discard &= rule.actions.forward_to.len() == before;
            rule.actions != Actions::default()
        });
        let script = if list.is_empty() { None } else { Some(rules::write(&list).ok()?) };
        let revision = self.sieve_history(account).map_or(0, |history| history.revision);
        let change = OwnerChange::ReplaceSieve { revision, script, keep_previous: true };
        Some(Change::Owner { account, change })
    }
}

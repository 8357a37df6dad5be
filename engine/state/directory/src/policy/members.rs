//! What a member may do in a team mailbox.
//!
//! The rule: a member acts as the owner in all that concerns the team's mail, with the permissions that
//! the member has in its own account. It makes nothing that would serve it after its removal: no
//! credential, no grant, and no destination to which mail is passed on.
//!
//! JMAP, IMAP and the API all ask [`Directory::acts_for`], at each call. Nothing is cached or issued, so a
//! removal acts at once.

use crate::account::acl::Shared;
use crate::account::owner::OwnerChange;
use crate::command::Change;
use crate::model::Services;
use crate::policy::rights::account_of;
use crate::store::tables::Directory;
use estafette_model::AccountKind;
use estafette_types::{AccountId, Rights};

impl Directory {
    /// Whether `user` acts as the owner of `team`. That must be a team mailbox, on all of which the user
    /// holds every right but `a`. Somebody with fewer rights is an ordinary grantee.
    pub fn acts_for(&self, team: AccountId, user: AccountId) -> bool {
        team != user
            && self.kind_of(team) == AccountKind::Team
            && self.rights_on(team, &Shared::Mail, user).has(Rights::ALL.without(Rights::ADMINISTER))
    }

    /// The team mailboxes for which `user` [acts](Directory::acts_for), in the order of their IDs.
    pub fn teams_acted_for(&self, user: AccountId) -> Vec<AccountId> {
        self.grantors_of(user).into_iter().filter(|team| self.acts_for(*team, user)).collect()
    }

    /// Whether a change is one that `actor` may make as a member. Applying a command must not parse a
    /// script, so the API refuses those that pass mail on.
    pub(crate) fn is_change_of_member(&self, actor: AccountId, change: &Change) -> bool {
        let Some(team) = account_of(change).and_then(|id| self.account(id)) else { return false };
        let concerns_mail = match change {
            Change::ChangeFilter { .. }
            | Change::SetSieve { .. }
            | Change::Owner { change: OwnerChange::Script(_), .. } => true,
            Change::SetResponder { responder, .. } => {
                responder.as_ref().is_none_or(|rule| rule.forward_to.is_none())
            }
            Change::SetServices { services, .. } => {
                let Services { auto_reply, filter, antivirus, .. } = team.services;
                (Services { auto_reply, filter, antivirus, ..*services }) == team.services
            }
            _ => false,
        };
        concerns_mail && self.acts_for(team.id, actor)
    }
}

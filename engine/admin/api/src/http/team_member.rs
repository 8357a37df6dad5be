//! Lets the members of a team mailbox call the operations that are open to them, as its owner would.
//!
//! Invariant: a member stores no destination. Mail that is passed on would still reach a member who has
//! been removed, so only those who manage the account set that up.

use super::caller::Caller;
use super::error::Coded;
use crate::{Api, ApiError};
use axum::http::StatusCode;
use estafette_directory::{
    Account, Change, Directory, OwnerChange, Permission, Refusal, Right, ScriptChange,
};
use estafette_sieve::Script;
use estafette_types::AccountId;
use std::sync::Arc;

impl Caller {
    /// Whether the caller [acts for](Directory::acts_for) a team mailbox, and may use the settings.
    pub(crate) fn acts_for(self, directory: &Directory, team: AccountId) -> bool {
        self.credential.reaches_all()
            && self.own().is_some_and(|own| {
                directory.acts_for(team, own) && directory.permit(own, Permission::Manager).is_ok()
            })
    }

    /// Finds a team mailbox for which the caller acts, by its username or an address.
    pub(crate) fn team(self, directory: &Directory, name: &str) -> Option<Arc<Account>> {
        super::caller::find_account(directory, name).filter(|team| self.acts_for(directory, team.id)).cloned()
    }

    /// Like [`Caller::account_for`], and also finds the caller's teams.
    pub(crate) fn account_or_team(
        self,
        directory: &Directory,
        name: &str,
        right: Right,
    ) -> Result<Arc<Account>, Refusal> {
        self.team(directory, name).map_or_else(|| self.account_for(directory, name, right), Ok)
    }
}

/// A script that cannot be parsed counts as one that passes mail on.
fn may_pass_mail_on(source: &str) -> bool {
    !source.parse::<Script>().is_ok_and(|script| !script.may_pass_mail_on())
}

impl Api {
    /// Refuses a change by which a member would pass the team's mail on, or direct replies elsewhere.
    pub(crate) fn check_member_change(&self, caller: Caller, change: &Change) -> Result<(), ApiError> {
        let (Change::SetResponder { account, .. } | Change::Owner { account, .. }) = change else {
            return Ok(());
        };
        let (rules, scripts) = {
            let directory = self.directory();
            if !caller.acts_for(&directory, *account) || caller.manages(&directory, *account) {
                return Ok(());
            }
            (directory.shared_user_rules(*account), directory.sieve_scripts(*account))
        };
        let has_destination = match change {
            Change::SetResponder { name, responder: Some(new), .. } => {
                let old = rules.as_ref().and_then(|rules| rules.responders.get(name)?.reply_to.as_ref());
                new.forward_to.is_some() || (new.reply_to.is_some() && new.reply_to.as_ref() != old)
            }
            Change::Owner { change, .. } => match change {
                OwnerChange::ReplaceSieve { script: Some(script), .. }
                | OwnerChange::Script(ScriptChange::Put { script, .. }) => may_pass_mail_on(script),
                OwnerChange::Script(ScriptChange::Activate(Some(name))) => {
                    scripts.get(name).is_some_and(|script| may_pass_mail_on(script.text()))
                }
                _ => false,
            },
            _ => false,
        };
        if has_destination {
            let message = "a member cannot save rules or auto-replies that send the team's mail or its \
                           replies elsewhere; ask an administrator";
            return Err(Coded::new(StatusCode::FORBIDDEN, "member-destination", message).into());
        }
        Ok(())
    }
}

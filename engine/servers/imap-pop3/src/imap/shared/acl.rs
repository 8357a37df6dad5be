//! The ACL commands (RFC 4314 §3). The grants are in the directory, which every node has.
//!
//! A grant on the whole mailbox shows in the list of each folder, and cannot be reduced there.
//! A user without the right `a` declines a folder by removing its own entry.

use super::Router;
use estafette_directory::{
    AclChange, Actor, Change, Directory, Grantee, OwnerChange, OwnerRefusal, Refusal, Shared,
};
use estafette_imap::codec::acl::AclAction;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::session::request::Failure;
use estafette_imap::session::{Response, Share};
use estafette_types::{AccountId, Rights, RightsEdit};
use std::collections::BTreeMap;

impl Router<'_> {
    pub(super) async fn acl(&mut self, name: &Mailbox, action: AclAction) -> Result<Response, Failure> {
        if action == AclAction::MyRights {
            return Ok(Response::Rights(self.look_up(name, Rights::NONE).await?.rights));
        }
        if self.removes_user(&action) {
            let share = self.look_up(name, Rights::NONE).await?;
            if !share.rights.has(Rights::ADMINISTER) {
                let on = Some(Shared::Mailbox(share.mailbox));
                let change = OwnerChange::AnswerShare { owner: share.owner, on, accepted: false };
                return self.change_sharing(self.user, change).await;
            }
        }
        let share = self.look_up(name, Rights::ADMINISTER).await?;
        self.mail.peers().directory_barrier().await.map_err(|_| Failure::Unavailable)?;
        let named = |identifier: &str| self.mail.directory().read().grantee_named(share.owner, identifier);
        let owner = Grantee::Account(share.owner);
        let fixed = |grantee| fixed_rights(&self.mail.directory().read(), share, grantee);
        let (grantee, edit) = match action {
            AclAction::Set(identifier, edit) => (named(&identifier), edit),
            AclAction::Delete(identifier) => (named(&identifier), RightsEdit::Replace(Rights::NONE)),
            AclAction::ListRights(identifier) => {
                return Ok(Response::Rights(named(&identifier).map_or(Rights::NONE, fixed)));
            }
            AclAction::Get | AclAction::MyRights => {
                return Ok(Response::Acl(entries(&self.mail.directory().read(), share)));
            }
        };
        let grantee = grantee.ok_or(Failure::UnknownIdentifier)?;
        let always = fixed(grantee);
        match (edit.apply(always).has(always), grantee == owner) {
            (true, false) => self.edit(name, share, grantee, edit).await,
            (true, true) => Ok(Response::Done),
            (false, false) => Err(Failure::WholeMailboxRights),
            (false, true) => Err(Failure::OwnerRights),
        }
    }

    /// Whether a command takes all rights from the user who sends it.
    fn removes_user(&self, action: &AclAction) -> bool {
        let identifier = match action {
            AclAction::Delete(identifier) => identifier,
            AclAction::Set(identifier, edit) if *edit == RightsEdit::Replace(Rights::NONE) => identifier,
            _ => return false,
        };
        self.mail.directory().read().login(identifier).is_some_and(|login| login.account.id == self.user)
    }

    async fn edit(
        &mut self,
        name: &Mailbox,
        share: Share,
        grantee: Grantee,
        edit: RightsEdit,
    ) -> Result<Response, Failure> {
        let name = self.place(name)?.name.to_string();
        if let Some(at) = self.mail.account_ref(share.owner) {
            self.mail.prune_grants(at).await;
        }
        let on = vec![Shared::Mailbox(share.mailbox)];
        self.change_sharing(share.owner, OwnerChange::Acl(AclChange::Edit { on, name, grantee, edit })).await
    }

    async fn change_sharing(&mut self, account: AccountId, change: OwnerChange) -> Result<Response, Failure> {
        let actor = Actor::Account(self.user);
        let origin = crate::login_origin(&self.mail.directory().read(), self.client, self.generation);
        match self.mail.peers().change(actor, origin, Change::Owner { account, change }).await {
            Ok(_) => Ok(Response::Done),
            Err(estafette_node::Error::Refused(Refusal::TooMany { .. })) => Err(Failure::Limit),
            Err(estafette_node::Error::Refused(Refusal::Budget(_))) => Err(Failure::DirectoryBudget),
            Err(estafette_node::Error::Refused(Refusal::Owner(OwnerRefusal::WholeMailboxShared))) => {
                Err(Failure::WholeMailboxRights)
            }
            Err(estafette_node::Error::Refused(_)) => Err(Failure::NoPermission),
            Err(error) => {
                tracing::warn!(%error, "cannot change an access control list");
                Err(Failure::Unavailable)
            }
        }
    }
}

/// The rights of a grantee that no change of one mailbox's list removes.
fn fixed_rights(directory: &Directory, share: Share, grantee: Grantee) -> Rights {
    if grantee == Grantee::Account(share.owner) {
        return Rights::ALL;
    }
    let found = directory.grants_of(share.owner).find(|(on, to, _)| **on == Shared::Mail && *to == grantee);
    found.map_or(Rights::NONE, |(.., rights)| rights)
}

/// The access control list of a mailbox, beginning with its owner.
fn entries(directory: &Directory, share: Share) -> Vec<(String, Rights)> {
    let mut held: BTreeMap<Grantee, Rights> = BTreeMap::new();
    for (on, grantee, rights) in directory.grants_of(share.owner) {
        if [Shared::Mail, Shared::Mailbox(share.mailbox)].contains(on) {
            let all = held.entry(grantee).or_default();
            *all = *all | rights;
        }
    }
    let all = [(Grantee::Account(share.owner), Rights::ALL)].into_iter().chain(held);
    all.filter_map(|(grantee, rights)| Some((directory.grantee_name(grantee)?, rights))).collect()
}

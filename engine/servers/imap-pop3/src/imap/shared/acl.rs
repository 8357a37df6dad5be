//! The ACL commands (RFC 4314 §3). The grants are in the directory, which every node has.

use super::Router;
use estafette_directory::{AclChange, Actor, Change, Directory, Grantee, Origin, OwnerChange, Refusal};
use estafette_imap::codec::acl::AclAction;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::session::request::Failure;
use estafette_imap::session::{Response, Share};
use estafette_types::{Rights, RightsEdit};

impl Router<'_> {
    pub(super) async fn acl(&mut self, name: &Mailbox, action: AclAction) -> Result<Response, Failure> {
        if action == AclAction::MyRights {
            return Ok(Response::Rights(self.look_up(name, Rights::NONE).await?.rights));
        }
        let share = self.look_up(name, Rights::ADMINISTER).await?;
        self.mail.peers().directory_barrier().await.map_err(|_| Failure::Unavailable)?;
        let named = |identifier: &str| self.mail.directory().read().grantee_named(share.owner, identifier);
        let owner = Grantee::Account(share.owner);
        let (grantee, edit) = match action {
            AclAction::Set(identifier, edit) => (named(&identifier), edit),
            AclAction::Delete(identifier) => (named(&identifier), RightsEdit::Replace(Rights::NONE)),
            AclAction::ListRights(identifier) => {
                let always = if named(&identifier) == Some(owner) { Rights::ALL } else { Rights::NONE };
                return Ok(Response::Rights(always));
            }
            AclAction::Get | AclAction::MyRights => {
                return Ok(Response::Acl(entries(&self.mail.directory().read(), share)));
            }
        };
        match grantee.ok_or(Failure::UnknownIdentifier)? {
            grantee if grantee != owner => self.edit(name, share, grantee, edit).await,
            _ if edit.apply(Rights::ALL) == Rights::ALL => Ok(Response::Done),
            _ => Err(Failure::OwnerRights),
        }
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
        let change =
            OwnerChange::Acl(AclChange::Edit { mailboxes: vec![share.mailbox], name, grantee, edit });
        let (actor, origin) = (Actor::Account(self.user), Origin::Client(self.client.to_canonical()));
        match self.mail.peers().change(actor, origin, Change::Owner { account: share.owner, change }).await {
            Ok(_) => Ok(Response::Done),
            Err(estafette_node::Error::Refused(Refusal::TooMany { .. })) => Err(Failure::Limit),
            Err(estafette_node::Error::Refused(_)) => Err(Failure::NoPermission),
            Err(error) => {
                tracing::warn!(%error, "cannot change an access control list");
                Err(Failure::Unavailable)
            }
        }
    }
}

/// The access control list of a mailbox, beginning with its owner.
fn entries(directory: &Directory, share: Share) -> Vec<(String, Rights)> {
    let grants = directory.mailbox_grants(share.owner).filter(|(mailbox, ..)| *mailbox == share.mailbox);
    let all = [(share.mailbox, Grantee::Account(share.owner), Rights::ALL)].into_iter().chain(grants);
    all.filter_map(|(_, grantee, rights)| Some((directory.grantee_name(grantee)?, rights))).collect()
}

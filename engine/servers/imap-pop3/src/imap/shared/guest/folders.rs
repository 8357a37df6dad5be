//! A guest's requests about mailboxes.

use super::super::super::convert::{self, new_name};
use super::{Guest, Stop, is_writable, run};
use estafette_directory::Shared;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::codec::flag::SpecialUse;
use estafette_imap::session::request::{Failure, MailboxInfo};
use estafette_imap::session::{Request, Response, SHARED_MAILBOX, Share};
use estafette_mailbox::MailboxName;
use estafette_mailstore::{AccountSession, Error};
use estafette_types::{MailboxId, Rights};

/// The nearest ancestor of a name that is a mailbox, and the names between the two.
#[derive(Default)]
struct Ancestry {
    parent: Option<Share>,
    /// The rights on the whole mailbox, which apply at the top level.
    whole: Rights,
    missing: Vec<Mailbox>,
}

impl Ancestry {
    /// The failure does not tell whether the parent exists.
    fn require_create(&self) -> Result<(), Failure> {
        let may_create = self.parent.map_or(self.whole, |parent| parent.rights).has(Rights::CREATE);
        if may_create { Ok(()) } else { Err(Failure::NoPermission) }
    }
}

/// The other entries are the owner's private ones (RFC 5464 §3.2).
fn is_shared_entry(name: &str) -> bool {
    name.starts_with("/shared/")
}

impl Guest {
    pub(super) async fn request(
        &mut self,
        session: &mut AccountSession,
        request: Request,
    ) -> Result<Response, Stop> {
        match request {
            Request::Mailboxes { .. } => {
                self.catch_up(session).await?;
                let Response::Mailboxes(all) = run(session, request).await? else {
                    return Err(Failure::Internal.into());
                };
                Ok(Response::Mailboxes(
                    all.into_iter().filter_map(|info| self.listed(session, info)).collect(),
                ))
            }
            Request::Status { name, deleted_bytes } => {
                let share = self.open(session, &name, Rights::READ).await?;
                match run(session, Request::Status { name, deleted_bytes }).await? {
                    Response::Status(id, counts) if id == share.mailbox => {
                        Ok(Response::SharedStatus(share, counts))
                    }
                    _ => Err(Failure::NonExistent.into()),
                }
            }
            Request::Select { name, read_only, claim_recent } => {
                Box::pin(self.select(session, name, read_only, claim_recent)).await
            }
            Request::Create { name, special_use } => Box::pin(self.create(session, name, special_use)).await,
            Request::Delete { name } => {
                if !self.is_owner(session) {
                    self.open(session, &name, Rights::DELETE_MAILBOX).await?;
                }
                let response = run(session, Request::Delete { name }).await?;
                Box::pin(self.mail.prune_grants(session.account())).await;
                Ok(response)
            }
            Request::Rename { from, to } => {
                self.open(session, &from, Rights::DELETE_MAILBOX).await?;
                // That would move messages away, which `x` does not allow.
                if convert::existing_name(&from).is_ok_and(|name| name.is_inbox()) {
                    return Err(Failure::NoPermission.into());
                }
                self.ancestry(session, &to).await?.require_create()?;
                Ok(run(session, Request::Rename { from, to }).await?)
            }
            Request::Metadata { name: Some(name) } => Box::pin(self.metadata(session, name)).await,
            Request::SetMetadata { name: Some(name), entries } => {
                self.open(session, &name, Rights::LOOKUP | Rights::WRITE).await?;
                if !entries.iter().all(|(entry, _)| is_shared_entry(entry)) {
                    return Err(Failure::NoPrivateEntries.into());
                }
                Ok(run(session, Request::SetMetadata { name: Some(name), entries }).await?)
            }
            other => Box::pin(self.request_in_selected(session, other)).await,
        }
    }

    /// A mailbox as the user sees it. Its special use and subscription are the owner's affair.
    fn listed(&self, session: &AccountSession, info: MailboxInfo) -> Option<MailboxInfo> {
        let share = self.share(session, info.id.filter(|_| !info.no_select)?);
        let may_read = share.rights.has(Rights::READ);
        share.rights.has(Rights::LOOKUP).then(|| MailboxInfo {
            id: Some(SHARED_MAILBOX),
            name: info.name,
            special_use: Vec::new(),
            subscribed: false,
            // A mailbox whose STATUS is withheld must be `\Noselect` (RFC 5819 §2).
            no_select: info.counts.is_some() && !may_read,
            counts: info.counts.filter(|_| may_read),
            share: Some(share),
        })
    }

    async fn select(
        &mut self,
        session: &mut AccountSession,
        name: Mailbox,
        read_only: bool,
        claim_recent: bool,
    ) -> Result<Response, Stop> {
        let share = self.open(session, &name, Rights::READ).await?;
        let claim_recent = claim_recent && is_writable(share.rights);
        match run(session, Request::Select { name, read_only, claim_recent }).await? {
            Response::Selected(mut selected) if selected.id == share.mailbox => {
                selected.id = SHARED_MAILBOX;
                selected.share = Some(share);
                selected.read_only = !is_writable(share.rights);
                selected.special_use.clear();
                Ok(Response::Selected(selected))
            }
            // The name has passed to another mailbox since the check.
            _ => Err(Failure::NonExistent.into()),
        }
    }

    /// Creates a mailbox with the access control list of its parent (RFC 4314 §4).
    async fn create(
        &mut self,
        session: &mut AccountSession,
        name: Mailbox,
        special_use: Vec<SpecialUse>,
    ) -> Result<Response, Stop> {
        self.catch_up(session).await?;
        let ancestry = self.ancestry(session, &name).await?;
        if !self.is_owner(session) {
            ancestry.require_create()?;
            if !special_use.is_empty() {
                return Err(Failure::UseAttribute.into());
            }
        }
        let Response::Created(id) = run(session, Request::Create { name, special_use }).await? else {
            return Err(Failure::Internal.into());
        };
        self.inherit(session, ancestry, id).await;
        Ok(if self.is_owner(session) {
            Response::Created(id)
        } else {
            Response::SharedCreated(self.share(session, id))
        })
    }

    async fn ancestry(&mut self, session: &mut AccountSession, name: &Mailbox) -> Result<Ancestry, Error> {
        let whole =
            self.mail.directory().read().rights_on(session.account().account, &Shared::Mail, self.user);
        let mut ancestry = Ancestry { whole, ..Ancestry::default() };
        let first = new_name(name).ok().and_then(|name| name.parent());
        let ancestors: Vec<Mailbox> = std::iter::successors(first, MailboxName::parent)
            .filter_map(|name| convert::name(&name))
            .collect();
        for ancestor in ancestors {
            if let Some((share, _)) = self.find(session, &ancestor).await? {
                ancestry.parent = Some(share);
                break;
            }
            ancestry.missing.push(ancestor);
        }
        Ok(ancestry)
    }

    async fn inherit(&mut self, session: &mut AccountSession, ancestry: Ancestry, created: MailboxId) {
        let Some(Share { owner, mailbox: parent, .. }) = ancestry.parent else { return };
        let mut children = vec![created];
        for name in ancestry.missing {
            let found = self.find(session, &name).await.ok().flatten();
            children.extend(found.map(|(share, _)| share.mailbox));
        }
        self.mail.inherit_grants(owner, parent, children).await;
    }

    /// Reads the shared entries, under the rights of RFC 5464 §3.3.
    async fn metadata(&mut self, session: &mut AccountSession, name: Mailbox) -> Result<Response, Stop> {
        let share = self.open(session, &name, Rights::LOOKUP).await?;
        if !share.rights.has_any(Rights::READ | Rights::SEEN | Rights::WRITE | Rights::INSERT | Rights::POST)
        {
            return Err(Failure::NoPermission.into());
        }
        let response = run(session, Request::Metadata { name: Some(name.clone()) }).await?;
        // The name may have passed to another mailbox since the check.
        match (response, self.find(session, &name).await?) {
            (Response::Metadata(mut entries), Some((now, _))) if now.mailbox == share.mailbox => {
                entries.retain(|(entry, _)| is_shared_entry(entry));
                Ok(Response::Metadata(entries))
            }
            _ => Err(Failure::NonExistent.into()),
        }
    }
}

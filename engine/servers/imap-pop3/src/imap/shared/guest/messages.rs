//! A guest's requests about messages.

use super::super::super::convert::existing_name;
use super::super::selected_mailbox;
use super::super::wire::Reply;
use super::{Guest, Stop, is_writable, require, run};
use estafette_imap::codec::command::{Mailbox, StoreAction};
use estafette_imap::session::request::{BlobKey, Changed, Failure};
use estafette_imap::session::{Flags, Request, Response, Share};
use estafette_mailstore::{AccountSession, Error};
use estafette_types::{ModSeq, Rights, Uid, UidSet, UidValidity};

impl Guest {
    pub(super) async fn request_in_selected(
        &mut self,
        session: &mut AccountSession,
        mut request: Request,
    ) -> Result<Response, Stop> {
        if matches!(request, Request::Read { .. }) {
            let may_read = self.reading.is_some_and(|id| self.share(session, id).rights.has(Rights::READ));
            return if may_read {
                Ok(run(session, request).await?)
            } else {
                Err(Failure::MailboxGone.into())
            };
        }
        let needed = match request {
            Request::Expunge { .. } => Rights::EXPUNGE,
            Request::Copy { remove: true, .. } => Rights::REMOVE,
            _ => Rights::NONE,
        };
        let share = self.selected(session, needed)?;
        *selected_mailbox(&mut request).ok_or(Failure::Internal)? = share.mailbox;
        match &mut request {
            Request::Fetch { .. } => self.reading = Some(share.mailbox),
            Request::Recent { claim, .. } => *claim &= is_writable(share.rights),
            // These copies keep all their flags.
            Request::Copy { to, .. } => {
                self.open(session, to, Rights::INSERT | Rights::FLAGS).await?;
            }
            _ => {}
        }
        match request {
            Request::Store { uids, how, flags, unchanged_since, .. } if !share.rights.has(Rights::FLAGS) => {
                store_permitted(session, share, uids, how, flags, unchanged_since).await
            }
            other => Ok(run(session, other).await?),
        }
    }

    pub(super) async fn find_message(
        &mut self,
        session: &mut AccountSession,
        name: &Mailbox,
        wanted: Option<UidValidity>,
        uid: Uid,
    ) -> Result<Reply, Stop> {
        self.catch_up(session).await?;
        let (share, uid_validity) = require(self.find(session, name).await?, Rights::READ)?;
        if wanted.is_some_and(|wanted| wanted != uid_validity) {
            return Err(Failure::NonExistent.into());
        }
        // No other mailbox of the account has this UIDVALIDITY, even if it takes the name now.
        let name = existing_name(name).map_err(Error::from)?;
        let found = match session.find_message(name.clone(), Some(uid_validity), uid).await {
            Ok(found) => found,
            Err(error) => {
                session.recover(error).await?;
                session.find_message(name, Some(uid_validity), uid).await?
            }
        };
        let (hash, structure) = found.ok_or(Failure::NonExistent)?;
        self.reading = Some(share.mailbox);
        Ok(Reply::Message(BlobKey(hash.0), Some(structure)))
    }
}

/// STORE for a user who may change only some flags. The others stay as they are, and the request
/// fails only if it names none that may be changed (RFC 4314 §4).
async fn store_permitted(
    session: &mut AccountSession,
    Share { mailbox, rights, .. }: Share,
    uids: UidSet,
    how: StoreAction,
    named: Flags,
    unchanged_since: Option<ModSeq>,
) -> Result<Response, Stop> {
    let flags = named.clone().permitted(rights);
    let is_replace = how == StoreAction::Replace;
    if !rights.has_any(Rights::FLAGS) || (!is_replace && flags == Flags::default() && flags != named) {
        return Err(Failure::NoPermission.into());
    }
    let how = if is_replace { StoreAction::Add } else { how };
    let stored =
        run(session, Request::Store { mailbox, uids, how, flags, unchanged_since, silent: false }).await?;
    let Response::Stored { messages, modified, .. } = &stored else { return Err(Failure::Internal.into()) };
    let flags = if is_replace { surplus(messages, &named).permitted(rights) } else { Flags::default() };
    if flags == Flags::default() {
        return Ok(stored);
    }
    let uids = messages.iter().map(|message| message.uid).collect();
    let modified = modified.clone();
    let remove = Request::Store {
        mailbox,
        uids,
        how: StoreAction::Remove,
        flags,
        unchanged_since: None,
        silent: false,
    };
    match run(session, remove).await? {
        Response::Stored { messages, own_modseq, modseq, .. } => {
            Ok(Response::Stored { messages, modified, own_modseq, modseq })
        }
        _ => Err(Failure::Internal.into()),
    }
}

/// The flags that some of the messages have, and that are not `wanted`.
fn surplus(messages: &[Changed], wanted: &Flags) -> Flags {
    let mut surplus = Flags::default();
    for Changed { flags, .. } in messages {
        surplus.system = surplus.system.with(flags.system.without(wanted.system));
        for keyword in flags.keywords.iter().filter(|keyword| !wanted.keywords.contains(keyword)) {
            surplus.add_keyword(keyword.clone());
        }
    }
    surplus
}

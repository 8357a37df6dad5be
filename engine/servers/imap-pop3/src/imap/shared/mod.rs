//! Shared mailboxes (RFC 4314; decision 060): routes a session's requests to the account that they
//! concern.
//!
//! A `guest` executes them in the owner's account and enforces the rights. A `link` reaches it on any
//! node. `transfer` joins two accounts for APPEND, COPY and MOVE, and `acl` changes the grants.
//!
//! Invariant: between commands, a session keeps only the link of a selected shared mailbox.

mod acl;
mod guest;
mod link;
mod names;
mod transfer;
mod wire;

pub(crate) use link::GuestAcceptor;
pub(super) use link::Link;

use super::commands::INLINE_NAMES_MAX;
use super::{append, execute_with_retries, failure};
use estafette_directory::Shared;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::session::request::{Failure, MailboxInfo, NewMessage, NewPart, Quota};
use estafette_imap::session::{Request, Response, SHARED_MAILBOX, Share};
use estafette_mailstore::{AccountSession, Error, MailStore};
use estafette_mesh::BoxFuture;
use estafette_node::admission::{is_abandoned, yield_turn};
use estafette_types::{AccountId, MailboxId, Rights};
use futures_util::StreamExt;
use guest::Guest;
use names::{is_reserved, is_shared};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use wire::{Call, Head, Reply};

/// The most accounts whose mailboxes are listed at once.
const LIST_QUERIES_MAX: usize = 16;
/// How long a LIST waits for the mailboxes of other users.
const LIST_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of shared mailboxes after which a LIST asks no further account.
const LISTED_MAX: usize = 20_000;
/// The most links that one command opens. Only the URLs of CATENATE can need more than one.
const LINKS_MAX: usize = 8;

/// The selected mailbox that a request names.
fn selected_mailbox(request: &mut Request) -> Option<&mut MailboxId> {
    match request {
        Request::Fetch { mailbox, .. }
        | Request::Flags { mailbox, .. }
        | Request::Store { mailbox, .. }
        | Request::Copy { mailbox, .. }
        | Request::Expunge { mailbox, .. }
        | Request::Search { mailbox, .. }
        | Request::Arrange { mailbox, .. }
        | Request::Resync { mailbox, .. }
        | Request::Changes { mailbox, .. }
        | Request::Recent { mailbox, .. } => Some(mailbox),
        _ => None,
    }
}

/// Whether a request needs a [`Router`]. All others concern only the user's own account.
pub(super) fn is_routed(mail: &MailStore, user: AccountId, has_link: bool, request: &mut Request) -> bool {
    if selected_mailbox(request).is_some_and(|mailbox| *mailbox == SHARED_MAILBOX) {
        return true;
    }
    let has_grants =
        || mail.directory().read().grants_of(user).any(|(on, ..)| matches!(on, Shared::Mailbox(_)));
    match &*request {
        Request::Acl { .. } | Request::Mailboxes { .. } => true,
        Request::Create { name, .. } => is_reserved(name) || has_grants(),
        Request::Delete { name } => is_shared(name) || has_grants(),
        Request::Rename { from, to } => is_shared(from) || is_reserved(to),
        Request::Select { name, .. } => has_link || is_shared(name),
        Request::Read { .. } => has_link,
        Request::Spool { spool_handle: None, .. } => {
            !mail.directory().read().sharing_mail_with(user).is_empty()
        }
        Request::Status { name, .. }
        | Request::Subscribe { name, subscribed: false }
        | Request::Append { name, .. }
        | Request::Copy { to: name, .. }
        | Request::Metadata { name: Some(name) }
        | Request::SetMetadata { name: Some(name), .. }
        | Request::Quota { of_mailbox: Some(name) } => is_shared(name),
        Request::AppendAll { name, messages, replaces, .. } => {
            let mut parts = messages.iter().flat_map(|message| &message.parts);
            is_shared(name)
                || replaces.is_some_and(|(mailbox, _)| mailbox == SHARED_MAILBOX)
                || parts.any(|part| matches!(part, NewPart::Url { url, .. } if is_shared(&url.mailbox)))
        }
        _ => false,
    }
}

/// A mailbox name in the terms of its owner, who may be the user.
struct Place {
    owner: AccountId,
    name: Mailbox,
}

/// Executes one request of a session.
pub(super) struct Router<'a> {
    mail: &'a Arc<MailStore>,
    user: AccountId,
    client: IpAddr,
    /// The generation of the user's account at the login.
    generation: u64,
    session: &'a mut AccountSession,
    /// Executes calls in `session`.
    own: Guest,
    /// The link of the shared mailbox that was selected last.
    selected: &'a mut Option<Box<Link>>,
    /// The links that end with the request.
    others: Vec<Link>,
}

impl<'a> Router<'a> {
    pub(super) fn new(
        mail: &'a Arc<MailStore>,
        client: IpAddr,
        generation: u64,
        session: &'a mut AccountSession,
        selected: &'a mut Option<Box<Link>>,
    ) -> Router<'a> {
        let user = session.account().account;
        let own = Guest::new(Arc::clone(mail), user);
        Router { mail, user, client, generation, session, own, selected, others: Vec::new() }
    }

    pub(super) fn execute(mut self, request: Request) -> BoxFuture<'a, Response> {
        Box::pin(async move { self.route(request).await.unwrap_or_else(Response::Failed) })
    }

    async fn route(&mut self, request: Request) -> Result<Response, Failure> {
        match request {
            Request::Acl { name, action } => Box::pin(self.acl(&name, action)).await,
            Request::Mailboxes { counts, deleted_bytes } => Box::pin(self.list(counts, deleted_bytes)).await,
            Request::Select { name, read_only, claim_recent } => {
                Box::pin(self.select(name, read_only, claim_recent)).await
            }
            Request::Subscribe { name, subscribed: false } => Box::pin(self.unsubscribe(name)).await,
            // The target is not known yet, and so neither is the quota that applies.
            Request::Spool { spool_handle: None, size, pieces, binary } => {
                let spool =
                    append::unmetered_spool(self.mail, size, binary).map_err(|error| self.failure(error))?;
                self.personal(Request::Spool { spool_handle: Some(spool), size, pieces, binary }).await
            }
            Request::Append { name, flags, date, spool_handle, body, binary } => {
                let parts = vec![NewPart::Text { spool_handle, body, size_bytes: 0 }];
                Box::pin(self.append(&name, vec![NewMessage { flags, date, parts, binary }], None, u64::MAX))
                    .await
            }
            Request::AppendAll { name, messages, replaces, limit_bytes } => {
                Box::pin(self.append(&name, messages, replaces, limit_bytes)).await
            }
            Request::Copy { mailbox, uids, require_all, to, remove } => {
                Box::pin(self.copy(mailbox, uids, &to, remove, require_all)).await
            }
            other => Box::pin(self.forward(other)).await,
        }
    }

    /// Passes a request to the one account that it concerns.
    async fn forward(&mut self, request: Request) -> Result<Response, Failure> {
        match request {
            Request::Create { name, special_use } => {
                let place = self.place(&name).ok().filter(|_| is_shared(&name) || !is_reserved(&name));
                let Place { owner, name } = place.ok_or(Failure::NoPermission)?;
                self.request(owner, Request::Create { name, special_use }).await
            }
            Request::Delete { name } => {
                let Place { owner, name } = self.place(&name)?;
                self.request(owner, Request::Delete { name }).await
            }
            Request::Rename { from, to } => {
                if names::split(&from).zip(names::split(&to)).is_none_or(|(from, to)| from.0 != to.0) {
                    return Err(Failure::Cannot);
                }
                let from = self.place(&from)?;
                let to = self.place(&to)?;
                self.request(from.owner, Request::Rename { from: from.name, to: to.name }).await
            }
            Request::Status { name, deleted_bytes } => {
                let Place { owner, name } = self.place(&name)?;
                let call = Call::Request(Request::Status { name, deleted_bytes }.try_into()?);
                self.query(owner, call).await?.into_response()
            }
            Request::Metadata { name: Some(name) } => {
                let Place { owner, name } = self.place(&name)?;
                let call = Call::Request(Request::Metadata { name: Some(name) }.try_into()?);
                self.query(owner, call).await?.into_response()
            }
            Request::SetMetadata { name: Some(name), entries } => {
                let Place { owner, name } = self.place(&name)?;
                self.request(owner, Request::SetMetadata { name: Some(name), entries }).await
            }
            // The owner's usage would tell about hidden mailboxes, so a shared one shows no root.
            Request::Quota { of_mailbox: Some(name) } => {
                self.look_up(&name, Rights::NONE).await.map(|_| Response::Quota(Quota::default()))
            }
            other => {
                let owner = self.owner_of(SHARED_MAILBOX)?;
                let response = self.request(owner, other).await;
                self.owner_of(SHARED_MAILBOX).and(response)
            }
        }
    }

    /// Finds the account that a name belongs to.
    fn place(&self, name: &Mailbox) -> Result<Place, Failure> {
        let Some((address, rest)) = names::split(name) else {
            return Ok(Place { owner: self.user, name: name.clone() });
        };
        let owners = names::owners(&self.mail.directory().read(), self.user);
        let (owner, _) =
            owners.into_iter().find(|(_, level)| level == address).ok_or(Failure::NonExistent)?;
        Ok(Place { owner, name: Mailbox::new(rest).ok_or(Failure::NonExistent)? })
    }

    /// The account of the selected mailbox. The session ends if the link to it was lost.
    fn owner_of(&self, selected: MailboxId) -> Result<AccountId, Failure> {
        match (selected, self.selected.as_deref()) {
            (SHARED_MAILBOX, Some(link)) => Ok(link.owner),
            (SHARED_MAILBOX, None) => Err(Failure::Remote),
            _ => Ok(self.user),
        }
    }

    fn failure(&self, error: Error) -> Failure {
        failure(self.mail, Some(&*self.session), error)
    }

    async fn personal(&mut self, request: Request) -> Result<Response, Failure> {
        Box::pin(execute_with_retries(self.session, request)).await.map_err(|error| self.failure(error))
    }

    async fn request(&mut self, owner: AccountId, request: Request) -> Result<Response, Failure> {
        self.call(owner, Call::Request(request.try_into()?)).await?.into_response()
    }

    /// Makes a call in any account. It prefers the link of the selected mailbox, whose node has then
    /// applied the session's own changes.
    fn call(&mut self, owner: AccountId, call: Call) -> BoxFuture<'_, Result<Reply, Failure>> {
        Box::pin(async move {
            if owner == self.user {
                return self.own.call(self.session, call).await;
            }
            let is_open =
                self.selected.as_deref().into_iter().chain(&self.others).any(|link| link.owner == owner);
            if !is_open {
                if self.others.len() == LINKS_MAX {
                    return Err(Failure::Limit);
                }
                let link = Link::open(self.mail, Head { owner, user: self.user }).await?;
                self.others.push(link);
            }
            let mut links = self.selected.as_deref_mut().into_iter().chain(&mut self.others);
            let link = links.find(|link| link.owner == owner).ok_or(Failure::Internal)?;
            let reply = link.call(call).await;
            if !matches!(reply, Err(Failure::Remote)) {
                return reply;
            }
            self.selected.take_if(|link| link.owner == owner);
            Err(Failure::Unavailable)
        })
    }

    /// Makes a call that changes nothing, without opening a link.
    async fn query(&mut self, owner: AccountId, call: Call) -> Result<Reply, Failure> {
        if owner == self.user {
            return self.own.call(self.session, call).await;
        }
        Box::pin(link::query(Arc::clone(self.mail), Head { owner, user: self.user }, call)).await
    }

    async fn look_up(&mut self, name: &Mailbox, needed: Rights) -> Result<Share, Failure> {
        let Place { owner, name } = self.place(name)?;
        self.query(owner, Call::Lookup(name, needed)).await?.into_share()
    }

    async fn select(
        &mut self,
        name: Mailbox,
        read_only: bool,
        claim_recent: bool,
    ) -> Result<Response, Failure> {
        *self.selected = None;
        self.session.unselect();
        let Some((address, _)) = names::split(&name) else {
            return self.personal(Request::Select { name, read_only, claim_recent }).await;
        };
        let Place { owner, name } = self.place(&name)?;
        let response = self.request(owner, Request::Select { name, read_only, claim_recent }).await?;
        let Response::Selected(mut selected) = response else { return Err(Failure::Internal) };
        selected.name = names::join(address, &selected.name).ok_or(Failure::NonExistent)?;
        *self.selected = self.others.pop().map(Box::new);
        Ok(Response::Selected(selected))
    }

    /// Removes the names in the namespace from a list of the own account. Returns the subscribed ones,
    /// each in its present and its stored form.
    async fn take_subscriptions(
        &self,
        all: &mut Vec<MailboxInfo>,
    ) -> Result<Vec<(Mailbox, Mailbox)>, Failure> {
        let shared = all.extract_if(.., |info| is_shared(&info.name));
        let stored: Vec<Mailbox> = shared.filter(|info| info.subscribed).map(|info| info.name).collect();
        if stored.is_empty() {
            return Ok(Vec::new());
        }
        let owners = names::owners(&self.mail.directory().read(), self.user);
        let heavy = stored.len() * owners.len().max(1) > INLINE_NAMES_MAX;
        let mail = Arc::clone(self.mail);
        let rename = move || {
            let mut pairs = Vec::new();
            for name in stored.into_iter().take_while(|_| !is_abandoned()) {
                yield_turn();
                // The directory is locked for each name, because its changes wait for the lock.
                pairs.push((names::present(&mail.directory().read(), &owners, &name), name));
            }
            Ok(pairs)
        };
        self.session.compute(heavy, rename).await.map_err(|error| self.failure(error))
    }

    /// Ends the subscription to a shared mailbox under its present and its former names.
    async fn unsubscribe(&mut self, name: Mailbox) -> Result<Response, Failure> {
        let listed = self.personal(Request::Mailboxes { counts: false, deleted_bytes: false }).await?;
        let Response::Mailboxes(mut all) = listed else { return Err(Failure::Internal) };
        for (present, stored) in self.take_subscriptions(&mut all).await? {
            if present == name && stored != name {
                self.personal(Request::Subscribe { name: stored, subscribed: false }).await?;
            }
        }
        self.personal(Request::Subscribe { name, subscribed: false }).await
    }

    /// Lists the own and the shared mailboxes. The own account stores the subscriptions to both.
    async fn list(&mut self, counts: bool, deleted_bytes: bool) -> Result<Response, Failure> {
        let Response::Mailboxes(mut all) =
            self.personal(Request::Mailboxes { counts, deleted_bytes }).await?
        else {
            return Err(Failure::Internal);
        };
        let subscriptions = self.take_subscriptions(&mut all).await?;
        let shared = list_shared(self.mail, self.user, counts, deleted_bytes).await;
        let added = subscriptions.len() + shared.iter().map(|(_, list)| list.len()).sum::<usize>();
        if added == 0 {
            return Ok(Response::Mailboxes(all));
        }
        let heavy = all.len() + added > INLINE_NAMES_MAX;
        let merge = move || Ok(Response::Mailboxes(merge_lists(all, shared, subscriptions)));
        self.session.compute(heavy, merge).await.map_err(|error| self.failure(error))
    }
}

/// The level of an owner in the namespace, and the mailboxes that it shares, under its own names.
type SharedList = (String, Vec<MailboxInfo>);

/// Adds the shared mailboxes and the subscriptions in their namespace to the own ones, in order.
fn merge_lists(
    mut all: Vec<MailboxInfo>,
    shared: Vec<SharedList>,
    subscriptions: Vec<(Mailbox, Mailbox)>,
) -> Vec<MailboxInfo> {
    let mut subscribed: BTreeSet<Mailbox> = subscriptions.into_iter().map(|(present, _)| present).collect();
    for (address, list) in shared {
        for info in list {
            let Some(name) = names::join(&address, &info.name) else { continue };
            all.push(MailboxInfo { subscribed: subscribed.remove(&name), name, ..info });
        }
    }
    all.extend(subscribed.into_iter().map(|name| MailboxInfo {
        id: None,
        name,
        special_use: Vec::new(),
        subscribed: true,
        no_select: false,
        counts: None,
        share: None,
    }));
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

/// The mailboxes that other users share with `user`. An account that cannot be reached is left out,
/// so that its outage does not keep the user from the own mail.
async fn list_shared(
    mail: &Arc<MailStore>,
    user: AccountId,
    counts: bool,
    deleted_bytes: bool,
) -> Vec<SharedList> {
    let deadline = Instant::now() + LIST_TIMEOUT;
    let owners = names::owners(&mail.directory().read(), user);
    let ask = |(owner, address): (AccountId, String)| -> BoxFuture<'static, SharedList> {
        let call = Call::Request(wire::Forwarded::Mailboxes { counts, deleted_bytes });
        let reply = timeout_at(deadline, link::query(Arc::clone(mail), Head { owner, user }, call));
        Box::pin(async move {
            let reply = reply.await.unwrap_or(Err(Failure::Unavailable));
            let Ok(Response::Mailboxes(all)) = reply.and_then(Reply::into_response) else {
                tracing::warn!(owner = owner.0, "cannot list the shared mailboxes of an account");
                return (address, Vec::new());
            };
            (address, all)
        })
    };
    let queries: Vec<_> = owners.into_iter().map(ask).collect();
    let mut lists = futures_util::stream::iter(queries).buffered(LIST_QUERIES_MAX);
    let mut all = Vec::new();
    let mut listed = 0;
    while listed < LISTED_MAX
        && let Some((address, list)) = lists.next().await
    {
        listed += list.len();
        all.push((address, list));
    }
    all
}

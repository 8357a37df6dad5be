//! Command dispatch: checks the session state, starts commands, and routes backend responses to
//! them.
//!
//! Each command has its own file with a `start` function that returns [`Next`]. A command that
//! needs the backend keeps its state in a [`Pending`] value until the response arrives.

mod acl;
mod append;
mod authenticate;
pub(super) mod capability;
mod check;
mod close;
mod compress;
mod copy;
mod create;
mod delete;
mod enable;
mod expunge;
pub(super) mod fetch;
mod id;
pub(super) mod idle;
mod jmap_access;
mod list;
mod login;
mod logout;
mod lsub;
mod metadata;
mod multisearch;
mod namespace;
mod noop;
pub(super) mod notify;
mod order;
mod quota;
mod rename;
mod search;
mod select;
mod starttls;
mod status;
mod store;
mod subscribe;
mod uid_only;
mod unauthenticate;

use super::core::{Core, Finished, Next, Outcome, refused};
use super::request::Response;
use super::sync::Sync;
use super::{cost, progress};
use crate::codec::command::{Command, CommandBody, Tag};
use crate::codec::response::Progress;
use estafette_sasl::Exchange;

/// The states in which a command is allowed (RFC 9051 §3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequiredState {
    Any,
    NotAuthenticated,
    Authenticated,
    Selected,
}

/// The state that a command requires.
fn required_state(body: &CommandBody) -> RequiredState {
    use CommandBody as C;
    match body {
        C::Capability | C::Noop | C::Logout | C::Id(_) => RequiredState::Any,
        C::StartTls | C::Authenticate(_) | C::Login { .. } => RequiredState::NotAuthenticated,
        C::Enable(_) | C::Select(_) | C::Examine(_) | C::Create(_) | C::Delete(_) => {
            RequiredState::Authenticated
        }
        C::Rename { .. } | C::Subscribe(_) | C::Unsubscribe(_) | C::List(_) => RequiredState::Authenticated,
        C::Lsub { .. } | C::Namespace | C::Status { .. } | C::Append(_) => RequiredState::Authenticated,
        C::Idle | C::GetQuota(_) | C::GetQuotaRoot(_) | C::SetQuota { .. } => RequiredState::Authenticated,
        C::Acl { .. } | C::GetMetadata(_) | C::SetMetadata(_) | C::Compress => RequiredState::Authenticated,
        C::Unauthenticate | C::GetJmapAccess => RequiredState::Authenticated,
        C::Notify(_) | C::MultiSearch(_) => RequiredState::Authenticated,
        C::Order { .. } | C::Replace(_) => RequiredState::Selected,
        C::Check | C::Close | C::Unselect | C::Expunge(_) | C::Search { .. } => RequiredState::Selected,
        C::Fetch(_) | C::Store(_) | C::Copy { .. } | C::Move { .. } => RequiredState::Selected,
    }
}

/// Begins a command.
pub(super) fn start(core: &mut Core, command: Command) -> Next {
    let Command { tag, body } = command;
    let logged_in = core.account.is_some();
    let selected = core.view.is_some();
    let wrong = match required_state(&body) {
        RequiredState::NotAuthenticated if logged_in => Some("Already logged in"),
        RequiredState::Authenticated | RequiredState::Selected if !logged_in => Some("Not authenticated"),
        RequiredState::Selected if !selected => Some("No mailbox selected"),
        _ => None,
    };
    if let Some(text) = wrong {
        return Outcome::bad(text).of(tag);
    }
    if let Some(name) = core.config.withdrawn.needed_by(&body) {
        return capability::refuse(tag, name);
    }
    if core.enabled.uid_only && uid_only::uses_sequence_numbers(&body) {
        return uid_only::refuse(tag);
    }
    notify::before_command(core, &body);
    progress::start(core, &tag, &body);
    match body {
        CommandBody::Capability => capability::start(core, tag),
        CommandBody::Noop => noop::start(tag),
        CommandBody::Logout => logout::start(tag),
        CommandBody::Id(given) => id::start(core, tag, &given),
        CommandBody::StartTls => starttls::start(core, tag),
        CommandBody::Authenticate(what) => authenticate::start(core, tag, what),
        CommandBody::Login { username, password } => login::start(core, tag, &username, password),
        CommandBody::Idle => idle::start(core, tag),
        other => start_authenticated(core, tag, other),
    }
}

fn start_authenticated(core: &mut Core, tag: Tag, body: CommandBody) -> Next {
    match body {
        CommandBody::Enable(what) => enable::start(core, tag, &what),
        CommandBody::Select(what) => select::start(core, tag, what, false),
        CommandBody::Examine(what) => select::start(core, tag, what, true),
        CommandBody::Create(what) => create::start(tag, what),
        CommandBody::Delete(name) => delete::start(tag, name),
        CommandBody::Rename { from, to } => rename::start(tag, from, to),
        CommandBody::Subscribe(name) => subscribe::start(tag, name, true),
        CommandBody::Unsubscribe(name) => subscribe::start(tag, name, false),
        CommandBody::List(what) => list::start(core, tag, what),
        CommandBody::Lsub { reference, pattern } => lsub::start(core, tag, &reference, &pattern),
        CommandBody::Namespace => namespace::start(core, tag),
        CommandBody::Status { mailbox, items } => status::start(core, tag, mailbox, items),
        CommandBody::Append(what) => append::start(core, tag, what),
        CommandBody::Notify(what) => notify::start(core, tag, what),
        CommandBody::MultiSearch(what) => multisearch::start(core, tag, *what),
        CommandBody::GetQuota(root) => quota::start(tag, &root),
        CommandBody::GetQuotaRoot(mailbox) => quota::start_root(tag, mailbox),
        CommandBody::SetQuota { .. } => quota::start_set(tag),
        CommandBody::GetMetadata(what) => metadata::start_get(tag, what),
        CommandBody::SetMetadata(what) => metadata::start_set(tag, what),
        CommandBody::Acl { mailbox, action } => acl::start(tag, mailbox, action),
        CommandBody::Compress => compress::start(core, tag),
        CommandBody::Unauthenticate => unauthenticate::start(core, tag),
        CommandBody::GetJmapAccess => jmap_access::start(core, tag),
        CommandBody::Order { uid, order, key } => order::start(core, tag, uid, order, key),
        CommandBody::Replace(what) => append::start_replace(core, tag, *what),
        CommandBody::Check => check::start(tag),
        CommandBody::Close => close::start(core, tag),
        CommandBody::Unselect => close::start_unselect(core, tag),
        CommandBody::Expunge(set) => expunge::start(core, tag, set.as_ref()),
        CommandBody::Search { uid, search } => search::start(core, tag, uid, search),
        CommandBody::Fetch(what) => fetch::start(core, tag, what),
        CommandBody::Store(what) => store::start(core, tag, what),
        CommandBody::Copy { uid, set, mailbox } => copy::start(core, tag, uid, &set, mailbox, false),
        CommandBody::Move { uid, set, mailbox } => copy::start(core, tag, uid, &set, mailbox, true),
        // The others are begun by `start`.
        _ => Outcome::bad("Unknown command").of(tag),
    }
}

/// The next line of AUTHENTICATE.
pub(super) fn on_sasl_response(core: &mut Core, tag: Tag, exchange: Exchange, line: &[u8]) -> Next {
    authenticate::on_sasl_response(core, tag, exchange, line)
}

/// The state of a command that waits for the backend or for the client to read.
#[derive(Debug)]
pub(crate) enum Pending {
    Acl(Box<acl::Waiting>),
    Append(append::Appending),
    Close(close::Closing),
    Copy(copy::Copying),
    Create(create::Creating),
    Delete(delete::Deleting),
    Events(Box<notify::Polling>),
    Expunge(Tag),
    Fetch(Box<fetch::Fetching>),
    List(Box<list::Listing>),
    Login(login::LoggingIn),
    Lsub(Box<lsub::Listing>),
    Metadata(Box<metadata::Reading>),
    MultiSearch(Box<multisearch::Searching>),
    Notify(notify::Setting),
    Order(order::Arranging),
    /// Spooling a part of a message whose command is still being read.
    Spool,
    Quota(quota::Reading),
    /// The last step of a synchronization that found new messages.
    Recent(Sync),
    Rename(rename::Renaming),
    Search(search::Searching),
    Select(select::Selecting),
    Status(status::Reading),
    Store(Box<store::Storing>),
    /// The flag says whether the request is a linearizable read.
    Sync(Sync, bool),
    Unauthenticate(Tag),
    /// A command that only needs its completion response.
    Plain(Finished),
}

impl Pending {
    /// Continues the command with the backend's response.
    pub(crate) fn on_response(self, core: &mut Core, response: Response) -> Next {
        match self {
            Pending::Acl(open) => open.on_response(core, response),
            Pending::Append(open) => open.on_response(core, response),
            Pending::Close(open) => open.on_response(response),
            Pending::Copy(open) => open.on_response(core, response),
            Pending::Create(open) => open.on_response(core, &response),
            Pending::Delete(open) => open.on_response(core, &response),
            Pending::Events(open) => open.on_response(core, response),
            Pending::Expunge(tag) => expunge::on_response(core, tag, response),
            Pending::Fetch(open) => open.on_response(core, response),
            Pending::List(open) => open.on_response(core, response),
            Pending::Login(open) => open.on_response(core, response),
            Pending::Lsub(open) => open.on_response(core, response),
            Pending::Metadata(open) => open.on_response(core, response),
            Pending::MultiSearch(open) => open.on_response(core, response),
            Pending::Notify(open) => open.on_response(core, response),
            Pending::Order(open) => open.on_response(core, response),
            Pending::Unauthenticate(tag) => unauthenticate::on_response(core, &tag, &response),
            Pending::Spool => append::on_spooled(core, response),
            Pending::Quota(open) => open.on_response(core, response),
            Pending::Recent(open) => open.on_recent(core, &response),
            Pending::Rename(open) => open.on_response(core, &response),
            Pending::Search(open) => open.on_response(core, response),
            Pending::Select(open) => open.on_response(core, response),
            Pending::Status(open) => open.on_response(core, response),
            Pending::Store(open) => open.on_response(core, response),
            Pending::Sync(open, linearizable) => open.on_response(core, response, linearizable),
            Pending::Plain(finished) => match response {
                Response::Done => Next::Finish(finished),
                other => refused(finished.tag, &other),
            },
        }
    }

    /// Continues the command after the output buffer has drained.
    pub(crate) fn drained(self, core: &mut Core) -> Next {
        match self {
            Pending::Fetch(open) => open.resume(core),
            Pending::List(open) => open.resume(core),
            Pending::Lsub(open) => open.resume(core),
            Pending::MultiSearch(open) => open.resume(core),
            Pending::Store(open) => open.resume(core),
            Pending::Sync(open, _) => open.drained(core),
            // The others never wait for the peer.
            _ => Next::Abort,
        }
    }

    /// The estimated cost of [`Pending::on_response`].
    pub(crate) fn cost_of_response(&self, response: &Response) -> usize {
        let own = match self {
            Pending::Fetch(open) => open.cost_of_response(response),
            Pending::List(open) => open.cost_of_patterns(),
            _ => 0,
        };
        own + cost::of_response(response)
    }

    /// The estimated cost of [`Pending::drained`].
    pub(crate) fn cost_of_resuming(&self) -> usize {
        match self {
            Pending::Fetch(open) => open.cost_of_resuming(),
            Pending::List(open) => open.walk.cost(),
            Pending::Lsub(open) => open.walk.cost(),
            _ => 0,
        }
    }

    /// Whether the command can take long, and leaves nothing half done if it is dropped.
    pub(crate) fn may_be_abandoned(&self) -> bool {
        let is_search = matches!(self, Pending::Search(_) | Pending::MultiSearch(_) | Pending::Order(_));
        is_search || matches!(self, Pending::Fetch(_) | Pending::List(_) | Pending::Lsub(_))
    }

    /// The progress of a command that counts its own steps.
    pub(crate) fn progress(&self) -> Option<Progress> {
        match self {
            Pending::MultiSearch(open) => Some(open.progress()),
            _ => None,
        }
    }

    /// Whether a response is partly sent, so that no other may be inserted.
    pub(crate) fn mid_response(&self) -> bool {
        match self {
            Pending::Fetch(open) => open.mid_response(),
            _ => false,
        }
    }
}

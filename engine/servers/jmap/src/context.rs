//! [`Context`]: what the method calls of one request share. It lives on a blocking thread, and waits
//! there for the commits of its edits.

use crate::error::{OrFail, refused, unavailable};
use crate::shared::{self, Forwarded};
use crate::{Jmap, User};
use estafette_jmap::{Budget, Capability, CreatedIds, Error, Object, Problem, Set, SetResponse};
use estafette_mailbox::{AccountRef, AccountView, DataType, Edit, Outcome};
use estafette_mailstore::MailStore;
use estafette_node::admission::{Claimant, block_on, is_abandoned, yield_turn};
use estafette_raft::NewBlob;
use estafette_types::MailRights;
use futures_util::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// The time after which a request starts no further work.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);

/// The edits of the current method call.
#[derive(Clone, Copy)]
pub(crate) struct Writes {
    of: DataType,
    /// The state that the first edit requires.
    guard: Option<u64>,
    pub(crate) old: u64,
    /// The latest state that only this call's edits lead to. If another change falls between two of
    /// them, it stays before that change, so that the client's next `/changes` finds it.
    pub(crate) new: u64,
    /// Whether an edit has, or may have, taken effect.
    pub(crate) has_begun: bool,
}

impl Writes {
    pub(crate) fn none() -> Writes {
        Writes { of: DataType::Email, guard: None, old: 0, new: 0, has_begun: false }
    }

    /// Whether the next edit is subject to the client's `ifInState`.
    pub(crate) fn is_guarded(&self) -> bool {
        self.guard.is_some()
    }
}

/// The rest of a method call, which waits for a remote host and therefore runs without a worker.
pub(crate) type Deferred = BoxFuture<'static, Result<(), Error>>;

/// What ends the current call early, apart from the deadline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// Nothing, because it changes something or is the server's own work.
    Never,
    /// The disabling of the account. A later call of the request makes a change, which its user expects
    /// even after closing the page.
    WithAccount,
    /// That, or the client's leaving.
    WithClient,
}

pub(crate) struct Context {
    pub(crate) jmap: Arc<Jmap>,
    pub(crate) user: User,
    /// The account of the calls. It is another than the user's if the user is a guest.
    pub(crate) at: AccountRef,
    /// The rights of a guest; `None` in the user's own account.
    pub(crate) rights: Option<Arc<MailRights>>,
    pub(crate) using: Vec<Capability>,
    pub(crate) created: CreatedIds,
    pub(crate) budget: Budget,
    pub(crate) writes: Writes,
    /// The arguments of the `Email/set` that follows an `EmailSubmission/set` or an `MDN/send`.
    pub(crate) implicit: Option<Object>,
    /// The rest of the current call. Its error replaces the response of that call.
    pub(crate) deferred: Option<Deferred>,
    /// The work of the current call in other accounts. Its responses replace that of the call.
    pub(crate) forwarded: Option<Forwarded>,
    pub(crate) claimant: Claimant,
    stop: Stop,
    deadline: Instant,
    runtime: Handle,
}

impl Jmap {
    /// The memory for the responses to one request.
    pub(crate) fn budget(&self, claimant: Claimant) -> Budget {
        let memory = self.responses.empty_permit(claimant);
        Budget::of(move |bytes| memory.try_grow(bytes).is_ok())
    }

    /// Runs a future that works with a user's data on blocking threads, in the share of `claimant`.
    pub(crate) async fn in_share<T: Send + 'static>(
        &self,
        claimant: Claimant,
        work: BoxFuture<'static, Result<T, Problem>>,
    ) -> Result<T, Problem> {
        self.executor.run(claimant, work).await.map_err(|_| Problem::http(500, "internal error"))?
    }

    /// The rights of `user` in an account; `None` in its own.
    pub(crate) fn guest_rights(&self, user: User, at: AccountRef) -> Option<Arc<MailRights>> {
        (at.account != user.account).then(|| Arc::new(self.rights(at.account, user.account)))
    }

    /// Begins a request that uses the shares of `claimant`.
    pub(crate) fn context(self: &Arc<Self>, claimant: Claimant, user: User, at: AccountRef) -> Context {
        Context {
            jmap: Arc::clone(self),
            user,
            at,
            rights: self.guest_rights(user, at),
            using: Vec::new(),
            created: CreatedIds::default(),
            budget: self.budget(claimant),
            writes: Writes::none(),
            implicit: None,
            deferred: None,
            forwarded: None,
            claimant,
            stop: Stop::Never,
            deadline: Instant::now() + REQUEST_TIMEOUT,
            runtime: Handle::current(),
        }
    }
}

impl Context {
    /// Runs `work` on a worker, once one is free. Once begun, it is not cancelled with the caller.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce(Context) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let workers = self.jmap.workers.clone();
        let claimant = self.claimant;
        let worker = tokio::time::timeout(REQUEST_TIMEOUT, workers.admit(claimant)).await;
        let worker = worker.map_err(|_| unavailable("the server is busy"))?;
        worker.run(move || work(self)).await.map_err(|_| Error::new("serverFail", "internal error"))
    }

    pub(crate) fn mail(&self) -> &Arc<MailStore> {
        &self.jmap.mail
    }

    /// Whether the user is a guest that acts as the owner, because the account is its team mailbox.
    pub(crate) fn is_member(&self) -> bool {
        self.rights.is_some() && self.mail().directory().read().acts_for(self.at.account, self.user.account)
    }

    /// Runs a future on this thread. Other requests may use the processor while it waits.
    pub(crate) fn wait<T, F: Future<Output = T>>(
        &self,
        make: impl FnOnce(Arc<MailStore>) -> F,
    ) -> Result<T, Error> {
        let future = make(Arc::clone(&self.jmap.mail));
        block_on(&self.runtime, future).map_err(|_| unavailable("the server is stopping"))
    }

    /// Begins a call of a client's request, unless it is no longer wanted.
    pub(crate) fn begin_call(&mut self, stop: Stop) -> Result<(), Error> {
        self.stop = stop;
        // No change begins in the name of a disabled account.
        self.check_wanted(if stop == Stop::Never { Stop::WithAccount } else { stop })
    }

    fn check_wanted(&self, stop: Stop) -> Result<(), Error> {
        if stop == Stop::WithClient && is_abandoned() {
            return Err(unavailable("the client has gone"));
        }
        if stop != Stop::Never && self.mail().directory().read().is_blocked(self.user.account) {
            return Err(Error::new("forbidden", "the account is disabled"));
        }
        Ok(())
    }

    /// Lets the customer's other requests take a turn. Fails once the request's time is up, or the call is
    /// no longer wanted.
    pub(crate) fn check_time(&self) -> Result<(), Error> {
        yield_turn();
        self.check_wanted(self.stop)?;
        if Instant::now() < self.deadline {
            Ok(())
        } else {
            Err(unavailable("the request has taken too long"))
        }
    }

    /// A snapshot with all changes from before the request, and with the request's own. A guest's has
    /// only what is shared.
    pub(crate) fn view(&self) -> Result<AccountView, Error> {
        self.check_time()?;
        let view = self.mail().account_view(self.at).or_fail()?;
        Ok(match &self.rights {
            Some(rights) => view.restricted(rights),
            None => view,
        })
    }

    /// Brings the local directory up to date.
    pub(crate) fn directory_barrier(&self) -> Result<(), Error> {
        self.wait(|mail| async move { mail.peers().directory_barrier().await })?.or_fail()
    }

    /// Starts the edits of a type in `view`. If `is_guarded`, the first requires its present state.
    pub(crate) fn begin(&mut self, view: &AccountView, of: DataType, is_guarded: bool) {
        let state = view.states().of(of);
        self.writes =
            Writes { of, guard: is_guarded.then_some(state), old: state, new: state, has_begun: false };
    }

    /// Starts a `/set` of a type whose state is that of the change log.
    pub(crate) fn begin_set(&mut self, of: DataType, set: &Set) -> Result<(), Error> {
        let view = self.view()?;
        set.require_state(&view.states().of(of).to_string())?;
        self.begin(&view, of, set.if_in_state.is_some());
        Ok(())
    }

    pub(crate) fn finish_set(&self, response: SetResponse) -> Object {
        response.finish(&self.writes.old.to_string(), &self.writes.new.to_string())
    }

    /// Commits edits, if the type is in `state` or none is given. A guest needs the rights for all of them.
    pub(crate) fn edit(
        &mut self,
        state: Option<u64>,
        edits: Vec<Edit>,
        blobs: Vec<NewBlob>,
    ) -> Result<Vec<Outcome>, Error> {
        let edits = shared::permit(self, edits)?.into_iter().collect::<Result<_, _>>()?;
        self.commit(state, edits, blobs)
    }

    /// Commits the edits of emails that the user may make, and returns the result of each.
    pub(crate) fn edit_each(
        &mut self,
        edits: Vec<Edit>,
        blobs: Vec<NewBlob>,
    ) -> Result<Vec<Result<Outcome, Error>>, Error> {
        let mut permitted = Vec::new();
        let mut denials = Vec::new();
        for checked in shared::permit(self, edits)? {
            denials.push(checked.map(|edit| permitted.push(edit)));
        }
        let mut outcomes = self.commit(None, permitted, blobs)?.into_iter();
        let mut next = |()| match outcomes.next() {
            Some(Outcome::Refused(refusal)) => Err(refused(refusal, "mailboxIds")),
            outcome => outcome.ok_or(estafette_mailstore::Error::Unexpected).or_fail(),
        };
        Ok(denials.into_iter().map(|denial| denial.and_then(&mut next)).collect())
    }

    fn commit(
        &mut self,
        state: Option<u64>,
        edits: Vec<Edit>,
        blobs: Vec<NewBlob>,
    ) -> Result<Vec<Outcome>, Error> {
        if edits.is_empty() {
            return Ok(Vec::new());
        }
        let at = self.at;
        let of = self.writes.of;
        let if_state = self.writes.guard.or(state).map(|state| (of, state));
        let edited = self.wait(|mail| async move { mail.edit(at, if_state, edits, blobs).await })?;
        let writes = &mut self.writes;
        writes.has_begun |= edited.as_ref().is_err_and(estafette_mailstore::Error::is_uncertain);
        let edited = edited.or_fail()?;
        if !writes.has_begun {
            writes.old = edited.before.of(of);
            writes.new = edited.after.of(of);
        } else if edited.before.of(of) == writes.new {
            writes.new = edited.after.of(of);
        }
        writes.guard = None;
        writes.has_begun = true;
        Ok(edited.outcomes)
    }

    /// Commits one edit. A refusal is an error.
    pub(crate) fn edit_one(&mut self, state: Option<u64>, edit: Edit) -> Result<Outcome, Error> {
        self.edit_with(state, edit, Vec::new())
    }

    /// Like [`Context::edit_one`], with the blobs that not every replica has.
    pub(crate) fn edit_with(
        &mut self,
        state: Option<u64>,
        edit: Edit,
        blobs: Vec<NewBlob>,
    ) -> Result<Outcome, Error> {
        match self.edit(state, vec![edit], blobs)?.pop() {
            Some(Outcome::Refused(refusal)) => Err(refused(refusal, "parentId")),
            Some(outcome) => Ok(outcome),
            None => Err(estafette_mailstore::Error::Unexpected).or_fail(),
        }
    }
}

/// Encodes the value of a stored object as JSON.
pub(crate) fn encode_record(record: &impl Serialize) -> Vec<u8> {
    // Serializing to memory cannot fail, and the decoder would reject empty output.
    serde_json::to_vec(record).unwrap_or_default()
}

pub(crate) fn decode_record<T: DeserializeOwned>(value: &[u8]) -> Result<T, Error> {
    serde_json::from_slice(value).map_err(|_| estafette_mailbox::Error::Undecodable).or_fail()
}

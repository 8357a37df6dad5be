//! Runs a job on a node that has the account's shard.
//!
//! A job for another node becomes an HTTP request again. Its response is buffered, so that the limits
//! for slow clients apply on the node that has the client's connection.

use crate::context::{Context, OrFail, busy};
use crate::http::{Answer, Call};
use crate::scheduling::inbox::Delivery;
use crate::scheduling::shared::Elsewhere;
use crate::{Dav, User};
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use estafette_dav::Error;
use estafette_dav::multistatus::RESPONSE_MAX_BYTES;
use estafette_http_proxy::HttpProxy;
use estafette_mailbox::{AccountRef, DOCUMENT_MAX_BYTES};
use estafette_mailstore::Location;
use estafette_node::admission::{Claimant, Permit};
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// Passes a job to a node that has the account's shard.
pub(crate) const PROXY: HttpProxy<Caller> = HttpProxy::new("dav", Duration::from_secs(300));
/// The timeout for a free worker.
const WORKER_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum size of the response of another node.
const PROXIED_MAX_BYTES: usize = 2 * RESPONSE_MAX_BYTES;

/// Work in one account.
pub(crate) enum Job {
    Call(Call),
    Task(Task),
}

/// A job that the server makes. No client can ask for one.
#[rustfmt::skip]
#[derive(Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Task {
    /// Applies a scheduling message.
    #[n(0)] Deliver(#[n(0)] Delivery),
    /// Finds the busy times between a start and an end, in seconds since 1970, without the event of a UID.
    #[n(1)] Busy(#[n(0)] i64, #[n(1)] i64, #[n(2)] Option<String>),
    /// Reads the user's properties of shared collections.
    #[n(2)] Overlays,
    /// Looks for a meeting that the user stores, or else deletes, in another account.
    #[n(3)] Twin(#[n(0)] String, #[n(1)] bool),
    /// Lists the names of the coming meetings in a calendar.
    #[n(4)] Meetings(#[n(0)] String),
    /// Runs a step of an import.
    #[n(8)] Import(#[n(0)] crate::import::store::Step),
}

/// Who works in which account.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Access {
    #[n(0)] pub(crate) user: User,
    /// The account, which is not the user's if the job concerns a shared collection.
    #[n(1)] pub(crate) owner: AccountId,
    /// A `DAV:prop` with the user's own properties for that collection.
    #[n(2)] pub(crate) overlay: Option<String>,
    #[n(3)] pub(crate) elsewhere: Elsewhere,
}

impl From<User> for Access {
    fn from(user: User) -> Access {
        Access { user, owner: user.account, overlay: None, elsewhere: Elsewhere::default() }
    }
}

/// The origin of a proxied job.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Caller {
    #[n(0)] access: Access,
    /// Whether the body is the record of a [`Task`].
    #[n(1)] is_task: bool,
}

impl Dav {
    /// Runs a future that works with a user's data on blocking threads, in the share of `claimant`.
    pub(crate) async fn in_share<T: Send + 'static>(
        &self,
        claimant: Claimant,
        work: BoxFuture<'static, Result<T, Error>>,
    ) -> Result<T, Error> {
        self.executor.run(claimant, work).await.map_err(|_| Error::http(500, "internal error"))?
    }

    /// Runs a job here or on another node. `slot` is held until the work ends, even if the client has left.
    pub(crate) async fn run(self: &Arc<Self>, access: Access, job: Job, slot: Option<Permit>) -> Answer {
        let result = match self.locate(access.owner).await {
            Ok(Location::Remote(at)) => self.forward(access, at, job).await,
            Ok(location) => self.work(access, location, job, slot).await,
            Err(error) => Err(error),
        };
        result.unwrap_or_else(Answer::from)
    }

    async fn locate(&self, account: AccountId) -> Result<Location, Error> {
        let is_served = self.mail.directory().read().account(account).is_some_and(|own| own.services.mailbox);
        let at = self.mail.account_ref(account).filter(|_| is_served);
        let at = at.ok_or_else(|| Error::http(403, "the account has no mailbox"))?;
        self.mail.open_account(at).await.or_fail()
    }

    /// Runs `work` on a worker, in an account that this node has.
    pub(crate) async fn in_account<T: Send + 'static>(
        self: &Arc<Self>,
        access: Access,
        work: impl FnOnce(&mut Context) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let location = self.locate(access.owner).await?;
        self.on_worker(access, location, work).await
    }

    pub(crate) async fn on_worker<T: Send + 'static>(
        self: &Arc<Self>,
        access: Access,
        location: Location,
        work: impl FnOnce(&mut Context) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let at = match location {
            Location::Local(at) => at,
            Location::Remote(_) => return Err(Error::http(503, "the account is moving; try again")),
            Location::Deleted => return Err(Error::http(403, "the account is being deleted")),
        };
        let claimant = self.mail.peers().claimant(access.user.account);
        let worker = timeout(WORKER_TIMEOUT, self.workers.admit(claimant)).await.map_err(|_| busy())?;
        let dav = Arc::clone(self);
        let run = move || work(&mut Context::open(dav, access, at)?);
        worker.run(run).await.map_err(|_| Error::http(500, "internal error"))?
    }

    async fn work(
        self: &Arc<Self>,
        access: Access,
        location: Location,
        job: Job,
        slot: Option<Permit>,
    ) -> Result<Answer, Error> {
        let owner = access.owner;
        let claimant = self.mail.peers().claimant(access.user.account);
        if owner != access.user.account {
            // This node may not know yet of a grant, or of its revocation.
            self.mail.peers().directory_barrier().await.map_err(|_| busy())?;
        }
        let reply_worker = match job {
            Job::Task(Task::Deliver(_)) => Some(
                timeout(WORKER_TIMEOUT, self.reply_workers.acquire(claimant)).await.map_err(|_| busy())?,
            ),
            _ => None,
        };
        let feed = match &job {
            Job::Call(call) => Box::pin(self.fetch_for(&access, location, call)).await?,
            Job::Task(_) => None,
        };
        let run = move |context: &mut Context| {
            let _held = (reply_worker, slot);
            let answer = context.run(&job)?;
            if let Some(feed) = feed.filter(|_| answer.status == 201) {
                context.store_first_fetch(feed);
            }
            Ok((answer, context.queued.take()))
        };
        let (answer, queued) = self.on_worker(access, location, run).await?;
        if let Some(name) = queued {
            self.await_attempt(owner, &name).await;
        }
        Ok(answer)
    }

    async fn forward(&self, access: Access, at: AccountRef, job: Job) -> Result<Answer, Error> {
        let (is_task, request) = match job {
            Job::Call(call) => (false, call.into_request()),
            Job::Task(task) => {
                (true, Request::post(crate::ROOT).body(Body::from(estafette_record::encode(&task))))
            }
        };
        let request = request.map_err(|_| Error::http(400, "the request is invalid"))?;
        let request = PROXY.request(&self.mail, at, Caller { access, is_task }, request);
        let response = request.buffered(PROXIED_MAX_BYTES).await;
        response.map(Answer::from).map_err(|error| Error::http(error.status(), error.to_string()))
    }

    /// Runs a job for another node, which holds the account's slot.
    pub(crate) fn serve_proxied(
        self: Arc<Self>,
        caller: Caller,
        request: Request,
    ) -> BoxFuture<'static, Response> {
        Box::pin(async move {
            let claimant = self.mail.peers().claimant(caller.access.user.account);
            let answer = async {
                let call =
                    Call::receive(request, DOCUMENT_MAX_BYTES, (&self.proxied_bodies, claimant)).await?;
                let work = Arc::clone(&self).work_for_node(caller, call);
                self.in_share(claimant, Box::pin(work)).await
            };
            self.respond(claimant, answer.await.unwrap_or_else(Answer::from), None)
        })
    }

    async fn work_for_node(self: Arc<Self>, caller: Caller, call: Call) -> Result<Answer, Error> {
        let job = match caller.is_task {
            true => Job::Task(
                estafette_record::decode(call.content())
                    .map_err(|_| Error::http(400, "the task is unknown"))?,
            ),
            false => Job::Call(call),
        };
        let location = self.locate(caller.access.owner).await?;
        self.work(caller.access, location, job, None).await
    }
}

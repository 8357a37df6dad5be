//! Runs a job on a node that has the account's shard.
//!
//! A job for another node becomes an HTTP request again. Its response is buffered, so that the limits
//! for slow clients apply on the node that has the client's connection.

use crate::context::{Context, OrFail, busy};
use crate::http::{Answer, Call};
use crate::{Dav, User};
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use estafette_dav::Error;
use estafette_dav::multistatus::RESPONSE_MAX_BYTES;
use estafette_http_proxy::HttpProxy;
use estafette_mailbox::AccountRef;
use estafette_mailstore::Location;
use estafette_node::admission::Permit;
use estafette_record::{Decode, Encode};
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
    /// An iTIP reply from an authenticated address.
    Reply {
        author: String,
        text: String,
    },
}

/// The origin of a proxied job.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Caller {
    #[n(0)] user: User,
    /// The author of a [`Job::Reply`], whose text is the body. No client can set it.
    #[n(1)] reply_author: Option<String>,
}

impl Dav {
    /// Runs a job here or on another node. `slot` is held until the work ends, even if the client has left.
    pub(crate) async fn run(self: &Arc<Self>, user: User, job: Job, slot: Option<Permit>) -> Answer {
        let result = match self.locate(user).await {
            Ok(Location::Remote(at)) => self.forward(user, at, job).await,
            Ok(location) => self.work(user, location, job, slot).await,
            Err(error) => Err(error),
        };
        result.unwrap_or_else(Answer::from)
    }

    async fn locate(&self, user: User) -> Result<Location, Error> {
        let is_served =
            self.mail.directory().read().account(user.account).is_some_and(|own| own.services.mailbox);
        let at = self.mail.account_ref(user.account).filter(|_| is_served);
        let at = at.ok_or_else(|| Error::http(403, "the account has no mailbox"))?;
        self.mail.open_account(at).await.or_fail()
    }

    async fn work(
        self: &Arc<Self>,
        user: User,
        location: Location,
        job: Job,
        slot: Option<Permit>,
    ) -> Result<Answer, Error> {
        let at = match location {
            Location::Local(at) => at,
            Location::Remote(_) => return Err(Error::http(503, "the account is moving; try again")),
            Location::Deleted => return Err(Error::http(403, "the account is being deleted")),
        };
        let claimant = self.mail.peers().claimant(user.account);
        let reply_worker = match job {
            Job::Reply { .. } => Some(
                timeout(WORKER_TIMEOUT, self.reply_workers.acquire(claimant)).await.map_err(|_| busy())?,
            ),
            Job::Call(_) => None,
        };
        let worker = timeout(WORKER_TIMEOUT, self.workers.admit(claimant)).await.map_err(|_| busy())?;
        let dav = Arc::clone(self);
        let run = move || {
            let _held = (reply_worker, slot);
            Context::open(dav, user, at)?.run(&job)
        };
        worker.run(run).await.map_err(|_| Error::http(500, "internal error"))?
    }

    async fn forward(&self, user: User, at: AccountRef, job: Job) -> Result<Answer, Error> {
        let (reply_author, request) = match job {
            Job::Call(call) => (None, call.into_request()),
            Job::Reply { author, text } => (Some(author), Request::post(crate::ROOT).body(Body::from(text))),
        };
        let request = request.map_err(|_| Error::http(400, "the request is invalid"))?;
        let request = PROXY.request(&self.mail, at, Caller { user, reply_author }, request);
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
            let claimant = self.mail.peers().claimant(caller.user.account);
            let answer = async {
                let call = Call::receive(request).await?;
                let job = match caller.reply_author {
                    Some(author) => {
                        Job::Reply { author, text: String::from_utf8_lossy(call.body()?).into_owned() }
                    }
                    None => Job::Call(call),
                };
                self.work(caller.user, self.locate(caller.user).await?, job, None).await
            };
            self.respond(claimant, answer.await.unwrap_or_else(Answer::from), None)
        })
    }
}

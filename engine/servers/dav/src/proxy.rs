//! Runs a job on a node that has the account's shard.
//!
//! The first node authenticates the client, and the second trusts that result. A job is proxied at most
//! once, as one message in each direction over a stream of the mesh.

use crate::context::{Context, OrFail, busy};
use crate::http::{Answer, Call};
use crate::{Dav, User};
use bytes::Bytes;
use estafette_dav::Error;
use estafette_dav::multistatus::RESPONSE_MAX_BYTES;
use estafette_mailbox::AccountRef;
use estafette_mailstore::Location;
use estafette_mesh::{AcceptedStream, BoxFuture, Stream};
use estafette_node::{StreamHandler, StreamService};
use estafette_raft::NodeId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

/// The version of the head of a stream, which is followed by the [`User`].
const VERSION: u8 = 1;
/// The timeout for a free worker.
const WORKER_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for a proxied job.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(300);
/// The maximum size of a message between nodes.
const MESSAGE_MAX_BYTES: usize = 2 * RESPONSE_MAX_BYTES;

/// Work in one account.
#[derive(Serialize, Deserialize)]
pub(crate) enum Job {
    Call(Call),
    /// An iTIP reply from an authenticated address.
    Reply {
        author: String,
        text: String,
    },
}

async fn write(stream: &mut Stream, message: &(impl Serialize + Sync)) -> Option<()> {
    let bytes = postcard::to_allocvec(message).ok()?;
    stream.write_u32(u32::try_from(bytes.len()).ok()?).await.ok()?;
    stream.write_all(&bytes).await.ok()?;
    stream.flush().await.ok()
}

async fn read<T: DeserializeOwned>(stream: &mut Stream) -> Option<T> {
    let length = usize::try_from(stream.read_u32().await.ok()?).ok();
    let mut bytes = vec![0; length.filter(|length| *length <= MESSAGE_MAX_BYTES)?];
    stream.read_exact(&mut bytes).await.ok()?;
    postcard::from_bytes(&bytes).ok()
}

impl Dav {
    /// Runs a job here or on another node. `turn` is held until the work ends, even if the client has left.
    pub(crate) async fn run(
        self: &Arc<Self>,
        user: User,
        job: Job,
        turn: Option<Arc<OwnedSemaphorePermit>>,
    ) -> Answer {
        let result = match self.locate(user).await {
            Ok(Location::Remote(at)) => self.forward(user, at, &job).await,
            Ok(location) => self.work(user, location, job, turn).await,
            Err(error) => Err(error),
        };
        result.unwrap_or_else(Answer::from)
    }

    async fn locate(&self, user: User) -> Result<Location, Error> {
        let is_served =
            self.mail.directory().read().account(user.account).is_some_and(|own| own.services.mailbox);
        let at = self.mail.account_ref(user.account).filter(|_| is_served);
        Box::pin(self.mail.open_account(at.ok_or_else(|| Error::http(403, "the account has no mailbox"))?))
            .await
            .or_fail()
    }

    async fn work(
        self: &Arc<Self>,
        user: User,
        location: Location,
        job: Job,
        turn: Option<Arc<OwnedSemaphorePermit>>,
    ) -> Result<Answer, Error> {
        let at = match location {
            Location::Local(at) => at,
            Location::Remote(_) => return Err(Error::http(503, "the account is moving; try again")),
            Location::Deleted => return Err(Error::http(403, "the account is being deleted")),
        };
        let _reply_worker = match job {
            Job::Reply { .. } => {
                Some(timeout(WORKER_TIMEOUT, self.reply_workers.acquire()).await.map_err(|_| busy())?)
            }
            Job::Call(_) => None,
        };
        let worker = timeout(WORKER_TIMEOUT, Arc::clone(&self.workers).acquire_owned()).await;
        let (worker, dav) = (worker.ok().and_then(Result::ok).ok_or_else(busy)?, Arc::clone(self));
        let run = move || {
            let _held = (worker, turn);
            Context::open(dav, user, at)?.run(&job)
        };
        tokio::task::spawn_blocking(run).await.map_err(|_| Error::http(500, "internal error"))?
    }

    async fn forward(&self, user: User, at: AccountRef, job: &Job) -> Result<Answer, Error> {
        let head = postcard::to_allocvec(&(VERSION, user)).unwrap_or_default();
        let opened = Box::pin(self.mail.open_proxy(StreamService::Dav, "dav", at, &head)).await;
        let (_, mut stream) =
            opened.ok_or_else(|| Error::http(503, "the account is unavailable; try again later"))?;
        let exchange = async {
            write(&mut stream, job).await?;
            read(&mut stream).await
        };
        timeout(EXCHANGE_TIMEOUT, exchange).await.ok().flatten().ok_or_else(|| {
            tracing::warn!(shard = %at.shard, "a proxied DAV request failed");
            Error::http(502, "the connection to another node failed; the request may have taken effect")
        })
    }

    async fn serve_node(self: Arc<Self>, user: User, mut stream: Stream) -> Option<()> {
        let job = read(&mut stream).await?;
        let result = match self.locate(user).await {
            Ok(location) => self.work(user, location, job, None).await,
            Err(error) => Err(error),
        };
        write(&mut stream, &result.unwrap_or_else(Answer::from)).await?;
        // The other node closes the stream when it has the whole answer.
        stream.read_u8().await.ok().map(drop)
    }
}

impl StreamHandler for Dav {
    fn accept(self: Arc<Self>, _: NodeId, head: Bytes) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        Box::pin(async move {
            let head =
                postcard::from_bytes::<(u8, User)>(&head).ok().filter(|(version, _)| *version == VERSION);
            let (_, user) = head.ok_or("incompatible version of the DAV proxy protocol")?;
            self.mail.accept_proxy(user.account).await?;
            let serve = move |stream| async move {
                let _ = timeout(EXCHANGE_TIMEOUT, Box::pin(self.serve_node(user, stream))).await;
            };
            Ok(AcceptedStream {
                response: Bytes::new(),
                hold: Box::new(move |stream| Box::pin(serve(stream))),
            })
        })
    }
}

//! Takes the requests of other nodes from the mesh.
//!
//! Invariants:
//! - Only Raft's own messages are served on the threads of Raft and the mesh. Everything else is decoded
//!   and handled on the runtime of the services.
//! - A handler's future is dropped when the mesh drops the request.

use crate::{Handlers, RAFT_PREFIX};
use bytes::{Buf, Bytes};
use estafette_mesh::{AcceptedStream, BoxFuture, Channel, NodeName, Serve, Stream};
use estafette_raft::{Node as RaftNode, NodeId};
use estafette_watchdog::watch;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Weak};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

/// The most calls that wait for the runtime of the services. Further ones are not served.
const WAITING_CALLS_MAX: usize = 16_384;
/// The name of the handlers' tasks in the watchdog's log.
const TASK: &str = "peer-call";
const STOPPING: &str = "this node is stopping";

/// A call on its way to its handler.
struct Call {
    from: NodeId,
    request: Bytes,
    response: oneshot::Sender<Bytes>,
}

/// Passes incoming Raft messages to the Raft node, and everything else to the registry.
pub(crate) struct Dispatcher {
    raft: Weak<RaftNode>,
    handlers: Arc<Handlers>,
    services: Handle,
    /// One queue keeps the calls of each lane in their order.
    calls: mpsc::Sender<Call>,
}

impl Dispatcher {
    /// Creates a dispatcher whose handlers run on the current runtime.
    pub(crate) fn new(raft: &Arc<RaftNode>, handlers: &Arc<Handlers>) -> Dispatcher {
        let (calls, waiting) = mpsc::channel(WAITING_CALLS_MAX);
        let services = Handle::current();
        services.spawn(watch(TASK, invoke_handlers(Arc::clone(handlers), waiting)));
        Dispatcher { raft: Arc::downgrade(raft), handlers: Arc::clone(handlers), services, calls }
    }
}

async fn invoke_handlers(handlers: Arc<Handlers>, mut waiting: mpsc::Receiver<Call>) {
    while let Some(Call { from, request, mut response }) = waiting.recv().await {
        // A panic has been logged, and fails only its own call.
        let Ok(handling) = catch_unwind(AssertUnwindSafe(|| handlers.dispatch(from, &request))) else {
            continue;
        };
        tokio::spawn(watch(TASK, async move {
            tokio::select! {
                biased;
                handled = handling => drop(response.send(handled)),
                () = response.closed() => {}
            }
        }));
    }
}

/// Runs `work` as a task of `runtime`, until the returned future is dropped. `None` if it did not finish.
async fn run_on<T: Send + 'static>(runtime: Handle, work: BoxFuture<'static, T>) -> Option<T> {
    let mut task = JoinSet::new();
    task.spawn_on(watch(TASK, work), &runtime);
    task.join_next().await?.ok()
}

impl Serve for Dispatcher {
    fn serve(&self, from: NodeName, _: Channel, mut request: Bytes) -> BoxFuture<'static, Vec<Bytes>> {
        let from = NodeId(from.0);
        if !request.starts_with(RAFT_PREFIX) {
            let (response, handled) = oneshot::channel();
            let is_queued = self.calls.try_send(Call { from, request, response }).is_ok();
            return Box::pin(async move {
                match handled.await {
                    Ok(response) => vec![response],
                    // The handler has panicked, which the mesh reports to the caller. An empty response
                    // would say that the request was not served.
                    Err(_) if is_queued => {
                        resume_unwind(Box::new("the handler has ended without a response"))
                    }
                    Err(_) => Vec::new(),
                }
            });
        }
        request.advance(RAFT_PREFIX.len());
        let raft = self.raft.upgrade();
        Box::pin(async move {
            match raft {
                Some(raft) => vec![raft.serve(from, request).await],
                None => Vec::new(),
            }
        })
    }

    fn join(&self, from: SocketAddr, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        let handlers = Arc::clone(&self.handlers);
        let work = async move { handlers.dispatch_join(from, request).await };
        let joined = run_on(self.services.clone(), Box::pin(work));
        Box::pin(async move { joined.await.unwrap_or_else(|| Err(STOPPING.to_owned())) })
    }

    fn stream(&self, from: NodeName, head: Bytes) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        let handlers = Arc::clone(&self.handlers);
        let services = self.services.clone();
        let work = async move { handlers.dispatch_stream(NodeId(from.0), &head).await };
        Box::pin(async move {
            let accepted = run_on(services.clone(), Box::pin(work)).await;
            let AcceptedStream { response, hold } = accepted.ok_or_else(|| STOPPING.to_owned())??;
            let hold = move |stream: Stream| -> BoxFuture<'static, ()> {
                Box::pin(async move {
                    run_on(services, Box::pin(async move { hold(stream).await })).await;
                })
            };
            Ok(AcceptedStream { response, hold: Box::new(hold) })
        })
    }
}

//! The resources that all listeners of a node share.

use crate::{ConnectionLimiter, Injector, Limits, Listener, Protocol, Threads, serve};
use estafette_types::Current;
use std::sync::Arc;
use tokio::sync::watch;

/// The threads, limits and stop signal with which a protocol is served.
#[derive(Clone)]
pub struct Sessions {
    /// The threads that run sessions.
    pub threads: Arc<Threads>,
    /// Counts the sessions of all listeners.
    pub limiter: ConnectionLimiter,
    /// The timeouts of proxied sessions. A listener carries its own.
    pub limits: Current<Limits>,
    /// Becomes true when the node stops.
    pub stopping: watch::Receiver<bool>,
}

impl Sessions {
    /// Calls [`serve`] with these resources.
    pub fn serve<P: Protocol>(&self, protocol: P, listener: Listener) -> impl Future<Output = ()> + use<P> {
        serve(
            Arc::clone(&self.threads),
            Arc::new(protocol),
            listener,
            self.limiter.clone(),
            self.stopping.clone(),
        )
    }

    /// Calls [`Injector::new`] with these resources.
    pub fn injector<P: Protocol>(
        &self,
        protocol: P,
    ) -> (Arc<Injector<P>>, impl Future<Output = ()> + Send + use<P>) {
        let threads = Arc::clone(&self.threads);
        let limiter = self.limiter.clone();
        Injector::new(threads, Arc::new(protocol), self.limits.clone(), limiter, self.stopping.clone())
    }
}

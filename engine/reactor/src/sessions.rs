//! The resources that all listeners of a node share.

use crate::{Adopter, Gate, Limits, Listener, Protocol, Threads, serve};
use std::sync::Arc;
use tokio::sync::watch;

/// The threads, limits and stop signal with which a protocol is served.
#[derive(Clone)]
pub struct Sessions {
    /// The threads that run sessions.
    pub threads: Arc<Threads>,
    /// Counts the sessions of all listeners.
    pub gate: Gate,
    /// The timeouts of proxied sessions. A listener carries its own.
    pub limits: Limits,
    /// Becomes true when the node stops.
    pub stopping: watch::Receiver<bool>,
}

impl Sessions {
    /// [`serve`] with these resources.
    pub fn serve<P: Protocol>(&self, protocol: P, listener: Listener) -> impl Future<Output = ()> + use<P> {
        serve(
            Arc::clone(&self.threads),
            Arc::new(protocol),
            listener,
            self.gate.clone(),
            self.stopping.clone(),
        )
    }

    /// [`Adopter::new`] with these resources.
    pub fn adopter<P: Protocol>(
        &self,
        protocol: P,
    ) -> (Arc<Adopter<P>>, impl Future<Output = ()> + Send + use<P>) {
        let (threads, gate) = (Arc::clone(&self.threads), self.gate.clone());
        Adopter::new(threads, Arc::new(protocol), self.limits, gate, self.stopping.clone())
    }
}

//! Lets a listener follow changes of its settings.
//!
//! Invariant: a session keeps the settings with which it began. Only new sessions see a change.

use crate::ConnectionClass;
use crate::protocol::{Peer, Protocol, Refusal};
use arc_swap::ArcSwap;
use bytes::Bytes;
use estafette_types::Current;
use std::sync::Arc;

type Build<S, P> = dyn Fn(&Arc<S>) -> P + Send + Sync;

/// A [`Protocol`] that follows a [`Current`] value.
pub struct Reloading<S, P> {
    source: Current<S>,
    build: Box<Build<S, P>>,
    /// The last protocol and its value. It is cached so that sessions share one configuration.
    built: ArcSwap<(Arc<S>, Arc<P>)>,
}

impl<S, P> Reloading<S, P> {
    /// Returns a protocol that is built again by `build` after each replacement of the value of `source`.
    pub fn new(source: &Current<S>, build: impl Fn(&Arc<S>) -> P + Send + Sync + 'static) -> Reloading<S, P> {
        let value = source.get();
        let protocol = Arc::new(build(&value));
        let built = ArcSwap::from_pointee((value, protocol));
        Reloading { source: source.clone(), build: Box::new(build), built }
    }

    /// Returns the protocol for the present value.
    pub fn current(&self) -> Arc<P> {
        let value = self.source.get();
        let built = self.built.load();
        if Arc::ptr_eq(&value, &built.0) {
            return Arc::clone(&built.1);
        }
        let protocol = Arc::new((self.build)(&value));
        self.built.store(Arc::new((Arc::clone(&value), Arc::clone(&protocol))));
        protocol
    }
}

impl<S: Send + Sync + 'static, P: Protocol> Protocol for Reloading<S, P> {
    type SessionMachine = P::SessionMachine;
    type Service = P::Service;

    fn name(&self) -> &'static str {
        self.built.load().1.name()
    }

    fn open(&self, peer: Peer) -> (P::SessionMachine, P::Service) {
        self.current().open(peer)
    }

    fn class(&self) -> ConnectionClass {
        self.built.load().1.class()
    }

    fn refusal(&self, why: Refusal) -> Bytes {
        self.current().refusal(why)
    }
}

//! The connection of a proxy that names its client within the protocol, as with XCLIENT.
//!
//! Invariant: the connection counts towards the total of sessions, and towards the limit per address of
//! the client once it is named. It never counts towards that of a trusted proxy.

use crate::{ConnectionPermit, Refusal};
use bytes::Bytes;
use estafette_types::Networks;
use std::net::IpAddr;
use std::sync::Arc;

pub(crate) struct Xclient {
    pub(crate) proxies: Arc<Networks>,
    pub(crate) permit: ConnectionPermit,
    /// The response for a client that exceeds its limit.
    pub(crate) refusal: Bytes,
}

impl Xclient {
    /// Counts the connection for `client`, and returns whether that is a trusted proxy too.
    pub(crate) fn admit(&mut self, client: IpAddr) -> Result<bool, Refusal> {
        let is_proxy = self.proxies.contain(client);
        if !is_proxy {
            self.permit.set_address(client)?;
        }
        Ok(is_proxy)
    }
}

//! Postfix's XCLIENT command, with which a trusted proxy names its client and restarts the session.
//!
//! Invariants:
//! - Naming an address ends the trust, because the proxy may relay the client's own commands next. The
//!   driver renews it if that address is a trusted proxy too.
//! - No attribute authenticates the session. `LOGIN` is ignored, and so are the client's host names.

use super::Session;
use super::hello::safe_name;
use super::phase::PendingRequest;
use super::request::{Peer, Request};
use super::session::{Out, Outcome};
use crate::codec::xtext_decode;
use crate::{Error, Reply};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

/// The line of the EHLO reply.
pub(super) const KEYWORD: &str = "XCLIENT NAME ADDR PROTO HELO REVERSE_NAME PORT DESTADDR DESTPORT";

/// What the XCLIENT commands of a session have said.
#[derive(Clone, Debug, Default)]
pub(super) struct Attributes {
    /// The client's address, until the driver takes it.
    pub(super) address: Option<IpAddr>,
    pub(super) port: u16,
    hello: Option<String>,
    extended: Option<bool>,
}

impl Attributes {
    /// Puts the client's greeting in place of the proxy's.
    pub(super) fn apply(&self, peer: &mut Peer) {
        if let Some(hello) = &self.hello {
            peer.hello.clone_from(hello);
        }
        peer.extended = self.extended.unwrap_or(peer.extended);
    }

    /// Reads `name=xtext`; `None` if the name is unknown or the value is invalid.
    fn set(&mut self, attribute: &str) -> Option<()> {
        let (name, value) = attribute.split_once('=')?;
        // Older proxies do not encode their values.
        let value = xtext_decode(value).unwrap_or_else(|| value.to_owned());
        let upper = value.to_ascii_uppercase();
        let known = Some(upper.as_str()).filter(|text| !["[UNAVAILABLE]", "[TEMPUNAVAIL]"].contains(text));
        match (name.to_ascii_uppercase().as_str(), known) {
            ("ADDR", Some(text)) => {
                self.address = Some(text.strip_prefix("IPV6:").unwrap_or(text).parse().ok()?)
            }
            // An unknown client must not inherit the standing of the proxy's address.
            ("ADDR", None) => self.address = Some(Ipv4Addr::UNSPECIFIED.into()),
            ("PORT", _) => self.port = known.unwrap_or("0").parse().ok()?,
            ("HELO", _) => self.hello = Some(known.map(|_| safe_name(&value)).unwrap_or_default()),
            ("PROTO", Some(name @ ("SMTP" | "ESMTP" | "LMTP"))) => self.extended = Some(name != "SMTP"),
            ("NAME" | "REVERSE_NAME" | "LOGIN" | "DESTADDR" | "DESTPORT", _) => {}
            _ => return None,
        }
        Some(())
    }
}

pub(super) fn xclient(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    if !session.trusts_proxy {
        return Err(Reply::new(550, (5, 7, 0), "Error: insufficient authorization"));
    }
    if session.transaction.is_some() {
        return Err(Reply::new(503, (5, 5, 1), "Error: MAIL transaction in progress"));
    }
    let mut attributes = session.xclient.clone().unwrap_or_default();
    if argument.is_empty() || argument.split_ascii_whitespace().any(|one| attributes.set(one).is_none()) {
        return Err(Error::Syntax("XCLIENT attribute=value...").reply());
    }
    let mut peer = Peer { tls: session.peer.tls.clone(), ..Peer::default() };
    attributes.apply(&mut peer);
    session.peer = Arc::new(peer);
    session.needs_greeting = session.is_lmtp();
    session.trusts_proxy = attributes.address.is_none();
    session.xclient = Some(attributes);
    session.request(PendingRequest::Restart, Request::Restart, out);
    Ok(())
}

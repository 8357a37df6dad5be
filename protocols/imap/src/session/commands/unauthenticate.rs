//! UNAUTHENTICATE (RFC 8437): returns to the state before login. TLS and the count of failed logins
//! remain.

use super::super::core::{Core, Enabled, Next, Outcome};
use super::super::request::{Request, Response};
use super::{Pending, capability};
use crate::codec::command::Tag;
use crate::codec::response::{Code, Condition};

pub(super) fn start(core: &Core, tag: Tag) -> Next {
    if core.proxied {
        return Outcome::bad("UNAUTHENTICATE is not available on this connection").of(tag);
    }
    Next::Request(Request::Unauthenticate, Pending::Unauthenticate(tag))
}

pub(super) fn on_response(core: &mut Core, tag: &Tag, response: &Response) -> Next {
    // The command must not fail while the connection stays open (RFC 8437 §3).
    let Response::Done = response else { return Next::Bye("Cannot reset the session") };
    core.account = None;
    core.view = None;
    core.enabled = Enabled::default();
    core.notify = None;
    let code = Code::Capability(capability::names(core));
    core.encoder.tagged(tag, Condition::Ok, Some(&code), "UNAUTHENTICATE completed");
    Next::Unauthenticated
}

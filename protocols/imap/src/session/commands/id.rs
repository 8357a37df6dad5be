//! ID (RFC 2971): identifies the server. The client's own identification is ignored, except for the
//! fields with which a trusted proxy names its client, as in Dovecot.

use super::super::core::{Core, Next, Outcome};
use crate::codec::command::Tag;
use std::net::{IpAddr, SocketAddr};

pub(super) fn start(core: &mut Core, tag: Tag, given: &[(String, Option<String>)]) -> Next {
    let field = |wanted: &str| given.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted))?.1.as_deref();
    if let Some(address) = field("x-originating-ip").filter(|_| core.trusts_proxy) {
        let port = field("x-originating-port").unwrap_or("0");
        let (Ok(address), Ok(port)) = (address.parse::<IpAddr>(), port.parse::<u16>()) else {
            return Outcome::bad("Invalid x-originating-ip or x-originating-port").of(tag);
        };
        core.named_client = Some(Box::new(SocketAddr::new(address, port)));
        core.trusts_proxy = false;
    }
    let config = core.config.clone();
    let fields: Vec<(&str, Option<&str>)> =
        config.id.iter().map(|(name, value)| (name.as_str(), Some(value.as_str()))).collect();
    core.encoder.id(&fields);
    Outcome::ok("ID completed").of(tag)
}

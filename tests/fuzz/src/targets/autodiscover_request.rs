//! Outlook's Autodiscover request, which anyone may send without a login.
//!
//! Properties: the parser never panics, and the address that it finds survives a round trip through
//! a new request.

use estafette_domain_setup::autoconfig::autodiscover::Request;

pub(super) fn run(data: &[u8]) {
    let Some(request) = Request::parse(data) else { return };
    let escaped = request.address.to_string().replace('&', "&amp;").replace('<', "&lt;");
    let again =
        Request::parse(format!("<Request><EMailAddress>{escaped}</EMailAddress></Request>").as_bytes());
    assert_eq!(again.map(|again| again.address), Some(request.address));
}

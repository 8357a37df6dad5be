//! Forwarding: any message can be read as a bounce, and a rewritten copy has only our From.

use estafette_delivery::forwarding::{Bounce, Protected};
use estafette_raft::NewBlob;
use estafette_types::Domain;

pub fn run(data: &[u8]) {
    let _ = Bounce::parse(data);
    let message = [b"Received: by a\r\n", data, b"\r\n\r\n"].concat();
    let author = "a@example.net".to_owned();
    let protected = Protected { author, header: message.clone(), is_dkim_aligned: true, is_enforced: true };
    if protected.rewrite_of(&NewBlob::of(vec![message.clone().into()]), true).is_none() {
        return;
    }
    let domain = Domain::parse("example.org").unwrap();
    let Some(copy) = estafette_outbound::rewrite_from(vec![message.into()], false, &domain) else { return };
    let copy = copy.concat();
    let from: Vec<&[u8]> = estafette_mime::field_values(&copy, "From").collect();
    assert!(matches!(from[..], [only] if only.trim_ascii().ends_with(b"<forwarded-mail@example.org>")));
}

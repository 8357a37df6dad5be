//! Relays the submission session of an account that is still on its old server.
//!
//! Invariant: a reply of this server is added only between two replies of the old one.

use bytes::Bytes;
use estafette_auth::old_server::OldSession;
use estafette_reactor::{ProxyEnd, ProxyObserver, ProxyTarget};

/// The column of the hyphen that continues a reply (RFC 5321 §4.2.1).
const HYPHEN_COLUMN: usize = 3;

/// The position in the old server's replies.
#[derive(Default)]
struct ReplyTracker {
    column: usize,
    is_continued: bool,
}

pub(crate) fn to_old_server(session: OldSession) -> Box<ProxyTarget> {
    Box::new(ProxyTarget { stream: session.stream, observer: Box::<ReplyTracker>::default() })
}

impl ProxyObserver for ReplyTracker {
    fn observe(&mut self, bytes: &[u8]) {
        for byte in bytes {
            if self.column == HYPHEN_COLUMN {
                self.is_continued = *byte == b'-';
            }
            self.column = if *byte == b'\n' { 0 } else { self.column.saturating_add(1) };
        }
    }

    fn final_response(&self, why: ProxyEnd) -> Option<Bytes> {
        (self.column == 0 && !self.is_continued).then(|| match why {
            ProxyEnd::Lost => "421 4.4.2 Connection to the backend server lost\r\n".into(),
            ProxyEnd::Stopping => "421 4.3.2 Server shutting down\r\n".into(),
            ProxyEnd::Revoked(why) => format!("421 4.7.0 {why}, closing transmission channel\r\n").into(),
        })
    }
}

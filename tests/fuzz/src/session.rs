//! Adapts the in-memory backend of the IMAP crate's tests to the session driver.
//!
//! The included source refers to `crate::session` and `crate::codec`, so both exist in this crate.
#![allow(dead_code, unused_imports, clippy::unwrap_used)]

pub use estafette_imap::session::*;

#[path = "../../../protocols/imap/src/session/testing/mod.rs"]
mod testing;

/// An account with an INBOX that holds the given messages, and two more mailboxes.
pub struct Mailboxes(testing::Backend);

impl Mailboxes {
    pub fn new(messages: &[&[u8]]) -> Mailboxes {
        let mut world = testing::Backend::new();
        messages.iter().for_each(|message| _ = world.deliver("INBOX", message));
        world.deliver("Drafts", b"Subject: draft\r\n\r\n");
        world.folder("a/b");
        Mailboxes(world)
    }
}

impl crate::Backend<Session> for Mailboxes {
    fn answer(&mut self, ask: Request) -> Response {
        self.0.respond(ask)
    }
}

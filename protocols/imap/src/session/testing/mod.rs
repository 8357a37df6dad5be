//! An in-memory backend and a driver without sockets, for tests.
#![allow(clippy::cast_possible_truncation)]

mod backend;
mod client;
mod events;
mod extensions;
mod subject;

pub(super) use backend::Backend;
pub(super) use client::Client;

use estafette_types::Uid;
use std::cell::RefCell;
use std::rc::Rc;

pub(super) fn uid(value: u32) -> Uid {
    Uid::new(value).unwrap()
}

/// A world with some messages in INBOX.
pub(super) fn world(bodies: &[&[u8]]) -> Rc<RefCell<Backend>> {
    let mut world = Backend::new();
    for body in bodies {
        world.deliver("INBOX", body);
    }
    Rc::new(RefCell::new(world))
}

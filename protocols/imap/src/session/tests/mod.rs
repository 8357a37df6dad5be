//! Session transcripts against an in-memory backend.
#![allow(clippy::cast_possible_truncation)]

mod fetch;
mod input;
mod login;
mod mailboxes;
mod messages;
mod parts;
mod random;
mod search;
mod updates;

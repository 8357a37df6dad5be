//! Session transcripts against an in-memory backend.
#![allow(clippy::cast_possible_truncation)]

mod acl;
mod compose;
mod compression;
mod connection;
mod fetch;
mod input;
mod login;
mod mailboxes;
mod messages;
mod metadata;
mod multisearch;
mod notify;
mod order;
mod parts;
mod random;
mod resync;
mod search;
mod steps;
mod uid_only;
mod updates;

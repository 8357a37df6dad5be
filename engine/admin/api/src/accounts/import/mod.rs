//! Handlers for imports from other servers, exports to files, and moves between domains.

pub(crate) mod dav;
pub(crate) mod export;
pub(crate) mod file;
pub(crate) mod imap;
pub(crate) mod mirror;
pub(crate) mod passwords;
pub(crate) mod relocation;

//! The form of the directory in memory and in rows.

pub(crate) mod compact;
pub(crate) mod encoding;
pub(crate) mod journal;
pub(crate) mod rows;
pub(crate) mod tables;

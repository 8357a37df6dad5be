//! The records that belong to one account, apart from its credentials.

pub(crate) mod acl;
pub(crate) mod decide;
pub(crate) mod declines;
pub(crate) mod forwards;
pub(crate) mod imap_import;
pub(crate) mod kind;
pub(crate) mod owner;
pub(crate) mod pause;
pub(crate) mod scripts;
pub(crate) mod send_as;
pub(crate) mod user_rules;

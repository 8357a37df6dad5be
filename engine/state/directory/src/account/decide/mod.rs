//! Decides the commands on accounts; see [`crate::decide`].

pub(crate) mod accounts;
pub(crate) mod acl;
pub(crate) mod imap_import;
pub(crate) mod kind;
pub(crate) mod members;
pub(crate) mod owner;
pub(crate) mod relocation;
pub(crate) mod scripts;
pub(crate) mod send_as;
pub(crate) mod user_rules;

//! Decides the commands on domains, aliases and plans; see [`crate::decide`].

pub(crate) mod aliases;
pub(crate) mod certificates;
pub(crate) mod claims;
pub(crate) mod domains;
pub(crate) mod plans;
pub(crate) mod signing;

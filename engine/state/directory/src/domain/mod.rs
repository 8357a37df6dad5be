//! The claims, keys and certificates of domains, and the commands on domains, aliases and plans.

pub(crate) mod certificates;
pub(crate) mod claims;
pub(crate) mod decide;
pub(crate) mod dkim;
pub(crate) mod prefix;
pub(crate) mod published;
pub(crate) mod srs;

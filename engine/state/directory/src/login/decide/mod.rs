//! Decides the commands on credentials; see [`crate::decide`].

pub(crate) mod announcements;
pub(crate) mod credentials;
mod cut_off;
pub(crate) mod scram;
pub(crate) mod sign_in;

//! The credentials of accounts: passwords, second factors and tokens.

pub(crate) mod announcements;
pub(crate) mod credentials;
pub(crate) mod cut_off;
pub(crate) mod decide;
pub(crate) mod imported_password;
mod learned;
pub(crate) mod names;
pub(crate) mod passkeys;
pub mod password;
pub(crate) mod scram;
pub(crate) mod sign_in;

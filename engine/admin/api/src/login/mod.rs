//! Handlers for signing in, credentials, sessions and permissions.

pub(crate) mod blocks;
pub(crate) mod credentials;
pub(crate) mod former_staff;
pub(crate) mod ldap;
pub(crate) mod names;
pub(crate) mod openid;
pub(crate) mod operators;
pub(crate) mod passwords;
pub(crate) mod permissions;
pub(crate) mod resellers;
pub(crate) mod sessions;
pub(crate) mod sign_in;

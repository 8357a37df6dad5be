//! Password checks and the sync with the LDAP server of a customer (decision 134).
//!
//! Invariants:
//! - A connection passes the egress guard, and carries nothing but StartTLS before it is encrypted.
//! - The server is a stranger. Each exchange has a limit on its time and its size, and uses only the
//!   share of the server's customer.

mod changes;
mod connection;
mod entries;
mod login;
pub mod message;
mod settings;
mod sync;

pub use entries::normalize_dn;
pub(crate) use login::{Binds, Target};
pub use settings::{InvalidSetting, complete_settings};
pub use sync::StartError;
pub(crate) use sync::Syncs;

use estafette_model::{LdapFailure, LdapProblem};

/// The longest cause of a failure, in bytes.
const DETAIL_MAX_BYTES: usize = 400;

/// Describes a failure. The cause may quote the server, so it is cut and cleaned.
fn failure(problem: LdapProblem, cause: impl std::fmt::Display) -> LdapFailure {
    LdapFailure { problem, detail: entries::text(cause.to_string().as_bytes(), DETAIL_MAX_BYTES) }
}

//! The operations of the HTTP API, each declared once (decision 139).
//!
//! The router, the access check, the audit log, the OpenAPI document, the command line and the web
//! pages all read these declarations. Nothing follows from the spelling of a path.
//!
//! Invariants:
//! - No field of a declaration has a default, so every operation states who may call it.
//! - A restricted credential reaches an operation only if the declaration names it.
//! - A declaration is the first check, not the only one. The directory judges each change again,
//!   and a handler checks the objects that only the query or the body names.
//!
//! ```
//! use estafette_api_types::operations::{Operation, ShowAccount};
//!
//! let operation = ShowAccount { account: "jane@example.org".to_owned() };
//! assert_eq!(operation.path(), "/api/v1/accounts/jane%40example.org");
//! ```

mod declaration;
mod macros;
mod prose;
#[cfg(test)]
mod tests;

mod access;
mod accounts;
mod aliases;
mod audit;
mod backups;
mod branding;
mod certificates;
mod cluster;
mod credentials;
mod customers;
mod deleted;
mod domains;
mod erasures;
mod filter;
mod journals;
mod leavers;
mod legal_holds;
mod mailboxes;
mod mailing_lists;
mod message_log;
mod monitoring;
mod old_server_checks;
mod old_server_moves;
mod old_servers;
mod operators;
mod plans;
mod quarantine;
mod queue;
mod reports;
mod retention;
mod sending;
mod sessions;
mod settings;
mod sign_in;
mod signing;
mod support;
mod user_rules;
mod webhooks;

pub use declaration::{
    Audit, Content, Declaration, Describe, Duration, Method, NoBody, NoQuery, Operation, Parameter, Raw,
    RecentSignIn, Restricted, Schemas, Served, Subject, Token, Who, describe,
};

/// Exports the operations of the modules, and collects their declarations.
macro_rules! export {
    ($($module:ident),+ $(,)?) => {
        $(pub use $module::*;)+

        /// Returns the declarations of all operations.
        pub fn all() -> impl Iterator<Item = &'static Declaration> {
            [$($module::DECLARATIONS),+].into_iter().flatten().map(|declaration| declaration())
        }
    };
}

export! {
    access, accounts, aliases, audit, backups, branding, certificates, cluster, credentials,
    customers, deleted, domains, erasures, filter, leavers, mailboxes, message_log, monitoring,
    operators, plans, quarantine, queue, reports, sending, sessions, settings, sign_in, signing, support,
    mailing_lists, journals, old_server_checks, old_servers, old_server_moves, user_rules, webhooks,
    retention, legal_holds,
}

//! Lets a support account see what an operator sees, in the operations that are declared open to it
//! (decision 131).
//!
//! Invariants:
//! - In all other operations a support account is an account without rights, and the directory refuses
//!   its changes in every operation.
//! - Every such request is in the audit log, unless it concerns the caller's own account.

use super::scope::Call;
use crate::http::caller::Caller;
use crate::http::extract::query_parameter;
use crate::{Api, audit};
use axum::http::Uri;
use estafette_api_types::operations::{Restricted, Subject};
use estafette_directory::{Activity, Directory, Owner, Role};
use estafette_types::Domain;

/// The account, domain or customer that a request names in its path or its query.
fn subject(directory: &Directory, call: &Call, uri: &Uri) -> Option<Owner> {
    // The path comes first, so that a parameter which the handler ignores cannot disguise the subject.
    if call.declaration.subject != Subject::None {
        return call.subject(directory);
    }
    if let Some(name) = query_parameter(uri, "account") {
        return Some(Owner::Account(directory.login(&name)?.account.id));
    }
    let name = Domain::parse(&query_parameter(uri, "domain")?).ok()?;
    Some(Owner::Domain(directory.domain_named(&name)?.id))
}

/// Lets a support account [inspect](Caller::inspects) if the operation is open to it, and records that.
pub(super) async fn admit(api: &Api, call: &Call, uri: &Uri, caller: Caller) -> Caller {
    let subject = {
        let directory = api.directory();
        let own = caller.own().and_then(|id| directory.account(id));
        let is_support = own.is_some_and(|own| own.role == Role::Support) && caller.credential.reaches_all();
        if !is_support || !call.declaration.is_open_to(Restricted::Support) {
            return caller;
        }
        match subject(&directory, call, uri) {
            Some(Owner::Account(id)) if Some(id) == caller.own() => return caller,
            // An account without a mailbox is closed to support, and has no log that could list this.
            Some(Owner::Account(id)) if directory.customer_of_account(id).is_none() => None,
            subject => subject,
        }
    };
    let caller = Caller { inspects: true, ..caller };
    let request = audit::request_line(call.declaration, uri.path());
    audit::record_activity(api, caller, Activity::Inspected(subject, request)).await;
    caller
}

//! Finds the values and the request field of errors that arise below the API.
//!
//! The directory refuses a change without knowing how the request spelt it. A code therefore has a
//! list of possible fields, and the first that the body of the request contains is the one at fault.

use super::{ApiError, Coded};
use axum::body::Body;
use axum::http::{StatusCode, header};

use axum::response::Response;
use estafette_api_types::{ErrorBody, ErrorValue};
use estafette_controller::Error as ClusterError;
use estafette_directory::Refusal;
use estafette_node::Error as PeersError;
use serde_json::Value;

impl ApiError {
    /// Describes the error inside a successful response, for one item of many.
    pub(crate) fn into_body(self) -> estafette_api_types::ErrorBody {
        let Coded { code, message, field, values, .. } = self.into_coded();
        estafette_api_types::ErrorBody { code: code.to_owned(), message, field, values }
    }

    /// Describes the error for the client. The cause of an internal error is logged instead.
    pub(crate) fn into_coded(self) -> Coded {
        let (status, code) = self.status_and_code();
        if status == StatusCode::INTERNAL_SERVER_ERROR {
            tracing::error!(error = %self, "API request failed");
            return Coded::new(status, code, "internal server error; see the server log");
        }
        let plain = Coded::new(status, code, &self);
        match self {
            ApiError::Coded(coded) => coded,
            ApiError::Field { field, .. } => plain.field(field),
            ApiError::Json(_) | ApiError::Query(_) => malformed(plain),
            ApiError::TooLarge { limit } => plain.value("max_bytes", limit),
            ApiError::ContentType { wanted } => plain.value("type", wanted),
            ApiError::Unconfirmed { name } => plain.field("confirm").value("name", name),
            ApiError::Peers(PeersError::Refused(refusal))
            | ApiError::Cluster(ClusterError::Peers(PeersError::Refused(refusal))) => {
                refused(plain, &refusal)
            }
            _ => plain,
        }
    }
}

/// Adds the values by which a translation tells a change that `needs` more than a plan has (`growth`)
/// from a plan that is too small for what exists (`excess`). Sizes are given in GiB too.
fn plan_values(plain: Coded, case: &str, allowed: u64, needs: u64) -> Coded {
    let gib = |bytes: u64| f64::from(u32::try_from(bytes >> 20).unwrap_or(u32::MAX)) / 1024.0;
    plain
        .value("case", if needs == u64::MAX { "unlimited" } else { case })
        .value("needed", needs)
        .value("allowed_gib", gib(allowed))
        .value("needed_gib", gib(needs))
}

/// Takes the named fields of a refusal as the values.
fn refused(plain: Coded, refusal: &Refusal) -> Coded {
    let plain = match *refusal {
        Refusal::PlanLimit { allowed, used, asked, .. } => {
            plan_values(plain, "growth", allowed, used.saturating_add(asked))
        }
        Refusal::PlanTooSmall { allowed, used, .. } => plan_values(plain, "excess", allowed, used),
        _ => plain,
    };
    if let Refusal::AliasLoop { path } = refusal {
        return plain.value("path", path.join(" → "));
    }
    if *refusal == Refusal::Ldap(estafette_directory::LdapRefusal::BindPasswordRequired) {
        return plain.field("bind_password");
    }
    if *refusal == Refusal::Journal(estafette_directory::JournalRefusal::InvalidArchive) {
        return plain.field("archive");
    }
    if *refusal == Refusal::InvalidSuccessor {
        return plain.field("successor");
    }
    // A translation selects its text by the suggestion, so that value is always there.
    if let Refusal::UnknownRecipient { text, suggestion: None } = refusal {
        return plain.value("text", text).value("suggestion", "none");
    }
    let mut value = serde_json::to_value(refusal).unwrap_or_default();
    // A variant is an object with its name, in upper camel case, as the only key.
    while let Some((name, inner)) = value.as_object_mut().and_then(|variant| variant.iter_mut().next())
        && name.starts_with(char::is_uppercase)
    {
        value = inner.take();
    }
    value.as_object().into_iter().flatten().fold(plain, |coded, (name, value)| coded.value(name, value))
}

/// Reads the field and the kind of problem from serde's message, which has the form
/// `context: path: problem`, with the path only where there is one.
fn malformed(plain: Coded) -> Coded {
    let detail = plain.message.split_once(": ").map_or("", |(_, detail)| detail);
    let is_path = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.[]".contains(c));
    let (path, problem) = detail.split_once(": ").filter(|(path, _)| is_path(path)).unwrap_or(("", detail));
    let outer = path.split('[').next().unwrap_or_default().trim_matches('.');
    let missing = problem.strip_prefix("missing field `").and_then(|rest| rest.split('`').next());
    let (field, problem) = match missing {
        Some(name) if outer.is_empty() => (name.to_owned(), "missing"),
        Some(name) => (format!("{outer}.{name}"), "missing"),
        None if problem.starts_with("unknown field `") => (outer.to_owned(), "unknown"),
        None => (outer.to_owned(), "invalid"),
    };
    if field.is_empty() {
        plain.value("problem", "syntax")
    } else {
        plain.field(field).value("problem", problem)
    }
}

/// The fields that an error can concern, the likeliest first.
fn possible_fields(error: &ErrorBody) -> Vec<String> {
    let text = |name| match error.values.get(name) {
        Some(ErrorValue::Text(text)) => text.as_str(),
        _ => "",
    };
    let names: &[&str] = match error.code.as_str() {
        "invalid-text" | "too-many" | "out-of-range" => {
            let name = text("field").replace(['-', ' '], "_");
            return vec![
                format!("{name}_bytes"),
                format!("new_administrator.{name}"),
                name,
                "add".to_owned(),
            ];
        }
        "name-taken" => &["address", "name", "username", "selector"],
        "prefix-taken" | "invalid-prefix" => &["prefix", "name"],
        "invalid-operator-name" => &["username"],
        "invalid-domain" | "not-a-subdomain" | "invalid-mailbox-name" | "mailbox-exists" => &["name"],
        "unknown-plan" | "subdomain-plan" => &["plan"],
        "plan-limit" if text("limit") == "storage" => {
            &["quota", "plan", "extra_storage_bytes", "default_quota_bytes"]
        }
        "plan-limit" => &["plan", "customer", "extra_mailboxes"],
        "unknown-customer" => &["customer"],
        "unknown-reseller" => &["reseller"],
        "fixed-role" => &["role"],
        "foreign-name" => &["name"],
        "unknown-domain" => &["subdomain_of", "domain", "address"],
        "unknown-account" | "other-domain" | "no-mailbox" => &["administrator", "account", "to"],
        "unknown-address" => &["primary"],
        "unknown-destination"
        | "unknown-recipient"
        | "alias-loop"
        | "too-many-targets"
        | "no-destinations"
        | "forward-outside" => &["destinations", "to", "add", "forward_to", "remove"],
        "unknown-shard" => &["to", "without"],
        "invalid-node-address" => &["address"],
        "impersonal-name" => &["name"],
        "address-pattern" => &["address", "new_administrator.local", "name"],
        "must-stay-open" => &["writers", "options.writers"],
        "shared-with-account" => &["members_send_as", "options.members_send_as"],
        "not-in-plan" => return vec![text("feature").replace('-', "_"), "destinations".to_owned()],
        "invalid-brand-name" => return vec![text("field").to_owned(), "name".to_owned()],
        "logo-type" | "logo-size" => &["logo"],
        "invalid-help-url" => &["help_url"],
        "invalid-service-address" | "foreign-service-address" => &["sender_address", "address"],
        "ldap-password" => &["password"],
        "invalid-selector" => &["selector"],
        code if code.starts_with("password-") => &["password", "new_administrator.password"],
        _ => &[],
    };
    names.iter().map(ToString::to_string).collect()
}

/// The first possible field of `error` that the JSON text `request` sets.
fn field_in(error: &ErrorBody, request: &[u8]) -> Option<String> {
    let possible = Some(possible_fields(error)).filter(|possible| !possible.is_empty())?;
    let request: Value = serde_json::from_slice(request).ok()?;
    let value = |name: &str| name.split('.').try_fold(&request, |outer, name| outer.get(name));
    possible.into_iter().find(|name| value(name).is_some_and(|value| !value.is_null()))
}

/// Adds the field to an error response that has none. `request` is the JSON text of the request.
pub(crate) fn locate_field(response: &mut Response, request: &[u8]) {
    let Some(mut error) = response.extensions_mut().remove::<ErrorBody>() else { return };
    error.field = field_in(&error, request);
    if let Some(Ok(body)) = error.field.is_some().then(|| serde_json::to_vec(&error)) {
        response.headers_mut().remove(header::CONTENT_LENGTH);
        *response.body_mut() = Body::from(body);
    }
}

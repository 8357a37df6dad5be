//! Keeps the secrets among the settings out of the log's plain text and out of every response.

use crate::Error;
use estafette_api_types::REDACTED;
use estafette_directory::{DataKey, SharedValue};
use estafette_types::setting::{Declaration, Kind};
use serde_json::Value;

/// The setting beside the name of a server that says how the connection to it is protected.
pub(crate) const TLS: &str = "tls";

/// Returns a value in the form in which it may be shown.
pub fn redact(declaration: &Declaration, value: &Value) -> Value {
    let mut shown = value.clone();
    match &declaration.kind {
        Kind::Secret if value.as_str().is_some_and(|secret| !secret.is_empty()) => shown = REDACTED.into(),
        Kind::Tables(section) => {
            for table in shown.as_array_mut().into_iter().flatten() {
                for field in &section.settings {
                    if let Some(value) = table.get_mut(field.name) {
                        *value = redact(field, value);
                    }
                }
            }
        }
        _ => {}
    }
    shown
}

/// Encodes a value for the directory, sealed if it holds a secret.
pub(crate) fn store(declaration: &Declaration, value: &Value, key: &DataKey) -> SharedValue {
    if matches!(declaration.kind, Kind::Secret) || redact(declaration, value) != *value {
        SharedValue::Sealed(key.seal(value.to_string().as_bytes()))
    } else {
        SharedValue::Plain(value.to_string())
    }
}

/// Decodes a stored value; `None` if it is damaged.
pub(crate) fn load(stored: &SharedValue, key: &DataKey) -> Option<Value> {
    match stored {
        SharedValue::Plain(text) => serde_json::from_str(text).ok(),
        SharedValue::Sealed(sealed) => serde_json::from_slice(&key.open(sealed).ok()?).ok(),
    }
}

/// Puts the present secrets where a new list of tables has the placeholder. A secret comes from the first
/// present table that has the same server.
pub(crate) fn keep_in_tables(
    declaration: &Declaration,
    new: &mut Value,
    present: &Value,
) -> Result<(), Error> {
    let Kind::Tables(section) = &declaration.kind else { return Ok(()) };
    let secrets = || section.settings.iter().filter(|field| matches!(field.kind, Kind::Secret));
    for table in new.as_array_mut().into_iter().flatten() {
        for field in secrets() {
            if table.get(field.name).and_then(Value::as_str) != Some(REDACTED) {
                continue;
            }
            let has_same = |old: &&Value, name: &str| old.get(name) == table.get(name);
            let mut candidates: Vec<&Value> = present.as_array().into_iter().flatten().collect();
            candidates
                .retain(|old| field.sent_to.is_none_or(|server| has_same(old, server) && has_same(old, TLS)));
            // Two tables may log in to one server under different names.
            candidates
                .sort_by_key(|old| section.settings.iter().filter(|one| !has_same(old, one.name)).count());
            let secret = candidates.first().and_then(|old| old.get(field.name)).cloned();
            let secret = secret.ok_or_else(|| Error::SecretNeeded(field.key.to_owned()))?;
            if let Some(place) = table.get_mut(field.name) {
                *place = secret;
            }
        }
    }
    Ok(())
}

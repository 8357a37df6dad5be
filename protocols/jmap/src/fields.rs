//! Reads the arguments of a method, or the properties of an object, one by one.

use crate::Error;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// A JSON object.
pub type Object = serde_json::Map<String, Value>;

/// Unwraps the result of `json!({…})`. Any other value yields an empty object.
pub fn object(value: Value) -> Object {
    if let Value::Object(object) = value { object } else { Object::new() }
}

/// The members of an object that have not been read yet. A `null` counts as absent.
///
/// All methods fail with `invalidArguments` or `invalidProperties`, naming the member.
#[derive(Debug)]
pub struct Fields {
    members: Object,
    is_arguments: bool,
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl Fields {
    /// Wraps the arguments of a method.
    pub fn arguments(members: Object) -> Fields {
        Fields { members, is_arguments: true }
    }

    /// Wraps the properties of an object.
    pub fn properties(members: Object) -> Fields {
        Fields { members, is_arguments: false }
    }

    /// The error for an invalid member.
    pub fn invalid(&self, name: &str, reason: impl std::fmt::Display) -> Error {
        if self.is_arguments { Error::argument(name, reason) } else { Error::property(name, reason) }
    }

    /// Whether a member is present, even as `null`.
    pub fn has(&self, name: &str) -> bool {
        self.members.contains_key(name)
    }

    /// Removes an optional member.
    pub fn take<T: DeserializeOwned>(&mut self, name: &str) -> Result<Option<T>, Error> {
        let value = self.members.remove(name).unwrap_or_default();
        serde_json::from_value(value).map_err(|error| self.invalid(name, error))
    }

    /// Removes a member, or returns the default of its type.
    pub fn or_default<T: DeserializeOwned + Default>(&mut self, name: &str) -> Result<T, Error> {
        Ok(self.take(name)?.unwrap_or_default())
    }

    /// Removes a required member.
    pub fn require<T: DeserializeOwned>(&mut self, name: &str) -> Result<T, Error> {
        self.take(name)?.ok_or_else(|| self.invalid(name, "a value is required"))
    }

    /// Removes an optional `UTCDate`, and returns it in ms since 1970.
    pub fn date(&mut self, name: &str) -> Result<Option<i64>, Error> {
        let text: Option<String> = self.take(name)?;
        let invalid = || self.invalid(name, "expected a date such as 2026-10-30T06:12:00Z");
        text.map(|text| crate::date::parse_ms(&text).ok_or_else(invalid)).transpose()
    }

    /// Returns the members that are left.
    pub fn rest(self) -> Object {
        self.members
    }

    /// Checks that no member is left.
    pub fn finish(self) -> Result<(), Error> {
        let reason = if self.is_arguments { "unknown argument" } else { "unknown, or cannot be set" };
        match self.members.iter().find(|(_, value)| !value.is_null()) {
            Some((name, _)) => Err(self.invalid(name, reason)),
            None => Ok(()),
        }
    }
}

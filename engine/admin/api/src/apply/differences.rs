//! Compares declared values with present ones.

use crate::ApiError;
use estafette_api_types::{Amount, AppliedField};
use estafette_directory::Change;
use estafette_types::Size;
use serde::Serialize;

/// The next change that an entry calls for.
pub(super) struct Step {
    pub(super) change: Change,
    /// Empty for a creation.
    pub(super) fields: Vec<AppliedField>,
}

impl Step {
    pub(super) fn creation(change: Change) -> Option<Step> {
        Some(Step { change, fields: Vec::new() })
    }
}

/// The fields in which an object differs from its declaration.
#[derive(Default)]
pub(super) struct Differences(Vec<AppliedField>);

impl Differences {
    /// Returns the declared value if there is one and it is not the present one.
    pub(super) fn of<T: PartialEq + Serialize>(
        &mut self,
        name: &str,
        present: &T,
        declared: Option<T>,
    ) -> Option<T> {
        let declared = declared.filter(|declared| declared != present)?;
        let json = |value| serde_json::to_value(value).unwrap_or_default();
        self.0.push(AppliedField { name: name.to_owned(), before: json(present), after: json(&declared) });
        Some(declared)
    }

    /// Replaces a value by the declared one, if there is one.
    pub(super) fn set<T: PartialEq + Serialize>(&mut self, name: &str, value: &mut T, declared: Option<T>) {
        if let Some(new) = self.of(name, value, declared) {
            *value = new;
        }
    }

    /// The step that makes `change`, unless nothing differs.
    pub(super) fn step(self, change: Change) -> Option<Step> {
        (!self.0.is_empty()).then_some(Step { change, fields: self.0 })
    }
}

/// Reads a size in bytes. The inner `None` stands for `unlimited`.
pub(super) fn size_limit(
    field: &'static str,
    amount: Option<&Amount>,
) -> Result<Option<Option<u64>>, ApiError> {
    let read = |amount: &Amount| match amount {
        Amount::Number(bytes) => Ok(Some(*bytes)),
        Amount::Text(text) if text == "unlimited" => Ok(None),
        Amount::Text(text) => match text.parse::<Size>() {
            Ok(size) => Ok(Some(size.bytes())),
            Err(_) => Err(ApiError::field(field, format!("'{text}' is no size such as \"2GiB\""))),
        },
    };
    amount.map(read).transpose()
}

/// Reads a size that cannot be `unlimited`.
pub(super) fn size(field: &'static str, amount: Option<&Amount>) -> Result<Option<u64>, ApiError> {
    let limited = |bytes: Option<u64>| bytes.ok_or_else(|| ApiError::field(field, "it cannot be unlimited"));
    size_limit(field, amount)?.map(limited).transpose()
}

/// Reads a count. The inner `None` stands for `unlimited`.
pub(super) fn count_limit(
    field: &'static str,
    amount: Option<&Amount>,
) -> Result<Option<Option<u32>>, ApiError> {
    let read = |amount: &Amount| match amount {
        Amount::Number(count) => {
            u32::try_from(*count).map(Some).map_err(|_| ApiError::field(field, "too large"))
        }
        Amount::Text(text) if text == "unlimited" => Ok(None),
        Amount::Text(_) => Err(ApiError::field(field, "give a number without quotes, or \"unlimited\"")),
    };
    amount.map(read).transpose()
}

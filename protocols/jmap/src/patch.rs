//! Patch objects (RFC 8620 §5.3).

use crate::{Error, Object};
use serde_json::Value;

/// Decodes a token of a JSON pointer (RFC 6901 §4).
pub(crate) fn unescape(token: &str) -> String {
    token.replace("~1", "/").replace("~0", "~")
}

fn invalid(path: &str, reason: &str) -> Error {
    Error::new("invalidPatch", format!("{path}: {reason}"))
}

/// Rejects a patch in which one path is a prefix of another.
pub(crate) fn check_prefixes(patch: &Object) -> Result<(), Error> {
    let mut paths: Vec<String> = patch.keys().map(|path| format!("{path}/")).collect();
    paths.sort_unstable();
    match paths.iter().zip(paths.iter().skip(1)).find(|(outer, inner)| inner.starts_with(outer.as_str())) {
        Some((_, inner)) => Err(invalid(inner, "another path of the patch contains this one")),
        None => Ok(()),
    }
}

/// Applies a patch, and returns the properties that it changes, with their new values. A property
/// that the patch resets is `null`.
///
/// # Errors
/// `invalidPatch`; `invalidProperties` for a property that `current` lacks.
pub fn patched(current: &Object, patch: Object) -> Result<Object, Error> {
    check_prefixes(&patch)?;
    let mut new = current.clone();
    for (path, value) in patch {
        let Some((parents, last)) = path.rsplit_once('/') else {
            *new.get_mut(&path).ok_or_else(|| Error::property(&path, "unknown property"))? = value;
            continue;
        };
        let mut parent = &mut new;
        for token in parents.split('/') {
            let inner = parent.get_mut(&unescape(token)).and_then(Value::as_object_mut);
            parent = inner.ok_or_else(|| invalid(&path, "the parent is not an existing object"))?;
        }
        match value {
            Value::Null => parent.remove(&unescape(last)),
            value => parent.insert(unescape(last), value),
        };
    }
    new.retain(|name, value| current.get(name) != Some(value));
    Ok(new)
}

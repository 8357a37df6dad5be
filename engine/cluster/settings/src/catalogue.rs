//! The declarations of all settings, and the parsing of values by them.

use crate::{Error, Values};
use estafette_types::setting::{Declaration, Kind, Scope, Section};
use serde_json::Value;
use std::path::Path;

/// The similarity, from 0 to 1, that a key needs to be suggested.
const SIMILARITY_MIN: f64 = 0.6;

/// All sections of the settings file, in the order of the reference.
#[derive(Clone, Debug)]
pub struct Catalogue {
    pub(crate) sections: Vec<Section>,
}

impl Catalogue {
    /// Collects the sections. Each of `kinds` is that of a struct which [`estafette_types::settings`] declares.
    pub fn new(kinds: impl IntoIterator<Item = Kind>) -> Catalogue {
        let section = |kind| if let Kind::Table(section) = kind { Some(section) } else { None };
        Catalogue { sections: kinds.into_iter().filter_map(section).collect() }
    }

    /// All settings. A list of tables is one setting.
    pub fn declarations(&self) -> impl Iterator<Item = &Declaration> {
        self.sections.iter().flat_map(|section| &section.settings)
    }

    /// The settings that all nodes share.
    pub(crate) fn shared(&self) -> impl Iterator<Item = &Declaration> {
        self.declarations().filter(|declaration| declaration.scope == Scope::Cluster)
    }

    /// Finds a setting by its key.
    ///
    /// # Errors
    /// [`Error::Unknown`], with the most similar key.
    pub fn find(&self, key: &str) -> Result<&Declaration, Error> {
        self.declarations().find(|declaration| declaration.key == key).ok_or_else(|| self.unknown(key))
    }

    /// Reads a settings file. Returns the keys that it sets.
    ///
    /// # Errors
    /// [`Error::Read`], or as [`Catalogue::parse`].
    pub fn read(&self, path: &Path) -> Result<Values, Error> {
        let text = std::fs::read_to_string(path);
        self.parse(&text.map_err(|source| Error::Read { path: path.to_owned(), source })?)
    }

    /// Parses the text of a settings file, and checks the types of its values, but not their ranges.
    ///
    /// # Errors
    /// [`Error::Syntax`], [`Error::Unknown`] or [`Error::Value`].
    pub fn parse(&self, text: &str) -> Result<Values, Error> {
        // The error's own text quotes the line, which may have a secret.
        let file: toml::Table = text.parse().map_err(|error: toml::de::Error| {
            let before = text.bytes().take(error.span().map_or(0, |span| span.start));
            let line = before.filter(|byte| *byte == b'\n').count() + 1;
            Error::Syntax(format!("line {line}: {}", error.message()))
        })?;
        let mut values = Values::new();
        for (section, table) in file {
            if self.sections.iter().all(|known| known.name != section) {
                return Err(self.unknown(&section));
            }
            let Ok(Value::Object(table)) = serde_json::to_value(table) else {
                return Err(Error::Value { key: section, reason: "it must be a table".to_owned() });
            };
            for (name, value) in table {
                let key = format!("{section}.{name}");
                let value = self.normalize(self.find(&key)?, value)?;
                values.insert(key, value);
            }
        }
        Ok(values)
    }

    /// Checks the type of a value and the keys in its tables, and returns its canonical form.
    pub(crate) fn normalize(&self, declaration: &Declaration, value: Value) -> Result<Value, Error> {
        if let Kind::Tables(section) = &declaration.kind {
            let tables = value.as_array().into_iter().flatten().filter_map(Value::as_object);
            let mut names = tables.flat_map(|table| table.keys());
            if let Some(name) = names.find(|name| section.settings.iter().all(|field| field.name != *name)) {
                return Err(self.unknown(&format!("{}.{name}", declaration.key)));
            }
        }
        (declaration.normalize)(value).map_err(|reason| {
            // The reason quotes the value.
            let is_secret = |one: &Declaration| matches!(one.kind, Kind::Secret);
            let reason = match &declaration.kind {
                Kind::Secret => "it must be a string".to_owned(),
                Kind::Tables(section)
                    if section.settings.iter().any(is_secret) && reason.contains("invalid type") =>
                {
                    "it must be a list of tables whose values have the documented types".to_owned()
                }
                _ => reason,
            };
            Error::Value { key: declaration.key.to_owned(), reason }
        })
    }

    fn unknown(&self, key: &str) -> Error {
        let fields = self.declarations().flat_map(|declaration| match &declaration.kind {
            Kind::Tables(section) => section.settings.as_slice(),
            _ => &[],
        });
        let keys = self.declarations().chain(fields).map(|declaration| declaration.key);
        let last = |key: &str| key.rsplit('.').next().unwrap_or_default().to_owned();
        let score = |candidate: &&str| {
            let whole = strsim::normalized_damerau_levenshtein(candidate, key);
            whole.max(strsim::normalized_damerau_levenshtein(&last(candidate), &last(key)) * 0.99)
        };
        let nearest = keys
            .chain(self.sections.iter().map(|section| section.name))
            .max_by(|one, other| score(one).total_cmp(&score(other)))
            .filter(|best| score(best) >= SIMILARITY_MIN && *best != key);
        Error::Unknown { key: key.to_owned(), nearest: nearest.map(str::to_owned) }
    }
}

/// Arranges values by section, in the shape of the settings file.
pub fn nest(values: &Values) -> Value {
    let mut sections = serde_json::Map::new();
    for (key, value) in values {
        let Some((section, name)) = key.split_once('.') else { continue };
        let table = sections.entry(section).or_insert_with(|| serde_json::Map::new().into());
        if let Some(table) = table.as_object_mut() {
            table.insert(name.to_owned(), value.clone());
        }
    }
    sections.into()
}

/// The reverse of [`nest`].
pub fn flatten(sections: &Value) -> Values {
    let mut values = Values::new();
    for (section, table) in sections.as_object().into_iter().flatten() {
        for (name, value) in table.as_object().into_iter().flatten() {
            values.insert(format!("{section}.{name}"), value.clone());
        }
    }
    values
}

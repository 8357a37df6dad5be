//! The declaration of settings (decision 156).
//!
//! [`settings!`](crate::settings) declares each setting of a section once: its type, default, range,
//! scope and text. The struct, its validation, the example file, the reference, the API and the forms of
//! the manager follow from that.

use super::{Endpoint, OutOfRange, Size, TimeSpan};
use crate::Networks;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt::{self, Display};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

/// Where the value of a setting is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// In the directory. A change takes effect on all nodes without a restart.
    Cluster,
    /// In the file of each node. A reload applies a change.
    Node,
    /// In the file of each node, which reads it only at its start.
    NodeAtStart,
}

/// The type of a setting.
#[derive(Clone, Debug)]
pub enum Kind {
    /// `true` or `false`.
    Boolean,
    /// A whole number that is not negative.
    Integer,
    /// A [`Size`].
    Size,
    /// A [`TimeSpan`].
    Duration,
    /// A string.
    Text,
    /// A [`Secret`].
    Secret,
    /// One of these strings.
    Choice(&'static [&'static str]),
    /// An array of strings.
    List,
    /// A table with these keys.
    Table(Section),
    /// An array of tables with these keys.
    Tables(Section),
}

/// A table of the settings file.
#[derive(Clone, Debug)]
pub struct Section {
    /// The name in its header, such as `smtp` or `smtp.milters`.
    pub name: &'static str,
    /// Its description.
    pub text: String,
    /// Its settings, in the order of their declaration.
    pub settings: Vec<Declaration>,
}

/// Everything that is known of a setting.
#[derive(Clone, Debug)]
pub struct Declaration {
    /// The key with its section, such as `smtp.max_recipients`.
    pub key: &'static str,
    /// The key alone, such as `max_recipients`.
    pub name: &'static str,
    /// Its description.
    pub text: String,
    /// Where its value is kept.
    pub scope: Scope,
    /// Its type.
    pub kind: Kind,
    /// Its default; `null` if it has none.
    pub default: Value,
    /// The value that the example file shows instead of the default.
    pub example: Option<Value>,
    /// The allowed numbers, sizes or durations, such as `at least 100`.
    pub range: Option<String>,
    /// For a secret that is sent to a server, the name of the setting with that server's address.
    pub sent_to: Option<&'static str>,
    /// Checks the type of a value, and returns its canonical form, such as `"1MiB"` for `"1M"`.
    pub normalize: fn(Value) -> Result<Value, String>,
}

/// A type that a setting can have.
pub trait SettingValue: Serialize + DeserializeOwned {
    /// Returns how the type is written and edited.
    fn kind() -> Kind;

    /// Checks the settings inside a table.
    ///
    /// # Errors
    /// [`OutOfRange`] names the first invalid one.
    fn validate_inner(&self) -> Result<(), OutOfRange> {
        Ok(())
    }
}

macro_rules! kinds {
    ($($kind:ident: $($type:ty),+;)+) => {
        $($(impl SettingValue for $type {
            fn kind() -> Kind {
                Kind::$kind
            }
        })+)+
    };
}

kinds! {
    Boolean: bool;
    Integer: u16, u32, u64, usize;
    Size: Size;
    Duration: TimeSpan;
    Text: String, PathBuf, Endpoint, SocketAddr, Ipv4Addr, Ipv6Addr;
    Secret: Secret;
    List: Networks;
}

impl<T: SettingValue> SettingValue for Option<T> {
    fn kind() -> Kind {
        T::kind()
    }
}

impl<T: SettingValue> SettingValue for Vec<T> {
    fn kind() -> Kind {
        match T::kind() {
            Kind::Table(section) => Kind::Tables(section),
            _ => Kind::List,
        }
    }

    fn validate_inner(&self) -> Result<(), OutOfRange> {
        self.iter().try_for_each(T::validate_inner)
    }
}

/// A password or a key in the settings. The directory stores it sealed, and nothing shows it. Empty
/// means that there is none.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Secret(pub String);

impl Secret {
    /// Returns the content of `file` without its final line break or, if no file is named, this secret.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn or_file(&self, file: &std::path::Path) -> std::io::Result<String> {
        if file.as_os_str().is_empty() {
            return Ok(self.0.clone());
        }
        Ok(std::fs::read_to_string(file)?.trim_end_matches(['\r', '\n']).to_owned())
    }

    /// Whether there is a secret, either here or in `file`.
    pub fn is_given(&self, file: &std::path::Path) -> bool {
        !self.0.is_empty() || !file.as_os_str().is_empty()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// A condition on a value, and its wording after "must be".
type Condition<T> = (String, Box<dyn Fn(&T) -> bool>);

/// The rules that follow the scope in the attribute of a setting. Each rule is one of these methods.
#[must_use]
pub struct Rules<T> {
    conditions: Vec<Condition<T>>,
    range: Option<String>,
    example: Option<Value>,
    sent_to: Option<&'static str>,
}

impl<T> Default for Rules<T> {
    fn default() -> Rules<T> {
        Rules { conditions: Vec::new(), range: None, example: None, sent_to: None }
    }
}

impl<T: SettingValue> Rules<T> {
    /// Requires `is_valid`. The error says that the setting must be `allowed`.
    pub fn must_be(mut self, allowed: &str, is_valid: impl Fn(&T) -> bool + 'static) -> Self {
        self.conditions.push((allowed.to_owned(), Box::new(is_valid)));
        self
    }

    /// Shows `value` in the example file, where the default would say nothing.
    pub fn example(self, value: impl Serialize) -> Self {
        Rules { example: serde_json::to_value(value).ok(), ..self }
    }

    /// Marks a secret that is sent to the server in the setting `name` of the same table. Whoever changes
    /// that address must give the secret again, and so cannot learn it by naming a server of their own.
    pub fn sent_to(self, name: &'static str) -> Self {
        Rules { sent_to: Some(name), ..self }
    }

    /// Checks a value of the setting `key`.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first rule that it breaks.
    pub fn check(&self, key: &'static str, value: &T) -> Result<(), OutOfRange> {
        for (allowed, is_valid) in &self.conditions {
            super::check_range(key, is_valid(value), allowed)?;
        }
        value.validate_inner()
    }

    /// Builds the declaration. `lines` are those of the doc comment.
    pub fn declare(self, key: &'static str, lines: &[&str], scope: Scope, default: &T) -> Declaration {
        Declaration {
            key,
            name: key.rsplit('.').next().unwrap_or(key),
            text: join_lines(lines),
            scope,
            kind: T::kind(),
            default: serde_json::to_value(default).unwrap_or_default(),
            example: self.example,
            range: self.range,
            sent_to: self.sent_to,
            normalize: normalize::<T>,
        }
    }
}

impl<T: SettingValue + PartialOrd + Display + 'static> Rules<T> {
    /// Requires a minimum.
    pub fn at_least(self, min: T) -> Self {
        self.within(format!("at least {min}"), move |value| *value >= min)
    }

    /// Requires a maximum.
    pub fn at_most(self, max: T) -> Self {
        self.within(format!("at most {max}"), move |value| *value <= max)
    }

    /// Requires a minimum and a maximum.
    pub fn between(self, min: T, max: T) -> Self {
        self.within(format!("between {min} and {max}"), move |value| *value >= min && *value <= max)
    }

    /// Like [`Rules::between`], but also allows `zero`, which has a meaning of its own.
    pub fn zero_or_between(self, zero: T, min: T, max: T) -> Self {
        let range = format!("0, or between {min} and {max}");
        self.within(range, move |value| *value == zero || (*value >= min && *value <= max))
    }

    fn within(self, range: String, is_valid: impl Fn(&T) -> bool + 'static) -> Self {
        let rules = self.must_be(&range, is_valid);
        Rules { range: Some(range), ..rules }
    }
}

fn normalize<T: SettingValue>(value: Value) -> Result<Value, String> {
    let typed: T = serde_json::from_value(value).map_err(|error| error.to_string())?;
    serde_json::to_value(typed).map_err(|error| error.to_string())
}

/// Joins the lines of a doc comment to one paragraph.
pub fn join_lines(lines: &[&str]) -> String {
    lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join(" ")
}

/// Declares a table of the settings file as a struct with `Default`, `validate` and [`SettingValue`].
///
/// The doc comments are the texts for operators. The attribute of a setting has its [`Scope`], and then
/// any [`Rules`]. `check` names a function for the rules that concern several settings. The fields of an
/// optional block `derived` are no settings, and are filled by the program.
///
/// ```
/// use estafette_types::{TimeSpan, settings};
///
/// settings! {
///     /// The greeting.
///     #[section("greeting")]
///     pub struct Settings {
///         /// The pause before the greeting.
///         #[scope(Cluster), at_most(TimeSpan::minutes(1))]
///         pub delay: TimeSpan = TimeSpan::seconds(2),
///     }
/// }
///
/// let error = Settings { delay: TimeSpan::hours(1) }.validate().unwrap_err();
/// assert_eq!(error.to_string(), "the setting 'greeting.delay' must be at most 1m");
/// ```
#[macro_export]
macro_rules! settings {
    (
        $(#[doc = $section_text:literal])+
        #[section($section:literal) $(, check($check:path))?]
        $visibility:vis struct $name:ident {
            $(
                $(#[doc = $text:literal])+
                #[scope($scope:ident) $(, $rule:ident($($argument:expr),+ $(,)?))*]
                $field_visibility:vis $field:ident: $type:ty = $default:expr,
            )+
        }
        $(derived {
            $($(#[doc = $derived_text:literal])+ $derived_visibility:vis $derived:ident: $derived_type:ty,)+
        })?
    ) => {
        $(#[doc = $section_text])+
        #[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
        #[serde(default)]
        $visibility struct $name {
            $($(#[doc = $text])+ $field_visibility $field: $type,)+
            $($($(#[doc = $derived_text])+ #[serde(skip)] $derived_visibility $derived: $derived_type,)+)?
        }

        impl Default for $name {
            fn default() -> $name {
                $name { $($field: $default,)+ $($($derived: Default::default(),)+)? }
            }
        }

        impl $name {
            /// Checks the values against their declarations.
            ///
            /// # Errors
            /// `OutOfRange` names the first invalid setting.
            $visibility fn validate(&self) -> Result<(), $crate::OutOfRange> {
                $(
                    let rules = $crate::setting::Rules::<$type>::default()$(.$rule($($argument),+))*;
                    rules.check(concat!($section, ".", stringify!($field)), &self.$field)?;
                )+
                $($check(self)?;)?
                Ok(())
            }
        }

        impl $crate::setting::SettingValue for $name {
            fn kind() -> $crate::setting::Kind {
                let defaults = $name::default();
                let settings = vec![$(
                    $crate::setting::Rules::<$type>::default()$(.$rule($($argument),+))*.declare(
                        concat!($section, ".", stringify!($field)),
                        &[$($text),+],
                        $crate::setting::Scope::$scope,
                        &defaults.$field,
                    )
                ),+];
                let text = $crate::setting::join_lines(&[$($section_text),+]);
                $crate::setting::Kind::Table($crate::setting::Section { name: $section, text, settings })
            }

            fn validate_inner(&self) -> Result<(), $crate::OutOfRange> {
                self.validate()
            }
        }
    };
}

//! The enums, settings and summaries that the state machines, the API and the CLI share
//! (decision 080).
//!
//! A type has up to two independent forms. Its serde names are the JSON of the API, and its doc
//! comments are the descriptions in the OpenAPI document. Its minicbor numbers are the stored form,
//! and are never reused. Every field is shown to clients, so no type here holds a secret.
//!
//! ```
//! use estafette_model::Theme;
//!
//! assert_eq!(Theme::ALL.map(Theme::as_str), ["system", "light", "dark"]);
//! ```

#![forbid(unsafe_code)]

mod account;
mod cluster;
mod customer;
mod domain;
mod feature;
mod filter;
mod import;
mod job;
mod journal;
mod language;
mod ldap;
mod log;
mod login;
mod login_refusal;
mod mailing_list;
mod migration;
mod openid;
mod permissions;
mod phrase;
mod preferences;
mod queue;
mod reseller;
mod retention;
mod routing;
mod sending;
mod ticket;
mod webhook;

pub use account::*;
pub use cluster::*;
pub use customer::*;
pub use domain::*;
pub use feature::*;
pub use filter::*;
pub use import::*;
pub use job::*;
pub use journal::*;
pub use language::{InvalidLanguage, Language};
pub use ldap::*;
pub use log::*;
pub use login::*;
pub use login_refusal::LoginRefusal;
pub use mailing_list::*;
pub use migration::*;
pub use openid::*;
pub use permissions::*;
pub use phrase::Phrase;
pub use preferences::*;
pub use queue::*;
pub use reseller::*;
pub use retention::*;
pub use routing::*;
pub use sending::*;
pub use ticket::*;
pub use webhook::*;

use serde::{Deserialize, Deserializer};

/// Deserializes `null` as `Some(None)`. An omitted field takes its default, which is `None`.
///
/// # Errors
/// If the value is neither `null` nor a `T`.
pub fn nullable<'de, D, T>(deserializer: D) -> Result<Option<Option<T>>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    Option::deserialize(deserializer).map(Some)
}

/// Defines an enum without fields. Each variant gives its stored number, and its name in JSON, on
/// the command line and in logs.
macro_rules! named_enum {
    (
        $(#$attribute:tt)*
        pub enum $type:ident { $($(#$inner:tt)* $variant:ident = ($number:tt, $name:tt),)+ }
    ) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(serde::Serialize, serde::Deserialize, utoipa::ToSchema, clap::ValueEnum)]
        #[derive(minicbor::Encode, minicbor::Decode)]
        #[cbor(index_only)]
        $(#$attribute)*
        pub enum $type {
            $($(#$inner)* #[n($number)] #[serde(rename = $name)] #[value(name = $name)] $variant = $number,)+
        }

        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl $type {
            /// All values, in the order of their definition.
            pub const ALL: [$type; [$($number),+].len()] = [$($type::$variant),+];

            /// The name in JSON, on the command line and in logs.
            pub fn as_str(self) -> &'static str {
                match self {
                    $($type::$variant => $name,)+
                }
            }
        }
    };
}
use named_enum;

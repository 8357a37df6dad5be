//! The choices of a user about the pages and the server's own mail.

use crate::{Language, named_enum};
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// The colour scheme of the pages.
    #[derive(Default)]
    pub enum Theme {
        /// The scheme of the user's device.
        #[default]
        System = (0, "system"),
        /// Dark text on a light background.
        Light = (1, "light"),
        /// Light text on a dark background.
        Dark = (2, "dark"),
    }
}

/// The response of `/accounts/{account}/preferences`.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct Preferences {
    /// The language; `null` leaves the choice to the browser, and for mail to the domain.
    #[n(0)] pub language: Option<Language>,
    /// An IANA time zone such as `Europe/Paris`; `null` leaves the choice to the browser.
    #[n(1)] pub time_zone: Option<String>,
    /// The colour scheme.
    #[n(2)] pub theme: Theme,
}

/// The body of `PATCH /accounts/{account}/preferences`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PreferencesUpdate {
    /// The language; `null` removes the choice.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub language: Option<Option<Language>>,
    /// An IANA time zone; `null` removes the choice.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<Option<String>>,
    /// The colour scheme.
    pub theme: Option<Theme>,
}

impl Preferences {
    /// Returns the preferences with the changes of `update`.
    #[must_use]
    pub fn updated(self, update: PreferencesUpdate) -> Preferences {
        Preferences {
            language: update.language.unwrap_or(self.language),
            time_zone: update.time_zone.unwrap_or(self.time_zone),
            theme: update.theme.unwrap_or(self.theme),
        }
    }

    /// Lists the name and the value of each preference, as the audit log shows them.
    pub fn audit_fields(&self) -> Vec<(&'static str, Option<String>)> {
        let Preferences { language, time_zone, theme } = self;
        vec![
            ("language", language.map(|language| language.as_str().to_owned())),
            ("time-zone", time_zone.clone()),
            ("theme", Some(format!("{theme:?}"))),
        ]
    }
}

//! The sender and the default language of the mail that the server writes to its users.

use crate::Language;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The settings of service mail, such as invitations and warnings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServiceMail {
    /// The chosen address; `null` if none was chosen, or if its domain is gone.
    pub address: Option<String>,
    /// The display name. If it is empty, the name of the branding or a translated default is used.
    pub name: String,
    /// The language for recipients whose account and domain have none.
    pub language: Language,
    /// The address that is in use.
    pub from: String,
    /// The hosted domain whose DKIM key signs the mail; `null` if the mail is not signed.
    pub signed_by: Option<String>,
}

/// The body of `PATCH /service-mail`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ServiceMailUpdate {
    /// An address in a hosted domain of the provider; `null` selects the server's postmaster.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub address: Option<Option<String>>,
    /// The display name.
    pub name: Option<String>,
    /// The language for recipients whose account and domain have none.
    pub language: Option<Language>,
}

//! The branding of the provider and of its customers: `/branding` and `/customers/{customer}/branding`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The fields of a branding. `null` stands for an inherited or the built-in value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BrandingFields {
    /// The name of the service.
    pub name: Option<String>,
    /// The path from which the logo can be loaded without a login.
    pub logo_path: Option<String>,
    /// The colour, as `#rrggbb`. The pages use shades of it that have enough contrast.
    pub color: Option<String>,
    /// The HTTPS URL of a help page.
    pub help_url: Option<String>,
    /// The address of service mail.
    pub sender_address: Option<String>,
    /// The display name of service mail.
    pub sender_name: Option<String>,
}

/// The branding of the provider or of a customer, and where it comes from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Branding {
    /// The values that are set here.
    pub own: BrandingFields,
    /// The values that apply where none is set.
    pub inherited: BrandingFields,
    /// The values that apply. The sender is the provider's while the customer's cannot be used.
    pub effective: BrandingFields,
    /// The host names whose sign-in page shows a customer's branding.
    pub hosts: Vec<String>,
    /// Whether the caller may change the branding.
    pub editable: bool,
}

/// The body of `PATCH …/branding`. Omitted fields are unchanged, and `null` inherits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BrandingUpdate {
    /// The name of the service, of at most 60 characters.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub name: Option<Option<String>>,
    /// A PNG, JPEG or WebP image of at most 64 KiB, in Base64.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub logo: Option<Option<String>>,
    /// The colour, as `#rrggbb`.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub color: Option<Option<String>>,
    /// The HTTPS URL of a help page.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub help_url: Option<Option<String>>,
    /// The address of service mail: in a hosted domain, and for a customer in one of its own.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub sender_address: Option<Option<String>>,
    /// The display name of service mail. The default is `name`.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub sender_name: Option<Option<String>>,
}

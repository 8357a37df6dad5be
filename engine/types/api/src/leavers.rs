//! What remains when a person leaves or loses a role.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The body of `POST /accounts/{account}/paused-forwards/confirm`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ForwardConfirmation {
    /// The addresses to resume. If omitted, all are resumed, including those that a script computes.
    pub destinations: Option<Vec<String>>,
}

/// The body of `POST /domains/{domain}/former-staff/settings/revoke`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SettingsRevocation {
    /// The `id` of each setting, at most 100.
    pub ids: Vec<String>,
}

impl SettingsRevocation {
    /// The most settings in one request.
    pub const IDS_MAX: usize = 100;
}

/// The result of revoking settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RevokedSettings {
    /// The settings that are gone now. An ID that named no listed setting is in neither list.
    pub revoked: Vec<crate::FormerStaffSetting>,
    /// The settings that are still in effect.
    pub refused: Vec<RefusedRevocation>,
}

/// A setting that could not be revoked.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RefusedRevocation {
    /// The setting.
    pub setting: crate::FormerStaffSetting,
    /// The code of the error, such as `nowhere-to-deliver`.
    pub code: String,
    /// An explanation for people.
    pub message: String,
}

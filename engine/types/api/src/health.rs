//! The health checks of the server and of a domain (decision 127).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The result of a health check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HealthStatus {
    /// The check has examined everything, and has found no fault.
    Passed,
    /// The check has found no fault, but could not examine everything.
    Unknown,
    /// The check has found a fault.
    Failed,
}

impl HealthStatus {
    /// The name in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            HealthStatus::Passed => "passed",
            HealthStatus::Unknown => "unknown",
            HealthStatus::Failed => "failed",
        }
    }
}

/// How much the failure of a health check matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HealthSeverity {
    /// Routine work is waiting, or the state may be intended.
    Notice,
    /// Mail or data is at risk.
    Warning,
    /// The service is affected now.
    Critical,
}

impl HealthSeverity {
    /// The name in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            HealthSeverity::Notice => "notice",
            HealthSeverity::Warning => "warning",
            HealthSeverity::Critical => "critical",
        }
    }
}

/// A health check with its result. One that has failed is a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HealthCheck {
    /// The stable name of the check, such as `backup-recent`, for translations and scripts.
    pub code: String,
    /// The result.
    pub status: HealthStatus,
    /// How much a failure matters.
    pub severity: HealthSeverity,
    /// Whether the check is a step in the checklist of a new server or domain.
    pub setup: bool,
    /// The number of faulty objects, such as nodes or messages; 0 if the check counts none.
    pub count: u64,
    /// The names of up to five of these objects.
    pub names: Vec<String>,
    /// The error behind a failure, in English.
    pub detail: Option<String>,
    /// The finding in English. Without a failure, the condition that is checked.
    pub message: String,
    /// The path of the page that leads to the remedy, such as `/operator/backups`.
    pub remedy: String,
}

/// The response to `GET /status/checks`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HealthChecks {
    /// The checks that apply: the failed ones by descending severity, then the unknown ones, and
    /// then those that have passed.
    pub items: Vec<HealthCheck>,
}

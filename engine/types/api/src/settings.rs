//! The settings of the cluster: `/settings` (decision 156).
//!
//! A value has the JSON form of its TOML: sizes and durations are strings with a unit.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// Stands for a secret in every response. In a request, it keeps the present secret.
pub const REDACTED: &str = "********";

/// The type of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SettingType {
    /// `true` or `false`.
    Boolean,
    /// A whole number that is not negative.
    Integer,
    /// A string such as `50MiB`.
    Size,
    /// A string such as `30s`.
    Duration,
    /// A string.
    Text,
    /// A string that is never shown.
    Secret,
    /// One of the strings in `choices`.
    Choice,
    /// An array of strings.
    List,
    /// An array of objects with the members in `fields`.
    Tables,
}

/// Where the value in force comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SettingOrigin {
    /// Nothing sets it.
    Default,
    /// An operator has set it for the cluster.
    Cluster,
    /// The files of the nodes have agreed on it.
    Files,
    /// The file of the node that answers.
    Node,
}

impl SettingOrigin {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            SettingOrigin::Default => "default",
            SettingOrigin::Cluster => "cluster",
            SettingOrigin::Files => "files",
            SettingOrigin::Node => "node",
        }
    }
}

/// The declaration of a setting, or of a member of its tables.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingDeclaration {
    /// The key with its section, such as `smtp.max_message_size`.
    pub key: String,
    /// The type of its value.
    #[serde(rename = "type")]
    pub kind: SettingType,
    /// What it does, in English.
    pub description: String,
    /// The allowed strings of a choice.
    pub choices: Vec<String>,
    /// The allowed numbers, sizes or durations in English, such as `at least 64KiB`.
    pub range: Option<String>,
    /// Its default.
    pub default: Value,
    /// Whether all nodes share it. Otherwise only the file of each node can set it.
    pub shared: bool,
}

/// A setting with the value that is in force on the node that answers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Setting {
    /// What the setting is.
    #[serde(flatten)]
    pub declaration: SettingDeclaration,
    /// The members of its tables.
    pub fields: Vec<SettingDeclaration>,
    /// The value in force. A secret is `********`, or empty if there is none.
    pub value: Value,
    /// Where the value comes from.
    pub origin: SettingOrigin,
    /// Whether the API can change it: it is shared, and the files of the nodes do not agree on it.
    pub writable: bool,
}

/// All settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Settings {
    /// The node that answers.
    pub node: u64,
    /// The number of the latest change; 0 until all nodes run version 0.2.
    pub version: u64,
    /// The settings, in the order of the reference.
    pub items: Vec<Setting>,
    /// Where the nodes differ.
    pub comparison: SettingsComparison,
}

/// What keeps the nodes from having the same settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingsComparison {
    /// The shared settings in which the file of some node differs from the cluster.
    pub differences: Vec<SettingDifference>,
    /// The values that a node cannot use, in English.
    pub problems: Vec<NodeNote>,
    /// The keys that a node has read from its file, but applies only at its next start.
    pub pending_restart: Vec<NodeNote>,
    /// The nodes that did not respond, or that run version 0.1.0.
    pub silent: Vec<u64>,
}

/// A text about one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeNote {
    /// The node ID.
    pub node: u64,
    /// The text.
    pub text: String,
}

/// A shared setting on which the files of the nodes do not agree.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingDifference {
    /// The key with its section.
    pub key: String,
    /// The value in force on all nodes. It is `null` if the files have differed since the upgrade, so that
    /// each node still follows its own.
    pub value: Value,
    /// The nodes whose files differ from that.
    pub files: Vec<FileValue>,
}

/// The value of a setting in the file of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FileValue {
    /// The node ID.
    pub node: u64,
    /// The value; `null` if the file does not have the key.
    pub value: Value,
}

/// A change of shared settings, which is made whole or not at all.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SettingsUpdate {
    /// The new values by key. `null` restores the default.
    pub values: BTreeMap<String, Value>,
    /// Refuses the change unless the settings still have this version.
    #[serde(default)]
    pub version: Option<u64>,
    /// Validates the change on all nodes, but does not make it.
    #[serde(default)]
    pub dry_run: bool,
}

/// One setting before and after a change. `null` stands for the default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingChange {
    /// The key with its section.
    pub key: String,
    /// The old value.
    pub before: Value,
    /// The new value.
    pub after: Value,
}

/// The result of a change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingsResult {
    /// The version of the settings afterwards.
    pub version: u64,
    /// The settings that have changed. It is empty if they had these values already.
    pub changes: Vec<SettingChange>,
    /// The nodes that have not confirmed the change. A node that is down applies it when it starts.
    pub pending: Vec<u64>,
}

/// An entry in the history of the settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingsRevision {
    /// The version that the change has made.
    pub version: u64,
    /// Its time, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The username of its author, or `console`, `system` or `files`. It is empty after a purge.
    pub actor: String,
    /// The settings that it has changed.
    pub changes: Vec<SettingChange>,
}

/// The last 200 changes of the settings, newest first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SettingsHistory {
    /// The changes.
    pub items: Vec<SettingsRevision>,
}

/// An outside service that the settings name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TestedService {
    /// The CA of `[acme]`.
    Acme,
    /// The virus scanner of `filter.antivirus`.
    Antivirus,
    /// The repository of `[backup]`.
    Backup,
    /// The name server of `[dns_update]`.
    DnsUpdate,
    /// The relay host of `[relay]`.
    Relay,
}

/// A request to try a service from every node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SettingsTest {
    /// The service.
    pub service: TestedService,
    /// Values that replace those in force for this test, as in a change.
    #[serde(default)]
    pub values: BTreeMap<String, Value>,
}

/// The result of a test on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeTestResult {
    /// The node ID.
    pub node: u64,
    /// Whether the service works from this node.
    pub passed: bool,
    /// What has worked or failed, in English.
    pub message: String,
}

/// The results of a test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SettingsTestResults {
    /// One result for each node.
    pub items: Vec<NodeTestResult>,
}

/// A new key for backups. The server does not keep it until it is saved as `backup.key`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupKey {
    /// The line of an age key file.
    pub key: String,
}

//! `estafette config`: shows and changes the settings of a running cluster.

use crate::client::Client;
use crate::output::{Column, Output, joined, optional, print_json, timestamp, yes_no};
use crate::{CliError, Context};
use clap::{Subcommand, ValueEnum};
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, SettingOrigin, SettingType, TestedService};
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::Read;

/// The most that is read as a value from standard input.
const INPUT_MAX_BYTES: u64 = 256 * 1024;

/// The subcommands of `estafette config` that need a running server.
#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Show the settings in force, and where each value comes from
    Show {
        /// A setting, which is then described, or a section
        key: Option<String>,
        /// Show only the settings that differ from their defaults
        #[arg(long)]
        changed: bool,
    },
    /// Change shared settings on all nodes
    ///
    /// A list is written as in the settings file, or with commas. A secret or a list with the value - is
    /// read from standard input, which keeps it out of the shell's history.
    Set {
        /// KEY VALUE, or any number of KEY=VALUE
        #[arg(required = true, value_name = "KEY=VALUE")]
        assignments: Vec<String>,
        /// Validate the change on all nodes, but do not make it
        #[arg(long)]
        dry_run: bool,
    },
    /// Give shared settings their defaults again
    Unset {
        /// The settings
        #[arg(required = true)]
        keys: Vec<String>,
    },
    /// List the latest changes of the shared settings
    History,
    /// Undo one change of the history
    Revert {
        /// The version that the change has made [default: the latest]
        version: Option<u64>,
    },
    /// Try an outside service from every node
    Test {
        /// The service
        #[arg(value_enum)]
        service: Service,
        /// Values to try instead of those in force
        #[arg(value_name = "KEY=VALUE")]
        assignments: Vec<String>,
    },
}

/// An outside service that the settings name.
#[allow(missing_docs)]
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Service {
    Acme,
    Antivirus,
    Backup,
    DnsUpdate,
    Relay,
}

impl From<Service> for TestedService {
    fn from(service: Service) -> TestedService {
        match service {
            Service::Acme => TestedService::Acme,
            Service::Antivirus => TestedService::Antivirus,
            Service::Backup => TestedService::Backup,
            Service::DnsUpdate => TestedService::DnsUpdate,
            Service::Relay => TestedService::Relay,
        }
    }
}

const COLUMNS: [Column<wire::Setting>; 3] = [
    ("KEY", |v| v.declaration.key.clone()),
    ("ORIGIN", |v| v.origin.as_str().to_owned()),
    ("VALUE", |v| v.value.to_string()),
];

const FIELDS: [Column<wire::Setting>; 8] = [
    ("key", |v| v.declaration.key.clone()),
    ("value", |v| v.value.to_string()),
    ("origin", |v| v.origin.as_str().to_owned()),
    ("default", |v| v.declaration.default.to_string()),
    ("range", |v| optional(v.declaration.range.as_ref())),
    ("shared", |v| yes_no(v.declaration.shared)),
    ("writable", |v| yes_no(v.writable)),
    ("description", |v| v.declaration.description.clone()),
];

const TEST_COLUMNS: [Column<wire::NodeTestResult>; 3] = [
    ("NODE", |v| v.node.to_string()),
    ("RESULT", |v| if v.passed { "passed" } else { "failed" }.to_owned()),
    ("MESSAGE", |v| v.message.clone()),
];

impl ConfigCommand {
    /// Runs the command.
    ///
    /// # Errors
    /// If the server refuses it, a test fails, or a node has not confirmed a change.
    pub fn run(self, context: &Context) -> Result<(), CliError> {
        let output = context.output;
        let client = &mut context.client()?;
        match self {
            ConfigCommand::Show { key, changed } => show(output, client, key.as_deref(), changed),
            ConfigCommand::Set { assignments, dry_run } => {
                let values = parse_assignments(client, &assignments)?;
                let update = wire::SettingsUpdate { values, version: None, dry_run };
                report(output, &client.send(&op::ChangeSettings {}, &update)?, dry_run)
            }
            ConfigCommand::Unset { keys } => {
                let values = keys.into_iter().map(|key| (key, Value::Null)).collect();
                let update = wire::SettingsUpdate { values, ..wire::SettingsUpdate::default() };
                report(output, &client.send(&op::ChangeSettings {}, &update)?, false)
            }
            ConfigCommand::History => history(output, &client.call(&op::ListSettingsHistory {})?.items),
            ConfigCommand::Revert { version } => {
                let version = match version {
                    Some(version) => version,
                    None => {
                        client.call(&op::ListSettingsHistory {})?.items.first().map_or(0, |one| one.version)
                    }
                };
                report(output, &client.call(&op::RevertSettings { version })?, false)
            }
            ConfigCommand::Test { service, assignments } => {
                let test = wire::SettingsTest {
                    service: service.into(),
                    values: parse_assignments(client, &assignments)?,
                };
                let results = client.send(&op::TestSettings {}, &test)?.items;
                output.list(&results, &TEST_COLUMNS)?;
                let failed = joined(results.iter().filter(|result| !result.passed).map(|result| result.node));
                if failed.is_empty() { Ok(()) } else { Err(CliError::TestFailed { nodes: failed }) }
            }
        }
    }
}

/// Fetches the settings in force.
///
/// # Errors
/// If the server cannot be asked.
pub fn settings_in_force(context: &Context) -> Result<wire::Settings, CliError> {
    context.client()?.call(&op::ShowSettings {})
}

fn show(output: Output, client: &mut Client, key: Option<&str>, changed: bool) -> Result<(), CliError> {
    let mut items = client.call(&op::ShowSettings {})?.items;
    if let Some(key) = key {
        if let Some(setting) = items.iter().find(|setting| setting.declaration.key == key) {
            return output.fields(setting, &FIELDS);
        }
        items.retain(|setting| setting.declaration.key.split('.').next() == Some(key));
        if items.is_empty() {
            return Err(CliError::argument("KEY", format!("'{key}' is neither a setting nor a section")));
        }
    }
    items.retain(|setting| !changed || setting.origin != SettingOrigin::Default);
    output.list(&items, &COLUMNS)
}

fn parse_assignments(client: &mut Client, words: &[String]) -> Result<BTreeMap<String, Value>, CliError> {
    let pairs: Option<Vec<(&str, &str)>> = match words {
        [key, value] if !key.contains('=') => Some(vec![(key, value)]),
        _ => words.iter().map(|word| word.split_once('=')).collect(),
    };
    let pairs = pairs.ok_or_else(|| CliError::argument("KEY=VALUE", "give a value for each key"))?;
    let settings = client.call(&op::ShowSettings {})?.items;
    let mut values = BTreeMap::new();
    for (key, text) in pairs {
        let mut text = text.to_owned();
        // The server names an unknown key, together with the most similar one.
        let kind = settings.iter().find(|one| one.declaration.key == key).map(|one| one.declaration.kind);
        if text == "-" && matches!(kind, Some(SettingType::Secret | SettingType::List | SettingType::Tables))
        {
            text.clear();
            std::io::stdin().lock().take(INPUT_MAX_BYTES).read_to_string(&mut text)?;
            text.truncate(text.trim_end_matches(['\r', '\n']).len());
        }
        values.insert(key.to_owned(), parse_value(kind.unwrap_or(SettingType::Text), &text));
    }
    Ok(values)
}

/// A text that does not fit the type stays a string, which the server then refuses with its reason.
fn parse_value(kind: SettingType, text: &str) -> Value {
    let as_toml = || serde_json::to_value(text.parse::<toml::Value>().ok()?).ok();
    let parsed = match kind {
        SettingType::Secret => None,
        SettingType::List if !text.trim_start().starts_with('[') || as_toml().is_none() => {
            Some(text.split([',', '\n']).map(str::trim).filter(|item| !item.is_empty()).collect())
        }
        SettingType::Boolean | SettingType::Integer | SettingType::List => as_toml(),
        SettingType::Tables => as_toml().or_else(|| serde_json::from_str(text).ok()),
        _ => as_toml().filter(Value::is_string),
    };
    parsed.unwrap_or_else(|| text.into())
}

fn or_default(value: &Value) -> String {
    if value.is_null() { "(default)".to_owned() } else { value.to_string() }
}

fn describe(change: &wire::SettingChange) -> String {
    format!("{}: {} -> {}", change.key, or_default(&change.before), or_default(&change.after))
}

fn report(output: Output, result: &wire::SettingsResult, is_dry_run: bool) -> Result<(), CliError> {
    output.lines(&result.changes.iter().map(describe).collect::<Vec<_>>())?;
    let sentence = match result.version {
        _ if result.changes.is_empty() => "Nothing has changed.".to_owned(),
        _ if is_dry_run => "The change is valid. Nothing was changed.".to_owned(),
        version if result.pending.is_empty() => format!("Version {version} is in force on all nodes."),
        version => format!(
            "Version {version} is saved. These nodes have not confirmed it, and apply it when they return: {}.",
            joined(&result.pending)
        ),
    };
    output.done(result, &sentence)
}

fn history(output: Output, revisions: &[wire::SettingsRevision]) -> Result<(), CliError> {
    if output.is_json() {
        return print_json(&revisions);
    }
    for revision in revisions {
        output.line(&format!(
            "version {}, {} UTC, by {}",
            revision.version,
            timestamp(revision.time_ms),
            revision.actor
        ))?;
        revision.changes.iter().try_for_each(|change| output.line(&format!("  {}", describe(change))))?;
    }
    Ok(())
}

/// Prints where the nodes differ.
///
/// # Errors
/// [`CliError::Unreachable`] if a node has not answered.
pub fn print_comparison(output: Output, comparison: &wire::SettingsComparison) -> Result<(), CliError> {
    let wire::SettingsComparison { differences, problems, pending_restart, silent } = comparison;
    if output.is_json() {
        print_json(comparison)?;
    }
    for difference in differences {
        output.line(&match &difference.value {
            Value::Null => {
                format!("{}: each node follows its own file; `estafette config set` chooses", difference.key)
            }
            value => format!("{}: {value} is in force", difference.key),
        })?;
        for file in &difference.files {
            let value = if file.value.is_null() { "not set".to_owned() } else { file.value.to_string() };
            output.line(&format!("  file of node {}: {value}", file.node))?;
        }
    }
    for note in problems {
        output.line(&format!("node {} cannot use the shared {}", note.node, note.text))?;
    }
    for note in pending_restart {
        output.line(&format!("node {} applies {} at its next start", note.node, note.text))?;
    }
    if !silent.is_empty() {
        return Err(CliError::Unreachable { nodes: joined(silent) });
    }
    if differences.is_empty() && problems.is_empty() && pending_restart.is_empty() {
        output.line("All nodes have the same shared settings, and follow their files.")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn values_are_read_by_their_type() {
        for (kind, text, value) in [
            (SettingType::Integer, "7", json!(7)),
            (SettingType::Text, "7", json!("7")),
            (SettingType::Text, "\"a b\"", json!("a b")),
            (SettingType::Secret, "\"a b\"", json!("\"a b\"")),
            (SettingType::Size, "1MiB", json!("1MiB")),
            (SettingType::Boolean, "yes", json!("yes")),
            (SettingType::List, "a.test, b.test", json!(["a.test", "b.test"])),
            (SettingType::List, "['a.test']", json!(["a.test"])),
            (SettingType::List, "", json!([])),
            (SettingType::Tables, "[{ host = 'a:25' }]", json!([{ "host": "a:25" }])),
        ] {
            assert_eq!(parse_value(kind, text), value, "{text}");
        }
    }
}

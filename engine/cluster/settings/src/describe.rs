//! Describes the settings in force, their history, and the differences between the nodes.

use crate::agreement::{Shared, agreed, differ_in_effect};
use crate::change::describe_change;
use crate::files::Status;
use crate::secrets::{load, redact};
use crate::{ClusterSettings, Values};
use estafette_api_types::{self as wire, SettingOrigin, SettingType};
use estafette_directory::{Actor, SettingEdit};
use estafette_node::NodeId;
use estafette_types::setting::{Declaration, Kind, Scope};
use serde_json::Value;

impl ClusterSettings {
    /// Lists all settings as this node has them. This needs no quorum.
    #[crate::boxed]
    pub async fn list(&self) -> wire::Settings {
        let (statuses, silent) = self.survey().await;
        let files: Vec<&Values> = statuses.iter().map(|status| &status.file).collect();
        let shared = self.shared();
        let in_force = self.in_force.borrow().clone();
        let describe = |setting: &Declaration| {
            let key = setting.key;
            let is_shared = setting.scope == Scope::Cluster;
            let is_refused =
                in_force.problems.iter().any(|(section, _)| key.split('.').next() == Some(section));
            let origin = match in_force.given.get(key) {
                None => SettingOrigin::Default,
                Some(_) if !is_shared || is_refused || shared.leaves_to_nodes(key) => SettingOrigin::Node,
                Some(_) if shared.from_files.contains(key) => SettingOrigin::Files,
                Some(_) => SettingOrigin::Cluster,
            };
            let fields = match &setting.kind {
                Kind::Tables(section) => section.settings.iter().map(declaration).collect(),
                _ => Vec::new(),
            };
            wire::Setting {
                declaration: declaration(setting),
                fields,
                value: redact(setting, in_force.all.get(key).unwrap_or(&setting.default)),
                origin,
                writable: is_shared && shared.version > 0 && agreed(&files, key).flatten().is_none(),
            }
        };
        wire::Settings {
            node: self.peers.id().0,
            version: in_force.version,
            items: self.catalogue.declarations().map(describe).collect(),
            comparison: self.comparison(&shared, &statuses, &silent),
        }
    }

    /// Says what keeps the nodes from having the same settings. This needs no quorum.
    #[crate::boxed]
    pub async fn compare(&self) -> wire::SettingsComparison {
        let (statuses, silent) = self.survey().await;
        self.comparison(&self.shared(), &statuses, &silent)
    }

    fn comparison(
        &self,
        shared: &Shared,
        statuses: &[Status],
        silent: &[NodeId],
    ) -> wire::SettingsComparison {
        let notes = |pick: fn(&Status) -> &Vec<String>| {
            let texts =
                statuses.iter().flat_map(|status| pick(status).iter().map(|text| (status.node, text)));
            texts.map(|(node, text)| wire::NodeNote { node, text: text.clone() }).collect()
        };
        wire::SettingsComparison {
            differences: self
                .catalogue
                .shared()
                .filter_map(|setting| difference(setting, shared, statuses))
                .collect(),
            problems: notes(|status| &status.problems),
            pending_restart: notes(|status| &status.pending_restart),
            silent: silent.iter().map(|node| node.0).collect(),
        }
    }

    /// The latest changes, newest first.
    pub fn history(&self) -> Vec<wire::SettingsRevision> {
        let view = self.peers.directory();
        let directory = view.read();
        let change = |edit: &SettingEdit| {
            let [before, after] = [&edit.before, &edit.after]
                .map(|value| value.as_ref().and_then(|one| load(one, view.data_key())));
            Some(describe_change(self.catalogue.find(&edit.key).ok()?, before.as_ref(), after.as_ref()))
        };
        let describe = |(version, revision): (u64, &estafette_directory::SettingsRevision)| {
            let actor = match revision.actor {
                _ if revision.is_from_files => "files".to_owned(),
                Actor::System => "system".to_owned(),
                Actor::Console => "console".to_owned(),
                Actor::Account(id) => {
                    directory.kept_account(id).map(|one| one.username.to_string()).unwrap_or_default()
                }
            };
            let changes = revision.edits.iter().filter_map(change).collect();
            wire::SettingsRevision { version, time_ms: revision.time_ms, actor, changes }
        };
        directory.settings_history().rev().map(describe).collect()
    }
}

fn difference(
    setting: &Declaration,
    shared: &Shared,
    statuses: &[Status],
) -> Option<wire::SettingDifference> {
    let files: Vec<&Values> = statuses.iter().map(|status| &status.file).collect();
    let is_own = shared.leaves_to_nodes(setting.key);
    let differs = |status: &&Status| {
        if is_own { differ_in_effect(&files, setting) } else { shared.is_contradicted(setting, &status.file) }
    };
    let in_file = |status: &Status| wire::FileValue {
        node: status.node,
        value: status.file.get(setting.key).map(|value| redact(setting, value)).unwrap_or_default(),
    };
    let files: Vec<_> = statuses.iter().filter(differs).map(in_file).collect();
    let value = if is_own { Value::Null } else { redact(setting, shared.value(setting)) };
    (!files.is_empty()).then(|| wire::SettingDifference { key: setting.key.to_owned(), value, files })
}

fn declaration(setting: &Declaration) -> wire::SettingDeclaration {
    let kind = match &setting.kind {
        Kind::Boolean => SettingType::Boolean,
        Kind::Integer => SettingType::Integer,
        Kind::Size => SettingType::Size,
        Kind::Duration => SettingType::Duration,
        Kind::Text => SettingType::Text,
        Kind::Secret => SettingType::Secret,
        Kind::Choice(_) => SettingType::Choice,
        Kind::List => SettingType::List,
        Kind::Table(_) | Kind::Tables(_) => SettingType::Tables,
    };
    let choices: &[&str] = if let Kind::Choice(choices) = setting.kind { choices } else { &[] };
    wire::SettingDeclaration {
        key: setting.key.to_owned(),
        kind,
        description: setting.text.clone(),
        choices: choices.iter().map(|choice| (*choice).to_owned()).collect(),
        range: setting.range.clone(),
        default: setting.default.clone(),
        shared: setting.scope == Scope::Cluster,
    }
}

//! The settings that all nodes share, and their history (decision 156).
//!
//! Values are JSON texts, which the proposer has validated. The directory itself reads only the two that
//! decide about addresses and host names.
//!
//! Invariants:
//! - A change names the version on which it is based, so no change overwrites one that it has not seen.
//! - Version 0 means that the files have not been compared yet. Each node then follows its own file.
//! - The audit log gets no sealed value.

use crate::command::Reply;
use crate::decide::Draft;
use crate::model::Settings;
use crate::seal::Sealed;
use crate::store::tables::{Directory, Record, RecordName};
use crate::{Actor, At, Change, Command, Error, Origin, Refusal, Rows};
use estafette_record::{Decode, Encode};
use std::collections::BTreeSet;

/// The number of changes that the history keeps.
const REVISIONS_MAX: u64 = 200;
const RECIPIENT_DELIMITER: &str = "smtp.recipient_delimiter";
const DOMAIN_HOST_NAMES: &str = "public.domain_host_names";

/// The value of a setting as JSON.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum SharedValue {
    /// A value without a secret.
    #[n(0)] Plain(#[n(0)] String),
    /// A secret, or a list of tables that has one.
    #[n(1)] Sealed(#[n(0)] Sealed),
}

impl SharedValue {
    fn audited(&self) -> &str {
        match self {
            SharedValue::Plain(text) => text,
            SharedValue::Sealed(_) => "(secret)",
        }
    }
}

/// A setting that the cluster has a value for.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SharedSetting {
    /// The value.
    #[n(0)] pub value: SharedValue,
    /// Whether the files of the nodes have agreed on it. Otherwise an operator has set it.
    #[n(1)] pub is_from_files: bool,
}

/// What holds for the shared settings as a whole.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SettingsState {
    /// The number of the latest change.
    #[n(0)] pub version: u64,
    /// The keys in which the files differed at the upgrade. Each node keeps its own value of them.
    #[n(1)] pub undecided: BTreeSet<String>,
}

/// One setting in a [`SettingsRevision`]. `None` stands for the default.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SettingEdit {
    /// The key with its section.
    #[n(0)] pub key: String,
    /// The old value.
    #[n(1)] pub before: Option<SharedValue>,
    /// The new value.
    #[n(2)] pub after: Option<SharedValue>,
    /// Whether each node had its own value before, so that there is none to return to.
    #[n(3)] pub was_undecided: bool,
}

/// An entry of the history. The audit log names the person, so that an erasure need not touch this.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SettingsRevision {
    /// The log time, in milliseconds since the Unix epoch.
    #[n(0)] pub time_ms: u64,
    /// Who has made the change.
    #[n(1)] pub actor: Actor,
    /// Whether the files have brought it about.
    #[n(2)] pub is_from_files: bool,
    /// The settings that it has changed.
    #[n(3)] pub edits: Vec<SettingEdit>,
}

/// The argument of [`Change::SharedSettings`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SettingsChange {
    /// The version that the proposer has seen.
    #[n(0)] pub based_on: u64,
    /// Whether the files have agreed on the values.
    #[n(1)] pub is_from_files: bool,
    /// Each key with its new value; `None` restores the default.
    #[n(2)] pub values: Vec<(String, Option<SharedValue>)>,
    /// The first change gives [`SettingsState::undecided`]. Later ones leave this empty.
    #[n(3)] pub undecided: BTreeSet<String>,
}

impl SettingsChange {
    pub(crate) fn code(&self) -> &'static str {
        if self.is_from_files { "settings.files" } else { "settings.change" }
    }

    /// The first change records what is in force already, so the audit log leaves it out.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        self.based_on == 0
    }
}

impl Directory {
    /// The version of the shared settings, and the keys that have no shared value yet.
    pub fn settings_state(&self) -> &SettingsState {
        &self.settings_state
    }

    /// The settings that the cluster has a value for, by key.
    pub fn shared_settings(&self) -> impl Iterator<Item = (&String, &SharedSetting)> {
        self.shared_settings.iter()
    }

    /// The latest changes of the settings with their versions, oldest first.
    pub fn settings_history(&self) -> impl DoubleEndedIterator<Item = (u64, &SettingsRevision)> {
        self.settings_history.iter().map(|(version, revision)| (*version, revision))
    }

    /// Whether every domain has host names of its own for all services.
    pub(crate) fn gives_host_names(&self) -> bool {
        let setting = self.shared_settings.get(DOMAIN_HOST_NAMES);
        setting.is_some_and(|setting| setting.value.audited() == "true")
    }

    /// Prepares the settings of a restored directory, outside any log. Values from files become the
    /// cluster's own, because the new server may have other files.
    ///
    /// The cluster that was backed up may still be running, so its copy must write neither to the same
    /// repository nor to the same zones. Returns the version of the change that switches that off, unless
    /// the files had switched it on, and therefore decide again.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn restore_settings(&mut self, now_ms: u64, rows: &mut impl Rows) -> Result<Option<u64>, Error> {
        const REPOSITORY: &str = "backup.repository";
        const NAME_SERVER: &str = "dns_update.server";
        const CHALLENGE: &str = "acme.challenge";
        let is_chosen = |key: &str| self.shared_settings.get(key).is_some_and(|one| !one.is_from_files);
        let plain = |text: &str| Some(SharedValue::Plain(text.to_owned()));
        let mut values = Vec::new();
        if is_chosen(REPOSITORY) {
            values.push(("backup.time".to_owned(), plain(r#""""#)));
            values.push(("backup.interval".to_owned(), plain(r#""0ms""#)));
        }
        if is_chosen(NAME_SERVER) {
            values.push((NAME_SERVER.to_owned(), None));
        }
        // Without the name server, this challenge would make the whole section unusable.
        let challenge = self.shared_settings.get(CHALLENGE);
        if challenge.is_some_and(|one| one.value.audited() == r#""dns-01""#) {
            values.push((CHALLENGE.to_owned(), None));
        }
        for (key, setting) in self.shared_settings.clone() {
            if setting.is_from_files && [REPOSITORY, NAME_SERVER].contains(&key.as_str()) {
                self.remove(&RecordName::SharedSetting(key), rows)?;
            } else if setting.is_from_files {
                self.put(
                    Record::SharedSetting(key, SharedSetting { is_from_files: false, ..setting }),
                    rows,
                )?;
            }
        }
        if values.is_empty() {
            return Ok(None);
        }
        let based_on = self.settings_state.version;
        let change = SettingsChange { based_on, is_from_files: false, values, undecided: BTreeSet::new() };
        let command = Command {
            actor: Actor::System,
            origin: Origin::Internal,
            change: Change::SharedSettings(change),
        };
        let at = At { time_ms: now_ms, time_in_doubt: true, ..At::default() };
        Ok(self.apply(&at, &command, rows)?.ok().map(|_| self.settings_state.version))
    }
}

impl Draft<'_> {
    pub(crate) fn change_shared_settings(&mut self, change: &SettingsChange) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let mut state = directory.settings_state.clone();
        if change.based_on != state.version {
            return Err(Refusal::SettingsChanged);
        }
        state.version = state.version.checked_add(1).ok_or(Refusal::Exhausted)?;
        state.undecided.extend(change.undecided.iter().cloned());
        self.audit.object = format!("version {}", state.version);
        let mut edits = Vec::new();
        for (key, after) in change.values.iter().cloned() {
            let was_undecided = state.undecided.remove(&key);
            let before = directory.shared_settings.get(&key).map(|setting| setting.value.clone());
            self.audit_setting(&key, before.as_ref(), after.as_ref());
            // In a cluster of version 0.1.0, the files had no say in the delimiter.
            if key == RECIPIENT_DELIMITER && change.based_on > 0 {
                self.follow_delimiter(after.as_ref());
            }
            match after.clone() {
                Some(value) => {
                    let setting = SharedSetting { value, is_from_files: change.is_from_files };
                    self.put(Record::SharedSetting(key.clone(), setting));
                }
                None => self.remove(RecordName::SharedSetting(key.clone())),
            }
            edits.push(SettingEdit { key, before, after, was_undecided });
        }
        let revision = SettingsRevision {
            time_ms: self.time_ms,
            actor: self.author,
            is_from_files: change.is_from_files,
            edits,
        };
        self.put(Record::SettingsRevision(state.version, revision));
        if let Some(oldest) = state.version.checked_sub(REVISIONS_MAX) {
            self.remove(RecordName::SettingsRevision(oldest));
        }
        self.put(Record::SettingsState(state));
        Ok(Reply::Done)
    }

    fn audit_setting(&mut self, key: &str, before: Option<&SharedValue>, after: Option<&SharedValue>) {
        let old = before.map(SharedValue::audited);
        match after.map(SharedValue::audited) {
            new if new == old && before != after => self.audit.changed(key, old, Some("(another secret)")),
            new => self.audit.changed(key, old, new),
        }
    }

    fn follow_delimiter(&mut self, value: Option<&SharedValue>) {
        // A valid delimiter needs no escape in JSON.
        let detail_separator = match value {
            Some(value) => value.audited().trim_matches('"').chars().next(),
            None => Settings::default().detail_separator,
        };
        self.put(Record::Settings(Settings { detail_separator, ..self.directory.settings().clone() }));
    }
}

//! An operator's changes of the shared settings, and the tests that precede them.

use crate::agreement::{Shared, agreed};
use crate::{ClusterSettings, Error, Program, Rejection, Values, secrets};
use estafette_api_types::{self as wire, REDACTED};
use estafette_directory::{Actor, Change, Origin, Refusal, SettingsChange, SettingsRevision};
use estafette_node::job::Jobs;
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_types::setting::{Declaration, Kind, Scope};
use futures_util::future::join_all;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// New values by key; `None` restores the default.
type Edits = BTreeMap<String, Option<Value>>;

/// What has worked, or why it has failed.
type TestResult = Result<String, String>;

/// Asks a node whether it could run with some edits.
const CHECK: PeerCall<AsJson<Edits>, AsJson<Option<Rejection>>> =
    PeerCall::new("settings-check", Channel::Entries, Duration::from_secs(5));
/// Waits until a node has applied a version.
const AWAIT: PeerCall<u64, bool> = PeerCall::new("settings-await", Channel::Entries, Duration::from_secs(5));
const AWAIT_TIME_MAX: Duration = Duration::from_secs(4);
/// Makes a node try a service with some edits.
const TEST: PeerCall<AsJson<(wire::TestedService, Edits)>, AsJson<TestResult>> =
    PeerCall::new("settings-test", Channel::Bulk, Duration::from_secs(40));
const TEST_TIME_MAX: Duration = Duration::from_secs(30);
/// The most JSON in one change. Its entry in the history has the old values too, and is one row.
const CHANGE_MAX_BYTES: usize = 256 * 1024;

/// Who makes a change, for the audit log.
pub type Author = (Actor, Origin);

pub(crate) fn serve(settings: &Arc<ClusterSettings>) {
    settings.peers.serve(CHECK, settings, |settings, _, AsJson(edits)| async move {
        AsJson(settings.blocking(move |settings| settings.check_edits(&edits)).await.err())
    });
    settings.peers.serve(AWAIT, settings, |settings, _, version| async move {
        let mut in_force = settings.in_force.subscribe();
        let applied = async {
            let _ = settings.peers.directory_barrier().await;
            in_force.wait_for(|in_force| in_force.version >= version).await.is_ok()
        };
        tokio::time::timeout(AWAIT_TIME_MAX, applied).await.unwrap_or(false)
    });
}

pub(crate) fn serve_tests(settings: &Arc<ClusterSettings>, program: &Arc<dyn Program>, jobs: &mut Jobs) {
    let tester = Arc::new((Arc::clone(settings), Arc::clone(program)));
    settings.peers.serve(TEST, &tester, |tester, _, AsJson((service, edits))| async move {
        let (settings, program) = &*tester;
        let test = async {
            let values = settings.blocking(move |settings| settings.check_edits(&edits)).await;
            Arc::clone(program).test(service, values.map_err(|rejection| rejection.message)?).await
        };
        let timed_out = |_| Err(format!("no result within {} seconds", TEST_TIME_MAX.as_secs()));
        AsJson(tokio::time::timeout(TEST_TIME_MAX, test).await.unwrap_or_else(timed_out))
    });
    jobs.keep(tester);
}

impl ClusterSettings {
    /// Changes shared settings, whole or not at all.
    ///
    /// # Errors
    /// If a key or a value is invalid on any running node, the files have the say, or the directory fails.
    #[crate::boxed]
    pub async fn change(
        &self,
        author: Author,
        update: wire::SettingsUpdate,
    ) -> Result<wire::SettingsResult, Error> {
        let shared = self.started().await?;
        if update.version.is_some_and(|version| version != shared.version) {
            return Err(estafette_node::Error::from(Refusal::SettingsChanged).into());
        }
        let edits = self.parse_edits(&shared, update.values)?;
        self.commit(author, &shared, edits, update.dry_run).await
    }

    /// Gives the settings of one change the values that they had before it.
    ///
    /// # Errors
    /// [`Error::UnknownVersion`], or as [`ClusterSettings::change`].
    #[crate::boxed]
    pub async fn revert(&self, author: Author, version: u64) -> Result<wire::SettingsResult, Error> {
        let shared = self.started().await?;
        let view = self.peers.directory();
        let revision =
            view.read().settings_history().find(|(one, _)| *one == version).map(|(_, one)| one.clone());
        let mut edits = Edits::new();
        for edit in revision.ok_or(Error::UnknownVersion(version))?.edits {
            if edit.was_undecided {
                let reason = "the nodes had different values before this change; set the one that you want";
                return Err(Error::Value { key: edit.key, reason: reason.to_owned() });
            }
            edits.insert(edit.key, edit.before.and_then(|value| secrets::load(&value, view.data_key())));
        }
        self.require_secrets(&shared, &edits)?;
        // An old secret belongs to the server of its time.
        for (secret, server) in self.secrets_with_servers() {
            let moves = |revision: &SettingsRevision| revision.edits.iter().any(|edit| edit.key == server);
            let has_moved = view.read().settings_history().any(|(later, one)| later > version && moves(one));
            if has_moved && edits.get(secret).is_some_and(Option::is_some) && !edits.contains_key(&server) {
                return Err(Error::SecretNeeded(secret.to_owned()));
            }
        }
        self.commit(author, &shared, edits, false).await
    }

    /// Tries a service from every node.
    ///
    /// # Errors
    /// If a key or the type of a value is invalid.
    #[crate::boxed]
    pub async fn test(&self, test: wire::SettingsTest) -> Result<Vec<wire::NodeTestResult>, Error> {
        let edits = self.parse_edits(&self.shared(), test.values)?;
        let request = AsJson((test.service, edits));
        let nodes = self.peers.members();
        let results = join_all(nodes.iter().map(|node| self.peers.call(TEST, *node, &request))).await;
        let describe = |(node, result): (&estafette_node::NodeId, Result<AsJson<Result<_, _>>, _>)| {
            let result =
                result.map_or_else(|error: estafette_node::CallError| Err(error.to_string()), |one| one.0);
            let passed = result.is_ok();
            wire::NodeTestResult { node: node.0, passed, message: result.unwrap_or_else(|reason| reason) }
        };
        Ok(nodes.iter().zip(results).map(describe).collect())
    }

    /// The shared settings, once the files have been compared.
    async fn started(&self) -> Result<Shared, Error> {
        if self.shared().version == 0 {
            self.compare_files().await?;
        }
        Some(self.shared()).filter(|shared| shared.version > 0).ok_or(Error::NotStarted)
    }

    /// Checks the keys, scopes and types of a request, and resolves the placeholders of secrets.
    fn parse_edits(&self, shared: &Shared, values: Values) -> Result<Edits, Error> {
        let present = self.wanted(shared);
        let mut edits = Edits::new();
        let mut room = CHANGE_MAX_BYTES;
        for (key, mut value) in values {
            let setting = self.catalogue.find(&key)?;
            if setting.scope != Scope::Cluster {
                return Err(Error::NotShared(key));
            }
            if matches!(setting.kind, Kind::Secret) && value == REDACTED {
                continue;
            }
            if value.is_null() {
                edits.insert(key, None);
                continue;
            }
            let too_large =
                || Error::Value { key: key.clone(), reason: "a change has at most 256KiB".to_owned() };
            room = room.checked_sub(value.to_string().len()).ok_or_else(too_large)?;
            secrets::keep_in_tables(setting, &mut value, present.get(&key).unwrap_or(&setting.default))?;
            let value = self.catalogue.normalize(setting, value)?;
            refuse_files_in_tables(setting, &value)?;
            edits.insert(key, Some(value));
        }
        self.require_secrets(shared, &edits)?;
        Ok(edits)
    }

    /// The keys of the secrets that are sent to a server, each with every key that describes the way
    /// to it: its name, and the use of TLS.
    fn secrets_with_servers(&self) -> Vec<(&'static str, String)> {
        let mut pairs = Vec::new();
        for section in &self.catalogue.sections {
            for secret in &section.settings {
                let names = secret.sent_to.into_iter().flat_map(|name| [name, secrets::TLS]);
                pairs.extend(names.map(|name| (secret.key, format!("{}.{name}", section.name))));
            }
        }
        pairs
    }

    /// Whether the edits give a setting another text that is not empty.
    fn replaces(&self, edits: &Edits, present: &Values, key: &str) -> bool {
        let (Some(edit), Ok(setting)) = (edits.get(key), self.catalogue.find(key)) else { return false };
        let new = edit.as_ref().unwrap_or(&setting.default);
        is_set(Some(new)) && new != present.get(key).unwrap_or(&setting.default)
    }

    /// Refuses edits that would send a stored secret to another server.
    fn require_secrets(&self, shared: &Shared, edits: &Edits) -> Result<(), Error> {
        let present = self.wanted(shared);
        for (secret, server) in self.secrets_with_servers() {
            if self.replaces(edits, &present, &server)
                && is_set(present.get(secret))
                && !edits.contains_key(secret)
            {
                return Err(Error::SecretNeeded(secret.to_owned()));
            }
        }
        Ok(())
    }

    /// Refuses edits that would send a secret from a file of this node to another server.
    fn protect_secret_files(&self, shared: &Shared, edits: &Edits) -> Result<(), Rejection> {
        let present = self.wanted(shared);
        for (secret, server) in self.secrets_with_servers() {
            if self.replaces(edits, &present, &server) && is_set(present.get(&format!("{secret}_file"))) {
                let message =
                    format!("while {secret}_file is set, only the settings files can change {server}");
                return Err(Rejection { key: Some(server), message });
            }
        }
        Ok(())
    }

    /// Returns the values that this node would have after `edits`. This call blocks.
    fn check_edits(&self, edits: &Edits) -> Result<Values, Rejection> {
        let mut shared = self.shared();
        self.protect_secret_files(&shared, edits)?;
        for (key, value) in edits {
            shared.undecided.remove(key);
            match value {
                Some(value) => shared.values.insert(key.clone(), value.clone()),
                None => shared.values.remove(key),
            };
        }
        // A problem in another section must not keep the operator from repairing this one.
        let resolved = self.resolve(&shared)?;
        let is_edited = |section: &str| edits.keys().any(|key| key.split('.').next() == Some(section));
        let is_new = |section: &str| self.in_force.borrow().problems.iter().all(|(old, _)| *old != section);
        match resolved.problems.into_iter().find(|(section, _)| is_edited(section) || is_new(section)) {
            Some((_, rejection)) => Err(rejection),
            None => Ok(resolved.given),
        }
    }

    async fn commit(
        &self,
        (actor, origin): Author,
        shared: &Shared,
        mut edits: Edits,
        is_dry_run: bool,
    ) -> Result<wire::SettingsResult, Error> {
        // An operator may take over a value from the files as it is, so that it never passes its default.
        let is_of_files = |key: &str| shared.undecided.contains(key) || shared.from_files.contains(key);
        edits.retain(|key, value| is_of_files(key) || shared.values.get(key) != value.as_ref());
        let mut result =
            wire::SettingsResult { version: shared.version, changes: Vec::new(), pending: Vec::new() };
        if edits.is_empty() {
            return Ok(result);
        }
        self.validate_everywhere(&edits).await?;
        let mut values = Vec::new();
        for (key, value) in edits {
            let setting = self.catalogue.find(&key)?;
            result.changes.push(describe_change(setting, shared.values.get(&key), value.as_ref()));
            let data_key = self.peers.directory().data_key();
            values.push((key, value.map(|value| secrets::store(setting, &value, data_key))));
        }
        if is_dry_run {
            return Ok(result);
        }
        let change = SettingsChange {
            based_on: shared.version,
            is_from_files: false,
            values,
            undecided: BTreeSet::new(),
        };
        self.peers.change(actor, origin, Change::SharedSettings(change)).await?;
        result.version = shared.version.saturating_add(1);
        let nodes = self.peers.members();
        let applied = join_all(nodes.iter().map(|node| self.peers.call(AWAIT, *node, &result.version))).await;
        let pending = nodes.iter().zip(applied).filter(|(_, applied)| *applied != Ok(true));
        result.pending = pending.map(|(node, _)| node.0).collect();
        Ok(result)
    }

    async fn validate_everywhere(&self, edits: &Edits) -> Result<(), Error> {
        let (statuses, _) = self.survey().await;
        let files: Vec<&Values> = statuses.iter().map(|status| &status.file).collect();
        if let Some(key) = edits.keys().find(|key| agreed(&files, key).flatten().is_some()) {
            return Err(Error::ReadOnly(key.clone()));
        }
        let request = AsJson(edits.clone());
        let nodes = self.peers.members();
        let verdicts = join_all(nodes.iter().map(|node| self.peers.call(CHECK, *node, &request))).await;
        let verdicts: Vec<_> =
            nodes.iter().zip(verdicts).filter_map(|(node, one)| Some((node, one.ok()?.0))).collect();
        if verdicts.is_empty() {
            return Err(Error::Unchecked);
        }
        let is_unanimous = verdicts.iter().all(|(_, verdict)| verdict.is_some());
        for (node, verdict) in verdicts {
            if let Some(mut rejection) = verdict {
                if !is_unanimous {
                    rejection.message = format!("on node {node}: {}", rejection.message);
                }
                return Err(Error::Rejected(rejection));
            }
        }
        Ok(())
    }
}

fn is_set(text: Option<&Value>) -> bool {
    text.and_then(Value::as_str).is_some_and(|text| !text.is_empty())
}

/// Refuses the members of tables that name files.
fn refuse_files_in_tables(setting: &Declaration, value: &Value) -> Result<(), Error> {
    let Kind::Tables(section) = &setting.kind else { return Ok(()) };
    let tables = || value.as_array().into_iter().flatten();
    let is_set = |field: &&Declaration| tables().any(|table| table.get(field.name) != Some(&field.default));
    let mut of_machine = section.settings.iter().filter(|field| field.scope != Scope::Cluster);
    of_machine.find(is_set).map_or(Ok(()), |field| Err(Error::NotShared(field.key.to_owned())))
}

pub(crate) fn describe_change(
    setting: &Declaration,
    before: Option<&Value>,
    after: Option<&Value>,
) -> wire::SettingChange {
    let shown =
        |value: Option<&Value>| value.map(|value| secrets::redact(setting, value)).unwrap_or_default();
    wire::SettingChange { key: setting.key.to_owned(), before: shown(before), after: shown(after) }
}

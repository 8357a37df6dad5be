//! `estafette cluster recover`: lets a stopped survivor of a cluster continue, alone or with others.

use super::{CommandError, backup, block_on};
use crate::config::{Config, Overrides};
use crate::node::StartError;
use crate::reload::{Source, read_file};
use crate::shared_state::SharedStateMachine;
use clap::Args;
use estafette_backup::{Error::NotFound, Refill};
use estafette_cli::output::{print_json, timestamp};
use estafette_cli::{Context, RepositoryArguments, ownership};
use estafette_controller::Error::Recovery;
use estafette_controller::recovery::{self, Continuation, KeptNode, RecoveryPlan, Survivor};
use estafette_directory::{Directory, DirectoryMachine, StoreRows};
use estafette_node::MeshNetwork;
use estafette_raft::{GroupId, Node as RaftNode};
use estafette_reactor::Descriptors;
use std::path::PathBuf;
use std::sync::Arc;

const EFFECT: &str = "this node leaves its cluster, and changes that only other nodes have are lost";
const EFFECT_WITH_OTHERS: &str =
    "the lost nodes are removed, and the directory of this node replaces all others";

#[derive(Args, Debug)]
pub(super) struct RecoverArguments {
    /// The settings file of this node
    #[arg(long)]
    config: Option<PathBuf>,
    /// Another survivor, as its dry run names it, which stays a member and keeps its shards; may be repeated
    #[arg(long, value_name = "NODE@POSITION", conflicts_with_all = ["survivor", "backup", "new_uidvalidity"])]
    keep: Vec<KeptNode>,
    /// The data directory of another stopped member, or a copy of it; may be repeated
    #[arg(long, value_name = "DIR")]
    survivor: Vec<PathBuf>,
    /// The backup for the shards that the survivors lack or have in an older state [default: latest]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// Use no backup, and let the accounts of missing shards await their data
    #[arg(long, conflicts_with_all = ["backup", "repository"])]
    no_backup: bool,
    #[command(flatten)]
    location: RepositoryArguments,
    /// Only show what would be kept and lost
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Recover even if enough nodes for a quorum accept connections
    #[arg(long)]
    force: bool,
    /// Give all mailboxes a new UIDVALIDITY instead of a margin in their UIDs
    #[arg(long)]
    new_uidvalidity: bool,
}

impl RecoverArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CommandError> {
        let directories = [std::slice::from_ref(&context.data), self.survivor.as_slice()].concat();
        ownership::preserve(&directories, || self.recover(context))
    }

    fn recover(self, context: &Context) -> Result<(), CommandError> {
        let file = read_file(self.config.as_deref())?;
        let mut config = Config::from_values(&file)?;
        let source = Source { path: self.config.clone(), file, overrides: Overrides::default() };
        let data = &context.data;
        config.secrets.check(data).map_err(StartError::from)?;
        let settings = config.storage.database(data, Descriptors::of_system().store_files);
        let open = |data: &PathBuf| {
            super::check::open(data, settings.clone()).map(|store| Survivor { data: data.clone(), store })
        };
        let node = open(data)?;
        let others = self.survivor.iter().map(open).collect::<Result<Vec<_>, _>>()?;
        let store = &node.store;
        let location = self.location.location()?;
        store.set_waiting(false);
        let key = config.secrets.data_key(data).map_err(StartError::from)?;
        let mut plan = recovery::inspect(&node, &others)?;
        // Backups that were set up in the manager are in no file.
        let mut stores = std::iter::once(&node).chain(&others).map(|survivor| StoreRows(&survivor.store));
        let is_filled = |directory: &Directory| !directory.shards().is_empty();
        if let Some(directory) = stores.find_map(|rows| Directory::load(&rows).ok().filter(is_filled)) {
            let mut values = Config::catalogue().stored(&directory, &key);
            values.extend(source.file.clone());
            config.backup = Config::from_values(&values)?.backup;
        }
        let is_named = self.backup.is_some() || location.repository.is_some();
        let has_repository = (is_named || !config.backup.repository.is_empty()) && !self.no_backup;
        if has_repository {
            let backups = backup::open(&config)?;
            match backups.find(&location, self.backup.as_deref(), &key) {
                Ok(found) => plan.use_backup(found.id, found.time_ms, found.cluster, &found.positions)?,
                Err(NotFound(_))
                    if !is_named && (plan.missing_shards().is_empty() || !self.keep.is_empty()) => {}
                Err(error) => return Err(Recovery(format!("{error}; or use --no-backup")).into()),
            }
            if let Some(id) = plan.replacing_backup().filter(|_| self.keep.is_empty()) {
                backups.verify_shards(&location, id, data, &plan.missing_shards()).map_err(backup::failed)?;
            }
        }
        if !self.keep.is_empty() {
            return self.keep_members(context, &config, &node, &plan);
        }
        if !context.output.is_json() {
            plan.describe(timestamp).iter().try_for_each(|line| context.output.line(line))?;
        }
        if self.dry_run {
            if context.output.is_json() {
                print_json(&plan)?;
            }
            return Ok(());
        }
        if !self.force {
            plan.check_quorum_is_lost()?;
        }
        if !self.yes {
            estafette_cli::ask(EFFECT)?;
        }
        recovery::begin(&node, &others, &plan)?;
        block_on(async {
            let network =
                Arc::new(MeshNetwork::new(data, key, config.cluster.listen, 1).map_err(StartError::from)?);
            let (services, _) =
                crate::services::open(&config, &source, data, store.clone(), &network, drop).await?;
            Ok::<_, CommandError>(recovery::replay(&services.mail).await?)
        })?;
        let (shards, accounts) = recovery::gaps(store)?;
        let (mut filled, mut restored, mut backup_ms, mut skipped_ms) = Default::default();
        if let Some((id, time_ms)) = &plan.backup {
            let wanted = Refill { store, shards: &shards, accounts: &accounts };
            (filled, restored) =
                backup::open(&config)?.refill(&location, id, data, &wanted).map_err(backup::failed)?;
            backup_ms = *time_ms;
        }
        if has_repository {
            let since_ms = recovery::oldest_state_ms(store, backup_ms)?;
            let reserved = backup::open(&config)?.reserve_margin(&location, data, since_ms, &mut restored);
            skipped_ms = reserved.map_err(backup::failed)?;
        }
        let awaiting = recovery::finish(data, store, &filled, backup_ms, skipped_ms, self.new_uidvalidity)?;
        let missing = recovery::missing_messages(store)?;
        Ok(estafette_cli::print_recovery(context, &plan, &restored, &awaiting, missing)?)
    }

    /// Recovers only the groups that every node has.
    fn keep_members(
        &self,
        context: &Context,
        config: &Config,
        node: &Survivor,
        found: &RecoveryPlan,
    ) -> Result<(), CommandError> {
        let plan = Continuation::plan(node, found, &self.keep)?;
        context.output.lines(&plan.describe(timestamp))?;
        if self.dry_run {
            if context.output.is_json() {
                print_json(&plan)?;
            }
            return Ok(());
        }
        if !self.force {
            plan.check_nodes_are_lost()?;
        }
        if !self.yes {
            estafette_cli::ask(EFFECT_WITH_OTHERS)?;
        }
        plan.begin(node)?;
        let settings = crate::services::raft_settings(config, &node.data);
        block_on(async {
            // The ends of the logs may hold acknowledged changes.
            let replay = async {
                let raft = RaftNode::start(node.store.clone(), plan.node, settings)?;
                raft.apply_whole_log(GroupId::CONTROL, Box::new(DirectoryMachine::new())).await?;
                raft.apply_whole_log(GroupId::SHARED_STATE, Box::<SharedStateMachine>::default()).await?;
                raft.shutdown().await;
                Ok::<_, StartError>(())
            };
            Ok::<_, CommandError>(replay.await?)
        })?;
        plan.finish(node)?;
        Ok(context
            .output
            .done(&plan, "this node leads the directory now; start it, and then the other survivors")?)
    }
}

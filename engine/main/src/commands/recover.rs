//! `estafette cluster recover`: makes the stopped survivor of a cluster a standalone node.

use super::{CommandError, block_on};
use crate::config::Config;
use crate::node::StartError;
use clap::Args;
use estafette_cli::output::{print_json, timestamp};
use estafette_cli::{CliError, Context};
use estafette_controller::recovery::{self, RecoveryPlan};
use estafette_node::MeshNetwork;
use estafette_reactor::Descriptors;
use std::path::PathBuf;
use std::sync::Arc;

const EFFECT: &str = "this node leaves its cluster, and changes that only other nodes have are lost";

#[derive(Args, Debug)]
pub(super) struct RecoverArguments {
    /// The settings file of this node
    #[arg(long)]
    config: Option<PathBuf>,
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
        let config = self.config.as_deref().map_or_else(|| Ok(Config::default()), Config::read)?;
        let data = &context.data;
        let store = super::check::open(data, config.storage.database(Descriptors::of_system().store_files))?;
        let plan = recovery::inspect(data, &store)?;
        if !context.output.is_json() {
            describe(&plan).iter().try_for_each(|line| context.output.line(line))?;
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
        recovery::begin(data, &store)?;
        block_on(async {
            let network =
                Arc::new(MeshNetwork::new(data, config.cluster.listen, 1).map_err(StartError::from)?);
            let services = crate::services::open(&config, data, store.clone(), &network, drop).await?;
            Ok::<_, CommandError>(recovery::replay(&services.mail).await?)
        })?;
        let lost = recovery::finish(data, &store, self.new_uidvalidity)?;
        if lost > 0 {
            context.output.line(&format!("{lost} accounts are empty; restore their mail from a backup"))?;
        }
        let sentence =
            "this node is standalone now; start it, run `estafette cluster init`, and join new nodes";
        let result = serde_json::json!({ "found": plan, "accounts_without_mail": lost });
        context.output.done(&result, sentence).map_err(|error: CliError| error.into())
    }
}

fn describe(plan: &RecoveryPlan) -> Vec<String> {
    let mut lines = vec![
        "Changes after these times (UTC) are lost if only other nodes have them:".to_owned(),
        format!("  domains, accounts and passwords: {}", timestamp(plan.directory_ms)),
    ];
    lines.extend(plan.shards.iter().map(|one| {
        let state = match one.changed_ms {
            None => "NOT ON THIS NODE, their mail and the queued mail are lost".to_owned(),
            Some(0) => "no change known".to_owned(),
            Some(time_ms) => timestamp(time_ms),
        };
        format!("  shard {} (accounts: {}): {state}", one.shard, one.accounts)
    }));
    if plan.missing_messages > 0 {
        lines.push(format!("The content of {} messages has not reached this node.", plan.missing_messages));
    }
    lines.push("These nodes are shut out. Never start them again with their present data:".to_owned());
    lines.extend(plan.former_nodes.iter().map(|one| {
        let warning = if one.is_listening { ", WHICH STILL ACCEPTS CONNECTIONS" } else { "" };
        format!("  node {} at {}{warning}", one.node, one.address)
    }));
    lines
}

//! `estafette old-server inventory`: creates the customers, domains, accounts and aliases of an old server
//! from its files (decision 174).
//!
//! Invariants:
//! - The files are read whole before anything changes.
//! - A run adds and updates. It deletes nothing, lifts no restriction, and leaves moved accounts and live
//!   domains alone, so it can be repeated or interrupted at any time.
//! - Users can make changes here once their domain migrates. Without `--overwrite`, a run then updates only
//!   its unmoved accounts, and reports the other differences.
//! - Each change is an ordinary request, with its checks and its entry in the audit log.

mod customer;
mod leftovers;
mod mailbox;
mod report;

use crate::import::read_text;
use crate::import::session::{Row, Session, require_complete};
use crate::units::{self, Limit};
use crate::{CliError, Context};
use clap::{ArgGroup, Args};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::{Customer, Inventory, Place, cpanel, passwd};
use estafette_types::Domain;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

/// The number of customers that are imported at once. Their changes share the writes of the Raft log.
const WORKERS: usize = 8;

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("source").required(true).args(["cpanel", "backup", "passwd"])))]
pub struct InventoryArguments {
    /// The name of the old server
    name: String,
    /// The root directory of a cPanel server, or of a copy with its etc, var/cpanel and home
    #[arg(long, value_name = "ROOT")]
    cpanel: Option<PathBuf>,
    /// Backups of cPanel accounts, as archives or unpacked
    #[arg(long, value_name = "PATH", num_args = 1..)]
    backup: Vec<PathBuf>,
    /// The server's /etc/userdomains, which then decides which domains a backup may have
    #[arg(long, value_name = "FILE", conflicts_with_all = ["cpanel", "passwd"])]
    userdomains: Option<PathBuf>,
    /// Dovecot's passwd-files
    #[arg(long, value_name = "FILE", num_args = 1..)]
    passwd: Vec<PathBuf>,
    #[command(flatten)]
    options: PasswdOptions,
    /// The plan of new customers [default: one without limits, which has the old server's name]
    #[arg(long)]
    plan: Option<String>,
    /// The quota of a mailbox for which the files have none
    #[arg(long, value_name = "SIZE", default_value = "unlimited", value_parser = units::size_limit)]
    default_quota: Limit<u64>,
    /// After `proxy`, still create and change what differs from the files, even if a user has changed it here
    #[arg(long)]
    overwrite: bool,
    /// Only report what would be done
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args, Debug)]
#[group(conflicts_with_all = ["cpanel", "backup"])]
struct PasswdOptions {
    /// Postfix's virtual alias tables, in their text form
    #[arg(long = "virtual", value_name = "FILE", num_args = 1..)]
    tables: Vec<PathBuf>,
    /// The domain of the names that have none
    #[arg(long, value_parser = Domain::parse)]
    domain: Option<Domain>,
    /// Keep the names without a domain as login names, because users log in to the old server with them
    #[arg(long, requires = "domain")]
    bare_logins: bool,
    /// The scheme of the hashes that name none [default: CRYPT]
    #[arg(long)]
    scheme: Option<String>,
    /// The homes with the Sieve scripts, such as /var/vmail/%d/%n [default: as in the passwd-file]
    #[arg(long, value_name = "PATTERN")]
    homes: Option<String>,
}

/// What applies to all customers of a run.
struct Run<'a> {
    /// The name of the old server.
    server: &'a str,
    /// The plan of new customers.
    plan: &'a str,
    /// The quota of a mailbox for which the files have none.
    default_quota: Option<u64>,
    /// Whether the move has begun, and the operator has not allowed the run to undo changes.
    is_cautious: bool,
    /// The domains of the old server that are live.
    finished: HashSet<&'a str>,
}

impl InventoryArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut session = Session::open(context, self.dry_run)?;
        let server = session.client.call(&op::ShowOldServer { server: self.name.clone() })?;
        if !server.shared {
            let reason =
                "this old server has only one domain; make another with `estafette old-server create`";
            return Err(CliError::argument("NAME", reason));
        }
        let plan = self.plan.as_deref().unwrap_or(&server.name);
        if self.plan.is_some() {
            let missing = || CliError::argument("--plan", format!("there is no plan {plan}"));
            session.find(&op::ShowPlan { plan: plan.to_owned() })?.ok_or_else(missing)?;
        }
        let inventory = self.read()?;
        if let Some(first) = inventory.customers.first() {
            create_plan(&mut session, plan, &first.place)?;
        }
        let list = op::ListOldServerDomains { server: self.name.clone() };
        let members = session.client.list(&list, wire::ListQuery::default())?;
        let has_begun = members.iter().any(|member| member.state != wire::DomainState::Preparing);
        let live = members.iter().filter(|member| member.state == wire::DomainState::Live);
        let run = Run {
            server: &server.name,
            plan,
            default_quota: self.default_quota.0,
            is_cautious: has_begun && !self.overwrite,
            finished: live.map(|member| member.domain.as_str()).collect(),
        };
        let mut rows = session.rows;
        let outcome = run.import_all(context, self.dry_run, &inventory.customers, &mut rows);
        rows.extend(inventory.remarks.as_slice().iter().map(report::remark_row));
        report::print(context, &inventory, &rows, self.dry_run)?;
        outcome?;
        require_complete(&rows)?;
        if inventory.customers.is_empty() {
            return Err(CliError::argument("nothing was imported", "the files have no domain"));
        }
        Ok(())
    }

    fn read(&self) -> Result<Inventory, CliError> {
        if let Some(root) = &self.cpanel {
            return cpanel::read_server(root).map_err(|error| CliError::argument("--cpanel", error));
        }
        if !self.backup.is_empty() {
            let owners = self.userdomains.as_deref().map(read_table).transpose()?;
            return Ok(cpanel::read_backups(
                &self.backup,
                owners.as_ref().map(|(file, text)| (file, text.as_str())),
            ));
        }
        let PasswdOptions { tables, domain, bare_logins, scheme, homes } = &self.options;
        let read_all =
            |paths: &[PathBuf]| paths.iter().map(|path| read_table(path)).collect::<Result<Vec<_>, _>>();
        let scheme = scheme.as_deref().unwrap_or("CRYPT");
        let options = passwd::Options { domain: domain.as_ref(), scheme, bare_logins: *bare_logins };
        Ok(passwd::read(&read_all(&self.passwd)?, &read_all(tables)?, options, homes.as_deref()))
    }
}

fn read_table(path: &Path) -> Result<(Place, String), CliError> {
    Ok((Place::of(path), read_text(path)?))
}

/// Creates the plan, unless it exists. It has no limits, so that it keeps nothing of the old server out.
fn create_plan(session: &mut Session, name: &str, place: &Place) -> Result<(), CliError> {
    if session.find(&op::ShowPlan { plan: name.to_owned() })?.is_some() {
        return Ok(());
    }
    session.change(
        &op::CreatePlan {},
        &wire::PlanFields { name: name.to_owned(), ..wire::PlanFields::default() },
    )?;
    session.entry(place, name, |_, report| {
        report.did("create the plan, without limits");
        Ok(())
    })?;
    Ok(())
}

impl Run<'_> {
    /// Imports the customers, and adds their rows in their order, even if the run breaks off.
    fn import_all(
        &self,
        context: &Context,
        dry_run: bool,
        customers: &[Customer],
        rows: &mut Vec<Row>,
    ) -> Result<(), CliError> {
        let next = AtomicUsize::new(0);
        let bar = crate::import::bar();
        bar.set_length(customers.len() as u64);
        let work = |done: &mut Vec<(usize, Vec<Row>)>| {
            let mut session = Session::open(context, dry_run)?;
            loop {
                let index = next.fetch_add(1, Ordering::Relaxed);
                let Some(customer) = customers.get(index) else { return Ok(()) };
                let result = customer::import(&mut session, self, customer);
                done.push((index, std::mem::take(&mut session.rows)));
                result.inspect_err(|_| next.store(customers.len(), Ordering::Relaxed))?;
                bar.inc(1);
            }
        };
        let mut parts: Vec<Vec<(usize, Vec<Row>)>> = Vec::new();
        parts.resize_with(WORKERS.min(customers.len()), Vec::new);
        let outcomes: Vec<Result<(), CliError>> = std::thread::scope(|scope| {
            let workers: Vec<_> = parts.iter_mut().map(|done| scope.spawn(|| work(done))).collect();
            workers
                .into_iter()
                .map(|worker| worker.join().unwrap_or(Err(CliError::InvalidResponse)))
                .collect()
        });
        bar.finish_and_clear();
        let mut done: Vec<_> = parts.into_iter().flatten().collect();
        done.sort_by_key(|(index, _)| *index);
        rows.extend(done.into_iter().flat_map(|(_, rows)| rows));
        outcomes.into_iter().collect()
    }
}

//! Handlers for the progress of the move from an old server, and for the accounts that need attention.
//!
//! Both go through all accounts of the server, and take the lock of the directory for one domain at a time.

use crate::http::extract::{PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::AttentionReason as Reason;
use estafette_api_types::operations as op;
use estafette_directory::{
    AccountMigration, Directory, DomainState, HostedDomain, MigrationPhase, OldServerId, PAGE_MAX, Waves,
    WavesPhase,
};
use estafette_import_export::{Obstacle, Standing, standings};
use estafette_node::admission::yield_turn;
use estafette_storage::now_ms;
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeMap;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowOldServerProgress => show,
        op::ListOldServerAttention => list_attention,
    ]
}

/// The totals of an old server.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) domains: wire::DomainCounts,
    phases: BTreeMap<MigrationPhase, u64>,
    /// The accounts that are being moved, or are due.
    pub(super) left: u64,
    waiting: u64,
    attention: u64,
    active: Vec<wire::ActiveMove>,
}

impl Tally {
    /// Counts the domains and accounts of a server, as they stand in these waves.
    pub(super) fn of(api: &Api, server: OldServerId, waves: Waves) -> Tally {
        let mut tally =
            Tally { phases: MigrationPhase::ALL.map(|phase| (phase, 0)).into(), ..Tally::default() };
        for id in domain_ids(api, server) {
            yield_turn();
            let directory = api.directory();
            if let Some(domain) = directory.domain(id) {
                tally.add(&directory, waves, domain);
            }
        }
        tally
    }

    fn add(&mut self, directory: &Directory, waves: Waves, domain: &HostedDomain) {
        *match domain.state {
            DomainState::Preparing => &mut self.domains.preparing,
            DomainState::Migrating if directory.finishing_ms(domain.id).is_some() => {
                &mut self.domains.finishing
            }
            DomainState::Migrating => &mut self.domains.migrating,
            DomainState::Live => &mut self.domains.live,
        } += 1;
        for standing in standings(directory, waves, domain, AccountId(0)) {
            *self.phases.entry(standing.phase).or_default() += 1;
            self.left += u64::from(standing.is_due || standing.phase.is_active());
            self.waiting += u64::from(standing.obstacle.is_some_and(Obstacle::may_pass));
            self.attention += u64::from(standing.obstacle.is_some());
            if matches!(standing.phase, MigrationPhase::Copying | MigrationPhase::Switching) {
                self.active.extend(active_move(directory, standing));
            }
        }
    }
}

fn domain_ids(api: &Api, server: OldServerId) -> Vec<DomainId> {
    api.directory().domains_of_old_server(server).map(|domain| domain.id).collect()
}

fn active_move(directory: &Directory, standing: Standing) -> Option<wire::ActiveMove> {
    let progress = &directory.account_migration(standing.account)?.progress;
    let address = directory.primary_address(directory.account(standing.account)?)?.to_string();
    Some(wire::ActiveMove { address, phase: standing.phase, done: progress.done, total: progress.total })
}

/// The time that `left` accounts take at the speed since the measurement began.
fn seconds_left(waves: Waves, left: u64, now_ms: u64) -> Option<u64> {
    if waves.phase != WavesPhase::Moving || left == 0 {
        return None;
    }
    let ended = waves.measured_left.saturating_sub(left);
    let left_ms = now_ms.saturating_sub(waves.measured_ms).saturating_mul(left).checked_div(ended)?;
    Some(left_ms.div_ceil(1000))
}

/// The progress of the server with this name.
pub(super) fn progress(api: &Api, name: &str) -> Result<Json<wire::OldServerProgress>, ApiError> {
    let (server, _) = super::find(&api.directory(), name)?;
    let waves = api.directory().waves(server);
    let tally = Tally::of(api, server, waves);
    Ok(Json(wire::OldServerProgress {
        server: api.directory().old_server_name(server).unwrap_or_default(),
        phase: waves.phase,
        parallel: waves.parallel(),
        wave: waves.wave,
        started_ms: (waves.started_ms > 0).then_some(waves.started_ms),
        seconds_left: seconds_left(waves, tally.left, now_ms()),
        domains: tally.domains,
        counts: tally.phases.into_iter().map(|(phase, count)| (phase.to_string(), count)).collect(),
        left: tally.left,
        waiting: tally.waiting,
        attention: tally.attention,
        active: tally.active,
    }))
}

/// Handles [`op::ShowOldServerProgress`].
async fn show(
    State(api): State<Api>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::OldServerProgress>, ApiError> {
    progress(&api, &name)
}

/// The name of an obstacle in the API, and its remedy.
fn explain(obstacle: Obstacle) -> (Reason, &'static str) {
    match obstacle {
        Obstacle::Failed => (
            Reason::Failed,
            "remove the cause and repeat `estafette old-server move`, or accept the copy with \
             `estafette migration mark`",
        ),
        Obstacle::Retrying => (Reason::Retrying, "check the old server; the move goes on when it answers"),
        Obstacle::Cancelled => (Reason::Cancelled, "repeat `estafette old-server move`"),
        Obstacle::Skipped => (
            Reason::Skipped,
            "repeat `estafette old-server move`, or use `estafette migration mark` if the old server does \
             not have the account",
        ),
        Obstacle::NoPassword => (
            Reason::NoPassword,
            "wait for a login, name a master user, or give the password with `estafette migration start`",
        ),
        Obstacle::UnconfirmedLogin => (
            Reason::UnconfirmedLogin,
            "wait for a login, or confirm the old login name with `estafette migration start --login`",
        ),
        Obstacle::Importing => {
            (Reason::Importing, "wait for the import, or end it with `estafette import imap cancel`")
        }
        Obstacle::NoMailbox => (
            Reason::NoMailbox,
            "give the account a mailbox and repeat `estafette old-server move`, or switch it without its \
             mail with `estafette migration mark`",
        ),
        Obstacle::CollectionFailed => {
            (Reason::CollectionFailed, "keep the old mailbox and its password until the domain is live")
        }
        Obstacle::AwaitsPassword => (
            Reason::AwaitsPassword,
            "wait for a login, set a password with `estafette account password`, or finish with \
             --without-passwords",
        ),
        Obstacle::LeftOut => (
            Reason::LeftOut,
            "share the folders again; after `finish`, `estafette import imap --namespace` copies the others",
        ),
    }
}

/// The error of a move, or else the first difference, error of a folder or omission.
fn detail(row: &AccountMigration) -> Option<String> {
    let mut folders = row.progress.folders.iter();
    let difference = || row.differences.first().map(ToString::to_string);
    let of_folder = || folders.find_map(|one| Some(format!("{}: {}", one.name, one.error.as_ref()?)));
    let omission = || row.progress.omission().cloned();
    row.progress.error.clone().or_else(difference).or_else(of_folder).or_else(omission)
}

fn attention(directory: &Directory, domain: &HostedDomain, standing: Standing) -> Option<wire::Attention> {
    let (reason, remedy) = explain(standing.obstacle?);
    let account = directory.peek_account(standing.account)?;
    Some(wire::Attention {
        address: directory.address_or_username(&account),
        domain: domain.name.to_string(),
        username: account.username.to_string(),
        phase: standing.phase,
        reason,
        detail: directory.account_migration(account.id).and_then(detail),
        remedy: remedy.to_owned(),
    })
}

/// Reads a cursor, which has the IDs of the domain and the account that begin its page.
fn first_ids(after: Option<&str>) -> Result<(DomainId, AccountId), ApiError> {
    let read = |(domain, account): (&str, &str)| {
        Some((DomainId(domain.parse().ok()?), AccountId(account.parse().ok()?)))
    };
    let ids = after.unwrap_or("0-0").split_once('-').and_then(read);
    ids.ok_or_else(|| ApiError::field("after", "must be the `next` of the previous page"))
}

/// Handles [`op::ListOldServerAttention`].
async fn list_attention(
    State(api): State<Api>,
    PathParam(name): PathParam<String>,
    QueryParams(query): QueryParams<wire::AttentionQuery>,
) -> Result<Json<wire::Page<wire::Attention>>, ApiError> {
    let (server, _) = super::find(&api.directory(), &name)?;
    let waves = api.directory().waves(server);
    let (first_domain, first_account) = first_ids(query.after.as_deref())?;
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let mut items = Vec::new();
    for id in domain_ids(&api, server).into_iter().filter(|id| *id >= first_domain) {
        yield_turn();
        let directory = api.directory();
        let Some(domain) = directory.domain(id) else { continue };
        let first = if id == first_domain { first_account } else { AccountId(0) };
        for standing in standings(&directory, waves, domain, first) {
            let Some(item) = attention(&directory, domain, standing) else { continue };
            if !estafette_fold::contains(&item.address, &query.search) {
                continue;
            }
            if items.len() == limit {
                let next = format!("{}-{}", id.0, standing.account.0);
                return Ok(Json(wire::Page::with_next(items, Some(next))));
            }
            items.push(item);
        }
    }
    Ok(Json(wire::Page::with_next(items, None)))
}

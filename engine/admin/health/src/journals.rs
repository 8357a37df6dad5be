//! The checks of journals. They read the totals of each shard, and no queue entry.

use super::{List, Outcome};
use crate::Health;
use estafette_api_types::HealthSeverity::{Critical, Warning};
use estafette_directory::HostedDomain;
use estafette_mailstore::Backlogs;
use estafette_types::ShardId;
use std::sync::Arc;
use std::time::Duration;

/// The longest time for asking the shards.
const TIME_MAX: Duration = Duration::from_secs(2);

pub(super) async fn survey(health: &Arc<Health>) -> Arc<Backlogs> {
    let own = Arc::clone(health);
    let survey = Box::pin(async move {
        let missing_shards: Vec<ShardId> = own.directory().shards().to_vec();
        let found = tokio::time::timeout(TIME_MAX, own.mail.journal_backlogs()).await;
        found.unwrap_or(Backlogs { missing_shards, ..Backlogs::default() })
    });
    health.checks.journals.get(survey).await
}

/// Adds the check of the server, unless it has neither a journal nor a report.
pub(super) fn add(list: &mut List, health: &Health, backlogs: &Backlogs) {
    let directory = health.directory();
    if !directory.has_journals() && backlogs.by_domain.is_empty() {
        return;
    }
    let delayed = backlogs.by_domain.iter().filter(|(_, backlog)| backlog.delayed > 0);
    let names: Vec<_> = delayed.filter_map(|(id, _)| Some(&directory.domain(*id)?.name)).collect();
    let page = names.first().map_or_else(|| "/domains".to_owned(), |name| format!("/domains/{name}/journal"));
    list.add(
        "journals",
        Warning,
        &page,
        Outcome::naming(names).if_complete(backlogs.missing_shards.is_empty()),
    );
}

/// Adds the check of a domain, unless it has neither a journal nor a report.
pub(super) fn add_of_domain(list: &mut List, health: &Health, backlogs: &Backlogs, domain: &HostedDomain) {
    let is_full = health.directory().domain_journal(domain.id).map(|journal| journal.is_full);
    let backlog = backlogs.by_domain.get(&domain.id);
    if is_full.is_none() && backlog.is_none() {
        return;
    }
    let delayed = Outcome::counting(backlog.map_or(0, |backlog| backlog.delayed));
    let severity = if is_full == Some(true) { Critical } else { Warning };
    let page = format!("/domains/{}/journal", domain.name);
    list.add("domain-journal", severity, &page, delayed.if_complete(backlogs.missing_shards.is_empty()));
}

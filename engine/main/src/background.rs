//! Starts the background tasks of a node: those of each service, the queue sender, garbage
//! collection of blobs, metrics sampling and certificate reloading.

use crate::config::Config;
use crate::node::StartError;
use crate::services::Services;
use estafette_delivery::Acceptor;
use estafette_outbound::{LeaseSettings, Router, Sender};
use estafette_reactor::tls::Certificates;

use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Spawns the background tasks, and returns the queue sender for the caller to run. Its task must be
/// awaited rather than aborted, because it may be waiting for a remote server's reply to a message.
pub(crate) fn start(
    services: &Arc<Services>,
    api: &Arc<estafette_api::Services>,
    config: &Config,
    data: &std::path::Path,
    certificates: Arc<Certificates>,
    tasks: &mut JoinSet<()>,
) -> Result<Sender, StartError> {
    let Services { peers, mail, auth, antispam, cluster, membership, hostname, .. } = &**services;
    let acceptor = Acceptor::of(mail, hostname);
    let router = Router::new(services.net.clone(), config.relay.routing(hostname, &config.delivery)?)?;
    let settings = estafette_outbound::Settings {
        hostname: hostname.to_string(),
        shaper: Arc::clone(&services.shaper),
        router: router
            .with_policy_folder(data.join("mta-sts"))
            .with_observer(Arc::clone(&services.reports) as _),
        schedule: config.queue.schedule(),
        leases: LeaseSettings { node: peers.id(), ..LeaseSettings::default() },
        keyring: Some(Arc::clone(&services.keyring)),
        observer: Some(Arc::clone(&services.limiter) as _),
    };
    let sender = Sender::new(mail.store().clone(), acceptor.clone(), mail.wakeup(), settings);
    peers.start(tasks);
    tasks.spawn(services.net.resolver().clone().monitor());
    mail.start_message_log(&config.message_log, tasks);
    auth.start(tasks);
    services.sign_ins.start(tasks);
    services.limiter.start(tasks);
    antispam.start(acceptor, tasks);
    services.reports.start(tasks);
    services.importer.start(tasks);
    cluster.start(tasks);
    membership.start(tasks);
    tasks.spawn(Arc::clone(&services.keyring).run());
    tasks.spawn(Arc::clone(&services.notifier).run());
    tasks.spawn(Arc::clone(mail).clean_up_tickets());
    tasks.spawn(Arc::clone(mail).run_indexer());
    tasks.spawn(Arc::clone(mail).expire_histories());
    tasks.spawn(estafette_api::watch_overcommitted(Arc::clone(api)));
    services.backups.start(tasks);
    let backups = Arc::clone(&services.backups);
    tasks.spawn(Arc::clone(mail).run_garbage_collection(move || backups.is_reading()));
    tasks.spawn(Arc::clone(mail).run_recompression());
    estafette_api::sample_metrics(api, Arc::clone(antispam), tasks);
    estafette_api::refresh_lists(api, config.node.preload_lists, tasks);
    tasks.spawn(reload(certificates, config.tls.reload_interval.get().max(Duration::from_secs(1))));
    Ok(sender)
}

async fn reload(certificates: Arc<Certificates>, interval: Duration) {
    loop {
        tokio::time::sleep(interval).await;
        let certificates = Arc::clone(&certificates);
        if let Ok(true) = tokio::task::spawn_blocking(move || certificates.reload()).await {
            tracing::info!("TLS certificates reloaded");
        }
    }
}

//! Starts the background jobs of a node: those of each service, the queue sender, garbage
//! collection of blobs and certificate reloading.

use crate::config::Config;
use crate::services::Services;
use estafette_node::job::Jobs;
use estafette_outbound::{LeaseSettings, Sender};
use std::sync::Arc;
use std::time::Duration;

/// Starts the jobs, and returns the queue sender for the caller to start.
pub(crate) fn start(services: &Arc<Services>, config: &Config, jobs: &mut Jobs) -> Sender {
    let Services { peers, mail, auth, spam_filter, cluster, membership, hostname, .. } = &**services;
    let acceptor = services.notifier.acceptor().clone();
    let settings = estafette_outbound::Settings {
        hostname: hostname.to_string(),
        shaper: Arc::clone(&services.shaper),
        router: services.router.get().with_observer(Arc::clone(&services.reports) as _),
        schedule: config.queue.schedule(),
        leases: LeaseSettings { node: peers.id(), ..LeaseSettings::default() },
        keyring: Some(Arc::clone(&services.keyring)),
        observer: Some(Arc::clone(&services.limiter) as _),
    };
    let sender = Sender::new(mail.store().clone(), acceptor.clone(), mail.wakeup(), settings);
    peers.start(jobs);
    Sender::start_dnssec_probe(services.net.resolver(), jobs);
    sender.start_route_check(jobs);
    mail.start_message_log(&config.message_log, jobs);
    auth.start(jobs);
    services.sign_ins.start(jobs);
    services.limiter.start(&services.notifier, services.acceptor.clone(), jobs);
    spam_filter.start(acceptor, Arc::clone(&services.feedback), &services.net, jobs);
    services.reports.start(jobs);
    services.importer.start(jobs);
    cluster.start(jobs);
    membership.start(jobs);
    services.key_rotation.start(jobs);
    services.keyring.start(jobs);
    services.publisher.start(jobs);
    let logins = Arc::clone(auth);
    services.notifier.start(Arc::new(move || logins.announces_changes()), jobs);
    services.eraser().start(jobs);
    estafette_retention::RetentionService::new(mail, spam_filter).start(jobs);
    services.backups.start(jobs);
    services.cold_tier.start(jobs);
    services.extractor.start(jobs);
    estafette_webhooks::start(peers, mail.store(), &services.net, jobs);
    let backups = Arc::clone(&services.backups);
    mail.start(Arc::new(move || backups.is_reading()), jobs);
    services.lists.start(config.node.preload_lists, jobs);
    let interval = config.tls.reload_interval.get().max(Duration::from_secs(1));
    estafette_acme::reload_files(services.certificates.for_listeners(), interval, jobs);
    sender
}

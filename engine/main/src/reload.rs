//! Hands new settings to the running services, after a change in the cluster or a SIGHUP.
//!
//! An invalid settings file changes nothing. Sessions and deliveries in progress are never
//! interrupted, and every changed setting that needs a restart is named in the log.

use crate::config::{Config, ConfigError, Overrides};
use crate::listeners::Protocols;
use crate::logging::{self, LogHandle};
use crate::node::{StartError, certificates};
use crate::services::{self, Services};
use estafette_api_types::TestedService;
use estafette_node::job::{Done, Job, Jobs};
use estafette_outbound::{Router, SenderHandle};
use estafette_reactor::{ConnectionLimiter, Limits};
use estafette_settings::{Program, Rejection, Values};
use estafette_types::Current;
use futures_util::future::BoxFuture;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::signal::unix::Signal;

/// Where the settings of this node come from.
#[derive(Clone)]
pub(crate) struct Source {
    /// The settings file, if there is one.
    pub(crate) path: Option<PathBuf>,
    /// Its keys at the start.
    pub(crate) file: Values,
    pub(crate) overrides: Overrides,
}

/// Reads the keys of the settings file, and checks them as if they were all that is set.
pub(crate) fn read_file(path: Option<&Path>) -> Result<Values, ConfigError> {
    let values = path.map(|path| Config::catalogue().read(path)).transpose()?.unwrap_or_default();
    Config::from_values(&values)?;
    Ok(values)
}

/// The parts of a node that accept new settings.
pub(crate) struct Reloader {
    /// The settings in effect.
    pub(crate) config: Current<Config>,
    pub(crate) source: Source,
    pub(crate) log: LogHandle,
    pub(crate) data: PathBuf,
    pub(crate) services: Arc<Services>,
    pub(crate) protocols: Protocols,
    pub(crate) queue: SenderHandle,
    pub(crate) connections: ConnectionLimiter,
    pub(crate) session_limits: Current<Limits>,
}

impl Reloader {
    /// Starts reloading the file after each signal.
    pub(crate) fn follow_signal(self: &Arc<Self>, hangup: Signal, jobs: &mut Jobs) {
        // The signal must outlive a panic, so it is not the job's state.
        let context = (Arc::clone(self), Arc::new(tokio::sync::Mutex::new(hangup)));
        metrics::gauge!("estafette_config_last_reload_successful").set(1);
        jobs.add(Job::continuous("settings-reload"), &context, |(reloader, hangup)| async move {
            let mut hangup = hangup.lock().await;
            while hangup.recv().await.is_some() {
                let result = reloader.reload().await;
                metrics::gauge!("estafette_config_last_reload_successful").set(u8::from(result.is_ok()));
                match result {
                    Ok(()) => tracing::info!("settings and certificates reloaded"),
                    Err(error) => tracing::error!(%error, "cannot reload the settings; keeping the old ones"),
                }
            }
            Ok(Done)
        });
    }

    async fn reload(self: &Arc<Self>) -> Result<(), StartError> {
        let read = || {
            // A renewal must not be held back by an error in the settings file.
            self.services.certificates.for_listeners().reload();
            let file = read_file(self.source.path.as_deref())?;
            let certificates = Config::from_values(&file)?.tls.files();
            certificates.iter().try_for_each(estafette_reactor::tls::CertificateFiles::check)?;
            Ok::<_, StartError>(file)
        };
        let file = estafette_watchdog::block_in_place(read)?;
        let pending = Arc::clone(&self.services.settings).reload(file, Arc::clone(self) as _).await;
        let pending = pending.map_err(ConfigError::from)?;
        if !pending.is_empty() {
            tracing::warn!(
                settings = pending.join(", "),
                "changed settings take effect only after a restart"
            );
        }
        Ok(())
    }

    fn apply_config(&self, new: Config) -> Result<(), StartError> {
        let services = &*self.services;
        let hostname = &services.hostname;
        if new.tls.certificates != self.config.get().tls.certificates {
            let (files, _) = certificates(&new, hostname, &services.peers, &self.data)?;
            services.certificates.for_listeners().replace(files)?;
        }
        let router = self.queue.reload(new.relay.routing(hostname, &new.delivery)?, new.queue.schedule())?;
        services.router.set(router);
        services.reload(&new)?;
        self.protocols.reload(services, &new);
        self.connections.set_sessions_per_address(new.sessions.max_per_address);
        self.session_limits.set(new.sessions.limits());
        let mut sessions = new.sessions.clone();
        sessions.max = self.connections.limits().sessions;
        services.auth.sessions().set_shares(sessions.login_shares());
        // This fails only if the subscriber was dropped, and the global one never is.
        let _ = self.log.reload(logging::filter(&new.log.filter)?);
        self.config.set(new);
        Ok(())
    }

    async fn test_service(&self, service: TestedService, config: Config) -> Result<String, String> {
        let Services { net, hostname, certificates, backups, publisher, peers, .. } = &*self.services;
        match service {
            TestedService::Acme => {
                let directory = peers.directory().clone();
                let public =
                    estafette_domain_setup::autoconfig::Public::new(&config.public, hostname, directory);
                certificates.test(services::certificate_setup(&config, &public)).await
            }
            TestedService::Antivirus => estafette_spam_filter::test_scanner(&config.filter).await,
            TestedService::Backup => backups.test(config.backup).await.map_err(|error| error.to_string()),
            TestedService::DnsUpdate => {
                publisher.test(&config.dns_update).await.map_err(|error| error.to_string())
            }
            TestedService::Relay => {
                let routing =
                    config.relay.routing(hostname, &config.delivery).map_err(|error| error.to_string())?;
                Router::test_relay(net.clone(), routing).await
            }
        }
    }
}

impl Program for Reloader {
    fn apply(&self, values: &Values) -> Result<(), Rejection> {
        let config = self.source.overrides.config(values)?;
        self.apply_config(config).map_err(|error| Rejection { key: None, message: error.to_string() })
    }

    fn test(
        self: Arc<Self>,
        service: TestedService,
        values: Values,
    ) -> BoxFuture<'static, Result<String, String>> {
        Box::pin(async move {
            let config = self.source.overrides.config(&values).map_err(|error| error.to_string())?;
            self.test_service(service, config).await
        })
    }
}

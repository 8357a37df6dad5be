//! Reloads the settings and the certificates on SIGHUP.
//!
//! An invalid settings file changes nothing. Sessions and deliveries in progress are never
//! interrupted, and every changed setting that needs a restart is named in the log.

use crate::config::{Config, ConfigError};
use crate::listeners::Protocols;
use crate::logging::{self, LogHandle};
use crate::node::{StartError, certificates};
use crate::services::Services;
use estafette_auth::Settings;
use estafette_node::job::{Done, Job, Jobs};
use estafette_outbound::SenderHandle;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::signal::unix::Signal;

/// The parts of a reload that exist before the node starts.
pub(crate) struct Source {
    /// Reads the settings file, and applies the command-line options.
    pub(crate) read: Box<dyn Fn() -> Result<Config, ConfigError> + Send>,
    pub(crate) log: LogHandle,
}

/// The parts of a node that accept new settings.
pub(crate) struct Reloader {
    /// The settings in effect.
    pub(crate) config: Config,
    pub(crate) data: PathBuf,
    pub(crate) services: Arc<Services>,
    pub(crate) protocols: Protocols,
    pub(crate) queue: SenderHandle,
}

impl Reloader {
    /// Starts reloading after each signal.
    pub(crate) fn start(self, source: Source, hangup: Signal, jobs: &mut Jobs) {
        // The settings in effect and the signal must outlive a panic, so they are not the job's state.
        let shared = Arc::new(tokio::sync::Mutex::new((self, source, hangup)));
        metrics::gauge!("estafette_config_last_reload_successful").set(1);
        jobs.add(Job::continuous("settings-reload"), &shared, |shared| async move {
            let (reloader, source, hangup) = &mut *shared.lock().await;
            while hangup.recv().await.is_some() {
                reloader.reload_and_report(source);
            }
            Ok(Done)
        });
    }

    fn reload_and_report(&mut self, source: &Source) {
        let result = estafette_watchdog::block_in_place(|| self.reload(source));
        metrics::gauge!("estafette_config_last_reload_successful").set(u8::from(result.is_ok()));
        match result {
            Ok(()) => tracing::info!("settings and certificates reloaded"),
            Err(error) => tracing::error!(%error, "cannot reload the settings; keeping the old ones"),
        }
    }

    fn reload(&mut self, source: &Source) -> Result<(), StartError> {
        // A renewal must not be held back by an error in the settings file.
        let served = self.services.certificates.for_listeners();
        served.reload();
        let wanted = (source.read)()?;
        let new = reloadable(&self.config, &wanted);
        new.validate().map_err(ConfigError::from)?;
        new.relay.check()?;
        new.shaping.check()?;
        let filter = logging::filter(&new.log.filter)?;
        let hostname = &self.services.hostname;
        served.replace(certificates(&new, hostname, &self.services.peers, &self.data)?.0)?;
        self.services.shaper.reload(&new.shaping)?;
        let router = self.queue.reload(new.relay.routing(hostname, &new.delivery)?, new.queue.schedule())?;
        self.services.router.set(router);
        self.services.auth.reload(new.login.clone());
        self.services.limiter.reload(new.limits.clone());
        self.services.spam_filter.reload(new.filter.clone());
        self.services.reports.reload(new.reports.clone());
        self.services.mail.shards().recorder().reload(new.message_log.clone());
        self.protocols.reload(&self.services, &new);
        // This fails only if the subscriber was dropped, and the global one never is.
        let _ = source.log.reload(filter);
        let pending = differences(&new, &wanted);
        if !pending.is_empty() {
            tracing::warn!(
                settings = pending.join(", "),
                "changed settings take effect only after a restart"
            );
        }
        self.config = new;
        Ok(())
    }
}

/// Returns `running` with those settings of `wanted` that can change without a restart.
fn reloadable(running: &Config, wanted: &Config) -> Config {
    let Config { smtp, imap, pop3, relay, delivery, queue, filter, login, tls, log, .. } = wanted.clone();
    let mut new = Config { smtp, imap, pop3, relay, delivery, queue, filter, ..running.clone() };
    new.tls.certificates = tls.certificates;
    new.log.filter = log.filter;
    new.shaping.clone_from(&wanted.shaping);
    new.managesieve.clone_from(&wanted.managesieve);
    new.limits.clone_from(&wanted.limits);
    new.message_log = wanted.message_log.clone();
    new.filter.keep_fixed(&running.filter);
    new.filter.default_dns.clone_from(&running.dns.resolvers);
    new.reports = wanted.reports.clone();
    let Settings { max_concurrent_hashes, cache_ttl, cache_entries, argon2_memory, argon2_passes, .. } =
        running.login;
    new.login =
        Settings { max_concurrent_hashes, cache_ttl, cache_entries, argon2_memory, argon2_passes, ..login };
    new.login.cache_retention = running.login.cache_retention;
    new
}

/// Returns the keys whose values differ, such as `listen.smtp`.
fn differences(one: &Config, other: &Config) -> Vec<String> {
    let values = |config| {
        let mut values = std::collections::BTreeMap::new();
        for (section, table) in toml::Table::try_from(config).unwrap_or_default() {
            for (key, value) in table.as_table().into_iter().flatten() {
                values.insert(format!("{section}.{key}"), value.clone());
            }
        }
        values
    };
    let one = values(one);
    let other = values(other);
    let keys: std::collections::BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    keys.into_iter().filter(|key| one.get(*key) != other.get(*key)).cloned().collect()
}

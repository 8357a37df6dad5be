//! The `[shaping]` section of the settings file, and the rules that follow from it.

use crate::{Route, Source};
use estafette_smtp::{ReplyRule, ReplyRules};
use estafette_types::{Domain, TimeSpan, settings};
use std::net::{Ipv4Addr, Ipv6Addr};

const SHIPPED: &str = include_str!("providers.toml");
/// The highest `max_connections`. The node reserves this many file descriptors.
const CONNECTIONS_MAX: usize = 500;

settings! {
    /// Limits for direct delivery, and source addresses. A destination is a mailbox provider, or else a
    /// set of MX hosts.
    #[section("shaping")]
    pub struct ShapingSettings {
        /// The maximum number of connections from this node to all MX hosts together.
        #[scope(Cluster), between(1, CONNECTIONS_MAX)]
        pub max_connections: usize = 400,
        /// The maximum number of connections from the whole cluster to one destination.
        #[scope(Cluster), at_least(1)]
        pub connections: u32 = 10,
        /// The number of messages after which a connection is closed. It also applies to relay hosts and
        /// old servers.
        #[scope(Cluster), at_least(1)]
        pub messages_per_connection: u32 = 100,
        /// The maximum rate from the whole cluster to one destination. 0 means no limit.
        #[scope(Cluster)]
        pub messages_per_minute: u32 = 0,
        /// The time after the last reputation deferral at which a slow-down ends, unless deliveries have
        /// ended it before. 0 disables slow-downs.
        #[scope(Cluster)]
        pub slow_down: TimeSpan = TimeSpan::minutes(90),
        /// The lowest rate of a slow-down. The highest is 64 times as much.
        #[scope(Cluster), at_least(1)]
        pub slow_down_messages_per_minute: u32 = 1,
        /// The pool for domains that name none. If empty, the system chooses the source address.
        #[scope(Cluster)]
        pub default_pool: String = String::new(),
        /// The pool for forwarded mail. If empty, it uses the pool of the forwarding domain.
        #[scope(Cluster)]
        pub forward_pool: String = String::new(),
        /// Further providers, and overrides of the shipped ones.
        #[scope(Cluster)]
        pub providers: Vec<ProviderSettings> = Vec::new(),
        /// The source addresses of this node.
        #[scope(Node)]
        pub pools: Vec<PoolSettings> = Vec::new(),
        /// Further rules for the replies of other servers.
        #[scope(Cluster)]
        pub replies: Vec<ReplyRule> = Vec::new(),
    }
}

settings! {
    /// A mailbox provider, all of whose domains share one set of limits. Repeat the table for each.
    #[section("shaping.providers")]
    pub struct ProviderSettings {
        /// The name in logs and listings. "google", "microsoft", "apple", "orange" and "yahoo" override
        /// the keys that they set in the shipped providers.
        #[scope(Cluster), example("example")]
        pub name: String = String::new(),
        /// A domain belongs to the provider if all its MX hosts are in these domains.
        #[scope(Cluster), example(["mx.example.net"])]
        pub mx: Vec<String> = Vec::new(),
        /// Overrides `shaping.connections`.
        #[scope(Cluster), example(5)]
        pub connections: Option<u32> = None,
        /// Overrides `shaping.messages_per_connection`.
        #[scope(Cluster), example(50)]
        pub messages_per_connection: Option<u32> = None,
        /// Overrides `shaping.messages_per_minute`.
        #[scope(Cluster), example(600)]
        pub messages_per_minute: Option<u32> = None,
    }
}

settings! {
    /// A source address of this node. Tables with the same name form a pool, and are used in turn.
    #[section("shaping.pools")]
    pub struct PoolSettings {
        /// The name of the pool.
        #[scope(Node), example("example")]
        pub name: String = String::new(),
        /// The local IPv4 address. If only one address is set, only its family is used.
        #[scope(Node), example("192.0.2.25")]
        pub ipv4: Option<Ipv4Addr> = None,
        /// The local IPv6 address.
        #[scope(Node), example("2001:db8::25")]
        pub ipv6: Option<Ipv6Addr> = None,
        /// The name to send in EHLO, which should match the reverse DNS of the addresses. If empty,
        /// `node.hostname` is used.
        #[scope(Node), example("out.example.org")]
        pub ehlo: String = String::new(),
    }
}

/// An invalid setting in `[shaping]`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("shaping.{key} {problem}")]
pub struct ShapingError {
    key: &'static str,
    problem: String,
}

/// The limits of a site, for the whole cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) connections: u32,
    pub(crate) messages_per_connection: u32,
    /// 0 means no limit.
    pub(crate) messages_per_minute: u32,
}

fn require(is_valid: bool, key: &'static str, problem: impl Into<String>) -> Result<(), ShapingError> {
    if is_valid { Ok(()) } else { Err(ShapingError { key, problem: problem.into() }) }
}

fn host_name(text: &str, key: &'static str) -> Result<String, ShapingError> {
    let name = Domain::parse(text.trim_matches('.')).ok().filter(|name| !name.is_literal());
    name.map(|name| name.to_ascii())
        .ok_or(ShapingError { key, problem: format!("'{text}' is not a host name") })
}

impl ShapingSettings {
    /// Checks the settings.
    ///
    /// # Errors
    /// [`ShapingError`] for the first invalid setting.
    pub fn check(&self) -> Result<(), ShapingError> {
        self.completed()?.reply_rules().map(drop)
    }

    pub(super) fn reply_rules(&self) -> Result<ReplyRules, ShapingError> {
        ReplyRules::new(&self.replies)
            .map_err(|error| ShapingError { key: "replies", problem: error.to_string() })
    }

    /// Checks the settings, and returns them with the shipped providers and with canonical names.
    pub(super) fn completed(&self) -> Result<ShapingSettings, ShapingError> {
        for (key, name) in [("default_pool", &self.default_pool), ("forward_pool", &self.forward_pool)] {
            let exists = name.is_empty() || self.pools.iter().any(|pool| pool.name == *name);
            require(exists, key, format!("'{name}' is not the name of an entry in shaping.pools"))?;
        }
        let mut completed = ShapingSettings { providers: self.all_providers()?, ..self.clone() };
        for pool in &mut completed.pools {
            require(!pool.name.is_empty(), "pools.name", "must be set")?;
            if !pool.ehlo.is_empty() {
                pool.ehlo = host_name(&pool.ehlo, "pools.ehlo")?;
            }
        }
        Ok(completed)
    }

    /// Returns the configured providers, followed by the shipped ones that they do not override.
    fn all_providers(&self) -> Result<Vec<ProviderSettings>, ShapingError> {
        let shipped = toml::from_str::<ShapingSettings>(SHIPPED);
        let shipped =
            shipped.map_err(|error| ShapingError { key: "providers", problem: error.to_string() })?;
        let mut all: Vec<ProviderSettings> = Vec::new();
        for own in &self.providers {
            let name = &own.name;
            require(!name.is_empty(), "providers.name", "must be set")?;
            let is_new = all.iter().all(|other| other.name != *name);
            require(is_new, "providers.name", format!("'{name}' is used twice"))?;
            let is_positive = own.connections != Some(0) && own.messages_per_connection != Some(0);
            require(is_positive, "providers", format!("'{name}' must allow a connection and a message"))?;
            let base = shipped.providers.iter().find(|base| base.name == *name).unwrap_or(own);
            let mx = if own.mx.is_empty() { &base.mx } else { &own.mx };
            require(!mx.is_empty(), "providers.mx", format!("must be set for '{name}'"))?;
            all.push(ProviderSettings {
                name: name.clone(),
                mx: mx.iter().map(|suffix| host_name(suffix, "providers.mx")).collect::<Result<_, _>>()?,
                connections: own.connections.or(base.connections),
                messages_per_connection: own.messages_per_connection.or(base.messages_per_connection),
                messages_per_minute: own.messages_per_minute.or(base.messages_per_minute),
            });
        }
        let is_kept = |base: &ProviderSettings| self.providers.iter().all(|own| own.name != base.name);
        all.extend(shipped.providers.into_iter().filter(is_kept));
        Ok(all)
    }

    /// Returns the name of the site of a direct route.
    pub(crate) fn site_of<'a>(&'a self, route: &'a Route) -> &'a str {
        self.provider_of(&route.hosts().collect::<Vec<_>>()).unwrap_or(route.site())
    }

    /// All hosts must match, or else a domain could spend a provider's connections on its own host.
    fn provider_of(&self, hosts: &[&str]) -> Option<&str> {
        let is_in = |host: &str, suffix: &str| {
            host.strip_suffix(suffix).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        };
        let serves = |provider: &&ProviderSettings| {
            !hosts.is_empty() && hosts.iter().all(|host| provider.mx.iter().any(|suffix| is_in(host, suffix)))
        };
        self.providers.iter().find(serves).map(|provider| provider.name.as_str())
    }

    pub(super) fn limits(&self, site: &str) -> Limits {
        let provider = self.providers.iter().find(|provider| provider.name == site);
        let own = |key: fn(&ProviderSettings) -> Option<u32>| provider.and_then(key);
        Limits {
            connections: own(|one| one.connections).unwrap_or(self.connections),
            messages_per_connection: own(|one| one.messages_per_connection)
                .unwrap_or(self.messages_per_connection),
            messages_per_minute: own(|one| one.messages_per_minute).unwrap_or(self.messages_per_minute),
        }
    }

    /// Returns the pool for mail of a domain that has chosen the pool `own`. Empty means none.
    pub(crate) fn pool_of<'a>(&'a self, own: Option<&'a str>, forwarded: bool) -> &'a str {
        if forwarded && !self.forward_pool.is_empty() {
            return &self.forward_pool;
        }
        own.unwrap_or(&self.default_pool)
    }
}

impl PoolSettings {
    pub(super) fn source(&self) -> Source {
        Source {
            ipv4: self.ipv4,
            ipv6: self.ipv6,
            ehlo: Some(self.ehlo.clone()).filter(|name| !name.is_empty()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed(text: &str) -> Result<ShapingSettings, String> {
        toml::from_str::<ShapingSettings>(text).unwrap().completed().map_err(|error| error.to_string())
    }

    #[test]
    fn providers_are_recognized_by_all_their_hosts() {
        let settings = completed("").unwrap();
        assert_eq!(settings.provider_of(&["aspmx.l.google.com", "aspmx2.googlemail.com"]), Some("google"));
        assert_eq!(settings.provider_of(&["example-org.mail.protection.outlook.com"]), Some("microsoft"));
        assert_eq!(settings.provider_of(&["mx.example.org", "aspmx.l.google.com"]), None);
        assert_eq!((settings.provider_of(&["notgoogle.com"]), settings.provider_of(&[])), (None, None));
    }

    #[test]
    fn an_override_keeps_the_other_keys() {
        let settings =
            completed("messages_per_minute = 9\n[[providers]]\nname = 'google'\nconnections = 2").unwrap();
        let limits = |connections, messages_per_connection| Limits {
            connections,
            messages_per_connection,
            messages_per_minute: 9,
        };
        let found = ["google", "yahoo", "mx.example.org"].map(|site| settings.limits(site));
        assert_eq!(found, [limits(2, 50), limits(10, 20), limits(10, 100)]);
        assert_eq!(settings.provider_of(&["smtp.google.com"]), Some("google"));
    }

    #[test]
    fn invalid_settings_are_named() {
        for (text, message) in [
            ("forward_pool = 'x'", "shaping.forward_pool 'x' is not the name of an entry in shaping.pools"),
            ("[[providers]]\nname = 'x'", "shaping.providers.mx must be set for 'x'"),
            ("[[pools]]\nname = 'x'\nehlo = 'a b'", "shaping.pools.ehlo 'a b' is not a host name"),
        ] {
            assert_eq!(completed(text).unwrap_err(), message);
        }
    }
}

//! Opens a session with one address: connects, negotiates TLS, and judges the result.

use super::{Cause, Dialer, Failed, Host};
use crate::connection::Connection;
use crate::policy::{HostPolicy, Level, ResultType, TlsFailure};
use crate::route::{Peer, RelayTarget, RelayTls};
use crate::{TlsRequirement, Transcript};
use estafette_egress::Guard;
use estafette_smtp::client::{ClientConfig, Failure, Stage, TlsPolicy};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// The way in which the opening of a session failed.
enum Broken {
    /// For a reason other than TLS.
    Session(Failure),
    /// TLS is required, but the server does not offer it or refuses it.
    NoTls(TlsFailure),
    /// The handshake failed. A session in plaintext might work.
    Handshake(TlsFailure),
    /// The certificate does not meet the policy.
    Certificate(TlsFailure),
}

impl Dialer<'_> {
    /// Opens a session, notes a failure in the transcript, and counts the result.
    pub(super) async fn session(
        &self,
        host: &Host<'_>,
        address: SocketAddr,
        transcript: &mut Transcript,
    ) -> Result<Connection, Failed> {
        let result = match self.open(host, address, transcript).await {
            Ok(connection) => self.accept(connection).await,
            Err(failed) => Err(failed),
        };
        let label = match &result {
            Ok(connection) => {
                self.router.unreachable.clear((address, self.source_for(address)));
                if connection.chain().is_some() { connection.tls() } else { "plaintext" }
            }
            Err(failed) => {
                if failed.server.is_empty() {
                    transcript.note(&failed.reply);
                }
                if matches!(failed.cause, Cause::Policy | Cause::Unsuitable) {
                    "tls_failure"
                } else {
                    "failure"
                }
            }
        };
        metrics::counter!("estafette_delivery_sessions_total", "result" => label).increment(1);
        result
    }

    async fn open(
        &self,
        host: &Host<'_>,
        address: SocketAddr,
        transcript: &mut Transcript,
    ) -> Result<Connection, Failed> {
        let policy = self.route.policy(host.name, host.tlsa.as_ref(), self.requirement);
        let config = self.config(&policy)?;
        let (mut connection, own) = self.connect(host, address, config.clone(), transcript).await?;
        let mut result = self.negotiate(&mut connection, &policy, config.tls, transcript).await;
        let judged = match &result {
            Ok(tolerated) => Some(tolerated.as_ref()),
            Err(Broken::NoTls(failure) | Broken::Handshake(failure) | Broken::Certificate(failure)) => {
                Some(Some(failure))
            }
            Err(Broken::Session(_)) => None,
        };
        if let Some(failure) = judged {
            self.report(host.name, || policy.applied(), own.zip(Some(address.ip())), failure.cloned());
        }
        if let (Err(Broken::Handshake(failure)), TlsPolicy::Opportunistic) = (&result, config.tls) {
            tracing::info!(
                host = host.name,
                error = failure.reason,
                "TLS handshake failed; retrying in plaintext"
            );
            transcript.note(format_args!("Cannot start TLS: {}; retrying in plaintext", failure.reason));
            drop(connection);
            let config = ClientConfig { tls: TlsPolicy::Never, ..config };
            (connection, _) = self.connect(host, address, config, transcript).await?;
            result = connection.proceed(transcript).await.map(|_| None).map_err(Broken::Session);
        }
        match result {
            Ok(_) => Ok(connection),
            Err(broken) => {
                if connection.has_timed_out() {
                    self.router.unreachable.mark((address, self.source_for(address)));
                }
                Err(self.explain(&connection, &policy, broken))
            }
        }
    }

    fn config(&self, policy: &HostPolicy<'_>) -> Result<ClientConfig, Failed> {
        let routing = &self.router.table.routing;
        let direct =
            || ClientConfig { times: routing.delivery.times(), ..ClientConfig::new(&routing.hostname) };
        let mut config = self.route.as_relay().map_or_else(direct, RelayTarget::client);
        if let Some(name) = &self.source.ehlo {
            config.hostname.clone_from(name);
        }
        match config.tls {
            _ if policy.level() == Level::Opportunistic => {}
            TlsPolicy::Never => {
                return Err(Cause::Unsuitable.with(
                    7,
                    10,
                    "REQUIRETLS failure: TLS is disabled for the relay host".to_owned(),
                ));
            }
            TlsPolicy::Opportunistic => config.tls = TlsPolicy::Required,
            TlsPolicy::Required | TlsPolicy::Implicit => {}
        }
        Ok(config)
    }

    /// Opens a TCP connection, and returns it with its local address.
    async fn connect(
        &self,
        host: &Host<'_>,
        address: SocketAddr,
        config: ClientConfig,
        transcript: &mut Transcript,
    ) -> Result<(Connection, Option<IpAddr>), Failed> {
        let guard = if self.route.is_trusted() { &Guard::unrestricted() } else { self.router.net.guard() };
        let name = host.name;
        let source = self.source_for(address);
        let stream = guard.connect(address, source, self.connect_timeout()).await.map_err(|error| {
            self.router.unreachable.mark((address, source));
            let role = if self.route.is_relay() { "relay host " } else { "" };
            Cause::Unreachable.with(4, 1, format!("Cannot connect to {role}{name}: {error}"))
        })?;
        let own = stream.local_addr().ok().map(|own| own.ip());
        let from = own.map(|own| format!(" from {own}")).unwrap_or_default();
        transcript.note(format_args!("Connected to {name} at {address}{from}"));
        let peer = Peer {
            host: name.to_owned(),
            address,
            is_multihomed: host.is_multihomed,
            source,
            route: self.route.clone(),
            knows_tlsa: self.route.needs_tlsa(self.requirement),
            tlsa: host.tlsa.clone(),
            unreachable: Arc::clone(&self.router.unreachable),
        };
        Ok((Connection::new(stream, peer, config), own))
    }

    /// Runs the session up to MAIL. Returns the shortcoming that the policy tolerates, if any.
    async fn negotiate(
        &self,
        connection: &mut Connection,
        policy: &HostPolicy<'_>,
        tls: TlsPolicy,
        transcript: &mut Transcript,
    ) -> Result<Option<TlsFailure>, Broken> {
        let unsupported = |reason: String| TlsFailure::new(ResultType::StarttlsNotSupported, reason);
        let handshake =
            |reason: String| Broken::Handshake(TlsFailure::new(ResultType::ValidationFailure, reason));
        if tls != TlsPolicy::Implicit {
            match connection.proceed(transcript).await {
                Ok(true) => {}
                Ok(false) => {
                    return Ok(Some(unsupported("STARTTLS was not offered, or was refused".to_owned())));
                }
                Err(failure) if failure.stage != Stage::Tls => return Err(Broken::Session(failure)),
                Err(_) if !connection.extensions().starttls => {
                    return Err(Broken::NoTls(unsupported("STARTTLS was not offered".to_owned())));
                }
                Err(Failure { reply, .. }) if connection.has_received(&reply) => {
                    return Err(Broken::Handshake(unsupported(format!("STARTTLS was refused: {reply}"))));
                }
                Err(Failure { reply, .. }) => return Err(handshake(reply.text.into_owned())),
            }
        }
        let name = policy.tlsa.map_or(policy.host, |tlsa| &tlsa.base);
        let connector = &self.router.connector;
        connection
            .handshake(connector, name, transcript)
            .await
            .map_err(|error| handshake(format!("handshake failure ({error})")))?;
        let tolerated = match policy.authenticate(connection.chain().unwrap_or_default()) {
            Ok(trust) => {
                connection.set_trust(trust);
                transcript.note(format_args!("Server certificate: {}", trust.as_str()));
                let is_unusable = policy.tlsa.is_some() && policy.dane().is_none() && policy.sts.is_none();
                is_unusable.then(|| TlsFailure::new(ResultType::TlsaInvalid, "no TLSA record is usable"))
            }
            Err(failure) if policy.level() == Level::Authenticated => {
                return Err(Broken::Certificate(failure));
            }
            Err(failure) => {
                transcript.note(format_args!("Server certificate: unverified: {}", failure.reason));
                Some(failure)
            }
        };
        match connection.proceed(transcript).await {
            Ok(_) => Ok(tolerated),
            // In TLS 1.3, the client learns only now that the server has rejected the handshake.
            Err(Failure { stage: Stage::Hello, reply })
                if !connection.has_received(&reply) && !connection.has_timed_out() =>
            {
                Err(handshake(reply.text.into_owned()))
            }
            Err(failure) => Err(Broken::Session(failure)),
        }
    }

    /// Makes the checks that need the reply to EHLO.
    async fn accept(&self, connection: Connection) -> Result<Connection, Failed> {
        let name = label(&connection);
        let hostname = &self.router.table.routing.hostname;
        let failed = match self.route.as_direct() {
            Some(found) if connection.is_named(hostname) => Cause::Loop.with(
                4,
                6,
                format!("Mail for {} loops back to myself: {name} has my host name", found.domain),
            ),
            _ if self.requirement == TlsRequirement::Required && !connection.extensions().requiretls => {
                Cause::Unsuitable.with(
                    7,
                    30,
                    format!("REQUIRETLS is required, but was not offered by host {name}"),
                )
            }
            _ => return Ok(connection),
        };
        connection.quit().await;
        Err(failed)
    }

    fn explain(&self, connection: &Connection, policy: &HostPolicy<'_>, broken: Broken) -> Failed {
        let name = label(connection);
        // A relay host's TLS settings are the same for all mail.
        let is_general = self.route.as_relay().is_some_and(|relay| relay.tls != RelayTls::StartTls);
        let cause = if is_general { Cause::Session } else { Cause::Policy };
        match broken {
            Broken::Session(Failure { reply, .. }) if connection.has_received(&reply) => {
                Failed { cause: Cause::Session, reply, server: connection.host().to_owned() }
            }
            Broken::Session(Failure { stage, mut reply }) => {
                let step = match stage {
                    Stage::Greeting => "receiving the initial server greeting",
                    Stage::Hello if self.route.is_lmtp() => "performing the LHLO handshake",
                    Stage::Hello => "performing the EHLO handshake",
                    Stage::Tls => "starting TLS",
                    Stage::Login => "authenticating",
                    Stage::Mail => "waiting for a message",
                };
                reply.text = format!("{} while {step}", reply.text.replace("remote server", &name)).into();
                Failed { cause: Cause::Session, reply, server: String::new() }
            }
            Broken::NoTls(failure) | Broken::Certificate(failure)
                if self.requirement.needs_authentication() =>
            {
                Cause::Unsuitable.with(
                    7,
                    10,
                    format!("REQUIRETLS failure at host {name}: {}", failure.reason),
                )
            }
            Broken::NoTls(_) => cause.with(
                7,
                4,
                format!("TLS is required, but was not offered by host {name}; policy: {policy}"),
            ),
            Broken::Handshake(failure) => {
                cause.with(7, 5, format!("Cannot start TLS with {name}: {}", failure.reason))
            }
            Broken::Certificate(failure) => cause.with(
                7,
                5,
                format!("Server certificate not verified for {name}: {}; policy: {policy}", failure.reason),
            ),
        }
    }
}

/// Names a server as in `mx.example.net[192.0.2.1]`.
fn label(connection: &Connection) -> String {
    format!("{}[{}]", connection.host(), connection.address().ip())
}

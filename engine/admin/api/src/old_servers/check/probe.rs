//! Tests the services of an old server from this node: the connection, the certificate, and its trust.
//!
//! Invariants:
//! - Each connection passes the same guard as those of a migration.
//! - No password and no message is sent, so a test earns no penalty for failed logins.
//! - The text of a service is kept only after it has greeted as a mail server.
//! - Only a server that an operator has named is asked to relay. A customer can name anybody's host.

use estafette_directory::{ImapSecurity, OldServer, OldService};
use estafette_egress::{DialError, Net};
use estafette_reactor::Duplex;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;

/// How long the test of one service may take. Postscreen delays its greeting by six seconds.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(20);
/// The maximum size of one response.
const RESPONSE_MAX_BYTES: u64 = 16 * 1024;
/// The most characters of a reply that are shown.
const SHOWN_MAX_CHARS: usize = 200;
/// A recipient that no server hosts (RFC 2606 §2), and so accepts only from a client that may relay.
const FOREIGN_RECIPIENT: &str = "check@relay-test.invalid";
/// A local part that no domain is expected to have.
const UNKNOWN_LOCAL_PART: &str = "no-such-user-4f1c9b";

/// A service of an old server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Service {
    Imap,
    Pop3,
    Submission,
    Smtp,
}

/// Why a service does not work.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Failure {
    pub(super) is_tls: bool,
    pub(super) text: String,
}

/// What a service has told about itself.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Observed {
    /// The node's address in the connection.
    pub(super) source: Option<IpAddr>,
    /// The old server's address in it.
    pub(super) peer: Option<IpAddr>,
    /// Whether it trusts the node; `None` if it does not tell.
    pub(super) trusts: Option<bool>,
    /// Whether it has named itself as Dovecot.
    pub(super) is_dovecot: bool,
    /// SMTP's refusal to relay.
    pub(super) reply: Option<String>,
    /// An address that SMTP has accepted although it should not exist.
    pub(super) accepted_unknown: Option<String>,
}

/// The result for one service.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Probed {
    pub(super) service: Service,
    /// The host and the port.
    pub(super) target: String,
    pub(super) outcome: Result<Observed, Failure>,
}

/// The test of one old server.
pub(super) struct Probe<'a> {
    pub(super) net: &'a Net,
    /// The name in EHLO.
    pub(super) hostname: &'a str,
    pub(super) server: &'a OldServer,
    /// One of its domains, in ASCII.
    pub(super) domain: Option<&'a str>,
}

struct Connection {
    service: Service,
    stream: BufReader<Box<dyn Duplex>>,
}

impl Service {
    pub(super) fn name(self) -> &'static str {
        match self {
            Service::Imap => "imap",
            Service::Pop3 => "pop3",
            Service::Submission => "submission",
            Service::Smtp => "smtp",
        }
    }
}

impl Failure {
    fn new(text: impl ToString) -> Failure {
        Failure { is_tls: false, text: text.to_string() }
    }

    fn of_handshake(error: DialError) -> Failure {
        Failure { is_tls: matches!(error, DialError::Unusable(_)), text: error.to_string() }
    }
}

impl Connection {
    /// Reads a response, whose last line is the last of the list.
    async fn response(&mut self, is_greeting: bool) -> Result<Vec<String>, Failure> {
        let mut input = (&mut self.stream).take(RESPONSE_MAX_BYTES).split(b'\n');
        let mut lines = Vec::new();
        while let Some(line) = input.next_segment().await.map_err(Failure::new)? {
            let continues = match self.service {
                Service::Imap => !is_greeting && line.starts_with(b"* "),
                Service::Pop3 => false,
                Service::Submission | Service::Smtp => line.get(3) == Some(&b'-'),
            };
            lines.push(String::from_utf8_lossy(line.trim_ascii_end()).into_owned());
            if !continues {
                return Ok(lines);
            }
        }
        Err(Failure::new("the response is incomplete; check the port and the security"))
    }

    async fn ask(&mut self, command: &str) -> Result<Vec<String>, Failure> {
        self.stream.write_all(format!("{command}\r\n").as_bytes()).await.map_err(Failure::new)?;
        self.stream.flush().await.map_err(Failure::new)?;
        self.response(false).await
    }

    /// Returns the last line of the response to a command.
    async fn reply(&mut self, command: &str) -> Result<String, Failure> {
        let line = self.ask(command).await?.pop().unwrap_or_default();
        Ok(line.chars().filter(|c| !c.is_control()).take(SHOWN_MAX_CHARS).collect())
    }
}

/// Returns a response whose last line begins with `wanted`.
fn require(response: Vec<String>, wanted: &str) -> Result<Vec<String>, Failure> {
    if response.last().is_some_and(|line| line.starts_with(wanted)) {
        return Ok(response);
    }
    Err(Failure::new(format!("the response is not \"{wanted}\"; check the port and the security")))
}

fn mentions(lines: &[String], word: &str) -> bool {
    lines.iter().any(|line| line.to_ascii_uppercase().contains(word))
}

/// Judges the reply to a foreign recipient. A refusal of its domain, which does not exist, tells nothing.
fn relays(reply: &str) -> Option<bool> {
    let text = reply.to_ascii_uppercase().replace(&FOREIGN_RECIPIENT.to_ascii_uppercase(), "");
    if text.starts_with('2') {
        Some(true)
    } else if text.contains("RELAY") || text.contains("AUTHENTICATION") {
        Some(false)
    } else {
        None
    }
}

impl Probe<'_> {
    /// Tests all services that the server has.
    pub(super) async fn all(&self) -> Vec<Probed> {
        let server = self.server;
        let smtp = OldService { port: server.smtp_port, security: ImapSecurity::None };
        let services = [
            (Service::Imap, Some(server.imap)),
            (Service::Pop3, server.pop3),
            (Service::Submission, server.submission),
            (Service::Smtp, Some(smtp)),
        ];
        let mut probes = Vec::new();
        for (service, offered) in services {
            probes.extend(offered.map(|offered| self.one(service, offered)));
        }
        futures_util::future::join_all(probes).await
    }

    async fn one(&self, service: Service, offered: OldService) -> Probed {
        let host = if service == Service::Smtp { &self.server.smtp_host } else { &self.server.host };
        let outcome = timeout(PROBE_TIMEOUT, Box::pin(self.converse(service, host, offered))).await;
        let outcome =
            outcome.unwrap_or_else(|_| Err(Failure::new("timed out; check the port and the security")));
        Probed { service, target: format!("{host}:{}", offered.port), outcome }
    }

    async fn secure(&self, host: &str, connection: Connection) -> Result<Connection, Failure> {
        let secured = self.net.secure(host, connection.stream.into_inner()).await;
        let stream: Box<dyn Duplex> = Box::new(secured.map_err(Failure::of_handshake)?);
        Ok(Connection { service: connection.service, stream: BufReader::new(stream) })
    }

    async fn converse(&self, service: Service, host: &str, offered: OldService) -> Result<Observed, Failure> {
        let socket =
            self.net.dial(host, offered.port, self.server.by_operator).await.map_err(Failure::new)?;
        let mut observed = Observed {
            source: socket.local_addr().ok().map(|address| address.ip()),
            peer: socket.peer_addr().ok().map(|address| address.ip()),
            ..Observed::default()
        };
        let stream: Box<dyn Duplex> = Box::new(socket);
        let mut connection = Connection { service, stream: BufReader::new(stream) };
        if offered.security == ImapSecurity::Tls {
            connection = self.secure(host, connection).await?;
        }
        let hello = format!("EHLO {}", self.hostname);
        let (welcome, start_tls, goodbye) = match service {
            Service::Imap => ("* OK", vec![("a STARTTLS", "a OK")], "a LOGOUT"),
            Service::Pop3 => ("+OK", vec![("STLS", "+OK")], "QUIT"),
            _ => ("220", vec![(hello.as_str(), "250"), ("STARTTLS", "220")], "QUIT"),
        };
        let greeting = require(connection.response(true).await?, welcome)?;
        observed.is_dovecot = mentions(&greeting, "DOVECOT");
        if offered.security == ImapSecurity::StartTls {
            for (command, wanted) in start_tls {
                require(connection.ask(command).await?, wanted)?;
            }
            connection = self.secure(host, connection).await?;
        }
        match service {
            Service::Imap => identify(&mut connection, &mut observed).await,
            // Dovecot greets the hosts of its `login_trusted_networks` in this way.
            Service::Pop3 => observed.trusts = mentions(&greeting, "[XCLIENT]").then_some(true),
            Service::Submission => {
                let has_xclient = mentions(&require(connection.ask(&hello).await?, "250")?, "XCLIENT");
                observed.trusts = (has_xclient || mentions(&greeting, "POSTFIX")).then_some(has_xclient);
            }
            Service::Smtp => {
                require(connection.ask(&hello).await?, "250")?;
                // A server may end the connection after a refusal, and has then told all it will.
                drop(self.try_recipients(&mut connection, &mut observed).await);
            }
        }
        drop(connection.ask(goodbye).await);
        Ok(observed)
    }

    async fn try_recipients(
        &self,
        connection: &mut Connection,
        observed: &mut Observed,
    ) -> Result<(), Failure> {
        let reply = connection.reply("MAIL FROM:<>").await?;
        if !reply.starts_with('2') {
            observed.reply = Some(reply);
            return Ok(());
        }
        if self.server.by_operator {
            let reply = connection.reply(&format!("RCPT TO:<{FOREIGN_RECIPIENT}>")).await?;
            observed.trusts = relays(&reply);
            observed.reply = Some(reply);
        }
        if let Some(domain) = self.domain {
            let address = format!("{UNKNOWN_LOCAL_PART}@{domain}");
            let is_accepted = connection.reply(&format!("RCPT TO:<{address}>")).await?.starts_with('2');
            observed.accepted_unknown = is_accepted.then_some(address);
        }
        Ok(())
    }
}

/// Passes on an address as a proxied login does (RFC 2971). Dovecot 2.4 says whether it has taken it.
async fn identify(connection: &mut Connection, observed: &mut Observed) {
    let Some(source) = observed.source else { return };
    // A server without the extension may answer in any way, and works all the same.
    let Ok(response) = connection.ask(&format!(r#"a ID ("x-originating-ip" "{source}")"#)).await else {
        return;
    };
    observed.is_dovecot |= mentions(&response, "DOVECOT");
    observed.trusts = mentions(&response, "A OK TRUSTED ID").then_some(true);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refusal_to_relay_shows_distrust() {
        assert_eq!(relays("250 2.1.5 Ok"), Some(true));
        assert_eq!(relays("454 4.7.1 <check@relay-test.invalid>: Relay access denied"), Some(false));
        assert_eq!(relays("550 relay not permitted"), Some(false));
        assert_eq!(relays("450 4.1.2 <check@relay-test.invalid>: Domain not found"), None);
    }
}

//! The AUTHORIZATION state: USER and PASS, AUTH (RFC 5034), STLS, UTF8, XCLIENT.

use super::{Out, Pending, Session, State, code};
use crate::command::Command;
use crate::maildrop::Maildrop;
use crate::{Failure, Mechanism, Refusal, Request, Response, Secret};
use estafette_machine::Action;
use estafette_sasl::{self as sasl, Credentials, Exchange, Step};

impl Session {
    pub(super) fn authorization(&mut self, command: Command, out: &mut Out) {
        match command {
            Command::Stls if self.tls.is_some() => self.reply("-ERR TLS is already active", out),
            Command::Stls if !self.stls_allowed() => self.reply("-ERR TLS is not available", out),
            // RFC 6856 §2.1: a client must not do this.
            Command::Stls if self.utf8 => self.reply("-ERR STLS must come before UTF8", out),
            Command::Stls => {
                self.input.clear();
                self.state = State::Authorization(None);
                self.reply("+OK Begin TLS negotiation now", out);
                out.push(Action::StartTls);
            }
            Command::Xclient(client) if self.trusts_proxy => {
                self.named_client = client;
                self.trusts_proxy = client.is_none();
                self.reply("+OK Updated", out);
            }
            Command::Xclient(_) => self.reply("-ERR XCLIENT is not allowed from this address", out),
            Command::Utf8 => {
                self.utf8 = true;
                self.reply("+OK UTF8", out);
            }
            Command::Auth(None) if self.passwords_allowed() => {
                let names = sasl::Mechanism::names(
                    self.config.offer_scram && !self.config.hide_scram,
                    self.config.offer_bearer,
                )
                .join("\r\n");
                self.send(format!("+OK mechanisms\r\n{names}\r\n.\r\n"), out);
            }
            Command::Auth(None) => self.send("+OK mechanisms\r\n.\r\n", out),
            Command::User(_) | Command::Pass(_) | Command::Auth(_) if !self.passwords_allowed() => {
                self.reply(
                    "-ERR Plaintext authentication disallowed on non-secure connections, use STLS",
                    out,
                );
            }
            Command::User(name) => {
                self.state = State::Authorization(Some(name));
                self.reply("+OK", out);
            }
            Command::Pass(password) => match std::mem::replace(&mut self.state, State::Authorization(None)) {
                State::Authorization(Some(name)) => match Credentials::new("", &name, &password.0) {
                    Ok(credentials) => self.login(Mechanism::UserPass, credentials, out),
                    Err(_) => self.auth_malformed(out),
                },
                _ => self.reply("-ERR No username given", out),
            },
            Command::Auth(Some((mechanism, initial))) => self.auth(&mechanism, initial, out),
            _ => self.reply("-ERR Not authenticated", out),
        }
    }

    fn auth(&mut self, mechanism: &str, initial: Option<Secret>, out: &mut Out) {
        let Some(mechanism) =
            sasl::Mechanism::from_name(mechanism, self.config.offer_scram, self.config.offer_bearer)
        else {
            return self.reply("-ERR Unsupported authentication mechanism", out);
        };
        self.state = State::Authorization(None);
        let initial = initial.as_ref().map(|Secret(text)| text.as_bytes());
        self.advance_auth(Exchange::start(mechanism, initial), out);
    }

    /// Handles the line that answers a challenge.
    pub(super) fn exchange(&mut self, exchange: Exchange, line: &[u8], out: &mut Out) {
        self.state = State::Authorization(None);
        self.advance_auth(exchange.respond(line), out);
    }

    fn advance_auth(&mut self, step: Result<Step, sasl::Error>, out: &mut Out) {
        match step {
            Ok(Step::Challenge(exchange)) => {
                self.reply(&format!("+ {}", exchange.challenge()), out);
                self.state = State::Exchange(exchange);
            }
            Ok(Step::Verify(sasl::Mechanism::Login, credentials)) => {
                self.login(Mechanism::Login, credentials, out)
            }
            Ok(Step::Verify(_, credentials)) => self.login(Mechanism::Plain, credentials, out),
            Ok(Step::Scram(step)) => {
                self.request(Pending::Login, Request::Sasl(sasl::Request::Scram(step)), out)
            }
            Ok(Step::Bearer(step)) => {
                self.request(Pending::Login, Request::Sasl(sasl::Request::Bearer(step)), out)
            }
            Err(sasl::Error::Cancelled) => self.reply("-ERR Authentication aborted by client", out),
            Err(sasl::Error::Base64 | sasl::Error::Malformed) => self.auth_malformed(out),
        }
    }

    fn auth_malformed(&mut self, out: &mut Out) {
        self.errors = self.errors.saturating_add(1);
        self.reply("-ERR Invalid authentication response", out);
        if self.errors >= self.config.errors_max {
            self.close(out);
        }
    }

    fn login(&mut self, mechanism: Mechanism, credentials: Credentials, out: &mut Out) {
        let Credentials { authzid, authcid, password } = credentials;
        self.request(Pending::Login, Request::Authenticate { mechanism, authzid, authcid, password }, out);
    }

    pub(super) fn on_login_response(&mut self, response: Response, out: &mut Out) {
        match response {
            Response::LoggedIn(account) => self.request(Pending::Open, Request::Open { account }, out),
            Response::Challenge(challenge) => self.advance_auth(Ok(Step::Challenge(challenge.into())), out),
            response => self.refuse(&response, out),
        }
    }

    pub(super) fn on_open_response(&mut self, response: Response, out: &mut Out) {
        let response = match response {
            Response::Opened(snapshot) => match Maildrop::new(snapshot) {
                Some(maildrop) => {
                    let count = maildrop.count();
                    let octets = maildrop.octets();
                    self.state = State::Transaction(maildrop);
                    self.reply(&format!("+OK {count} messages ({octets} octets)"), out);
                    return self.arm(out);
                }
                None => Response::Failed(Failure::Temporary),
            },
            response => response,
        };
        self.refuse(&response, out);
    }

    /// Rejects a login. Only wrong credentials count towards the failure limit.
    fn refuse(&mut self, response: &Response, out: &mut Out) {
        let response = match response {
            Response::Refused(Refusal::Credentials) => {
                self.auth_failures = self.auth_failures.saturating_add(1);
                "-ERR [AUTH] Authentication failed".to_owned()
            }
            Response::Refused(Refusal::ServiceDisabled) => {
                "-ERR [SYS/PERM] POP3 is disabled for this account".to_owned()
            }
            Response::Refused(Refusal::TooManyAttempts) => {
                "-ERR [SYS/TEMP] Too many login attempts, try again later".to_owned()
            }
            Response::Refused(Refusal::TooManySessions(text)) => format!("-ERR [SYS/TEMP] {text}"),
            Response::Refused(Refusal::Failed(failure)) | Response::Failed(failure) => {
                format!("-ERR {} Login failed due to a server error", code(*failure))
            }
            _ => "-ERR [SYS/TEMP] Login failed due to a server error".to_owned(),
        };
        self.reply(&response, out);
        if self.auth_failures >= self.config.auth_failures_max {
            self.close(out);
        }
    }
}

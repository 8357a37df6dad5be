//! The AUTHORIZATION state: USER and PASS, AUTH (RFC 5034), STLS, UTF8.

use super::{Out, Question, Session, State, code};
use crate::command::Command;
use crate::maildrop::Maildrop;
use crate::{Answer, Ask, Failure, Mechanism, Refusal, Secret};
use estafette_machine::Action;
use estafette_sasl::{self as sasl, Credentials, Exchange, Step};

impl Session {
    pub(super) fn authorization(&mut self, command: Command, out: &mut Out) {
        match command {
            Command::Stls if self.tls.is_some() => self.say("-ERR TLS is up already", out),
            Command::Stls if !self.stls_allowed() => self.say("-ERR STLS is not offered", out),
            // RFC 6856 §2.1: a client must not do this.
            Command::Stls if self.utf8 => self.say("-ERR STLS must come before UTF8", out),
            Command::Stls => {
                self.input.clear();
                self.state = State::Authorization(None);
                self.say("+OK begin TLS", out);
                out.push(Action::StartTls);
            }
            Command::Utf8 => {
                self.utf8 = true;
                self.say("+OK UTF8", out);
            }
            Command::Auth(None) if self.passwords_allowed() => {
                self.send("+OK mechanisms\r\nPLAIN\r\nLOGIN\r\n.\r\n", out);
            }
            Command::Auth(None) => self.send("+OK mechanisms\r\n.\r\n", out),
            Command::User(_) | Command::Pass(_) | Command::Auth(_) if !self.passwords_allowed() => {
                self.say("-ERR TLS is required for logging in; use STLS", out);
            }
            Command::User(name) => {
                self.state = State::Authorization(Some(name));
                self.say("+OK now the password", out);
            }
            Command::Pass(password) => match std::mem::replace(&mut self.state, State::Authorization(None)) {
                State::Authorization(Some(name)) => match Credentials::new("", &name, &password.0) {
                    Ok(credentials) => self.login(Mechanism::UserPass, credentials, out),
                    Err(_) => self.auth_malformed(out),
                },
                _ => self.say("-ERR USER comes first", out),
            },
            Command::Auth(Some((mechanism, initial))) => self.auth(&mechanism, initial, out),
            _ => self.say("-ERR log in first", out),
        }
    }

    fn auth(&mut self, mechanism: &str, initial: Option<Secret>, out: &mut Out) {
        let Some(mechanism) = sasl::Mechanism::from_name(mechanism) else {
            return self.say("-ERR unknown mechanism", out);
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
                let challenge = exchange.challenge();
                self.state = State::Exchange(exchange);
                self.say(&format!("+ {challenge}"), out);
            }
            Ok(Step::Verify(sasl::Mechanism::Plain, credentials)) => {
                self.login(Mechanism::Plain, credentials, out)
            }
            Ok(Step::Verify(sasl::Mechanism::Login, credentials)) => {
                self.login(Mechanism::Login, credentials, out)
            }
            Err(sasl::Error::Cancelled) => self.say("-ERR AUTH cancelled", out),
            Err(sasl::Error::Base64 | sasl::Error::Malformed) => self.auth_malformed(out),
        }
    }

    fn auth_malformed(&mut self, out: &mut Out) {
        self.errors = self.errors.saturating_add(1);
        self.say("-ERR the response cannot be read", out);
        if self.errors >= self.config.errors_max {
            self.close(out);
        }
    }

    fn login(&mut self, mechanism: Mechanism, credentials: Credentials, out: &mut Out) {
        let Credentials { authzid, authcid, password } = credentials;
        self.ask(Question::Login, Ask::Authenticate { mechanism, authzid, authcid, password }, out);
    }

    pub(super) fn login_answered(&mut self, answer: Answer, out: &mut Out) {
        match answer {
            Answer::LoggedIn(account) => self.ask(Question::Open, Ask::Open { account }, out),
            answer => self.refuse(&answer, out),
        }
    }

    pub(super) fn open_answered(&mut self, answer: Answer, out: &mut Out) {
        let answer = match answer {
            Answer::Opened(snapshot) => match Maildrop::new(snapshot) {
                Some(maildrop) => {
                    let (count, octets) = (maildrop.count(), maildrop.octets());
                    self.state = State::Transaction(maildrop);
                    self.say(&format!("+OK {count} messages ({octets} octets)"), out);
                    return self.arm(out);
                }
                None => Answer::Failed(Failure::Temporary),
            },
            answer => answer,
        };
        self.refuse(&answer, out);
    }

    /// No login. Only wrong credentials count against the client.
    fn refuse(&mut self, answer: &Answer, out: &mut Out) {
        let response = match answer {
            Answer::Refused(Refusal::Credentials) => {
                self.auth_failures = self.auth_failures.saturating_add(1);
                "-ERR [AUTH] wrong name or password".to_owned()
            }
            Answer::Refused(Refusal::InUse) => "-ERR [IN-USE] the maildrop is in use".to_owned(),
            Answer::Refused(Refusal::LoginDelay) => {
                "-ERR [LOGIN-DELAY] too soon after the last login".to_owned()
            }
            Answer::Refused(Refusal::Failed(failure)) | Answer::Failed(failure) => {
                format!("-ERR {} cannot log you in now", code(*failure))
            }
            _ => "-ERR [SYS/TEMP] cannot log you in now".to_owned(),
        };
        self.say(&response, out);
        if self.auth_failures >= self.config.auth_failures_max {
            self.close(out);
        }
    }
}

//! The client's side of an IMAP, POP3 or submission session, up to the end of its login. No I/O.
//!
//! Invariants:
//! - If STARTTLS is required, nothing about the user is sent before it has succeeded.
//! - One command is in progress at a time, and no name or password contains a line end.
//! - Only a permanent refusal of a password that was sent counts as a wrong password.

use estafette_model::LoginRefusal;
use estafette_sasl::encode_response;
use std::collections::VecDeque;
use std::net::SocketAddr;
use zeroize::Zeroizing;

/// The maximum size of all responses up to the end of the login.
pub const RESPONSES_MAX_BYTES: usize = 64 * 1024;
/// The maximum size of a name or a password.
const TEXT_MAX_BYTES: usize = 1024;
/// The number of characters of a response that are kept for the log.
const LOGGED_MAX_CHARS: usize = 200;

/// A protocol whose logins are proxied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    /// RFC 9051.
    Imap,
    /// RFC 1939.
    Pop3,
    /// RFC 6409.
    Submission,
}

/// The credentials that the old server is given.
pub struct OldLogin {
    /// The login name of the mailbox.
    pub name: String,
    /// The master user who acts as `name` (RFC 4616 §2).
    pub master: Option<String>,
    /// The password of `master`, or else of `name`.
    pub password: Zeroizing<String>,
}

/// The caller's next action. A line has no line end.
pub enum Step {
    /// Read another line.
    Read,
    /// Send this line, and read.
    Send(Zeroizing<String>),
    /// Discard buffered input, perform the TLS handshake, and call [`Dialogue::secured`].
    StartTls,
    /// The login has succeeded. The list has the capabilities of an IMAP server.
    Accepted(Vec<String>),
    /// The name or the password is wrong.
    Rejected,
    /// The server has not decided on the password. The text is for the log.
    Failed(String),
}

/// The response that is awaited.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Greeting,
    Capabilities,
    /// The lines after the `+OK` to POP3's `CAPA`.
    CapabilityList,
    StartTls,
    ClientAddress,
    Login,
    CapabilitiesAfterLogin,
}

/// The meaning of a line that ends a response.
#[derive(Clone, Copy)]
enum Status {
    Ok,
    Continue,
    Refused,
    Failed,
}

/// One login at the old server.
pub struct Dialogue<'a> {
    service: Service,
    login: &'a OldLogin,
    hostname: &'a str,
    needs_starttls: bool,
    /// The client's address, until it has been passed on.
    client: Option<SocketAddr>,
    state: State,
    /// An SMTP extension has one entry for each parameter, such as `AUTH=PLAIN`.
    capabilities: Vec<String>,
    /// Whether a POP3 server has announced AUTH-RESP-CODE (RFC 3206 §6).
    has_auth_code: bool,
    /// The lines of the login that have yet to be sent.
    unsent: VecDeque<Zeroizing<String>>,
}

impl<'a> Dialogue<'a> {
    /// Awaits the greeting. `hostname` is the name in EHLO. Returns `None` for credentials that cannot
    /// be sent safely. An empty password is among them, because LDAP takes it for an anonymous bind.
    pub fn new(
        service: Service,
        login: &'a OldLogin,
        hostname: &'a str,
        client: SocketAddr,
        needs_starttls: bool,
    ) -> Option<Dialogue<'a>> {
        let is_safe =
            |text: &String| (1..=TEXT_MAX_BYTES).contains(&text.len()) && !text.contains(['\r', '\n', '\0']);
        [&login.name, &*login.password].into_iter().chain(&login.master).all(is_safe).then(|| Dialogue {
            service,
            login,
            hostname,
            needs_starttls,
            client: Some(client),
            state: State::Greeting,
            capabilities: Vec::new(),
            has_auth_code: false,
            unsent: VecDeque::new(),
        })
    }

    /// Handles one line of the server. The caller enforces [`RESPONSES_MAX_BYTES`].
    pub fn received(&mut self, line: &[u8]) -> Step {
        let text = String::from_utf8_lossy(line.trim_ascii_end());
        let upper = text.to_ascii_uppercase();
        let status = match self.service {
            Service::Imap => self.imap_status(&upper, &text),
            Service::Pop3 => self.pop3_status(&upper),
            Service::Submission => self.smtp_status(&upper),
        };
        let Some(status) = status else { return Step::Read };
        let is_sent = self.unsent.is_empty();
        let is_imap = self.service == Service::Imap;
        match (self.state, status) {
            (State::Greeting, Status::Ok) => self.ask_capabilities(),
            (State::Capabilities | State::CapabilityList, Status::Ok) => self.proceed(),
            (State::StartTls, Status::Ok) => Step::StartTls,
            // A failed XCLIENT ends the login, because the client could otherwise send its own.
            (State::ClientAddress, Status::Ok) if self.service == Service::Pop3 => self.proceed(),
            (State::ClientAddress, Status::Ok) if !is_imap => self.ask_capabilities(),
            (State::ClientAddress, _) if is_imap => self.proceed(),
            (State::Login, Status::Continue) if !is_sent => self.send_login(),
            (State::Login, Status::Ok) if !is_sent && self.service == Service::Pop3 => self.send_login(),
            (State::Login, Status::Ok) if is_sent && is_imap && self.capabilities.is_empty() => {
                self.send(State::CapabilitiesAfterLogin, "a CAPABILITY")
            }
            (State::Login | State::CapabilitiesAfterLogin, Status::Ok) if is_sent => {
                Step::Accepted(std::mem::take(&mut self.capabilities))
            }
            (State::Login, Status::Refused) if is_sent => Step::Rejected,
            _ => {
                let text = text.replace(self.login.password.as_str(), "…");
                Step::Failed(text.chars().take(LOGGED_MAX_CHARS).collect())
            }
        }
    }

    /// Continues after the handshake of [`Step::StartTls`].
    pub fn secured(&mut self) -> Step {
        self.needs_starttls = false;
        self.ask_capabilities()
    }

    fn imap_status(&mut self, upper: &str, text: &str) -> Option<Status> {
        if let Some(start) =
            ["* CAPABILITY ", "A OK [CAPABILITY "].iter().find(|one| upper.starts_with(**one))
        {
            let names = text.get(start.len()..)?.split(']').next()?.split_ascii_whitespace();
            let is_atom =
                |name: &&str| name.chars().all(|c| c.is_ascii_graphic() && !"(){%*\"\\".contains(c));
            self.capabilities = names.filter(is_atom).map(str::to_owned).collect();
        }
        let mut words = upper.split(' ');
        Some(match (words.next()?, words.next().unwrap_or_default()) {
            ("*", "OK") if self.state == State::Greeting => Status::Ok,
            _ if self.state == State::Greeting => Status::Failed,
            ("+", _) => Status::Continue,
            ("A", "OK") => Status::Ok,
            ("A", "NO") => refusal(upper, false),
            ("A", _) | ("*", "BYE") => Status::Failed,
            _ => return None,
        })
    }

    fn pop3_status(&mut self, upper: &str) -> Option<Status> {
        // Dovecot greets the hosts of its `login_trusted_networks` in this way.
        if self.state == State::Greeting && upper.starts_with("+OK [XCLIENT]") {
            self.capabilities.push("XCLIENT".to_owned());
        }
        Some(match (self.state, upper.split(' ').next()) {
            (State::Capabilities, Some("+OK")) => {
                self.state = State::CapabilityList;
                return None;
            }
            // A server need not know `CAPA`.
            (State::Capabilities, Some("-ERR")) | (State::CapabilityList, Some(".")) => Status::Ok,
            (State::CapabilityList, name) => {
                self.has_auth_code |= name == Some("AUTH-RESP-CODE");
                return None;
            }
            (_, Some("+OK")) => Status::Ok,
            (_, Some("+")) => Status::Continue,
            (_, Some("-ERR")) => refusal(upper, self.has_auth_code),
            _ => Status::Failed,
        })
    }

    fn smtp_status(&mut self, upper: &str) -> Option<Status> {
        let mut words = upper.get(4..).unwrap_or_default().split_ascii_whitespace();
        if let (State::Capabilities, Some(keyword @ ("AUTH" | "XCLIENT"))) = (self.state, words.next()) {
            self.capabilities.extend(words.map(|parameter| format!("{keyword}={parameter}")));
        }
        Some(match (upper.get(..3), self.state) {
            _ if upper.get(3..4) == Some("-") => return None,
            (Some("235"), State::Login) => Status::Ok,
            (Some("220" | "250"), state) if state != State::Login => Status::Ok,
            (Some("334"), _) => Status::Continue,
            (Some("535"), _) if !upper.starts_with("535 4.") => refusal(upper, false),
            _ => Status::Failed,
        })
    }

    fn offers(&self, name: &str) -> bool {
        self.capabilities.iter().any(|offered| offered.eq_ignore_ascii_case(name))
    }

    fn send(&mut self, state: State, line: impl Into<String>) -> Step {
        self.state = state;
        Step::Send(Zeroizing::new(line.into()))
    }

    fn ask_capabilities(&mut self) -> Step {
        let command = match self.service {
            Service::Imap if !self.needs_starttls => "a CAPABILITY".to_owned(),
            // Dovecot ends the connection after some refusals, so this cannot be asked afterwards. What the
            // greeting has offered stays.
            Service::Pop3 if !self.needs_starttls => return self.send(State::Capabilities, "CAPA"),
            Service::Imap | Service::Pop3 => return self.proceed(),
            Service::Submission => format!("EHLO {}", self.hostname),
        };
        self.capabilities.clear();
        self.send(State::Capabilities, command)
    }

    /// Sends the first that remains of STARTTLS, the client's address and the login.
    fn proceed(&mut self) -> Step {
        if self.needs_starttls {
            let command = match self.service {
                Service::Imap => "a STARTTLS",
                Service::Pop3 => "STLS",
                Service::Submission => "STARTTLS",
            };
            return self.send(State::StartTls, command);
        }
        if let Some(command) = self.client.take().and_then(|client| self.address_command(client)) {
            return self.send(State::ClientAddress, command);
        }
        self.unsent = self.login_lines().into_iter().map(Zeroizing::new).collect();
        self.capabilities.clear();
        self.state = State::Login;
        self.send_login()
    }

    fn send_login(&mut self) -> Step {
        self.unsent
            .pop_front()
            .map_or_else(|| Step::Failed("no login by password is offered".into()), Step::Send)
    }

    fn address_command(&self, client: SocketAddr) -> Option<String> {
        let address = client.ip().to_canonical();
        let port = client.port();
        match self.service {
            Service::Imap if self.offers("ID") => {
                Some(format!(r#"a ID ("x-originating-ip" "{address}" "x-originating-port" "{port}")"#))
            }
            Service::Pop3 if self.offers("XCLIENT") => Some(format!("XCLIENT ADDR={address} PORT={port}")),
            Service::Submission if self.offers("XCLIENT=ADDR") => {
                let family = if address.is_ipv6() { "IPV6:" } else { "" };
                let name = if self.offers("XCLIENT=NAME") { " NAME=[UNAVAILABLE]" } else { "" };
                Some(format!("XCLIENT ADDR={family}{address}{name}"))
            }
            _ => None,
        }
    }

    fn login_lines(&self) -> Vec<String> {
        let name = self.login.name.as_str();
        let password = self.login.password.as_str();
        let encode = |text: &str| encode_response(text).0;
        let plain = Zeroizing::new(match &self.login.master {
            Some(master) => format!("{name}\0{master}\0{password}"),
            None => format!("\0{name}\0{password}"),
        });
        match (self.service, self.login.master.is_some() || self.offers("AUTH=PLAIN")) {
            (Service::Imap, true) => vec!["a AUTHENTICATE PLAIN".into(), encode(&plain)],
            (_, true) => vec!["AUTH PLAIN".into(), encode(&plain)],
            (Service::Imap, false) if !self.offers("LOGINDISABLED") => vec![
                format!("a LOGIN {{{}}}", name.len()),
                format!("{name} {{{}}}", password.len()),
                password.to_owned(),
            ],
            (Service::Pop3, false) => vec![format!("USER {name}"), format!("PASS {password}")],
            (Service::Submission, false) if self.offers("AUTH=LOGIN") => {
                vec!["AUTH LOGIN".into(), encode(name), encode(password)]
            }
            _ => Vec::new(),
        }
    }
}

fn refusal(response: &str, has_auth_code: bool) -> Status {
    match LoginRefusal::of(response, has_auth_code) {
        LoginRefusal::Credentials => Status::Refused,
        LoginRefusal::Temporary | LoginRefusal::Denied => Status::Failed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Feeds the lines of a server, separated by `|`, and returns the steps in the same form.
    fn run(service: Service, needs_starttls: bool, password: &str, lines: &str) -> Option<String> {
        let login = OldLogin { name: "ann".into(), master: None, password: password.to_owned().into() };
        let client = "[2001:db8::1]:7".parse().unwrap();
        let mut dialogue = Dialogue::new(service, &login, "new.test", client, needs_starttls)?;
        let steps = lines.split('|').filter_map(|line| {
            let step = dialogue.received(line.as_bytes());
            match if matches!(step, Step::StartTls) { dialogue.secured() } else { step } {
                Step::Read | Step::StartTls => None,
                Step::Send(line) => Some(line.to_string()),
                Step::Accepted(names) => Some(format!("accepted({})", names.join(" "))),
                Step::Rejected => Some("rejected".to_owned()),
                Step::Failed(_) => Some("failed".to_owned()),
            }
        });
        Some(steps.collect::<Vec<_>>().join("|"))
    }

    #[test]
    fn servers_without_plain_get_the_older_commands() {
        let imap = "* OK|* CAPABILITY IMAP4rev1|a OK|+|+ go|a OK|* CAPABILITY IMAP4rev1 {5}|a OK";
        let expected = "a CAPABILITY|a LOGIN {3}|ann {2}|pw|a CAPABILITY|accepted(IMAP4rev1)";
        assert_eq!(run(Service::Imap, false, "pw", imap).unwrap(), expected);
        let smtp = "220-a|220 b|250 XCLIENT ADDR|220 b|250-AUTH LOGIN|250 DSN|334 a|334 b|235 ok";
        let expected =
            "EHLO new.test|XCLIENT ADDR=IPV6:2001:db8::1|EHLO new.test|AUTH LOGIN|YW5u|cHc=|accepted()";
        assert_eq!(run(Service::Submission, false, "pw", smtp).unwrap(), expected);
    }

    #[test]
    fn only_a_refused_password_is_wrong() {
        for (lines, expected) in [
            ("+OK|-ERR", "STLS|failed"),
            ("+OK|+OK|-ERR|-ERR [AUTH] no", "STLS|CAPA|USER ann|failed"),
            ("+OK|+OK|-ERR|+OK|-ERR [IN-USE] no", "STLS|CAPA|USER ann|PASS pw|failed"),
            ("+OK|+OK|-ERR|+OK|-ERR Unable to lock maildrop", "STLS|CAPA|USER ann|PASS pw|failed"),
            ("+OK|+OK|+OK|TOP|.|+OK|-ERR no", "STLS|CAPA|USER ann|PASS pw|rejected"),
            ("+OK|+OK|+OK|AUTH-RESP-CODE|.|+OK|-ERR no", "STLS|CAPA|USER ann|PASS pw|failed"),
            ("+OK|+OK|+OK|AUTH-RESP-CODE|.|+OK|-ERR [AUTH] no", "STLS|CAPA|USER ann|PASS pw|rejected"),
        ] {
            assert_eq!(run(Service::Pop3, true, "pw", lines).unwrap(), expected);
        }
        for (service, last, expected) in [
            (Service::Imap, "a NO [AUTHENTICATIONFAILED] no", "rejected"),
            (Service::Imap, "a NO Login failed", "rejected"),
            (Service::Imap, "a NO [ALERT] Too many simultaneous connections", "failed"),
            (Service::Imap, "a NO [OVERQUOTA] no", "failed"),
            (Service::Submission, "535 5.7.8 Error: authentication failed", "rejected"),
            (Service::Submission, "535 5.7.8 Error: authentication failed: generic failure", "failed"),
            (Service::Submission, "535 4.7.0 no", "failed"),
        ] {
            let before = match service {
                Service::Imap => "* OK|* CAPABILITY AUTH=PLAIN|a OK|+",
                _ => "220 a|250 AUTH PLAIN|334",
            };
            assert!(
                run(service, false, "pw", &format!("{before}|{last}")).unwrap().ends_with(expected),
                "{last}"
            );
        }
        assert_eq!(run(Service::Imap, false, "pw", "* PREAUTH").unwrap(), "failed");
        for password in ["", "a\r\nb", "a\0b"] {
            assert_eq!(run(Service::Pop3, false, password, "+OK"), None);
        }
    }
}

//! Transcripts, pipelining and malicious input against a minimal backend.

use super::*;
use crate::{Refusal, Snapshot};
use estafette_types::{AccountId, Uid, UidSet, UidValidity};
use proptest::prelude::*;
use std::collections::BTreeMap;

/// An in-memory backend.
#[derive(Clone, Default)]
struct Backend {
    messages: BTreeMap<u32, Bytes>,
    deleted: Vec<UidSet>,
    seen: Vec<Vec<u32>>,
    delete_fails: bool,
    open_fails: Option<Refusal>,
    /// Messages disappear after so many reads.
    reads_left: Option<u32>,
}

impl Backend {
    fn with(messages: &[&[u8]]) -> Backend {
        let numbered = (1u32..).zip(messages).map(|(uid, text)| (uid * 10, Bytes::copy_from_slice(text)));
        Backend { messages: numbered.collect(), ..Backend::default() }
    }

    fn respond(&mut self, request: Request) -> Response {
        match request {
            Request::Authenticate { authcid, password, .. }
                if authcid == "mrose" && password.0 == "tan staaf" =>
            {
                Response::LoggedIn(AccountId(1))
            }
            Request::Authenticate { authcid, .. } if authcid == "down" => {
                Response::Failed(Failure::Temporary)
            }
            Request::Authenticate { .. } | Request::Sasl(_) => Response::Refused(Refusal::Credentials),
            Request::Open { .. } => match self.open_fails {
                Some(refusal) => Response::Refused(refusal),
                None => {
                    let mut uids = UidSet::new();
                    self.messages.keys().for_each(|uid| uids.insert(Uid::new(*uid).unwrap()));
                    let sizes = self.messages.values().map(|m| u32::try_from(m.len()).unwrap()).collect();
                    Response::Opened(Snapshot {
                        uid_validity: UidValidity(7.try_into().unwrap()),
                        uids: uids.into(),
                        sizes,
                        unique_ids: Arc::default(),
                    })
                }
            },
            Request::Read { uid, range } => {
                if self.reads_left == Some(0) {
                    return Response::Gone;
                }
                self.reads_left = self.reads_left.map(|left| left - 1);
                let Some(message) = self.messages.get(&uid.value()) else { return Response::Gone };
                let end = usize::try_from(range.end).unwrap().min(message.len());
                let start = usize::try_from(range.start).unwrap().min(end);
                let one = start;
                let other = start + (end - start) / 2;
                Response::Data(vec![message.slice(one..other), message.slice(other..end)])
            }
            Request::Delete { uids } if !self.delete_fails => {
                self.messages.retain(|uid, _| !uids.contains(Uid::new(*uid).unwrap()));
                self.deleted.push(uids);
                Response::Deleted
            }
            Request::Delete { .. } => Response::Failed(Failure::Permanent),
            Request::MarkSeen { uids } => {
                self.seen.push(uids.iter().map(Uid::value).collect());
                Response::Marked
            }
        }
    }
}

/// A driver that follows the `SessionMachine` contract and checks that the session does too.
struct Client {
    session: Session,
    backend: Backend,
    input: BytesMut,
    sent: Vec<u8>,
    unsent: usize,
    most_unsent: usize,
    closed: bool,
    timer: Option<std::time::Duration>,
    tls_started: bool,
}

impl Client {
    fn new(config: Config, backend: Backend) -> Client {
        Client::at(Session::new(Arc::new(config)), backend)
    }

    fn at(session: Session, backend: Backend) -> Client {
        let mut client = Client {
            session,
            backend,
            input: BytesMut::new(),
            sent: Vec::new(),
            unsent: 0,
            most_unsent: 0,
            closed: false,
            timer: None,
            tls_started: false,
        };
        client.step(|session, out| session.opened(Now::default(), out));
        client
    }

    fn open(backend: Backend) -> Client {
        Client::new(Config { require_tls_for_auth: false, ..Config::default() }, backend)
    }

    fn logged_in(backend: Backend) -> Client {
        let mut client = Client::open(backend);
        client.reply("USER mrose\r\nPASS tan staaf\r\n");
        client.sent.clear();
        client
    }

    fn step(&mut self, call: impl FnOnce(&mut Session, &mut Out)) {
        let mut out = Vec::new();
        call(&mut self.session, &mut out);
        loop {
            for action in std::mem::take(&mut out) {
                assert!(!self.closed, "an action after Close");
                match action {
                    Action::Send(bytes) => {
                        self.unsent += bytes.len();
                        self.most_unsent = self.most_unsent.max(self.unsent);
                        self.sent.extend_from_slice(&bytes);
                    }
                    Action::StartTls => self.tls_started = true,
                    Action::Request(request) => {
                        let response = self.backend.respond(request);
                        self.session.responded(Now::default(), response, &mut out);
                    }
                    Action::Arm(after) => self.timer = Some(after),
                    Action::Close => self.closed = true,
                    Action::Yield | Action::Compute => panic!("no step is divided"),
                }
            }
            if !out.is_empty() {
                continue;
            }
            if self.unsent == 0 || self.closed {
                return;
            }
            self.unsent = 0;
            self.session.drained(Now::default(), &mut out);
        }
    }

    fn feed(&mut self, bytes: &[u8]) {
        if self.closed {
            return;
        }
        self.input.extend_from_slice(bytes);
        let mut input = std::mem::take(&mut self.input);
        let before = input.len();
        self.step(|session, out| session.received(Now::default(), &mut input, out));
        if input.len() == before && before > self.session.input_limit() {
            self.step(|session, out| session.overflowed(Now::default(), &mut input, out));
        }
        self.input = input;
    }

    fn reply(&mut self, text: &str) -> String {
        self.feed(text.as_bytes());
        self.output()
    }

    fn output(&mut self) -> String {
        String::from_utf8_lossy(&std::mem::take(&mut self.sent)).into_owned()
    }

    fn check(&mut self, command_line: &str, expected_reply: &str) {
        assert_eq!(
            self.reply(&format!("{command_line}\r\n")),
            expected_reply.replace('\n', "\r\n"),
            "{command_line}"
        );
    }
}

const ONE: &[u8] = b"Subject: 1\r\n\r\nbody\r\n.dot\r\nlast\r\n";
const TWO: &[u8] = b"Subject: 2\r\n\r\nno end";

#[test]
fn session_of_rfc_1939() {
    let mut client = Client::open(Backend::with(&[&[b'x'; 120], &[b'y'; 200]]));
    assert_eq!(client.output(), "+OK POP3 ready\r\n");
    client.check("USER mrose", "+OK\n");
    client.check("PASS tan staaf", "+OK 2 messages (320 octets)\n");
    client.check("STAT", "+OK 2 320\n");
    client.check("LIST", "+OK 2 messages (320 octets)\n1 120\n2 200\n.\n");
    client.check("LIST 2", "+OK 2 200\n");
    client.check("LIST 3", "-ERR No such message\n");
    client.check("RETR 1", &format!("+OK 120 octets\n{}\n.\n", "x".repeat(120)));
    client.check("DELE 1", "+OK message 1 deleted\n");
    client.check("DELE 1", "-ERR Message is deleted\n");
    client.check("RETR 1", "-ERR Message is deleted\n");
    client.check("LIST", "+OK 1 messages (200 octets)\n2 200\n.\n");
    client.check("UIDL", "+OK\n2 7-20\n.\n");
    client.check("UIDL 2", "+OK 2 7-20\n");
    client.check("RSET", "+OK 2 messages (320 octets)\n");
    client.check("DELE 2", "+OK message 2 deleted\n");
    client.check("NOOP", "+OK\n");
    client.check("QUIT", "+OK Logging out, messages deleted: 1\n");
    assert!(client.closed);
    assert_eq!(client.backend.deleted, [UidSet::one(Uid::new(20).unwrap())]);
}

#[test]
fn a_proxied_session_starts_with_the_login_response() {
    let proxied = |backend| Client::at(Session::proxied(Arc::default(), AccountId(1)), backend);
    let mut client = proxied(Backend::with(&[ONE]));
    assert_eq!(client.output(), format!("+OK 1 messages ({} octets)\r\n", ONE.len()));
    assert_eq!(client.timer, Some(Config::default().idle_timeout));
    let output = client.reply("CAPA\r\n");
    assert!(output.contains("\r\nUSER\r\n") && !output.contains("STLS"), "{output}");
    client.check("USER mrose", "-ERR Already logged in\n");
    client.check("DELE 1", "+OK message 1 deleted\n");
    client.check("QUIT", "+OK Logging out, messages deleted: 1\n");
    // The session ends if the maildrop cannot be opened.
    let mut client = proxied(Backend {
        open_fails: Some(Refusal::TooManySessions("Too many sessions")),
        ..Backend::default()
    });
    assert_eq!(client.output(), "-ERR [SYS/TEMP] Too many sessions\r\n");
    assert!(client.closed);
}

#[test]
fn unprocessed_input_is_passed_to_the_backend_node() {
    let mut session = Session::new(Arc::new(Config { require_tls_for_auth: false, ..Config::default() }));
    let mut out = Vec::new();
    let mut input = BytesMut::from(&b"USER a\r\nPASS b\r\nSTAT\r\nLI"[..]);
    session.opened(Now::default(), &mut out);
    session.received(Now::default(), &mut input, &mut out);
    assert!(matches!(out.last(), Some(Action::Request(Request::Authenticate { .. }))));
    out.clear();
    let rest = session.handed_over(Now::default(), Response::LoggedIn(AccountId(1)), &mut out);
    assert_eq!(rest, &b"STAT\r\nLI"[..]);
    assert!(out.is_empty(), "the backend sends the login response");
}

#[test]
fn messages_and_their_tops() {
    let mut client = Client::logged_in(Backend::with(&[ONE, TWO, b""]));
    client.check("RETR 1", "+OK 32 octets\nSubject: 1\n\nbody\n..dot\nlast\n.\n");
    client.check("TOP 1 2", "+OK\nSubject: 1\n\nbody\n..dot\n.\n");
    client.check("TOP 1 0", "+OK\nSubject: 1\n\n.\n");
    client.check("RETR 2", "+OK 20 octets\nSubject: 2\n\nno end\n.\n");
    client.check("TOP 2 99", "+OK\nSubject: 2\n\nno end\n.\n");
    client.check("RETR 3", "+OK 0 octets\n.\n");
    client.check("RETR 0", "-ERR No such message\n");
    client.check("RETR x", "-ERR Invalid arguments, usage: RETR message\n");
}

/// RFC 6856 §2.1.
#[test]
fn internationalized_messages_need_utf8() {
    let stored = "Received: by b with UTF8SMTP id 1; now\r\nSubject: \u{e9}\r\n\r\n1 \u{e9}\r\n2\r\n";
    let long = format!("{}\r\n{}", stored.split_once("\r\n\r\n").unwrap().0, "A: b\r\n".repeat(50_000));
    let backend = Backend::with(&[stored.as_bytes(), long.as_bytes()]);
    let mut client = Client::logged_in(backend.clone());
    let header = "Received: by b with UTF8SMTP id 1; now\nSubject: =?utf-8?b?w6k=?=\n\n";
    let octets = stored.len();
    client.check("RETR 1", &format!("+OK {octets} octets\n{header}1 \u{e9}\n2\n.\n"));
    client.check("TOP 1 1", &format!("+OK\n{header}1 \u{e9}\n.\n"));
    client.check("RETR 2", "-ERR [UTF8] Message requires UTF8 mode\n");
    client.check("NOOP", "+OK\n");

    let mut client = Client::open(backend);
    client.reply("UTF8\r\nUSER mrose\r\nPASS tan staaf\r\n");
    client.check("RETR 1", &format!("+OK {octets} octets\n{}.\n", stored.replace("\r\n", "\n")));
    assert!(client.reply("RETR 2\r\n").ends_with("A: b\r\n.\r\n"));
}

#[test]
fn quit_without_login_and_time_out_delete_nothing() {
    let mut client = Client::open(Backend::with(&[ONE]));
    client.output();
    client.check("QUIT", "+OK Logging out\n");
    assert!(client.closed);

    let mut client = Client::logged_in(Backend::with(&[ONE]));
    assert_eq!(client.timer, Some(Config::default().idle_timeout));
    client.reply("DELE 1\r\n");
    client.step(|session, out| session.timed_out(Now::default(), out));
    assert!(client.closed && client.output().is_empty() && client.backend.deleted.is_empty());

    let mut client = Client::logged_in(Backend::with(&[ONE]));
    client.reply("DELE 1\r\n");
    client.step(|session, out| session.closed(Now::default(), out));
    assert!(client.closed && client.backend.deleted.is_empty());
}

#[test]
fn two_sessions_on_one_maildrop() {
    let backend = Backend::with(&[ONE, TWO]);
    let mut first = Client::logged_in(backend.clone());
    let mut second = Client::logged_in(backend);
    first.reply("DELE 1\r\nQUIT\r\n");
    second.backend = first.backend.clone();
    second.check("STAT", "+OK 2 52\n");
    second.check("RETR 1", "-ERR Message was expunged by another session\n");
    second.check("RETR 2", "+OK 20 octets\nSubject: 2\n\nno end\n.\n");
    second.check("DELE 1", "+OK message 1 deleted\n");
    second.check("QUIT", "+OK Logging out, messages deleted: 1\n");
    assert_eq!(second.backend.messages.keys().copied().collect::<Vec<_>>(), [20]);
}

#[test]
fn a_message_that_goes_away_while_it_is_sent_ends_the_session() {
    let long = vec![b'a'; 600_000];
    let mut backend = Backend::with(&[&long]);
    backend.reads_left = Some(1);
    let mut client = Client::logged_in(backend);
    let output = client.reply("RETR 1\r\n");
    assert!(client.closed && output.len() < 300_000 && !output.ends_with(".\r\n"));
}

#[test]
fn long_answers_wait_for_the_client() {
    let long: Vec<u8> =
        (0..2_000_000u32).flat_map(|n| if n % 70 == 0 { *b"\r\n." } else { *b"abc" }).collect();
    let mut client = Client::logged_in(Backend::with(&[&long]));
    let output = client.reply("RETR 1\r\nNOOP\r\n");
    assert!(output.ends_with("\r\n.\r\n+OK\r\n"));
    assert!(client.most_unsent < 400_000, "{}", client.most_unsent);

    let many: Vec<&[u8]> = vec![b"x"; 50_000];
    let mut client = Client::logged_in(Backend::with(&many));
    let output = client.reply("UIDL\r\nLIST\r\nNOOP\r\n");
    assert_eq!(output.lines().count(), 100_005);
    assert!(output.ends_with("50000 1\r\n.\r\n+OK\r\n"));
    assert!(client.most_unsent < 50_000, "{}", client.most_unsent);
}

#[test]
fn plain_text_logins_need_tls() {
    let mut client = Client::new(Config::default(), Backend::with(&[ONE]));
    client.output();
    let refused = "-ERR Plaintext authentication disallowed on non-secure connections, use STLS\n";
    client.check("USER mrose", refused);
    client.check("PASS x", refused);
    client.check("AUTH PLAIN AG1yb3NlAHRhbiBzdGFhZg==", refused);
    client.check("AUTH", "+OK mechanisms\n.\n");
    let capabilities = client.reply("CAPA\r\n");
    assert!(capabilities.contains("\r\nSTLS\r\n") && !capabilities.contains("SASL"), "{capabilities}");
    // What is pipelined after STLS in plain is thrown away.
    client.check("STLS\r\nUSER mrose\r\nPASS tan staaf", "+OK Begin TLS negotiation now\n");
    assert!(client.tls_started);
    client.step(|session, out| session.secured(Now::default(), Tls::default(), out));
    assert_eq!(client.output(), "");
    let capabilities = client.reply("CAPA\r\n");
    assert!(
        !capabilities.contains("STLS") && capabilities.contains("\r\nSASL PLAIN LOGIN\r\n"),
        "{capabilities}"
    );
    assert!(
        capabilities.starts_with("+OK") && capabilities.ends_with("\r\nIMPLEMENTATION Estafette\r\n.\r\n")
    );
    client.check("STLS", "-ERR TLS is already active\n");
    client.check("AUTH PLAIN AG1yb3NlAHRhbiBzdGFhZg==", "+OK 1 messages (32 octets)\n");
    client.check("STLS", "-ERR Already logged in\n");
}

#[test]
fn sasl() {
    let backend = Backend::with(&[ONE]);
    let login = |lines: &[(&str, &str)]| {
        let mut client = Client::open(backend.clone());
        client.output();
        lines.iter().for_each(|(command_line, expected_reply)| client.check(command_line, expected_reply));
    };
    let ok = "+OK 1 messages (32 octets)\n";
    login(&[
        ("AUTH", "+OK mechanisms\nPLAIN\nLOGIN\n.\n"),
        ("AUTH PLAIN", "+ \n"),
        ("AG1yb3NlAHRhbiBzdGFhZg==", ok),
    ]);
    login(&[("AUTH LOGIN", "+ VXNlcm5hbWU6\n"), ("bXJvc2U=", "+ UGFzc3dvcmQ6\n"), ("dGFuIHN0YWFm", ok)]);
    login(&[("AUTH LOGIN bXJvc2U=", "+ UGFzc3dvcmQ6\n"), ("dGFuIHN0YWFm", ok)]);
    login(&[
        ("AUTH PLAIN", "+ \n"),
        ("*", "-ERR Authentication aborted by client\n"),
        ("NOOP", "-ERR Not authenticated\n"),
    ]);
    let unread = "-ERR Invalid authentication response\n";
    login(&[
        ("AUTH PLAIN =", unread),
        ("AUTH PLAIN !!!!", unread),
        ("AUTH PLAIN AGE=", unread),
        ("AUTH PLAIN AAAA", unread),
    ]);
    login(&[
        ("AUTH SCRAM-SHA-256", "-ERR Unsupported authentication mechanism\n"),
        ("APOP a b", "-ERR APOP is not supported\n"),
    ]);
    login(&[
        ("PASS x", "-ERR No username given\n"),
        ("UTF8", "+OK UTF8\n"),
        ("STLS", "-ERR STLS must come before UTF8\n"),
    ]);
}

#[test]
fn failed_logins() {
    let mut client = Client::open(Backend::with(&[ONE]));
    client.output();
    client.check("USER down\r\nPASS x", "+OK\n-ERR [SYS/TEMP] Login failed due to a server error\n");
    client.check("PASS x", "-ERR No username given\n");
    for _ in 0..3 {
        assert!(!client.closed);
        client.check("USER x\r\nPASS y", "+OK\n-ERR [AUTH] Authentication failed\n");
    }
    assert!(client.closed);

    let mut backend = Backend::with(&[ONE]);
    backend.open_fails = Some(Refusal::TooManySessions("Too many sessions"));
    let mut client = Client::open(backend);
    client.output();
    client.check("USER mrose\r\nPASS tan staaf", "+OK\n-ERR [SYS/TEMP] Too many sessions\n");
    assert!(!client.closed);
}

#[test]
fn deleting_may_fail() {
    let mut backend = Backend::with(&[ONE]);
    backend.delete_fails = true;
    let mut client = Client::logged_in(backend);
    client.check(
        "DELE 1\r\nQUIT",
        "+OK message 1 deleted\n-ERR [SYS/PERM] Some deleted messages not removed\n",
    );
    assert!(client.closed);
}

#[test]
fn shutdown_is_announced() {
    let mut client = Client::logged_in(Backend::with(&[ONE]));
    client.step(|session, out| session.shutdown(Now::default(), out));
    assert_eq!(client.output(), "-ERR [SYS/TEMP] Server shutting down\r\n");
    assert!(client.closed);
}

#[test]
fn a_bare_lf_ends_the_session() {
    let refused = "-ERR Lines must end with CRLF\r\n";
    let long = format!("USER {}\nDELE 1\r\nQUIT\r\n", "x".repeat(5000));
    let scripts = ["\n", "DELE 1\nQUIT\r\n", "\nDELE 1\r\nQUIT\r\n", "NOOP x\nDELE 1\r\nQUIT\r\n", &long];
    for script in scripts {
        for size in [1, 7, 1_000_000] {
            let mut client = Client::logged_in(Backend::with(&[ONE]));
            script.as_bytes().chunks(size).for_each(|piece| client.feed(piece));
            assert_eq!(client.output(), refused, "{script:?} by {size}");
            assert!(client.closed && client.backend.deleted.is_empty(), "{script:?} by {size}");
        }
    }
    // Within AUTH too, and nobody is logged in.
    let mut client = Client::open(Backend::with(&[ONE]));
    client.output();
    client.check("AUTH PLAIN", "+ \n");
    assert_eq!(client.reply("AG1yb3NlAHRhbiBzdGFhZg==\nSTAT\r\n"), refused);
    assert!(client.closed);
}

#[test]
fn a_bare_cr_ends_nothing() {
    let mut client = Client::logged_in(Backend::with(&[ONE]));
    for line in ["DELE 1\rQUIT", "\rDELE 1", "DELE 1\r", "DELE 1\r\r\r"] {
        for piece in format!("{line}\r\n").as_bytes().chunks(1) {
            client.feed(piece);
        }
        assert_eq!(client.output(), "-ERR Bare CR is not allowed\r\n", "{line:?}");
    }
    client.check("STAT", "+OK 1 32\n");
    // In a response to AUTH, CR is not base64.
    let mut client = Client::open(Backend::with(&[ONE]));
    client.output();
    client.check("AUTH PLAIN", "+ \n");
    client.check("AG1yb3NlAHRhbiBzdGFhZg==\r", "-ERR Invalid authentication response\n");
    client.check("STAT", "-ERR Not authenticated\n");
}

#[test]
fn the_longest_line() {
    let name = "x".repeat(COMMAND_LINE_MAX_BYTES - "USER \r\n".len());
    for (line, output) in [
        (format!("USER {name}\r\n"), "+OK\r\n"),
        (format!("USER {name}x\r\n"), "-ERR Line too long\r\n"),
        (format!("USER {name}\r\r\n"), "-ERR Line too long\r\n"),
        (format!("USER {}\r\n", name.repeat(5)), "-ERR Line too long\r\n"),
    ] {
        for size in [1, 2, 1023, 1024, 1025, 1_000_000] {
            let mut client = Client::open(Backend::with(&[ONE]));
            client.output();
            line.as_bytes().chunks(size).for_each(|piece| client.feed(piece));
            assert_eq!(client.output(), output, "{} bytes by {size}", line.len());
            assert!(!client.closed);
        }
    }
}

#[test]
fn hostile_input() {
    // A line that never ends holds no memory, and is answered once.
    let mut client = Client::open(Backend::with(&[ONE]));
    client.output();
    for _ in 0..10_000 {
        client.feed(&[b'x'; 1000]);
        assert!(client.session.input.len() < PIPELINE_MAX_BYTES && client.input.is_empty());
    }
    // Nor does it keep the buffer that it came in.
    client.feed(&[b'x'; PIPELINE_MAX_BYTES - 1]);
    assert!(!client.session.input.try_reclaim(COMMAND_LINE_MAX_BYTES));
    assert_eq!(client.output(), "");
    client.check("", "-ERR Line too long\n");
    client.check("CAPA\0", "-ERR Invalid characters in command\n");
    client.check("CA\rPA", "-ERR Bare CR is not allowed\n");
    client.check(&format!("USER {}", "x".repeat(1100)), "-ERR Line too long\n");
    client.check("AUTH PLAIN", "+ \n");
    client.check(&"A".repeat(13_000), "-ERR Line too long\n");
    client.check("NOOP", "-ERR Not authenticated\n");
    // Too many errors end the session.
    for _ in 0..100 {
        client.reply("nonsense\r\n");
    }
    assert!(client.closed);

    // Many short commands with long answers wait for the client too.
    let mut client = Client::open(Backend::with(&[ONE]));
    client.output();
    let output = client.reply(&"CAPA\r\n".repeat(5000));
    assert_eq!(output.matches("+OK").count(), 5000);
    assert!(client.most_unsent < 32_000, "{}", client.most_unsent);
}

#[test]
fn a_million_messages() {
    let uids = Arc::new(UidSet::range(Uid::MIN, Uid::new(1_000_000).unwrap()));
    let snapshot = Snapshot {
        uid_validity: UidValidity(1.try_into().unwrap()),
        uids,
        sizes: vec![5; 1_000_000].into(),
        unique_ids: Arc::default(),
    };
    let mut session = Session::new(Arc::new(Config::default()));
    session.state = State::Transaction(Maildrop::new(snapshot).unwrap());
    let mut out = Vec::new();
    // Every third message, from the highest down.
    let mut commands: Vec<String> =
        (1..=1_000_000u32).rev().step_by(3).map(|n| format!("DELE {n}\r\n")).collect();
    commands.push("STAT\r\nQUIT\r\n".to_owned());
    for command in commands {
        session.received(Now::default(), &mut BytesMut::from(command.as_str()), &mut out);
        session.drained(Now::default(), &mut out);
    }
    let Some(Action::Request(Request::Delete { uids })) = out.last() else { panic!("no request") };
    assert_eq!(uids.len(), 333_334);
}

const SCRIPT: &str = "CAPA\r\nUSER mrose\r\nPASS tan staaf\r\nSTAT\r\nLIST\r\nUIDL 1\r\nRETR 1\r\nTOP 2 1\r\nnonsense\r\n\
    DELE 1\r\nRETR 1\r\nDELE 2\r\nRSET\r\nDELE 2\r\nQUIT\r\nNOOP\r\n";

proptest! {
    #[test]
    fn pieces_make_no_difference(sizes in proptest::collection::vec(1usize..40, 1..60)) {
        let mut whole = Client::open(Backend::with(&[ONE, TWO]));
        let expected = whole.reply(SCRIPT);
        let mut client = Client::open(Backend::with(&[ONE, TWO]));
        let mut rest = SCRIPT.as_bytes();
        for size in sizes.iter().cycle() {
            if rest.is_empty() {
                break;
            }
            let (piece, after) = rest.split_at((*size).min(rest.len()));
            client.feed(piece);
            rest = after;
        }
        prop_assert_eq!(client.output(), expected);
        prop_assert!(client.closed && whole.closed);
        prop_assert_eq!(client.backend.deleted, whole.backend.deleted);
    }

    #[test]
    fn any_input_is_survived(
        lines in proptest::collection::vec(prop_oneof![
            proptest::collection::vec(any::<u8>(), 0..30),
            proptest::sample::select(SCRIPT.split_inclusive('\n').map(|l| l.as_bytes().to_vec()).collect::<Vec<_>>()),
        ], 0..60)
    ) {
        let mut client = Client::open(Backend::with(&[ONE, TWO]));
        for line in lines {
            client.feed(&line);
        }
        client.step(|session, out| if !session.is_closed() { session.closed(Now::default(), out) });
        prop_assert!(client.closed);
    }
}

#[test]
fn retrieved_messages_are_marked_as_seen_in_one_request() {
    let seen = |mark_seen: bool, commands: &str| {
        let config = Config { require_tls_for_auth: false, mark_seen, ..Config::default() };
        let mut client = Client::new(config, Backend::with(&[&b"A: b\r\n\r\nc\r\n"[..]; 4]));
        client.reply(&format!("USER mrose\r\nPASS tan staaf\r\n{commands}"));
        if !client.closed {
            client.step(|session, out| session.closed(Now::default(), out));
        }
        assert!(client.closed);
        (client.backend.seen, client.backend.deleted.len())
    };
    let commands = "RETR 4\r\nTOP 2 9\r\nRETR 1\r\nRETR 3\r\nDELE 3\r\n";
    assert_eq!(seen(true, &format!("{commands}QUIT\r\n")), (vec![vec![10, 40]], 1));
    assert_eq!(seen(true, commands), (vec![vec![10, 30, 40]], 0));
    assert_eq!(seen(true, &format!("{commands}RSET\r\nQUIT\r\n")), (vec![], 0));
    assert_eq!(seen(false, &format!("{commands}QUIT\r\n")), (vec![], 1));
}

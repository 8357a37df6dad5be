//! Transcripts. Each is played at once and byte by byte, with the same result.

use super::*;

const LOGIN: &str = "AUTHENTICATE \"PLAIN\" \"AHUAcA==\"\r\n";

/// A session with a backend that knows the user `u` with the password `p`.
struct Client {
    session: Session,
    input: BytesMut,
    now: Now,
    /// The requests other than logins.
    requests: Vec<Request>,
    /// The answer to each of them.
    answer: Response,
    timer: Duration,
    largest_step: usize,
}

impl Client {
    fn open(config: Config) -> (Client, String) {
        let mut client = Client {
            session: Session::new(Arc::new(config)),
            input: BytesMut::new(),
            now: Now::default(),
            requests: Vec::new(),
            answer: Response::Done,
            timer: Duration::ZERO,
            largest_step: 0,
        };
        let greeting = client.step(|session, now, _, out| session.opened(now, out));
        (client, greeting)
    }

    fn plaintext() -> Client {
        Client::open(Config { require_tls_for_auth: false, ..Config::default() }).0
    }

    fn logged_in() -> Client {
        let mut client = Client::plaintext();
        assert_eq!(client.say(LOGIN), "OK \"Logged in\"\r\n");
        client
    }

    /// Runs one step and the requests that follow from it, and returns the output.
    fn step(&mut self, act: impl FnOnce(&mut Session, Now, &mut BytesMut, &mut Out)) -> String {
        let mut out = Vec::new();
        let mut text = String::new();
        act(&mut self.session, self.now, &mut self.input, &mut out);
        while !out.is_empty() {
            for action in std::mem::take(&mut out) {
                match action {
                    Action::Send(bytes) => text.push_str(str::from_utf8(&bytes).unwrap()),
                    Action::StartTls => text.push_str("[TLS]"),
                    Action::Close => text.push_str("[close]"),
                    Action::Arm(after) => self.timer = after,
                    Action::Yield | Action::Compute => panic!("no step is divided"),
                    Action::Request(request) => {
                        let response = self.respond(request);
                        self.session.responded(self.now, response, &mut out);
                    }
                }
            }
        }
        self.largest_step = self.largest_step.max(text.len());
        text
    }

    fn respond(&mut self, request: Request) -> Response {
        match request {
            Request::Authenticate(given) if (&*given.authcid, &*given.password.0) == ("u", "p") => {
                Response::LoggedIn("u1".to_owned())
            }
            Request::Authenticate(_) => Response::LoginFailed,
            request => {
                self.requests.push(request);
                self.answer.clone()
            }
        }
    }

    fn say(&mut self, text: impl AsRef<[u8]>) -> String {
        self.input.extend_from_slice(text.as_ref());
        let mut output = String::new();
        loop {
            let step = self.step(|session, now, input, out| session.received(now, input, out));
            if step.is_empty() {
                return output;
            }
            output.push_str(&step);
            self.step(|session, now, _, out| session.drained(now, out));
        }
    }
}

/// Returns the output and the requests of a client that `start` makes.
fn play(start: fn() -> Client, input: impl AsRef<[u8]>) -> (String, Vec<Request>) {
    let mut whole = start();
    let mut slow = start();
    let output = whole.say(&input);
    assert_eq!(input.as_ref().iter().map(|byte| slow.say([*byte])).collect::<String>(), output);
    assert_eq!(slow.requests, whole.requests);
    (output, whole.requests)
}

fn before_login(input: impl AsRef<[u8]>) -> String {
    let (output, requests) = play(Client::plaintext, input);
    assert_eq!(requests, []);
    output
}

#[test]
fn passwords_need_tls_and_the_capabilities_follow_the_state() {
    let extensions = "fileinto enotify".to_owned();
    let notify_methods = "mailto".to_owned();
    let (mut client, greeting) = Client::open(Config { extensions, notify_methods, ..Config::default() });
    let with = |mechanisms: &str, more: &str| {
        format!(
            "\"IMPLEMENTATION\" \"Estafette\"\r\n\"SIEVE\" \"fileinto enotify\"\r\n\"SASL\" \"{mechanisms}\"\r\n\
             \"MAXREDIRECTS\" \"1\"\r\n\"VERSION\" \"1.0\"\r\n\"NOTIFY\" \"mailto\"\r\n{more}\r\n"
        )
    };
    assert_eq!(greeting, with("", "\"STARTTLS\"\r\nOK \"ManageSieve ready\""));
    assert!(client.say(LOGIN).starts_with("NO (ENCRYPT-NEEDED) "));
    assert_eq!(client.say("StartTLS\r\nNOOP\r\n"), "OK \"Begin TLS negotiation now\"\r\n[TLS]");
    let again = client.step(|session, now, _, out| session.secured(now, Tls::default(), out));
    assert_eq!(again, with("PLAIN LOGIN", "OK \"TLS negotiation successful\""));
    assert_eq!(client.say("STARTTLS\r\n"), "NO \"TLS is already active\"\r\n");
    assert_eq!(client.say(LOGIN), "OK \"Logged in\"\r\n");
    let owned = with("PLAIN LOGIN", "\"OWNER\" \"u1\"\r\nOK \"Capability completed\"");
    assert_eq!(client.say("CAPABILITY\r\n"), owned);
    assert_eq!(client.say(LOGIN), "NO \"Already authenticated\"\r\n");
    assert_eq!(client.say("LOGOUT\r\nNOOP\r\n"), "OK \"Logout completed\"\r\n[close]");
}

#[test]
fn sasl_responses_are_quoted_strings_or_literals() {
    let logged_in = "OK \"Logged in\"\r\n";
    assert_eq!(before_login("AUTHENTICATE \"plain\" {8+}\r\nAHUAcA==\r\n"), logged_in);
    assert_eq!(
        before_login("AUTHENTICATE \"PLAIN\"\r\n{8+}\r\nAHUAcA==\r\n"),
        format!("\"\"\r\n{logged_in}")
    );
    assert_eq!(
        before_login("AUTHENTICATE \"LOGIN\"\r\n\"dQ==\"\r\n\"cA==\"\r\n"),
        format!("\"VXNlcm5hbWU6\"\r\n\"UGFzc3dvcmQ6\"\r\n{logged_in}")
    );
    for (line, text) in [
        ("\"*\"", "Authentication aborted by client"),
        ("\"!\"", "Invalid authentication response"),
        ("NOOP", "Invalid authentication response"),
        ("\"", "Syntax error"),
    ] {
        let output = before_login(format!("AUTHENTICATE \"PLAIN\"\r\n{line}\r\nNOOP\r\n"));
        assert_eq!(output, format!("\"\"\r\nNO \"{text}\"\r\nOK \"Done\"\r\n"));
    }
    assert_eq!(
        before_login("AUTHENTICATE \"CRAM-MD5\"\r\n"),
        "NO \"Unsupported authentication mechanism\"\r\n"
    );
}

#[test]
fn scripts_need_a_login_and_the_third_failure_ends_the_session() {
    assert_eq!(before_login("PUTSCRIPT \"a\" {6+}\r\nNOOP\r\n\r\n"), "NO \"Not authenticated\"\r\n");
    assert_eq!(
        before_login("AUTHENTICATE \"PLAIN\" \"AHUAeA==\"\r\n".repeat(4)),
        "NO \"Authentication failed\"\r\n".repeat(2)
            + "BYE \"Too many failed authentication attempts\"\r\n[close]"
    );
}

#[test]
fn pipelined_commands_become_requests_in_order() {
    let input = "HAVESPACE \"a\" 7\r\nPUTSCRIPT {5+}\r\nété {7+}\r\nkeep;\r\n\r\nputscript \"a\\\"\\\\\" \"stop;\"\r\n\
                 CHECKSCRIPT {5}\r\nkeep;\r\nLISTSCRIPTS\r\nSETACTIVE \"{1+}\"\r\nSETACTIVE \"\"\r\nGETSCRIPT \"a\"\r\n\
                 RENAMESCRIPT \"a\" \"b\"\r\nDELETESCRIPT \"b\"\r\n";
    let text = str::to_owned;
    let expected = vec![
        Request::HaveSpace { name: text("a"), size: 7 },
        Request::Put { name: text("été"), script: text("keep;\r\n") },
        Request::Put { name: text("a\"\\"), script: text("stop;") },
        Request::Check(text("keep;")),
        Request::List,
        Request::SetActive(Some(text("{1+}"))),
        Request::SetActive(None),
        Request::Get(text("a")),
        Request::Rename { from: text("a"), to: text("b") },
        Request::Delete(text("b")),
    ];
    assert_eq!(play(Client::logged_in, input), ("OK \"Done\"\r\n".repeat(10), expected));
}

#[test]
fn scripts_are_literals_while_names_and_texts_are_quoted() {
    let names = vec!["a \"b\"".to_owned(), "été".to_owned()];
    let long = format!("NO \"{}\"\r\n", "\\\"".repeat(512));
    for (answer, output) in [
        (Response::Script("keep;".into()), "{5}\r\nkeep;\r\nOK \"Done\"\r\n"),
        (
            Response::Scripts { names, active: Some("été".into()) },
            "\"a \\\"b\\\"\"\r\n\"été\" ACTIVE\r\nOK \"Done\"\r\n",
        ),
        (Response::Warning("one\r\ntwo".into()), "OK (WARNINGS) \"one  two\"\r\n"),
        (Response::Refused(Some(Code::MaxScripts), "Full".into()), "NO (QUOTA/MAXSCRIPTS) \"Full\"\r\n"),
        (Response::Refused(None, "\"".repeat(2000)), long.as_str()),
    ] {
        assert_eq!(Client { answer, ..Client::logged_in() }.say("LISTSCRIPTS\r\n"), output);
    }
    assert_eq!(before_login("NOOP \"a\\\\\"\r\n"), "OK (TAG \"a\\\\\") \"Done\"\r\n");
    assert_eq!(before_login("NOOP {2+}\r\n\r\n\r\n"), "OK (TAG {2}\r\n\r\n) \"Done\"\r\n");
}

#[test]
fn a_malformed_command_gets_one_response_and_its_literal_is_not_executed() {
    let cases: [(&[u8], &str); 9] = [
        (b"PUTSCRIPT a.b {8+}\r\nLOGOUT\r\n", "Syntax error"),
        (b"PUTSCRIPT \"a\" \"b\" {8+}\r\nLOGOUT\r\n", "Invalid arguments"),
        (b"STORE {8+}\r\nLOGOUT\r\n", "Unknown command"),
        (b"PUTSCRIPT \"a\" {1+}\r\n\xe9", "The text is not valid UTF-8"),
        (b"PUTSCRIPT \"a\" {0+}\r\n", "The script is empty"),
        (b"GETSCRIPT a", "Invalid arguments"),
        (b"GETSCRIPT \"a\\b\"", "Syntax error"),
        (b"HAVESPACE \"a\" 1K", "Invalid arguments"),
        (b"", "Syntax error"),
    ];
    for (command, text) in cases {
        let played = play(Client::logged_in, [command, &b"\r\nNOOP\r\n"[..]].concat());
        assert_eq!(played, (format!("NO \"{text}\"\r\nOK \"Done\"\r\n"), Vec::new()));
    }
    assert!(before_login("X\r\n".repeat(30)).ends_with("BYE \"Too many invalid commands\"\r\n[close]"));
}

#[test]
fn a_script_over_the_limit_is_refused_and_the_session_continues() {
    let put = |size: usize| format!("PUTSCRIPT \"a\" {{{size}+}}\r\n{}\r\n", "#".repeat(size));
    assert_eq!(play(Client::logged_in, put(65_536)).1.len(), 1);
    let refusal = "NO (QUOTA/MAXSIZE) \"The script is too large; the limit is 64 KiB\"\r\n";
    let input = put(65_537) + "HAVESPACE \"a\" 99999999999999999999999\r\nNOOP\r\n";
    assert_eq!(play(Client::logged_in, input), (refusal.repeat(2) + "OK \"Done\"\r\n", Vec::new()));
}

#[test]
fn lost_framing_ends_the_session() {
    assert_eq!(before_login("NOOP\nNOOP\r\n"), "BYE \"Lines must end with CRLF\"\r\n[close]");
    let line = |length: usize| format!("NOOP{}\r\n", " ".repeat(length - 6));
    assert_eq!(before_login(line(LINE_MAX_BYTES)), "OK \"Done\"\r\n");
    assert_eq!(before_login(line(LINE_MAX_BYTES + 1)), "BYE \"Line too long\"\r\n[close]");
    let too_long = "BYE \"Literal too long\"\r\n[close]";
    assert_eq!(before_login("NOOP {12289+}\r\n"), too_long);
    assert_eq!(Client::logged_in().say("PUTSCRIPT \"a\" {16777217+}\r\n"), too_long);
}

#[test]
fn the_output_of_pipelined_commands_is_sent_in_batches() {
    let mut client = Client::plaintext();
    let output = client.say("CAPABILITY\r\n".repeat(1000));
    assert_eq!(output.matches("OK ").count(), 1000);
    assert!(client.largest_step < OUTPUT_BATCH_BYTES + 1024, "{}", client.largest_step);
}

#[test]
fn only_a_login_extends_the_deadline() {
    let mut client = Client::plaintext();
    client.now.monotonic = Duration::from_secs(45);
    client.say("NOOP\r\n");
    assert_eq!(client.timer, Duration::from_secs(15));
    client.say(LOGIN);
    assert_eq!(client.timer, Duration::from_secs(1800));
    let output = client.step(|session, now, _, out| session.timed_out(now, out));
    assert_eq!(output, "BYE \"Disconnected for inactivity\"\r\n[close]");
}

#[test]
fn a_shutdown_waits_for_the_pending_response_and_a_revocation_does_not() {
    let mut client = Client::logged_in();
    client.input.extend_from_slice(b"DELETESCRIPT \"a\"\r\n");
    let output = client.step(|session, now, input, out| {
        session.received(now, input, out);
        session.shutdown(now, out);
    });
    assert_eq!(output, "OK \"Done\"\r\nBYE (TRYLATER) \"Server shutting down\"\r\n[close]");

    let mut client = Client::logged_in();
    client.input.extend_from_slice(b"DELETESCRIPT \"a\"\r\n");
    let output = client.step(|session, now, input, out| {
        session.received(now, input, out);
        session.revoked(Revocation::PasswordChanged, out);
    });
    assert_eq!(output, "BYE \"Password changed\"\r\n[close]");
}

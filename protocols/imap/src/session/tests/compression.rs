//! COMPRESS=DEFLATE (RFC 4978).

use crate::session::Config;
use crate::session::testing::{Client, world};
use flate2::write::{DeflateDecoder, DeflateEncoder};
use std::io::Write;

/// A client with one stream in each direction.
struct Compressing {
    client: Client,
    deflater: DeflateEncoder<Vec<u8>>,
    inflater: DeflateDecoder<Vec<u8>>,
    wire_bytes: usize,
}

impl Compressing {
    fn new(mut client: Client) -> Compressing {
        assert_eq!(client.run("z COMPRESS deflate"), "z OK DEFLATE active\r\n");
        let deflater = DeflateEncoder::new(Vec::new(), flate2::Compression::default());
        Compressing { client, deflater, inflater: DeflateDecoder::new(Vec::new()), wire_bytes: 0 }
    }

    fn packed(&mut self, text: &str) -> Vec<u8> {
        self.deflater.write_all(text.as_bytes()).unwrap();
        self.deflater.flush().unwrap();
        std::mem::take(self.deflater.get_mut())
    }

    fn unpacked(&mut self, wire: &[u8]) -> String {
        self.wire_bytes += wire.len();
        self.inflater.write_all(wire).unwrap();
        self.inflater.flush().unwrap();
        String::from_utf8(std::mem::take(self.inflater.get_mut())).unwrap()
    }

    /// Sends text in segments of `step` compressed bytes, and returns the responses.
    fn run(&mut self, text: &str, step: usize) -> String {
        self.packed(text).chunks(step).for_each(|piece| self.client.send(piece));
        let wire = self.client.take();
        self.unpacked(&wire)
    }
}

#[test]
fn a_compressed_session_gives_the_same_responses() {
    let body: String = (0..30_000).map(|number| format!("line {number}\r\n")).collect();
    let commands = format!(
        "a SELECT INBOX\r\nb NOOP\r\nc APPEND INBOX {{{}+}}\r\n{body}\r\nd FETCH 1:* BODY[]\r\ne IDLE\r\nDONE\r\nf NOOP\r\n",
        body.len()
    );
    let expected = Client::new(&world(&[b"x"])).run(commands.trim_end());
    for step in [1, 1000, usize::MAX] {
        let mut client = Compressing::new(Client::new(&world(&[b"x"])));
        assert!(client.run(&commands, step) == expected, "segments of {step}");
        assert!(client.wire_bytes < expected.len() / 2);
        // The stream continues after the compressor was released.
        assert!(client.run("g FETCH 2 BODY[]\r\n", step).contains(&body));
        assert!(client.run("h COMPRESS DEFLATE\r\n", step).starts_with("h NO [COMPRESSIONACTIVE]"));
    }
}

#[test]
fn updates_during_idle_are_flushed() {
    let mut idling = Compressing::new(Client::selected(&world(&[]), "INBOX"));
    assert_eq!(idling.run("a IDLE\r\n", 100), "+ idling\r\n");
    idling.client.world.borrow_mut().deliver("INBOX", b"x");
    idling.client.step(estafette_machine::SessionMachine::notified);
    let wire = idling.client.take();
    assert_eq!(idling.unpacked(&wire), "* 1 EXISTS\r\n");
}

#[test]
fn inflating_waits_for_a_client_that_does_not_read() {
    use estafette_machine::{Action, Now, SessionMachine};
    let mut client = Compressing::new(Client::new(&world(&[])));
    let mut input = client.packed(&"a CAPABILITY\r\n".repeat(5000)).as_slice().into();
    let mut out = Vec::new();
    let mut rounds = 0;
    let mut answered = 0;
    while answered < 5000 {
        let session = &mut client.client.session;
        session.received(Now::default(), &mut input, &mut out);
        while out.pop_if(|action| matches!(action, Action::Yield)).is_some() {
            session.resumed(Now::default(), &mut out);
        }
        session.drained(Now::default(), &mut out);
        while out.pop_if(|action| matches!(action, Action::Yield)).is_some() {
            session.resumed(Now::default(), &mut out);
        }
        assert!(!out.is_empty(), "stalled after {answered} commands");
        for action in out.drain(..) {
            if let Action::Send(wire) = action {
                answered += client.unpacked(&wire).matches("a OK ").count();
            }
        }
        rounds += 1;
    }
    assert!(rounds >= 3, "{rounds} rounds");
}

#[test]
fn inflated_commands_wait_for_a_client_that_does_not_read() {
    let config = Config { login_without_tls: true, unsent_bytes_max: 1000, ..Config::default() };
    let mut client = Compressing::new(Client::with(&world(&[]), config));
    client.client.stuck = true;
    let first = client.run(&"a LIST \"\" *\r\n".repeat(300), usize::MAX);
    assert!(first.contains("a OK ") && first.len() < 3000, "{} bytes", first.len());
    client.client.stuck = false;
    let rest = client.run("b NOOP\r\n", usize::MAX);
    assert_eq!([first, rest].concat().matches(" OK ").count(), 301);
}

#[test]
fn unauthenticate_ends_compression_even_with_a_pipelined_login() {
    let mut client = Compressing::new(Client::new(&world(&[])));
    let input = [client.packed("a UNAUTHENTICATE\r\n"), b"b LOGIN user secret\r\n".to_vec()].concat();
    client.client.send(&input);
    let wire = client.client.take();
    let (packed, plain) = wire.split_at(memchr::memmem::find(&wire, b"b OK [CAPABILITY ").unwrap());
    assert!(client.unpacked(packed).ends_with("] UNAUTHENTICATE completed\r\n"));
    assert!(plain.ends_with(b"] Logged in\r\n"));
}

#[test]
fn invalid_use_is_refused() {
    let mut client = Compressing::new(Client::new(&world(&[])));
    client.client.send(b"\xff not compressed\r\n");
    let wire = client.client.take();
    assert_eq!(client.unpacked(&wire), "* BYE Invalid compressed data\r\n");
    assert!(client.client.closed);
    assert!(Client::new(&world(&[])).run("a COMPRESS LZ4").starts_with("a BAD"));
    assert!(Client::connect(&world(&[]), Config::default()).run("a COMPRESS DEFLATE").starts_with("a BAD"));
    let mut disabled = Client::with(
        &world(&[]),
        Config {
            login_without_tls: true,
            withdrawn: crate::session::Withdrawn::of(["COMPRESS=DEFLATE"]),
            ..Config::default()
        },
    );
    assert!(!disabled.run("a CAPABILITY").contains("COMPRESS"));
    assert!(disabled.run("a COMPRESS DEFLATE").starts_with("a BAD"));
}

//! Large APPEND messages are spooled as they arrive, and no failure leaks a spool.

use crate::codec::framer::PART_BYTES;
use crate::session::Config;
use crate::session::request::Failure;
use crate::session::testing::{Backend, Client, world};
use estafette_machine::SessionMachine;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

/// A message of about this many parts.
fn text(parts: usize) -> String {
    format!("Subject: large\r\n\r\n{}", "0123456789 abcdef\r\n".repeat(parts * PART_BYTES / 19 + 1))
}

fn parts_spooled(world: &Rc<RefCell<Backend>>) -> usize {
    world.borrow().requested.iter().filter(|name| *name == "Spool").count()
}

fn assert_no_spool_leak(world: &Rc<RefCell<Backend>>) {
    assert_eq!(Arc::strong_count(&world.borrow().alive), 1, "a spool has leaked");
}

/// Sends in pieces, as a driver gets them.
fn send(client: &mut Client, bytes: &[u8]) -> String {
    client.take();
    bytes.chunks(60_000).for_each(|piece| client.send(piece));
    client.text()
}

fn selected(world: &Rc<RefCell<Backend>>) -> Client {
    let mut config = Config { login_without_tls: true, ..Config::default() };
    config.limits.part_from = 0;
    let mut client = Client::with(world, config);
    assert!(client.run("se SELECT INBOX").contains("se OK"));
    client
}

#[test]
fn a_large_message_comes_in_parts_and_is_the_same() {
    let world = world(&[]);
    let mut client = selected(&world);
    let text = text(3);
    let output =
        send(&mut client, format!("a APPEND INBOX {{{}+}}\r\n{text}\r\nb NOOP\r\n", text.len()).as_bytes());
    assert!(output.contains("a OK [APPENDUID") && output.ends_with("b OK NOOP completed\r\n"), "{output}");
    assert!((2..=3).contains(&parts_spooled(&world)));
    assert_no_spool_leak(&world);
    // With the continuation, and all at once.
    assert!(client.run(&format!("c APPEND INBOX {{{}}}", text.len())).starts_with("+ "));
    client.send(format!("{text}\r\n").as_bytes());
    assert!(client.text().contains("c OK [APPENDUID"));
    for number in [1, 2] {
        let output = client.run(&format!("d FETCH {number} BODY.PEEK[]"));
        assert!(output.contains(&text));
    }
    // A small one does not.
    let before = parts_spooled(&world);
    send(&mut client, b"e APPEND INBOX {300000+}\r\n");
    let output = send(&mut client, format!("{}\r\n", "x".repeat(300_000)).as_bytes());
    assert!(output.contains("e OK"), "{output}");
    assert_eq!(parts_spooled(&world), before);
}

#[test]
fn a_rejected_message_is_discarded_to_its_end() {
    let world = world(&[]);
    let mut client = selected(&world);
    let text = text(3);
    for (failure, expected) in [
        (Failure::OverQuota, "a NO [OVERQUOTA] "),
        (Failure::Unavailable, "a NO [UNAVAILABLE] "),
        (Failure::Internal, "a NO [UNAVAILABLE] "),
    ] {
        world.borrow_mut().fail_next = Some(failure);
        let input = format!("a APPEND INBOX {{{}+}}\r\n{text}\r\nb NOOP\r\n", text.len());
        let output = send(&mut client, input.as_bytes());
        assert!(output.starts_with(expected) && output.ends_with("b OK NOOP completed\r\n"), "{output}");
        assert_no_spool_leak(&world);
    }
    assert_eq!(world.borrow().folders["INBOX"].mails.len(), 0);
}

#[test]
fn faults_after_the_first_part_leave_nothing() {
    let world = world(&[]);
    let mut client = selected(&world);
    let text = text(3).into_bytes();
    // A NUL in the line after the message.
    let input = [format!("a APPEND INBOX {{{}+}}\r\n", text.len()).as_bytes(), &text, b"\0\r\n"].concat();
    let output = send(&mut client, &input);
    assert!(output.starts_with("a BAD NUL"), "{output}");
    assert_no_spool_leak(&world);
    assert!(parts_spooled(&world) > 0);
    // Two messages: each in parts, and neither taken, because a third one is empty.
    let announced = |before: &str| format!("{before} {{{}+}}\r\n", text.len()).into_bytes();
    let half = vec![b'x'; 490_000];
    let first = format!("a APPEND INBOX {{{}+}}\r\n", half.len()).into_bytes();
    let second = format!(" {{{}+}}\r\n", half.len()).into_bytes();
    let two = [&first[..], &half, &second, &half, b" {0+}\r\n\r\n"].concat();
    let output = send(&mut client, &two);
    assert!(output.starts_with("a NO Cannot save a zero byte message"), "{output}");
    assert_no_spool_leak(&world);
    // The command has invalid syntax after the message.
    let odd = [&announced("a APPEND INBOX")[..], &text, b" odd\r\n"].concat();
    let output = send(&mut client, &odd);
    assert!(output.starts_with("a BAD"), "{output}");
    assert_no_spool_leak(&world);
    assert_eq!(world.borrow().folders["INBOX"].mails.len(), 0);
}

#[test]
fn a_disconnect_releases_the_spool() {
    let world = world(&[]);
    let text = text(3);
    for slow in [false, true] {
        let mut client = selected(&world);
        let before = parts_spooled(&world);
        client.send(format!("a APPEND INBOX {{{}+}}\r\n", text.len() + 10).as_bytes());
        if !slow {
            send(&mut client, text.as_bytes());
            assert!(parts_spooled(&world) > before && Arc::strong_count(&world.borrow().alive) == 2);
        }
        client.slow = slow;
        send(&mut client, text.as_bytes());
        client.step(|session, now, out| session.closed(now, out));
        while slow && !client.closed {
            match parts_spooled(&world) - before {
                0 => client.respond(),
                _ => {
                    client.slow = false;
                    client.wait(1);
                }
            }
        }
        assert!(client.closed);
        assert_no_spool_leak(&world);
    }
}

#[test]
fn later_literals_of_a_large_command_are_spooled_whole() {
    let world = world(&[]);
    let mut client = selected(&world);
    let large = text(2);
    let small = "Subject: small\r\n\r\n";
    let literal = |text: &str| format!("{{{}+}}\r\n{text}", text.len());
    let [one, two] = [&large[..], small].map(literal);
    let input = format!("a APPEND INBOX {two} CATENATE (TEXT {one} TEXT {two}) {two}\r\n");
    let output = send(&mut client, input.as_bytes());
    assert!(output.contains("a OK [APPENDUID 1001 1:3]"), "{output}");
    assert!(parts_spooled(&world) >= 4);
    assert!(client.run("b FETCH 2 BODY.PEEK[]").contains(&format!("\r\n{large}{small})")));
    assert!(client.run("b FETCH 3 BODY.PEEK[]").contains(&format!("\r\n{small})")));
    world.borrow_mut().fail_next = Some(Failure::OverQuota);
    let output = send(&mut client, format!("c APPEND INBOX {two} {two} {two}\r\nd NOOP\r\n").as_bytes());
    assert!(
        output.starts_with("c NO [OVERQUOTA] ") && output.ends_with("d OK NOOP completed\r\n"),
        "{output}"
    );
    let before = parts_spooled(&world);
    let output = send(&mut client, format!("e UID REPLACE 1 {{5+}}\r\nINBOX {one}\r\n").as_bytes());
    assert!(output.ends_with("e OK REPLACE completed\r\n") && parts_spooled(&world) > before, "{output}");
    assert_no_spool_leak(&world);
}

#[test]
fn a_url_in_a_literal_is_not_spooled() {
    let world = world(&[b"end"]);
    let mut client = selected(&world);
    let large = text(2);
    let input =
        format!("a APPEND INBOX CATENATE (TEXT {{{}+}}\r\n{large} url {{6+}}\r\n;UID=1)\r\n", large.len());
    let output = send(&mut client, input.as_bytes());
    assert!(output.contains("a OK [APPENDUID 1001 2]"), "{output}");
    assert!(client.run("b FETCH 2 BODY.PEEK[]").contains(&format!("\r\n{large}end)")));
    client.run("c CREATE URL");
    assert!(client.run("d APPEND URL {1+}\r\n\0").starts_with("d OK "));
}

//! Long work is divided into steps or goes to a worker, and ordinary commands do neither.

use crate::session::testing::{Client, world};
use estafette_machine::SessionMachine;

#[test]
fn ordinary_commands_take_one_step() {
    let world = world(&[]);
    world.borrow_mut().deliver("INBOX", b"Subject: small\r\n\r\ntext\r\n");
    let mut client = Client::selected(&world, "INBOX");
    for command in ["NOOP", "LIST \"\" *", "FETCH 1 (FLAGS ENVELOPE BODY[])", "SEARCH ALL", "STORE 1 FLAGS a"]
    {
        assert!(client.run(&format!("t {command}")).contains("t OK "), "{command}");
    }
    assert_eq!((client.yields, client.computations), (0, 0));
}

#[test]
fn pipelined_commands_yield() {
    let mut client = Client::new(&world(&[]));
    client.take();
    client.send("t NOOP\r\n".repeat(1000).as_bytes());
    assert_eq!(client.text().matches("t OK ").count(), 1000);
    assert!(client.yields >= 10, "{}", client.yields);
    assert_eq!(client.computations, 0);
}

#[test]
fn the_items_of_a_costly_response_are_printed_by_workers() {
    let world = world(&[]);
    let body = "0123456789=\r\n".repeat(20_000);
    let message = format!("MIME-Version: 1.0\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n{body}");
    world.borrow_mut().deliver("INBOX", message.as_bytes());
    let mut client = Client::selected(&world, "INBOX");
    let items: Vec<String> = (0..20).map(|at| format!("BINARY.PEEK[1]<{at}.1>")).collect();
    let expected: Vec<String> = (0..20).map(|at| format!("BINARY[1]<{at}> {{1}}\r\n{}", at % 10)).collect();
    let response = client.run(&format!("t FETCH * ({})", items.join(" ")));
    assert!(response.contains(&format!(" FETCH ({})\r\nt OK ", expected.join(" "))), "{response}");
    assert!(client.computations >= 4, "{}", client.computations);
}

#[test]
fn only_commands_that_can_be_dropped_are_probed() {
    let world = world(&[]);
    world.borrow_mut().deliver("INBOX", b"Subject: small\r\n\r\ntext\r\n");
    for (command, is_probed) in [("SEARCH ALL", true), ("LIST \"\" *", true), ("COPY 1 INBOX", false)] {
        let mut client = Client::selected(&world, "INBOX");
        client.slow = true;
        client.run(&format!("t {command}"));
        assert_eq!(client.session.can_probe(), is_probed, "{command}");
    }
}

//! UNAUTHENTICATE and JMAPACCESS.

use crate::session::testing::{Client, world};
use crate::session::{Config, Response, Session};
use estafette_machine::{Action, Now, SessionMachine};
use std::sync::Arc;
use std::time::Duration;

const URL: &str = "https://mail.example.org/.well-known/jmap";

fn config() -> Config {
    Config { login_without_tls: true, jmap_url: Some(URL.to_owned()), ..Config::default() }
}

#[test]
fn unauthenticate_resets_the_session() {
    let mut client = Client::with(&world(&[b"x"]), config());
    client.run("a ENABLE QRESYNC UTF8=ACCEPT");
    client.run("a SELECT INBOX");
    client.clock += Duration::from_secs(600);
    let output = client.run("a UNAUTHENTICATE\r\nb SELECT INBOX\r\nc UNAUTHENTICATE");
    assert!(output.starts_with("a OK [CAPABILITY ") && output.contains(" AUTH=PLAIN "), "{output}");
    assert!(output.ends_with("b BAD Not authenticated\r\nc BAD Not authenticated\r\n"), "{output}");
    assert!(!client.session.watching());
    assert_eq!(client.timer, Some(Duration::from_secs(60)));
    assert_eq!(client.wait(59), "");
    assert!(client.run("d LOGIN {9000}").starts_with("d BAD [TOOBIG]"));
    assert!(client.run("e LOGIN user secret").contains(" UNAUTHENTICATE"));
    assert!(client.run("f ENABLE QRESYNC").starts_with("* ENABLED QRESYNC\r\n"));
    assert_eq!(client.run("g FETCH 1 UID"), "g BAD No mailbox selected\r\n");
}

#[test]
fn unauthenticate_does_not_forgive_failed_logins() {
    let mut client = Client::with(&world(&[]), config());
    for _ in 0..3 {
        assert!(!client.closed);
        client.run("a UNAUTHENTICATE\r\nb LOGIN user wrong\r\nc LOGIN user secret");
    }
    assert!(client.closed);
}

#[test]
fn neither_end_of_a_proxied_session_offers_unauthenticate() {
    let mut front = Session::new(Arc::new(config()));
    let mut out = Vec::new();
    front.received(Now::default(), &mut "a LOGIN user secret\r\n".into(), &mut out);
    front.handed_over(
        Now::default(),
        Response::LoggedIn { append_limit: 1, jmap_access: true, naming: Default::default() },
        &mut out,
    );
    let Some(Action::Send(line)) = out.pop() else { panic!("no response") };
    assert!(
        line.ends_with(b" APPENDLIMIT=1 SAVELIMIT=1000 COMPRESS=DEFLATE JMAPACCESS] Logged in\r\n"),
        "{line:?}"
    );
    let backend = Client::at(&world(&[]), Session::proxied(Arc::new(config()), 1, true, Default::default()));
    let disabled = Client::with(
        &world(&[]),
        Config { withdrawn: crate::session::Withdrawn::of(["UNAUTHENTICATE"]), ..config() },
    );
    for mut client in [backend, disabled] {
        assert!(!client.run("a CAPABILITY").contains("UNAUTHENTICATE"));
        assert!(client.run("a UNAUTHENTICATE").starts_with("a BAD"));
    }
}

#[test]
fn jmap_access_needs_a_url_and_suitable_credentials() {
    let mut client = Client::with(&world(&[]), config());
    assert_eq!(
        client.run("a GETJMAPACCESS"),
        format!("* JMAPACCESS \"{URL}\"\r\na OK GETJMAPACCESS completed\r\n")
    );
    let unsuitable =
        Client::at(&world(&[]), Session::proxied(Arc::new(config()), 1, false, Default::default()));
    for mut client in [Client::new(&world(&[])), Client::connect(&world(&[]), config()), unsuitable] {
        assert!(!client.run("a CAPABILITY").contains("JMAPACCESS"));
        assert!(client.run("a GETJMAPACCESS").starts_with("a BAD"));
    }
}

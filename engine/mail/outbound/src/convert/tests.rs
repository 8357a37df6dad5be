//! Converts messages, and reads the results with mail-parser.

use super::*;
use mail_parser::MessageParser;
use proptest::prelude::*;

const SEVEN_BIT: Limits = Limits { seven_bit: true, ascii_header: true };

fn converted(given: &[u8], limits: Limits) -> Vec<u8> {
    let out = message(given, limits);
    assert!(!Survey::of(&out).is_binary, "{}", String::from_utf8_lossy(&out));
    out
}

#[test]
fn a_long_line_is_encoded_without_loss() {
    let body = format!("{}\r\n", "0123456789".repeat(300));
    let out = converted(format!("Subject: a\r\n\r\n{body}").as_bytes(), Limits::default());
    assert!(out.starts_with(
        b"Subject: a\r\nMIME-Version: 1.0\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n"
    ));
    assert_eq!(MessageParser::default().parse(&out).unwrap().body_text(0).unwrap(), body);
}

#[test]
fn the_limit_is_998_bytes() {
    let line = |bytes: usize| format!("\r\n{}\r\n", "x".repeat(bytes));
    assert_eq!(converted(line(998).as_bytes(), SEVEN_BIT), line(998).as_bytes());
    assert!(Survey::of(line(999).as_bytes()).is_binary);
}

#[test]
fn only_the_parts_that_need_it_are_encoded() {
    let given = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\
        Content-Transfer-Encoding: binary\r\n\r\n--b\r\nContent-Type: text/plain; charset=utf-8\r\n\r\né\r\n\
        --b\r\nContent-Type: image/png\r\nContent-Transfer-Encoding: BINARY\r\n\r\n\0\n\r\r\n--b--\r\n";
    let expected = given.replace(": binary", ": 8bit").replace("BINARY\r\n\r\n\0\n\r", "base64\r\n\r\nAAoN");
    assert_eq!(String::from_utf8(converted(given.as_bytes(), Limits::default())).unwrap(), expected);
    let out = converted(given.as_bytes(), SEVEN_BIT);
    assert!(out.is_ascii());
    let parsed = MessageParser::default().parse(&out).unwrap();
    assert_eq!(
        (parsed.body_text(0).unwrap().as_ref(), parsed.root_part().content_transfer_encoding()),
        ("é", Some("7bit"))
    );
}

#[test]
fn a_long_header_is_folded_at_white_space() {
    let ids: Vec<String> = (0..200).map(|n| format!("<{n}@example.org>")).collect();
    let out = converted(format!("References: {}\r\n\r\na\r\n", ids.join(" ")).as_bytes(), Limits::default());
    assert_eq!(MessageParser::default().parse(&out).unwrap().references().unwrap().len(), 200);
}

#[test]
fn utf8_headers_become_ascii_unless_a_local_part_prevents_it() {
    let given = "To: \"Müller, Jörg\" <j@bücher.example>, k@bücher.example\r\nSubject: Grüße =?utf-8?q?=C3=A0?=\r\n tous\r\n\r\n";
    let out = converted(given.as_bytes(), SEVEN_BIT);
    assert!(out.is_ascii());
    let parsed = MessageParser::default().parse(&out).unwrap();
    let to: Vec<_> = parsed.to().unwrap().mailboxes().map(|to| (to.name(), to.address().unwrap())).collect();
    assert_eq!(to, [(Some("Müller, Jörg"), "j@xn--bcher-kva.example"), (None, "k@xn--bcher-kva.example")]);
    assert_eq!(parsed.subject(), Some("Grüße à tous"));
    let impossible = "Cc: Jörg <jörg@example.org>\r\n\r\n".as_bytes();
    assert_eq!(converted(impossible, SEVEN_BIT), impossible);
}

#[test]
fn a_comment_stays_a_comment() {
    for (given, expected) in [
        ("a@x.test (é)", "a@x.test (=?utf-8?b?w6k=?=)"),
        ("(é <b@y.test>) <a@x.test>", "(=?utf-8?b?w6kgPGJAeS50ZXN0Pg==?=) <a@x.test>"),
        ("é (\") <a@x.test>", "=?utf-8?b?w6kgKCIp?= <a@x.test>"),
        ("(a, (b) \\) c:) <a@bücher.test>", "(a, (b) \\) c:) <a@xn--bcher-kva.test>"),
        ("(é <a@x.test>", "(é <a@x.test>"),
    ] {
        let out = converted(format!("From: {given}\r\n\r\n").as_bytes(), SEVEN_BIT);
        assert_eq!(String::from_utf8(out).unwrap(), format!("From: {expected}\r\n\r\n"));
    }
}

#[test]
fn a_labels_never_make_a_word_too_long_for_a_line() {
    let given = format!("From: {}\r\n\r\n", vec!["a@bücher.test"; 60].join(","));
    assert_eq!(converted(given.as_bytes(), SEVEN_BIT), given.as_bytes());
}

fn content() -> impl Strategy<Value = String> {
    "(\r\n|\r|\n|\0| |=|é|x{72}|y--b|z{1000}){0,12}"
}

proptest! {
    #[test]
    fn content_and_structure_survive(content in content(), kind in "text/plain|image/png", is_last: bool) {
        let part = format!("Content-Type: {kind}\r\nContent-Transfer-Encoding: binary\r\n\r\né{content}");
        let given = match is_last {
            true => part,
            false => format!("Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n{part}\r\n--b--\r\n"),
        };
        let out = converted(given.as_bytes(), SEVEN_BIT);
        let structure = Structure::of([&out]);
        prop_assert!(out.is_ascii() && structure.parts().len() == 2 - usize::from(is_last));
        let leaf = structure.parts().last().unwrap();
        let body = &out[usize::try_from(leaf.body_start).unwrap()..usize::try_from(leaf.body_end).unwrap()];
        let decoded = decode_body(leaf.encoding.as_deref(), [body], usize::MAX);
        prop_assert_eq!(String::from_utf8(decoded).unwrap(), format!("é{content}"));
    }

    #[test]
    fn any_text_becomes_transportable_and_pieces_do_not_matter(given in content(), size in 1..5usize) {
        converted(given.as_bytes(), SEVEN_BIT);
        let mut surveying = Surveying::default();
        given.as_bytes().chunks(size).for_each(|piece| surveying.see(piece));
        prop_assert_eq!(surveying.end(), Survey::of(given.as_bytes()));
    }
}

//! Limits, time-outs, half-closed connections, shutdown.

use super::*;
use crate::codec::BodyLimits;

const START: &str =
    "EHLO c\r\nMAIL FROM:<a@example.org>\r\nRCPT TO:<b@example.org>\r\nRCPT TO:<c@example.org>\r\n";

fn small(kind: Kind) -> ServerConfig {
    let mut config = config(kind);
    config.limits.body =
        BodyLimits { size: 1000, header: 300, line: 100, swallow: 500, normalize_newlines: false };
    config
}

fn too_large(size: u64) -> String {
    format!("552 5.3.4 Message size exceeds fixed limit of 1000 bytes: it has at least {size}")
}

#[test]
fn messages_over_a_limit() {
    let cases = [
        (format!("\r\n{}", "x".repeat(101)), "554 5.6.0 Error: message contains a line that is too long"),
        ("Header: x\r\n".repeat(30), "552 5.3.4 Error: message header size exceeds limit"),
        (format!("\r\n{}", "line of text\r\n".repeat(80)), &too_large(1124)),
        ("\r\n\0.".to_owned(), "554 5.6.0 Error: message contains a line of only dots and NUL characters"),
    ];
    for (body, reply) in cases {
        let data = format!("{START}DATA\r\n{body}\r\n.\r\nQUIT\r\n");
        let bdat = format!("{START}BDAT {} LAST\r\n{body}\r\nQUIT\r\n", body.len() + 2);
        for input in [&data, &bdat] {
            for step in [1, 10, 10_000] {
                let driver = run(&small(Kind::Mx), input.as_bytes(), step);
                assert!(
                    driver.text().ends_with(&format!("{reply}\r\n221 2.0.0 Bye\r\n")),
                    "{}",
                    driver.text()
                );
                assert!(driver.delivered.is_empty());
            }
        }
    }
}

#[test]
fn lmtp_reports_errors_per_recipient() {
    let input = format!("LHLO c\r\n{}DATA\r\na\nb\r\n.\r\n", &START[8..]);
    let driver = run(&small(Kind::Lmtp), input.as_bytes(), 10_000);
    assert!(driver.text().ends_with(&"550 5.6.11 Error: message contains bare <CR> or <LF>\r\n".repeat(2)));
    let input = format!("LHLO c\r\n{}DATA\r\n\r\n{}", &START[8..], "many\r\n".repeat(1000));
    let driver = run(&small(Kind::Lmtp), input.as_bytes(), 10_000);
    assert!(driver.text().ends_with(&format!("{}\r\n", too_large(1500)).repeat(2)));
    assert!(driver.closed);
}

#[test]
fn floods_are_cut_off() {
    for step in [1, 100, 10_000] {
        let input = format!("{START}DATA\r\n\r\n{}", "many\r\n".repeat(1000));
        let driver = run(&small(Kind::Mx), input.as_bytes(), step);
        let end = format!("354 End data with <CR><LF>.<CR><LF>\r\n{}\r\n", too_large(1500));
        assert!(driver.closed && driver.text().ends_with(&end));
        let driver = run(&small(Kind::Mx), format!("{START}BDAT 4294967296 LAST\r\n").as_bytes(), step);
        assert!(driver.closed && driver.text().ends_with(&format!("{}\r\n", too_large(4_294_967_296))));
        let driver = run(&small(Kind::Mx), format!("{START}BDAT x\r\n").as_bytes(), step);
        assert!(driver.closed && driver.text().ends_with("521 5.5.4 Syntax: BDAT count [LAST]\r\n"));
    }
}

#[test]
fn a_chunk_with_a_fault_ends_the_transaction() {
    let input = format!("{START}BDAT 3\r\na\nbBDAT 2\r\nxyBDAT 1 LAST\r\nzRSET\r\n");
    let driver = run(&small(Kind::Mx), input.as_bytes(), 3);
    let want = "550 5.6.11 Error: message contains bare <CR> or <LF>\r\n503 5.5.1 Error: need MAIL command\r\n\
        503 5.5.1 Error: need MAIL command\r\n250 2.0.0 Ok\r\n";
    assert!(driver.text().ends_with(want), "{}", driver.text());
}

#[test]
fn long_and_endless_lines() {
    let long = format!("NOOP {}\r\nNOOP\r\n", "x".repeat(5000));
    assert!(
        run(&config(Kind::Mx), long.as_bytes(), 77)
            .text()
            .ends_with("500 5.5.2 Error: line too long\r\n250 2.0.0 Ok\r\n")
    );
    let auth = format!("EHLO c\r\nAUTH PLAIN\r\n{}\r\nNOOP\r\n", "A".repeat(20_000));
    assert!(
        run(&open_submission(), auth.as_bytes(), 77)
            .text()
            .ends_with("500 5.5.2 Error: line too long\r\n250 2.0.0 Ok\r\n")
    );
    let driver = run(&config(Kind::Mx), &vec![b'x'; 10_000_000], 4096);
    assert!(driver.closed && driver.text().ends_with("521 5.5.2 Error: unterminated line\r\n"));
}

#[test]
fn counters_run_out() {
    let driver = run(&config(Kind::Mx), "WRONG\r\n".repeat(100).as_bytes(), 50);
    assert_eq!(driver.text().matches("500 ").count(), 20);
    assert!(driver.closed && driver.text().ends_with("421 4.7.0 Error: too many errors\r\n"));
    let driver = run(&config(Kind::Mx), "NOOP\r\n".repeat(200).as_bytes(), 5000);
    assert!(driver.closed && driver.text().ends_with("421 4.7.0 Error: too many non-mail commands\r\n"));
    let mut few = config(Kind::Mx);
    few.limits.recipients = 1;
    few.limits.mails = 1;
    let driver = run(&few, format!("{START}DATA\r\n.\r\nMAIL FROM:<>\r\n").as_bytes(), 5000);
    assert!(driver.text().contains("\r\n250 2.1.5 Ok\r\n452 4.5.3 Error: too many recipients\r\n354 "));
    assert!(
        driver.text().ends_with("421 4.7.0 Error: too many messages in this session\r\n") && driver.closed
    );
}

/// Without a minimum rate, one byte before each timeout would hold a session for days.
#[test]
fn minimum_data_rate_is_enforced() {
    let data = Times::default().data;
    let rate = Times::default().data_rate_min as usize;
    let mut driver = Driver::new(config(Kind::Mx));
    driver.feed(format!("{START}DATA\r\n").as_bytes());
    assert_eq!(driver.armed.take(), Some(data));
    driver.now.monotonic = data / 2;
    driver.feed(b"x");
    assert_eq!(driver.armed.take(), Some(data / 2), "no more than for the whole");
    driver.feed(&vec![b'y'; 60 * rate]);
    assert_eq!(driver.armed.take(), Some(data / 2 + std::time::Duration::from_secs(60)));
    driver.now.monotonic = data * 2;
    driver.feed(b"z");
    assert_eq!(driver.armed.take(), Some(std::time::Duration::ZERO));
    driver.now.monotonic = data * 3;
    driver.feed(b"\r\n.\r\nMAIL FROM:<a@example.org>\r\nRCPT TO:<b@example.org>\r\nDATA\r\nx");
    assert_eq!(driver.armed.take(), Some(data), "each message has its own time");
}

#[test]
fn only_whole_commands_prolong_the_timer() {
    let mut driver = Driver::new(config(Kind::Mx));
    assert_eq!(driver.armed.take(), Some(Times::default().command));
    driver.feed(b"EHL");
    assert_eq!(driver.armed, None);
    driver.feed(b"O c\r\n");
    assert_eq!(driver.armed.take(), Some(Times::default().command));
    driver.feed(format!("{}DATA\r\n", &START[8..]).as_bytes());
    assert_eq!(driver.armed.take(), Some(Times::default().data));
    driver.feed(b"a");
    assert_eq!(driver.armed.take(), Some(Times::default().data));
    driver.step(|session, _, out| session.timed_out(Now::default(), out));
    assert!(driver.closed && driver.text().ends_with("421 4.4.2 Error: timeout exceeded\r\n"));
    assert!(driver.delivered.is_empty());
}

#[test]
fn a_half_closed_connection_gets_its_answers() {
    let mut driver = Driver::new(config(Kind::Mx));
    driver.slow = true;
    driver.feed(format!("{START}DATA\r\nHi\r\n.\r\nNOOP\r\n").as_bytes());
    driver.step(|session, _, out| session.closed(Now::default(), out));
    assert!(!driver.closed);
    while !driver.closed {
        driver.respond();
    }
    assert_eq!(driver.delivered.len(), 1);
    assert!(driver.text().ends_with("250 2.0.0 taken for b\r\n250 2.0.0 Ok\r\n"));
    let mut driver = Driver::new(config(Kind::Mx));
    driver.feed(format!("{START}DATA\r\nHi\r\n").as_bytes());
    driver.step(|session, _, out| session.closed(Now::default(), out));
    assert!(driver.closed && driver.delivered.is_empty());
}

#[test]
fn shutdown_waits_for_a_transaction_only() {
    let mut driver = Driver::new(config(Kind::Mx));
    driver.feed(format!("{START}RSET\r\n").as_bytes());
    driver.step(|session, _, out| session.shutdown(Now::default(), out));
    assert!(
        driver.closed
            && driver.text().ends_with("421 4.3.2 Service shutting down, closing transmission channel\r\n")
    );
    let mut driver = Driver::new(config(Kind::Mx));
    driver.feed(START.as_bytes());
    driver.step(|session, _, out| session.shutdown(Now::default(), out));
    driver.feed(b"DATA\r\nHi\r\n");
    assert!(!driver.closed);
    driver.feed(b".\r\nNOOP\r\n");
    assert!(driver.closed && driver.delivered.len() == 1);
    assert!(driver.text().ends_with(
        "250 2.0.0 taken for b\r\n421 4.3.2 Service shutting down, closing transmission channel\r\n"
    ));
}

#[test]
fn mismatched_responses_are_transient_failures() {
    let mut driver = Driver::new(config(Kind::Mx));
    driver.slow = true;
    driver.feed(b"EHLO c\r\nMAIL FROM:<a@b.c>\r\n");
    driver.step(|session, _, out| session.responded(Now::default(), Response::Delivered(Vec::new()), out));
    assert!(driver.text().ends_with("451 4.3.0 Error: local error in processing\r\n"));
    let before = driver.said.len();
    driver.step(|session, _, out| session.responded(Now::default(), Response::Accepted, out));
    assert_eq!(driver.said.len(), before);
}

#[test]
fn each_lmtp_recipient_gets_a_reply_even_if_the_engine_forgot_it() {
    for given in 0..4 {
        let mut driver = Driver::new(config(Kind::Lmtp));
        driver.feed(format!("LHLO c\r\n{}DATA\r\n", &START[8..]).as_bytes());
        driver.slow = true;
        driver.feed(b".\r\n");
        driver.said.clear();
        let response = Response::Delivered(vec![Reply::accepted("x"); given]);
        driver.step(|session, _, out| session.responded(Now::default(), response, out));
        let text = driver.text();
        assert_eq!((text.matches("250 ").count(), text.lines().count()), (given.min(2), 2));
    }
}

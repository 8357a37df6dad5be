//! Checks composed DSNs with an independent parser.

use super::*;
use estafette_queue::samples::{address, entry, recipient};
use estafette_queue::{EntryId, LastReply, Recipient as Queued, State};
use estafette_smtp::Reply;
use estafette_types::{DsnReturn, ShardId};
use mail_parser::MessageParser;
use std::collections::BTreeMap;

const ORIGINAL: &str = "Return-Path: <sender@example.org>\r\nReceived: from x\r\nMessage-ID: <m1@example.org>\r\n\
                        Subject: hello\r\n\r\nThe text.\r\n";

fn key() -> EntryKey {
    EntryKey { shard: ShardId(2), id: EntryId([5; 16]) }
}

fn failed(text: &str) -> Queued {
    let reply = Reply::new(550, (5, 1, 1), "no such\r\nuser \u{1}here".to_owned());
    Queued {
        state: State::Failed,
        last: Some(LastReply::new("mx.example.net", &reply)),
        last_ms: 1_800_000_060_000,
        ..recipient(text)
    }
}

static ENGLISH: std::sync::LazyLock<Texts> = std::sync::LazyLock::new(|| Texts::load(Language::EN, |_| None));

fn inputs<'a>(kind: DsnKind, entry: &'a Entry, indexes: &'a [u32]) -> Inputs<'a> {
    Inputs {
        kind,
        key: key(),
        entry,
        indexes,
        hostname: "mx.example.org",
        now_ms: 1_800_000_100_000,
        retry_until_ms: 1_800_432_000_000,
        language: &ENGLISH,
    }
}

fn pieces(text: &str) -> Vec<Bytes> {
    vec![Bytes::copy_from_slice(text.as_bytes())]
}

fn whole() -> Returned {
    Returned::Whole(without_return_path(pieces(ORIGINAL)))
}

fn text(inputs: &Inputs<'_>, returned: &Returned) -> String {
    let (envelope, body) = compose(inputs, returned).unwrap();
    assert_eq!(envelope.reverse_path, ReversePath::Null);
    let text = String::from_utf8(body.concat()).unwrap();
    assert_eq!(text.is_ascii(), envelope.body_type == BodyType::SevenBit);
    assert!(text.split("\r\n").all(|line| line.len() <= 998 && !line.contains(['\r', '\n', '\0'])), "{text}");
    text
}

/// The groups of fields of the delivery status.
fn status(text: &str) -> Vec<BTreeMap<String, String>> {
    let start = text.find("Content-Type: message/delivery-status").unwrap();
    let part = &text[start..];
    let part = &part[part.find("\r\n\r\n").unwrap() + 4..];
    let part = &part[..part.find("\r\n--=_").unwrap()];
    let unfolded = part.replace("\r\n\t", " ");
    let groups = unfolded.split("\r\n\r\n");
    let fields = |group: &str| {
        let field =
            |line: &str| line.split_once(": ").map(|(name, value)| (name.to_owned(), value.to_owned()));
        group.lines().map(|line| field(line).unwrap_or_else(|| panic!("{line:?}"))).collect()
    };
    groups.map(fields).collect()
}

#[test]
fn a_failure() {
    let mut entry =
        entry(vec![recipient("waiting@example.net"), failed("bob@example.net"), failed("eve@example.com")]);
    entry.dsn_envelope_id = Some("QQ\r\n1".into());
    entry.created_ms = 1_800_000_000_000;
    entry.recipients[1].original = Some(("rfc822".into(), "alias@example.org".into()));
    let indexes = [1, 2];
    let text = text(&inputs(DsnKind::Failure, &entry, &indexes), &whole());
    assert!(text.starts_with("Return-Path: <>\r\nDate: "));
    let parsed = MessageParser::default().parse(text.as_bytes()).unwrap();
    let content = parsed.content_type().unwrap();
    assert_eq!((content.ctype(), content.subtype()), ("multipart", Some("report")));
    assert_eq!(content.attribute("report-type"), Some("delivery-status"));
    assert_eq!(parsed.headers().get("Auto-Submitted").unwrap().raw_value().trim_ascii(), b"auto-replied");
    assert_eq!(parsed.from().unwrap().first().unwrap().address(), Some("postmaster@mx.example.org"));
    assert_eq!(parsed.to().unwrap().first().unwrap().address(), Some("sender@example.org"));
    assert_eq!(Vec::from_iter(parsed.references().unwrap().iter()), ["m1@example.org"]);
    assert_eq!(parsed.date().unwrap().to_timestamp(), 1_800_000_100);
    let id = key().id.derived("failure", &indexes).to_string();
    assert_eq!(parsed.message_id(), Some(format!("{id}@mx.example.org").as_str()));

    let parts: Vec<_> = parsed.root().parts().collect();
    assert_eq!(parts.len(), 4, "the whole and its three parts");
    let words = parsed.body_text(0).unwrap();
    assert!(words.contains("<bob@example.net>:") && words.contains("mx.example.net said: 550 5.1.1 no such"));
    assert!(!words.contains("waiting@"));
    let returned = parts[3].nested().unwrap();
    assert_eq!(returned.subject(), Some("hello"));
    assert!(!text.contains("Return-Path: <sender@"), "that was for us");
    assert!(text.contains("\r\n\r\nReceived: from x\r\n"));

    let groups = status(&text);
    assert_eq!(groups.len(), 3);
    let field = |group: usize, name: &str| groups[group].get(name).map(String::as_str);
    assert_eq!(field(0, "Original-Envelope-Id"), Some("QQ??1"));
    assert_eq!(field(0, "Reporting-MTA"), Some("dns; mx.example.org"));
    assert_eq!(field(0, "Arrival-Date"), Some("Fri, 15 Jan 2027 08:00:00 +0000"));
    assert_eq!(field(1, "Original-Recipient"), Some("rfc822; alias@example.org"));
    assert_eq!(field(1, "Final-Recipient"), Some("rfc822; bob@example.net"));
    assert_eq!((field(1, "Action"), field(1, "Status")), (Some("failed"), Some("5.1.1")));
    assert_eq!(field(1, "Remote-MTA"), Some("dns; mx.example.net"));
    assert_eq!(field(1, "Diagnostic-Code"), Some("smtp; 550 5.1.1 no such user here"));
    assert_eq!(field(1, "Last-Attempt-Date"), Some("Fri, 15 Jan 2027 08:01:00 +0000"));
    assert_eq!(field(1, "Will-Retry-Until"), None);
    assert_eq!(field(2, "Final-Recipient"), Some("rfc822; eve@example.com"));
    assert_eq!(field(2, "Original-Recipient"), None);
}

#[test]
fn the_cause_is_explained_in_the_language_of_the_domain() {
    let read = |language, kind, state, last: LastReply| {
        let entry = entry(vec![Queued { state, last: Some(last), ..failed("bob@example.net") }]);
        let text = text(
            &Inputs { language: &Texts::load(language, |_| None), ..inputs(kind, &entry, &[0]) },
            &whole(),
        );
        let parsed = MessageParser::default().parse(text.as_bytes()).unwrap();
        let body = parsed.body_text(0).unwrap();
        assert!(body.lines().all(|line| line.chars().count() <= 76), "{body}");
        format!("{} {}", parsed.subject().unwrap(), body.split_whitespace().collect::<Vec<_>>().join(" "))
    };
    let full = LastReply::new("mx.example.net", &Reply::new(452, (4, 2, 2), "Over quota".to_owned()));
    let expired = read(Language::FR, DsnKind::Failure, State::Expired, full.clone());
    assert!(expired.starts_with("Message non distribué "), "{expired}");
    assert!(
        expired.contains("destinataire est pleine. Prévenez") && expired.contains("452 4.2.2 Over quota")
    );
    let delayed = read(Language::EN, DsnKind::Delay, State::Pending, full);
    assert!(
        delayed.contains("until 2027-01-20 08:00 UTC.") && delayed.contains("mailbox is full."),
        "{delayed}"
    );
    assert!(!delayed.contains("again later"), "a delay needs no action");
    for (status, words) in [((5, 1, 2), "spelling of the domain"), ((5, 0, 0), "cancelled the delivery")] {
        let failed = read(Language::EN, DsnKind::Failure, State::Failed, LastReply::own(550, status, "Spam"));
        assert!(failed.contains(words), "{failed}");
    }
}

#[test]
fn other_kinds() {
    let one = |state, kind| {
        let mut entry = entry(vec![Queued { state, ..failed("bob@example.net") }]);
        entry.created_ms = 1_800_000_000_000;
        let text =
            text(&inputs(kind, &entry, &[0]), &Returned::Header(Bytes::from_static(b"Subject: hello\r\n")));
        assert!(text.contains("Content-Type: text/rfc822-headers\r\n"));
        let group = status(&text).pop().unwrap();
        (group["Action"].clone(), group["Status"].clone(), group.contains_key("Will-Retry-Until"))
    };
    let say = |action: &str, status: &str, retry| (action.to_owned(), status.to_owned(), retry);
    assert_eq!(one(State::Pending, DsnKind::Delay), say("delayed", "4.1.1", true));
    assert_eq!(one(State::Expired, DsnKind::Failure), say("failed", "5.4.7", false));
    assert_eq!(one(State::Delivered, DsnKind::Success), say("delivered", "2.1.1", false));
    assert_eq!(one(State::Relayed, DsnKind::Success), say("relayed", "2.1.1", false));
}

#[test]
fn internationalized_addresses() {
    let mut entry = entry(vec![failed("δοκιμή@παράδειγμα.δοκιμή")]);
    entry.recipients[0].original = Some(("utf-8".into(), "ü\\@example.org".into()));
    entry.reverse_path = ReversePath::Address(address("jürgen@example.org"));
    entry.smtputf8 = true;
    let original = Returned::Whole(pieces("Subject: Grüße\r\n\r\nText\r\n"));
    let (envelope, body) = compose(&inputs(DsnKind::Failure, &entry, &[0]), &original).unwrap();
    assert!(envelope.smtputf8 && envelope.body_type == BodyType::EightBitMime);
    let text = String::from_utf8(body.concat()).unwrap();
    assert!(text.contains("Content-Type: message/global\r\nContent-Transfer-Encoding: 8bit\r\n"));
    let group = status(&text).pop().unwrap();
    assert!(group["Final-Recipient"].starts_with("utf-8; \\x{3B4}\\x{3BF}"), "{group:?}");
    assert_eq!(group["Original-Recipient"], "utf-8; \\x{FC}\\x{5C}@example.org");
    assert!(group["Final-Recipient"].is_ascii());
}

#[test]
fn null_sender_gets_no_dsn() {
    let entry = Entry { reverse_path: ReversePath::Null, ..entry(vec![failed("bob@example.net")]) };
    assert!(compose(&inputs(DsnKind::Failure, &entry, &[0]), &whole()).is_none());
}

#[test]
fn hostile_replies_and_headers_are_sanitized() {
    let reply = Reply::new(599, (5, 999, 999), format!("--=_\r\n\r\n{}\u{0}é", "x".repeat(5000)));
    let mut hostile = failed("bob@example.net");
    hostile.last = Some(LastReply::new("a\r\nb", &reply));
    hostile.original = Some(("x\r\ny: z".into(), "a\r\n\r\nb".into()));
    let entry = entry(vec![hostile]);
    let header = "Message-ID: <a\u{0}b>\r\n";
    let text =
        text(&inputs(DsnKind::Failure, &entry, &[0]), &Returned::Header(header.replace('\0', "").into()));
    assert_eq!(status(&text).len(), 2);
    let odd = Returned::Header(Bytes::from_static(b"Message-ID: <a b>\r\n"));
    let (_, body) = compose(&inputs(DsnKind::Failure, &entry, &[0]), &odd).unwrap();
    assert!(!String::from_utf8(body.concat()).unwrap().contains("In-Reply-To"));
}

#[test]
fn returned_content_follows_ret_and_size() {
    assert_eq!(header(b"A: b\r\nC: d\r\n\r\nbody".to_vec()), "A: b\r\nC: d\r\n");
    assert_eq!(header(b"\r\nbody".to_vec()), "");
    assert_eq!(header(b"A: b\r\nC: cut o".to_vec()), "A: b\r\n");
    assert_eq!(header(b"cut off".to_vec()), "");
    assert_eq!(without_return_path(pieces("return-PATH: <>\r\nA: b\r\n")).concat(), b"A: b\r\n");
    assert_eq!(without_return_path(pieces("A: b\r\n")).concat(), b"A: b\r\n");
    assert!(without_return_path(Vec::new()).is_empty());

    let folder = tempfile::tempdir().unwrap();
    let settings = estafette_storage::Settings { min_free_bytes: 0, ..Default::default() };
    let store = estafette_storage::Store::open(folder.path(), settings).unwrap();
    let put = |text: String| {
        let text = [Bytes::from(text)];
        let hash = estafette_storage::BlobHash::of(&text);
        let mut batch = estafette_storage::Batch::default();
        batch.put_blob(hash, &text);
        batch.hold_blobs(&[hash], b"test");
        let (done, wait) = std::sync::mpsc::channel();
        store.commit(batch, vec![], move |result| done.send(result.is_ok()).unwrap());
        assert!(wait.recv().unwrap());
        store.blob(&hash).unwrap().unwrap()
    };
    let small = put(ORIGINAL.to_owned());
    let large = put(format!("{ORIGINAL}{}", "x".repeat(100_000)));
    let is_whole = |kind, dsn_return, body: &Blob| {
        let entry = Entry { dsn_return, ..entry(vec![]) };
        matches!(Returned::of(kind, &entry, body).unwrap(), Returned::Whole(_))
    };
    let full = Some(DsnReturn::Full);
    let headers = Some(DsnReturn::Headers);
    assert!(is_whole(DsnKind::Failure, None, &small) && !is_whole(DsnKind::Failure, None, &large));
    assert!(is_whole(DsnKind::Failure, full, &large) && !is_whole(DsnKind::Failure, headers, &small));
    assert!(!is_whole(DsnKind::Delay, full, &small) && !is_whole(DsnKind::Success, full, &small));
    let secret = Entry { require_tls: true, dsn_return: full, ..entry(vec![]) };
    assert!(matches!(Returned::of(DsnKind::Failure, &secret, &small).unwrap(), Returned::Header(_)));
    let binary = Entry { body_type: BodyType::BinaryMime, ..entry(vec![]) };
    let Returned::Header(header) = Returned::of(DsnKind::Failure, &binary, &small).unwrap() else { panic!() };
    assert!(header.starts_with(b"Received: from x\r\n") && header.ends_with(b"Subject: hello\r\n"));
}

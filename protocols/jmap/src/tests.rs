use crate::email::{Condition, Draft, Piece, PieceEncoder, Reader, Shape, Update, base_subject};
use crate::limits::{CALLS_MAX, FILTER_NODES_MAX, QUERY_IDS_MAX, REQUEST_VALUES_MAX};
use crate::submission::Envelope;
use crate::*;
use bytes::Bytes;
use estafette_mime::Structure;
use serde_json::{Value, json};

fn arguments(value: Value) -> Fields {
    Fields::arguments(object(value))
}

#[test]
fn malformed_requests_get_the_errors_of_the_rfc() {
    let problem =
        |body: &str| Request::parse(body.as_bytes()).map(drop).map_err(|p| (p.kind.unwrap(), p.limit));
    let calls =
        |count, text: Value| json!({"using": [], "methodCalls": vec![json!(["a", {"x": text}, "b"]); count]});
    assert_eq!(problem("{"), Err(("notJSON", None)));
    assert_eq!(problem(&"[".repeat(1000)), Err(("notJSON", None)));
    assert_eq!(problem("[[], [], null]"), Err(("notRequest", None)));
    assert_eq!(problem(r#"{"using": [], "methodCalls": [["a", [], "b"]]}"#), Err(("notRequest", None)));
    assert_eq!(problem(r#"{"using": ["x"], "methodCalls": []}"#), Err(("unknownCapability", None)));
    assert_eq!(problem(&calls(CALLS_MAX, 0.into()).to_string()), Ok(()));
    assert_eq!(
        problem(&calls(CALLS_MAX + 1, 0.into()).to_string()),
        Err(("limit", Some("maxCallsInRequest")))
    );
    let many = calls(1, vec![0; REQUEST_VALUES_MAX].into());
    assert_eq!(problem(&many.to_string()), Err(("limit", Some("maxSizeRequest"))));
    assert_eq!(problem(&calls(1, "\",\\,".repeat(REQUEST_VALUES_MAX).into()).to_string()), Ok(()));
}

#[test]
fn the_created_ids_of_a_request_have_the_length_of_ids() {
    let parse = |bytes: usize| {
        let body = json!({"using": [], "methodCalls": [], "createdIds": {"a": "x".repeat(bytes)}});
        Request::parse(body.to_string().as_bytes()).map(drop).map_err(|problem| problem.kind)
    };
    assert_eq!(parse(255), Ok(()));
    assert_eq!(parse(256), Err(Some("notRequest")));
}

#[test]
fn references_map_through_arrays_and_are_charged() {
    let list = json!({"list": [{"ids": ["a", "b"], "a/b": 1}, {"ids": ["c"], "a/b": 2}], "none": []});
    let responses = [Invocation { name: "Thread/get".into(), arguments: object(list), id: "0".into() }];
    let resolve = |name: &str, path: &str, budget: &Budget| {
        let mut call = object(json!({"#x": {"resultOf": "0", "name": name, "path": path}}));
        resolve_references(&mut call, &responses, budget)
            .map(|()| call["x"].clone())
            .map_err(|error| error.kind)
    };
    let budget = Budget::default();
    assert_eq!(resolve("Thread/get", "/list/*/ids", &budget), Ok(json!(["a", "b", "c"])));
    assert_eq!(resolve("Thread/get", "/list/*/a~1b", &budget), Ok(json!([1, 2])));
    assert_eq!(resolve("Thread/get", "/list/1/ids/0", &budget), Ok(json!("c")));
    assert_eq!(resolve("Thread/get", "/none/*/id", &budget), Ok(json!([])));
    assert_eq!(resolve("Thread/get", "/list/*/id", &budget), Err("invalidResultReference"));
    assert_eq!(resolve("Email/get", "/list", &budget), Err("invalidResultReference"));
    assert_eq!(resolve("Thread/get", "/list", &Budget::new(100)), Err("requestTooLarge"));
    let mut both = object(json!({"x": 1, "#x": {}}));
    assert_eq!(resolve_references(&mut both, &responses, &budget).unwrap_err().kind, "invalidArguments");
}

#[test]
fn a_patch_yields_only_what_it_changes() {
    let current = object(json!({"name": "a", "role": "x", "rights": {"read": true}, "list": [1]}));
    let apply = |patch| patched(&current, object(patch)).map(Value::from).map_err(|error| error.kind);
    assert_eq!(apply(json!({"name": "a", "role": null})), Ok(json!({"role": null})));
    assert_eq!(apply(json!({"rights/read": null, "rights/a~1b": 1})), Ok(json!({"rights": {"a/b": 1}})));
    for patch in
        [json!({"list/0": 2}), json!({"x/y": 1}), json!({"rights": {}, "rights!": 1, "rights/read": 1})]
    {
        assert_eq!(apply(patch), Err("invalidPatch"));
    }
    assert_eq!(apply(json!({"other": 1})), Err("invalidProperties"));
}

#[test]
fn a_patch_of_an_email_stays_relative() {
    let mut created = CreatedIds::default();
    created.insert("new", "F9");
    let parse = |patch| Update::parse(object(patch), &created);
    let update =
        parse(json!({"keywords/$Seen": true, "mailboxIds/#new": true, "mailboxIds/F1": null})).unwrap();
    assert_eq!((update.keywords.clear, update.keywords.add[0].as_str()), (false, "$seen"));
    assert_eq!((update.mailboxes.add[0].0, update.mailboxes.remove[0].0), (9, 1));
    assert!(parse(json!({"keywords": {}})).unwrap().keywords.clear);
    for patch in
        [json!({"keywords/a b": true}), json!({"keywords": {"a": false}}), json!({"mailboxIds/#x": true})]
    {
        assert_eq!(parse(patch).unwrap_err().kind, "invalidProperties");
    }
}

#[test]
fn ids_have_one_spelling() {
    assert_eq!((Id::Email.parse("M7"), Id::Email.of(7_u64)), (Some(7), "M7".to_owned()));
    assert!(["M07", "M+7", "T7", "M", ""].iter().all(|text| Id::Email.parse(text).is_none()));
    assert_eq!(BlobId::parse("U3-0-12").unwrap().to_string(), "U3-0-12");
    assert!(
        ["é", "B1-", "B1-x", &format!("B1{}", "-1".repeat(17))].iter().all(|id| BlobId::parse(id).is_none())
    );
}

#[test]
fn a_page_takes_only_the_results_that_it_needs() {
    let run = |window: Value, total| {
        let mut page = Window::parse(&mut arguments(window), Id::Email).unwrap().page(total);
        let taken = (1..=100).position(|id| !page.push(id)).map_or(100, |index| index + 1);
        page.finish("0")
            .map(|page| (page["ids"].clone(), page["position"].clone(), taken))
            .map_err(|e| e.kind)
    };
    assert_eq!(run(json!({"position": 2, "limit": 2}), None), Ok((json!(["M3", "M4"]), json!(2), 4)));
    assert_eq!(run(json!({"limit": 1, "calculateTotal": true}), Some(100)), Ok((json!(["M1"]), json!(0), 1)));
    assert_eq!(run(json!({"limit": 1, "calculateTotal": true}), None), Ok((json!(["M1"]), json!(0), 100)));
    assert_eq!(run(json!({"position": -1}), None), Ok((json!(["M100"]), json!(99), 100)));
    assert_eq!(
        run(json!({"anchor": "M5", "anchorOffset": -9, "limit": 1}), None),
        Ok((json!(["M1"]), json!(0), 5))
    );
    assert_eq!(run(json!({"anchor": "M101"}), None), Err("anchorNotFound"));
    let capped = Window::parse(&mut arguments(json!({"limit": 1_000_000})), Id::Email).unwrap();
    assert_eq!(capped.among(&[], "0").unwrap()["limit"], QUERY_IDS_MAX);
}

#[test]
fn filters_are_bounded_and_unknown_conditions_are_refused() {
    let parse = |filter: Value| {
        let condition =
            |name: &str, fields: &mut Fields| Condition::parse(name, fields, &CreatedIds::default());
        Filter::parse(&mut arguments(json!({"filter": filter})), &condition).map_err(|error| error.kind)
    };
    let neither = parse(json!({"operator": "NOT", "conditions": [{"minSize": 5}, {"maxSize": 2}]})).unwrap();
    assert!(neither.matches(&|_| false) && !neither.matches(&|one| *one == Condition::MinSize(5)));
    assert!(parse(Value::Null).unwrap().conjuncts().is_empty());
    assert_eq!(parse(json!({"colour": "red"})), Err("unsupportedFilter"));
    assert_eq!(
        parse(json!({"operator": "OR", "conditions": vec![json!({}); FILTER_NODES_MAX]})),
        Err("unsupportedFilter")
    );
    assert_eq!(parse(json!({"before": "yesterday"})), Err("invalidArguments"));
    assert_eq!(base_subject("Re: [list] FWD [2]: Really (fwd)"), "Really");
    assert_eq!(base_subject("[only]"), "[only]");
}

fn read(message: impl Into<Bytes>, mut options: Value) -> Value {
    let message = message.into();
    let blob = BlobId::of(BlobRoot::Email(1));
    let properties = serde_json::from_value(options["properties"].take()).unwrap();
    let shape = Shape::parse(&mut arguments(options), properties, false).unwrap();
    let structure = Structure::of([&message]);
    Reader::new((&structure, &message, &blob), &shape, &Budget::default()).properties().unwrap().into()
}

#[test]
fn header_fields_have_their_parsed_forms() {
    let message = "To: \"  James Smythe\" <james@example.com>, Friends:\r\n jane@example.com, \
        =?UTF-8?Q?John_Sm=C3=AEth?=\r\n <john@example.com>;, \"a b\"@example.com\r\n\
        Subject: old\r\nSubject: =?utf-8?q?e=CC=81?=\r\n t\r\nDate: Fri, 21 Nov 1997 09:55:06 -0600\r\n\
        References: <a@x> (not <this>)\r\n <b@x>\r\nIn-Reply-To: none\r\n\r\n";
    let properties = [
        "header:to:asGroupedAddresses",
        "subject",
        "header:Subject:all",
        "sentAt",
        "references",
        "inReplyTo",
        "cc",
    ];
    let expected = json!({
        "header:to:asGroupedAddresses": [
            {"name": null, "addresses": [{"name": "James Smythe", "email": "james@example.com"}]},
            {"name": "Friends", "addresses": [
                {"name": null, "email": "jane@example.com"}, {"name": "John Smîth", "email": "john@example.com"},
            ]},
            {"name": null, "addresses": [{"name": null, "email": "\"a b\"@example.com"}]},
        ],
        "subject": "é t", "header:Subject:all": [" old", " =?utf-8?q?e=CC=81?=\r\n t"],
        "sentAt": "1997-11-21T09:55:06-06:00", "references": ["a@x", "b@x"], "inReplyTo": null, "cc": null,
    });
    assert_eq!(read(message, json!({"properties": properties})), expected);
    assert!(
        Shape::parse(&mut arguments(json!({})), Some(vec!["header:From:asNumber".into()]), true).is_err()
    );
}

/// The tree of the example in RFC 8621 §4.1.4.
#[test]
fn parts_are_sorted_as_in_the_rfc() {
    let leaf = |id: &str, kind: &str, disposition: &str| {
        format!("Content-Type: {kind}\r\nContent-ID: <{id}>\r\nContent-Disposition: {disposition}\r\n\r\nx")
    };
    let multi = |kind: &str, boundary: &str, parts: &[String]| {
        let parts: String = parts.iter().map(|part| format!("--{boundary}\r\n{part}\r\n")).collect();
        format!("Content-Type: multipart/{kind}; boundary={boundary}\r\n\r\n{parts}--{boundary}--")
    };
    let text = |id| leaf(id, "text/plain", "inline");
    let plain = multi("mixed", "p", &[text("B"), leaf("C", "image/jpeg", "inline"), text("D")]);
    let rich = multi("related", "r", &[leaf("E", "text/html", ""), leaf("F", "image/jpeg", "")]);
    let files = [
        leaf("G", "image/jpeg", "attachment"),
        leaf("H", "application/x-excel", ""),
        leaf("J", "message/rfc822", ""),
    ];
    let inner = multi("mixed", "i", &[&[multi("alternative", "a", &[plain, rich])][..], &files[..]].concat());
    let email = read(multi("mixed", "o", &[text("A"), inner, text("K")]), json!({}));
    let ids = |list: &str| -> String {
        email[list].as_array().unwrap().iter().map(|p| p["cid"].as_str().unwrap()).collect()
    };
    assert_eq!([ids("textBody"), ids("htmlBody"), ids("attachments")], ["ABCDK", "AEK", "CFGHJ"]);
    assert_eq!(email["hasAttachment"], true);
}

#[test]
fn body_values_are_cut_between_characters_and_outside_tags() {
    let message = "Content-Type: text/html; charset=utf-8\r\n\r\n<style>x</style>é\r\n<a href=\"x\">b</a>";
    let value = |max: usize| {
        read(message, json!({"fetchAllBodyValues": true, "maxBodyValueBytes": max}))["bodyValues"]["0"]
            .clone()
    };
    assert_eq!(
        value(17),
        json!({"value": "<style>x</style>", "isTruncated": true, "isEncodingProblem": false})
    );
    assert_eq!(value(25)["value"], "<style>x</style>é\n");
    assert_eq!(value(36)["isTruncated"], false);
    assert_eq!(read(message, json!({}))["preview"], "é b");
}

const FILE: [u8; 1000] = [0xfe; 1000];

fn compose(email: Value) -> Result<Vec<u8>, Error> {
    let draft = Draft { now_ms: 1_790_000_000_000, random: u128::MAX / 7, hostname: "example.org" };
    let render = |piece| match piece {
        Piece::Text(text) => text,
        Piece::Blob { is_message, .. } => {
            let mut encoder = PieceEncoder::new(is_message);
            let content: &[u8] = if is_message { b"Subject: inner\n\nx\n" } else { &FILE };
            let mut out: Vec<u8> =
                content.chunks(100).flat_map(|chunk| encoder.push(&chunk.to_vec().into())).collect();
            out.extend(encoder.finish());
            out
        }
    };
    Ok(draft.compose(Fields::properties(object(email)))?.into_iter().flat_map(render).collect())
}

#[test]
fn a_composed_message_reads_back() {
    let name = format!("{} \"1\".pdf", "résumé".repeat(20));
    let text = format!("é \n.\n{}\n--=_part1", "long ".repeat(300));
    let headers = json!({
        "from": [{"name": "Zoë, \"Z\"", "email": "zoe@example.org"}],
        "to": [{"name": "A \\ \"B\"", "email": "a@example.org"}, {"name": null, "email": "b@example.org"}],
        "header:Cc:asGroupedAddresses": [{"name": "Équipe", "addresses": [{"name": null, "email": "c@example.org"}]}],
        "subject": "日本語 =?not?= ".repeat(12) + "end", "sentAt": "2026-10-30T14:12:00+08:00",
        "references": ["a@x", "b@x"], "header:List-Post:asURLs": ["mailto:a@x", "https://x/"],
        "header:X-Note:asText:all": ["one", "two  spaces"],
    });
    let mut email = object(json!({
        "bodyValues": {"t": {"value": text}, "h": {"value": "<p>Hi</p>"}},
        "textBody": [{"partId": "t"}], "htmlBody": [{"partId": "h", "type": "text/html"}],
        "attachments": [
            {"blobId": "U1", "type": "image/png", "cid": "logo", "disposition": "inline"},
            {"blobId": "U1", "type": "application/pdf", "name": name},
            {"blobId": "U2", "type": "message/rfc822"},
        ],
    }));
    email.extend(object(headers.clone()));
    let message = compose(email.into()).unwrap();
    assert!(message.is_ascii() && message.split(|byte| *byte == b'\n').all(|line| line.len() < 200));
    assert_eq!(estafette_mime::to_crlf(message.clone()), message);
    assert_eq!(
        read(message.clone(), json!({"properties": Vec::from_iter(headers.as_object().unwrap().keys())})),
        headers
    );
    let email =
        read(message, json!({"fetchTextBodyValues": true, "bodyProperties": ["name", "size", "cid"]}));
    assert_eq!(
        email["bodyValues"],
        json!({"2": {"value": text, "isTruncated": false, "isEncodingProblem": false}})
    );
    let files = json!([
        {"name": null, "size": 1000, "cid": "logo"}, {"name": name, "size": 1000, "cid": null},
        {"name": null, "size": 21, "cid": null},
    ]);
    assert_eq!(email["attachments"], files);
    assert!(email["messageId"][0].as_str().unwrap().ends_with("@example.org"));
}

#[test]
fn no_property_can_add_a_field() {
    let part = |name: &str, value: Value| json!({"bodyStructure": {"blobId": "U1", name: value}});
    let text = "a\r\nX-Added: b";
    for email in [
        json!({"header:X-A": text}),
        json!({"header:X-A": "a\r\n\r\n b"}),
        json!({"to": [{"email": text}]}),
        json!({"messageId": [text]}),
        json!({"from": [{"email": "a@x"}], "header:from": " b@x"}),
        json!({"header:Content-Type": " text/html"}),
        json!({"headers": []}),
        json!({"textBody": [{"partId": "missing"}]}),
        part("header:Content-Transfer-Encoding", " 7bit".into()),
        part("header:Content-Type", format!("a/b;{text}").into()),
        part("language", vec![text].into()),
    ]
    .into_iter()
    .chain(["type", "charset", "disposition", "cid", "location"].map(|name| part(name, text.into())))
    {
        assert_eq!(compose(email.clone()).map_err(|error| error.kind), Err("invalidProperties"), "{email}");
    }
    for email in
        [json!({"subject": text}), json!({"to": [{"name": text, "email": "a@x"}]}), part("name", text.into())]
    {
        assert_eq!(estafette_mime::field_values(&compose(email).unwrap(), "X-Added").count(), 0);
    }
}

#[test]
fn the_text_of_a_new_field_is_limited() {
    let longest = "a".repeat(estafette_mime::FIELD_MAX_BYTES);
    let kind = |subject: &str| compose(json!({"subject": subject})).map(drop).map_err(|error| error.kind);
    assert_eq!(kind(&longest), Ok(()));
    assert_eq!(kind(&format!("{longest} a")), Err("invalidProperties"));
}

#[test]
fn envelopes_follow_smtp() {
    let header = b"To: a@example.org, G: b@example.org;\r\nBcc: A@example.org, c@example.org\r\n\r\n";
    let mut envelope = Envelope::of_header(header, "me@example.org".to_owned());
    assert_eq!(envelope.to_smtp().unwrap().recipients.len(), 3);
    let mut with = |parameters: Value| {
        envelope.mail_from.parameters = serde_json::from_value(parameters).unwrap();
        Ok::<_, Error>((envelope.release_ms(5000)?, envelope.to_smtp()?.dsn_envelope_id))
    };
    assert_eq!(with(json!({"holdfor": "2", "ENVID": "a b+"})), Ok((7000, Some("a b+".to_owned()))));
    assert_eq!(with(json!({"HOLDUNTIL": "1970-01-01T00:00:01Z"})), Ok((5000, None)));
    for parameters in
        [json!({"HOLDFOR": "99999999999999999"}), json!({"HOLDFOR": null}), json!({"OTHER": "1"})]
    {
        assert_eq!(with(parameters).unwrap_err().kind, "invalidProperties");
    }
    let broken = Envelope::of_header(b"To: a@example.org, nobody\r\n", String::new());
    assert_eq!(broken.to_smtp().unwrap_err().kind, "invalidRecipients");
    assert_eq!(Envelope::of_header(b"", String::new()).to_smtp().unwrap_err().kind, "noRecipients");
}

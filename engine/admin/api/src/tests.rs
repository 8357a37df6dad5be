//! Tests of request parsing and error mapping. `tests/clients` tests the handlers through the real
//! program.

use crate::ApiError;
use crate::accounts::messages::{flags, import_id, parse_batch};
use crate::http::authentication::credentials;
use crate::http::extract::{confirm, local_part};
use axum::http::Request;
use axum::response::IntoResponse;
use bytes::Bytes;
use estafette_api_types as wire;
use estafette_api_types::batch::MESSAGES_MAX;
use estafette_directory::{QuotaChoice, Refusal};
use estafette_mailbox::SystemFlags;

const ID: &str = "00112233445566778899aabbccddeeff";

fn batch(text: impl Into<Bytes>) -> Result<Vec<usize>, ApiError> {
    parse_batch(text.into(), 100).map(|messages| messages.iter().map(|message| message.body.len()).collect())
}

#[test]
fn batches_are_split_by_their_sizes() {
    let text = format!(
        "{{\"id\":\"{ID}\",\"size\":3}}\na\nb{{\"id\":\"{ID}\",\"flags\":[\"\\\\Seen\"],\"date_ms\":-1,\"size\":0}}\n"
    );
    assert_eq!(batch(text).unwrap(), [3, 0]);
    assert_eq!(batch("").unwrap(), [0usize; 0]);
}

#[test]
fn malformed_batches_are_rejected() {
    let line = |fields: &str| format!("{{\"id\":\"{ID}\",{fields}}}\n");
    for text in [
        "\n".to_owned(),
        "{}\n".to_owned(),
        line("\"size\":4") + "abc",
        line("\"size\":-1"),
        line("\"size\":1,\"more\":1") + "a",
        line("\"size\":1").trim_end().to_owned(),
        "x".repeat(200_000),
        line("\"size\":18446744073709551615"),
        line("\"size\":0").repeat(MESSAGES_MAX + 1),
    ] {
        assert!(batch(text.clone()).is_err(), "{}", &text[..text.len().min(100)]);
    }
    assert!(matches!(batch(line("\"size\":101") + &"x".repeat(101)), Err(ApiError::TooLarge { limit: 100 })));
    assert_eq!(batch(line("\"size\":0").repeat(MESSAGES_MAX)).unwrap().len(), MESSAGES_MAX);
}

#[test]
fn identifiers_are_sixteen_bytes() {
    let bytes = import_id(ID).unwrap().message;
    assert_eq!((bytes[0], bytes[15]), (0, 0xff));
    for bad in [
        "",
        "00",
        &ID[1..],
        &format!("{ID}0"),
        "+0112233445566778899aabbccddeeff",
        "0011223344556677889xaabbccddeeff",
    ] {
        assert!(import_id(bad).is_err(), "{bad}");
    }
}

#[test]
fn flags_are_distinguished_from_keywords() {
    let flags = |text: &str| flags(text.split_whitespace());
    let found = flags("\\seen \\Recent work Work $Label1 \\Draft").unwrap();
    assert_eq!(found.system, SystemFlags::SEEN.with(SystemFlags::DRAFT));
    assert_eq!(
        found.keywords.iter().map(|keyword| keyword.as_str()).collect::<Vec<_>>(),
        ["work", "$Label1"]
    );
    assert!(flags("\\Unknown").is_err() && flags("a(b").is_err() && flags("ü").is_err());
}

#[test]
fn basic_credentials_are_parsed() {
    let of = |value: &[u8]| {
        let request = Request::builder().header("authorization", value).body(()).unwrap();
        credentials(&request.into_parts().0).ok()
    };
    let pair = |name: &str, password: &str| Some((name.to_owned(), password.to_owned()));
    assert_eq!(of(b"Basic YTpiOmM="), pair("a", "b:c"));
    assert_eq!(of(b"basic  w6Q6w7w="), pair("ä", "ü"));
    for bad in [
        "Basic",
        "Basic YQ==",
        "Bearer YTpi",
        "Basic !!!",
        "Basic //79",
        &format!("Basic {}", "YTpi".repeat(1000)),
    ] {
        assert_eq!(of(bad.as_bytes()), None, "{bad}");
    }
    assert_eq!(of(b"Basic \xff"), None);
    assert!(credentials(&Request::new(()).into_parts().0).is_err());
}

#[test]
fn quotas_and_local_parts_are_validated() {
    let quota = |text: &str| serde_json::from_str::<wire::Quota>(text).map(crate::convert::quota).ok();
    assert_eq!(quota("5"), Some(QuotaChoice::Bytes(5)));
    assert_eq!(quota("\"unlimited\""), Some(QuotaChoice::Unlimited));
    assert_eq!(quota("\"default\""), Some(QuotaChoice::Default));
    assert!(quota("-1").is_none() && quota("\"5G\"").is_none() && quota("null").is_none());
    assert_eq!(local_part("x", "a.b").unwrap(), local_part("x", "a.b@example.org").unwrap());
    assert!(
        local_part("x", "a\0b").is_err() && local_part("x", "@").is_err() && local_part("x", "").is_err()
    );
}

#[test]
fn deletions_need_the_name() {
    let confirmation = |text: &str| confirm(&serde_json::from_str(text).unwrap(), "ex0001").is_ok();
    assert!(confirmation("{\"confirm\":\"EX0001\"}"));
    assert!(!confirmation("{}") && !confirmation("{\"confirm\":\"ex0002\"}"));
}

#[test]
fn failures_have_their_status() {
    for (failure, status) in [
        (ApiError::from(Refusal::NotAllowed), 403),
        (ApiError::from(Refusal::UnknownAlias), 404),
        (ApiError::from(Refusal::LastOperator), 409),
        (ApiError::from(Refusal::NoDestinations), 422),
        (ApiError::from(estafette_mailbox::Refusal::OverQuota), 422),
        (ApiError::from(estafette_mailstore::Error::NoShard(estafette_types::ShardId(1))), 503),
        (ApiError::from(estafette_mailstore::Error::Raft(estafette_raft::Error::Full)), 503),
        (ApiError::from(estafette_mailbox::Error::Undecodable), 500),
        (ApiError::TooManyFailures, 429),
    ] {
        let words = failure.to_string();
        assert_eq!(failure.into_response().status().as_u16(), status, "{words}");
    }
    let challenge = ApiError::AuthenticationRequired.into_response();
    assert!(challenge.headers().contains_key("www-authenticate"));
}

//! Other verifiers check the signatures in `tests/clients/sending/test_dkim.py`.

use super::*;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use proptest::prelude::*;

fn digest(message: &[u8], piece_bytes: usize) -> Digest {
    let mut digester = Digester::default();
    message.chunks(piece_bytes).for_each(|piece| digester.update(piece));
    digester.finish().unwrap()
}

/// RFC 6376 §3.4.4, step by step.
fn relaxed_body(body: &str) -> String {
    let line = |line: &str| {
        let mut line = line.replace('\t', " ");
        while line.contains("  ") {
            line = line.replace("  ", " ");
        }
        line.trim_end_matches(' ').to_owned()
    };
    let mut lines: Vec<String> = body.split("\r\n").map(line).collect();
    while lines.last().is_some_and(String::is_empty) {
        lines.pop();
    }
    lines.iter().map(|line| format!("{line}\r\n")).collect()
}

proptest! {
    #[test]
    fn body_hash_follows_the_rfc_however_the_message_is_cut(
        header in "(A: b\r\n){0,2}",
        body in "(a|bcdefghijk| |\t|\r\n|\r\n|\x0c|é){0,24}",
        piece_bytes in 1..40usize,
    ) {
        let digest = digest(format!("{header}\r\n{body}").as_bytes(), piece_bytes);
        let expected = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, relaxed_body(&body).as_bytes());
        prop_assert_eq!(digest.body_hash(), expected.as_ref());
        let header = format!("{header}\r\n");
        prop_assert_eq!(digest.header(), header.as_bytes());
    }
}

fn signed_names(header: &str) -> String {
    let key = PrivateKey::generate(Algorithm::Ed25519).unwrap();
    let field = digest(header.as_bytes(), 7).sign(&key, "example.org", "one", 5).unwrap();
    assert!(field.lines().all(|line| line.len() <= 78 && !["", ";"].contains(&line.trim())), "{field}");
    let compact: String = field.split_ascii_whitespace().collect();
    compact.split(';').find_map(|tag| tag.strip_prefix("h=")).unwrap().to_owned()
}

#[test]
fn visible_fields_are_oversigned() {
    assert_eq!(
        signed_names("Received: x\r\nFROM: a\r\nTo: b\r\nto : c\r\nList-Id: d\r\nResent-To: e\r\n\r\n"),
        "from:from:reply-to:to:to:to:cc:subject:date:message-id:content-type:list-id:list-id:resent-to"
    );
    // A name beyond the limit would select a field that was not hashed.
    let count = |fields| signed_names(&"Cc: a\r\n".repeat(fields)).matches("cc").count();
    assert_eq!([count(16), count(17), count(1000)], [17, 16, 16]);
}

#[test]
fn an_endless_header_is_not_kept() {
    let mut digester = Digester::default();
    (0..5).for_each(|_| digester.update(&vec![b'a'; HEADER_MAX_BYTES / 4]));
    assert_eq!(digester.finish(), Err(Error::HeaderTooLarge));
}

#[test]
fn keys_survive_pem_and_rsa_is_published_as_subject_public_key_info() {
    let label = "PRIVATE KEY";
    for (algorithm, start) in [
        (Algorithm::Rsa, "v=DKIM1; k=rsa; p=MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA"),
        (Algorithm::Ed25519, "v=DKIM1; k=ed25519; p="),
    ] {
        let key = PrivateKey::generate(algorithm).unwrap();
        let pem = |der: &[u8]| {
            format!("-----BEGIN {label}-----\n{}\n-----END {label}-----", BASE64_STANDARD.encode(der))
        };
        let read = PrivateKey::from_pem(&pem(key.der())).unwrap();
        assert_eq!((read.algorithm(), read.public_key()), (algorithm, key.public_key()));
        assert!(record(algorithm, &key.public_key()).starts_with(start));
        assert_eq!(PrivateKey::from_pem(&pem(&key.der()[..30])).unwrap_err(), Error::Damaged);
    }
    assert_eq!(PrivateKey::from_pem("v=DKIM1; p=AAAA").unwrap_err(), Error::NoKey);
}

/// Version 0.1.0 stored the RSA keys that it generated in PKCS#1.
#[test]
fn an_rsa_key_in_pkcs1_is_read() {
    let key = PrivateKey::generate(Algorithm::Rsa).unwrap();
    let pkcs1 = yasna::parse_der(key.der(), |reader| {
        reader.read_sequence(|info| {
            let _version = info.next().read_der()?;
            let _algorithm = info.next().read_der()?;
            info.next().read_bytes()
        })
    });
    assert_eq!(PrivateKey::from_der(&pkcs1.unwrap()).unwrap().public_key(), key.public_key());
}

#[test]
fn published_records_are_checked() {
    use RecordProblem::*;
    let check = |texts: &[&str]| {
        check_record(Algorithm::Rsa, b"abcdef", &texts.iter().map(ToString::to_string).collect::<Vec<_>>())
    };
    for good in
        [&record(Algorithm::Rsa, b"abcdef"), "p=YWJj ZGVm;", "v=DKIM1;h=sha1 : sha256;s=email;t=s;p=YWJjZGVm"]
    {
        assert_eq!(check(&[good]), Ok(()), "{good}");
    }
    for (bad, problem) in [
        ("v=spf1 -all", Malformed),
        ("k=rsa; v=DKIM1; p=YWJjZGVm", Malformed),
        ("\"v=DKIM1; p=YWJjZGVm", Malformed),
        ("p=YWJjZGVm; p=YWJjZGVm", Malformed),
        ("v=DKIM1; p=", Revoked),
        ("v=DKIM1; p=YWJj", Truncated),
        ("v=DKIM1; p=AAAA", OtherKey),
        ("k=ed25519; p=YWJjZGVm", Excluded("k")),
        ("h=sha1; p=YWJjZGVm", Excluded("h")),
        ("s=other; p=YWJjZGVm", Excluded("s")),
    ] {
        assert_eq!(check(&[bad]), Err(problem), "{bad}");
    }
    assert_eq!([check(&[]), check(&["p=YWJjZGVm", "p="])], [Err(Missing), Err(Several)]);
}

//! The exchange of RFC 7677 §3, and deviations from it.

use super::*;
use crate::{Exchange, Mechanism, Step};

const FIRST: &str = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const SALT: &str = "W22ZaJ0SNY7soEsUEjb6gQ==";
const NONCE: &str = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const PROOF: &str = "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).unwrap();

fn verifier(password: &str) -> Option<Verifier> {
    Verifier::derive(password, &STANDARD.decode(SALT).unwrap(), ITERATIONS)
}

fn challenged(first: &str) -> Exchange {
    let step = Exchange::new(Mechanism::ScramSha256).advance(first.as_bytes());
    let Ok(Step::Scram(Request::Start(first))) = step else { panic!("{step:?}") };
    first.challenge_with_nonce(&STANDARD.decode(SALT).unwrap(), ITERATIONS, SERVER_NONCE).into()
}

fn proof(first: &str, last: &str) -> Result<Box<ClientProof>, Error> {
    match challenged(first).advance(last.as_bytes())? {
        Step::Scram(Request::Verify(proof)) => Ok(proof),
        step => panic!("{step:?}"),
    }
}

fn text(exchange: &Exchange) -> String {
    String::from_utf8(STANDARD.decode(exchange.challenge()).unwrap()).unwrap()
}

#[test]
fn the_example_of_rfc_7677() {
    assert_eq!(text(&challenged(FIRST)), format!("{NONCE},s={SALT},i=4096"));
    let proof = proof(FIRST, &format!("c=biws,{NONCE},{PROOF}")).unwrap();
    assert_eq!((&*proof.authzid, &*proof.authcid), ("", "user"));
    let signed = || Exchange::from(proof.verify(&verifier("pencil").unwrap()).unwrap());
    assert_eq!(text(&signed()), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_eq!(signed().respond(b""), Ok(Step::Scram(Request::Finish)));
    assert_eq!(signed().respond(b"*"), Err(Error::Cancelled));
    assert_eq!(signed().advance(b"x"), Err(Error::Malformed));
    assert_eq!(proof.verify(&verifier("Pencil").unwrap()), None);
    assert_eq!(proof.verify(&Verifier::default()), None);
    let shown = format!("{proof:?} {:?}", verifier("pencil").unwrap());
    assert_eq!(shown, "ClientProof { authcid: \"user\", .. } Verifier(…)");
}

#[test]
fn a_proof_is_valid_only_for_its_own_exchange() {
    let last = format!("c=biws,{NONCE},{PROOF}");
    for (first, last) in [
        (FIRST.replace("n,,", "y,,"), last.clone()),
        (FIRST.replace("n,,", "n,a=admin,"), last.clone()),
        (FIRST.to_owned(), last.replace("$k0", "$k1")),
        (FIRST.to_owned(), last.replace(SERVER_NONCE, "")),
        (FIRST.to_owned(), format!("c=biws,{NONCE},p=AAAA")),
        (FIRST.to_owned(), format!("c=biws,{NONCE},m=1,{PROOF}")),
        (FIRST.to_owned(), format!("c=biws,{NONCE}")),
        (FIRST.to_owned(), String::new()),
    ] {
        assert_eq!(proof(&first, &last), Err(Error::Malformed), "{first} {last}");
    }
    let right = verifier("pencil").unwrap();
    for (first, last) in [
        (FIRST.replace("user", "other"), last.clone()),
        (FIRST.replace("n,,", "y,,"), last.replace("biws", "eSws")),
        (FIRST.to_owned(), format!("c=biws,{NONCE},x=1,{PROOF}")),
    ] {
        assert_eq!(proof(&first, &last).unwrap().verify(&right), None, "{first} {last}");
    }
}

#[test]
fn names_are_unescaped_and_prepared() {
    let first = ClientFirst::parse("y,a=a=3Db,n=ju\u{308}rgen=2C=3D2C,r=x,z=ignored").unwrap();
    assert_eq!((&*first.authzid, &*first.authcid), ("a=b", "j\u{fc}rgen,=2C"));
}

#[test]
fn malformed_first_messages_are_rejected() {
    let long_nonce = format!("n,,n=u,r={}", "x".repeat(NONCE_MAX_BYTES + 1));
    let long_name = format!("n,,n={},r=x", "u".repeat(MESSAGE_MAX_BYTES));
    for message in [
        "",
        "n,,n=u",
        "n,,n=,r=x",
        "n,,n=u,r=",
        "n,,n=u,r=x y",
        "n,,n=u,r=x,",
        "n,,r=x,n=u",
        "n,,n=a=b,r=x",
        "n,,n=a=2\u{e9},r=x",
        "n,,n=a\0,r=x",
        "n,admin,n=u,r=x",
        "n,,m=1,n=u,r=x",
        "p=tls-exporter,,n=u,r=x",
        &long_nonce,
        &long_name,
    ] {
        assert_eq!(ClientFirst::parse(message), Err(Error::Malformed), "{message:?}");
    }
}

#[test]
fn the_longest_challenge_fits_an_smtp_reply_line() {
    let first = ClientFirst::parse(&format!("n,,n=u,r={}", "x".repeat(NONCE_MAX_BYTES))).unwrap();
    let challenge = first.challenge(&[0; 16], NonZeroU32::MAX, &[0; 18]);
    assert!(format!("334 {}\r\n", challenge.encoded()).len() <= 512);
}

/// The first six cases are from RFC 4013 §3.
#[test]
fn passwords_are_prepared() {
    for (given, prepared) in [
        ("I\u{ad}X", Some("IX")),
        ("user", Some("user")),
        ("USER", Some("USER")),
        ("\u{aa}", Some("a")),
        ("\u{2168}", Some("IX")),
        ("\u{7}", None),
        ("a\u{1680}b", Some("a b")),
        ("\u{ad}\u{feff}", None),
    ] {
        assert_eq!(verifier::saslprep(given).as_deref(), prepared, "{given:?}");
    }
    assert_eq!(verifier("pen\u{ad}cil"), verifier("pencil"));
    assert_eq!(verifier("\u{ad}"), None);
}

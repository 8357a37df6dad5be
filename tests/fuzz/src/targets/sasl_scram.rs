//! Runs a SCRAM exchange, with one message on each line of the input and without base64. The steps
//! come in order, the challenge is one short line, and no input proves an unknown password.

use estafette_sasl::scram::{Request, Verifier};
use estafette_sasl::{Exchange, Mechanism, Step};
use std::num::NonZeroU32;

pub(super) fn run(data: &[u8]) {
    if let Ok(password) = str::from_utf8(data) {
        let verifier = Verifier::derive(password, b"salt", NonZeroU32::MIN);
        let is_printable = !password.is_empty() && password.bytes().all(|byte| byte.is_ascii_graphic());
        assert!(verifier.is_some() || !is_printable);
    }
    let mut messages = data.split(|byte| *byte == b'\n');
    let Ok(step) = Exchange::new(Mechanism::ScramSha256).advance(messages.next().unwrap_or_default()) else {
        return;
    };
    let Step::Scram(Request::Start(first)) = step else { panic!("{step:?}") };
    assert!(!first.authcid.is_empty() && !first.authcid.contains(char::is_control));
    let names = (first.authzid.clone(), first.authcid.clone());
    // These bytes make the server's nonce a run of `A`, which the seeds repeat.
    let exchange = Exchange::from(first.challenge(b"salt", NonZeroU32::MIN, &[0; 18]));
    assert!(exchange.challenge().len() <= 500 && !exchange.challenge().contains(['\r', '\n', '"']));
    let Ok(step) = exchange.advance(messages.next().unwrap_or_default()) else { return };
    let Step::Scram(Request::Verify(proof)) = step else { panic!("{step:?}") };
    assert_eq!(proof.verify(&Verifier::default()), None);
    assert_eq!((proof.authzid, proof.authcid), names);
}

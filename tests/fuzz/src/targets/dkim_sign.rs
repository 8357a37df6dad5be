//! DKIM signing: any message gets one well-formed field, however it is cut into pieces.

use estafette_dkim::{Digester, PrivateKey};
use estafette_outbound::convert::Survey;

/// The beginning of an Ed25519 key in PKCS#8, which the 32 bytes of the seed follow (RFC 8410 §7).
const PKCS8_START: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

pub fn run(data: &[u8]) {
    let digest = |piece_bytes: usize| {
        let mut digester = Digester::default();
        data.chunks(piece_bytes).for_each(|piece| digester.update(piece));
        digester.finish()
    };
    let (Ok(whole), Ok(cut)) = (digest(usize::MAX), digest(data.len() % 7 + 1)) else { return };
    // Bare line endings are converted before a message is signed.
    assert!(whole == cut || Survey::of(data).is_binary);
    let key = PrivateKey::from_der(&[PKCS8_START, &[7; 32]].concat()).unwrap();
    let field = whole.sign(&key, "example.org", "one", 5).unwrap();
    assert_eq!(estafette_mime::fields(field.as_bytes()).count(), 1);
    assert!(field.is_ascii() && field.lines().all(|line| (2..=78).contains(&line.len())));
}

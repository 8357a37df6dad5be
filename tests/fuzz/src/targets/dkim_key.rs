//! Imported DKIM keys, in PEM and DER, and published key records.

use estafette_dkim::{Algorithm, PrivateKey, check_record, record};

pub fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data).into_owned();
    for key in [PrivateKey::from_pem(&text), PrivateKey::from_der(data)].into_iter().flatten() {
        let public_key = PrivateKey::from_der(key.der()).unwrap().public_key();
        check_record(key.algorithm(), &key.public_key(), &[record(key.algorithm(), &public_key)]).unwrap();
    }
    if check_record(Algorithm::Rsa, b"abcdef", std::slice::from_ref(&text)).is_ok() {
        assert!(text.split_ascii_whitespace().collect::<String>().contains("YWJjZGVm"));
    }
}

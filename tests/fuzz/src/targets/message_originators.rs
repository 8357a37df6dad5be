//! Parses the value of a From field for the check on submission. Whenever the value is accepted,
//! the result includes every address that IMAP would show for it.

use estafette_message::originators;

pub(super) fn run(data: &[u8]) {
    let Some(found) = originators(data) else { return };
    assert!(!found.is_empty() && found.iter().all(|address| address.matches('@').count() == 1));
    // An address that is not valid is rejected by the caller.
    let parsed = found.iter().map(|address| estafette_types::Address::parse(address).ok());
    let Some(parsed) = parsed.collect::<Option<Vec<_>>>() else { return };
    for shown in estafette_mime::addresses(data, 1000) {
        let Ok(shown) = estafette_types::Address::parse(&shown) else { continue };
        assert!(parsed.contains(&shown), "{shown} is not among {found:?}");
    }
}

//! Checks the reader of feeds. No input is signed, and a feed survives signing and reading.

use estafette_spam_checks::feed::{Feed, FeedKey};

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let Some(key) = FeedKey::from_secret(b"fuzzing") else { return };
    assert!(Feed::verify(&text, &key.public()).is_err());
    let Ok(feed) = Feed::parse(&text) else { return };
    for checksum in feed.checksums() {
        assert!(!feed.lists(checksum) || checksum.is_usable());
    }
    let _ = feed.check_time(Some(&feed), 0);
    assert_eq!(Feed::verify(&key.sign(feed.issued_ms, feed.checksums()), &key.public()), Ok(feed));
}

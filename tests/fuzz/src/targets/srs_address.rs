//! SRS: any local part can be offered for reversal, and every rewritten sender comes back.

use estafette_srs::{Srs, is_srs};

const NOW: u64 = 1_800_000_000;

pub fn run(data: &[u8]) {
    let Ok(local) = str::from_utf8(data) else { return };
    let srs = Srs::new(["first secret"]);
    assert!(srs.reverse(local, NOW).is_err() || is_srs(local));
    let rewritten = srs.forward(local, "example.net", NOW).unwrap();
    let (back, domain) = srs.reverse(&rewritten, NOW).unwrap();
    if rewritten.starts_with("SRS0") {
        assert_eq!((back.as_str(), domain.as_str()), (local, "example.net"));
    } else {
        assert!(is_srs(&back) && local.ends_with(&back[4..]));
    }
    assert!(srs.reverse(&rewritten.to_ascii_lowercase(), NOW).is_ok());
}

//! Checks the reader of `X-Spam-Status`. Its memory is proportional to the input, the scores are
//! positive and descend, and only the word `virus` makes a score infinite.

use crate::bounded;
use estafette_spam_checks::verdict::adverse_stages;

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let stages = bounded(4096 + 64 * data.len(), || adverse_stages(&text));
    assert!(stages.is_sorted_by(|one, other| one.1 >= other.1));
    for (stage, score) in stages {
        assert!(score > 0.0 && (score.is_finite() || text.contains("virus")));
        assert!(!stage.contains([',', ':']));
    }
}

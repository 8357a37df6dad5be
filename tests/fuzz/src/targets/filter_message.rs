//! Parses arbitrary bytes as a message for the spam filter. Parsing, tokenising and fingerprinting
//! stay within a memory bound, and a message matches its own fingerprint.

use crate::bounded;
use estafette_filter::Message;
use estafette_filter::bayes::{Corpus, Excerpt, Sample};
use estafette_filter::builtin_rules::matching_builtins;
use estafette_filter::sketch::{Campaigns, Checksums};

pub(super) fn run(data: &[u8]) {
    bounded(256 * 1024 * 1024, || {
        let message = Message::read(data, true);
        assert!(message.shown().map(str::len).sum::<usize>() <= 4 * data.len() + 64);
        let _ = (matching_builtins(&message), Sample::of_excerpt(&Excerpt::of(&message)));
        let _ = Corpus::decode(&[b"estcor\0\x01", data].concat());
        let checksums = Checksums::of(&message);
        let mut campaigns = Campaigns::default();
        campaigns.add(1, checksums.clone());
        assert!(campaigns.find(&checksums).is_some(), "a message is a copy of itself");
    });
}

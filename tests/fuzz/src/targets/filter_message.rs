//! Parses arbitrary bytes as a message for the spam filter. Parsing, tokenising, fingerprinting and
//! the phishing checks stay within a memory bound, and a message matches its own fingerprint.

use crate::bounded;
use estafette_spam_checks::Message;
use estafette_spam_checks::bayes::{Corpus, Excerpt, Sample};
use estafette_spam_checks::builtin_rules::matching_builtins;
use estafette_spam_checks::candidates::{self, Envelope, Familiarity, NAMED_MAX, SENDERS_MAX};
use estafette_spam_checks::network::is_zone;
use estafette_spam_checks::phishing::{Organization, Phishing};
use estafette_spam_checks::sketch::{Campaigns, Checksums};
use std::sync::LazyLock;

static PHISHING: LazyLock<Phishing> = LazyLock::new(|| Phishing::shipped().unwrap_or_default());

pub(super) fn run(data: &[u8]) {
    let phishing = &*PHISHING;
    bounded(256 * 1024 * 1024, || {
        let message = Message::read(data, true);
        assert!(message.shown().map(str::len).sum::<usize>() <= 4 * data.len() + 64);
        let _ = (matching_builtins(&message), Sample::of_excerpt(&Excerpt::of_stored(&message)));
        let own = Organization { domains: vec!["example.org".to_owned()], ..Organization::default() };
        for finding in phishing.examine(&message, &[own]) {
            assert!(finding.warning.is_none_or(|value| value.bytes().all(|b| (b' '..=b'~').contains(&b))));
        }
        let envelope = Envelope { hello: "", sender: "", recipients: &[] };
        let domains = candidates::choose(&message, Some(envelope), phishing, |_| Familiarity::Unknown);
        assert!(domains.len() <= SENDERS_MAX + NAMED_MAX && domains.iter().all(|one| is_zone(&one.name)));
        let _ = Corpus::decode(&[b"estcor\0\x03", data].concat());
        let checksums = Checksums::of(&message);
        let mut campaigns = Campaigns::default();
        campaigns.add(1, checksums.clone());
        assert!(campaigns.find(&checksums).is_some(), "a message is a copy of itself");
    });
}

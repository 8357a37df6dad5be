//! Scores the content of outgoing mail, for hijack detection.
//!
//! The client, the envelope and DNS say nothing about a message from an authenticated user, so only
//! the stages that read the content run. Nothing is recorded, and nothing is learned.

use crate::{PolicyOwner, SpamFilter};
use bytes::Bytes;
use estafette_spam_checks::bayes::Sample;
use estafette_spam_checks::builtin_rules::matching_builtins;
use estafette_spam_checks::evidence::{History, Lookups};
use estafette_spam_checks::verdict::{Class, class_of};
use estafette_spam_checks::{Evidence, Message, stages};
use std::net::Ipv4Addr;
use std::sync::Arc;

const CONTENT_STAGES: [&str; 2] = ["rules", "bayes"];

impl SpamFilter {
    /// Whether the content of a message, or of its beginning, is spam by the cluster's policy. Runs
    /// on the worker pool.
    pub async fn has_spam_content(self: &Arc<Self>, message: Bytes, is_whole: bool) -> bool {
        let spam_filter = Arc::clone(self);
        self.pool.run(async move { spam_filter.classify_content(&Message::read(&message, is_whole)) }).await
            != Class::Ham
    }

    fn classify_content(&self, message: &Message<'_>) -> Class {
        let rules = self.rules.load_full();
        let is_trained = self.state.read().training().census().is_usable();
        let sample = is_trained.then(|| Sample::of(message));
        let bayes = sample.and_then(|sample| self.state.read().training().classify(&sample));
        let evidence = Evidence {
            client: Ipv4Addr::LOCALHOST.into(),
            hello: "",
            sender: "",
            recipients: &[],
            message,
            hits: &rules.hits(message, &matching_builtins(message)),
            phishing: &[],
            lookups: &Lookups::default(),
            history: &History { bayes, ..History::default() },
            sealers: &[],
        };
        let content = stages::STAGES.iter().filter(|stage| CONTENT_STAGES.contains(&stage.name));
        let results: Vec<_> = content.filter_map(|stage| stage.result(&evidence)).collect();
        class_of(&results, &PolicyOwner::Domain(None).policy(&self.directory.read()))
    }
}

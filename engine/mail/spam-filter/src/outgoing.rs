//! Scores the content of outgoing mail, for hijack detection.
//!
//! The scan is that of every submission. The client, the envelope and the recipient's preferences say
//! nothing about the author, so only the stages that read the content count. Nothing is learned.

use crate::{PolicyOwner, ScanInput, SpamFilter};
use bytes::Bytes;
use estafette_spam_checks::Message;
use estafette_spam_checks::sketch::{Checksums, Sketch};
use estafette_spam_checks::stages::{self, PHISHING};
use estafette_spam_checks::verdict::{Class, decide};
use estafette_types::AccountId;
use std::net::Ipv4Addr;
use std::sync::Arc;

const CONTENT_STAGES: [&str; 8] =
    ["attachment_hash", "reported_hash", "bayes", "uribl", "rules", PHISHING, "ocr", "malformed"];

/// The share of the threshold from which on content is nearly spam.
const NEARLY_SPAM_SHARE: f64 = 0.5;

/// Content that has scored as spam, or nearly so.
#[derive(Clone, Debug)]
pub struct SuspectContent {
    /// Whether it is spam by the cluster's policy.
    pub is_spam: bool,
    /// The sketch of its text, by which the copies of a mailing are recognized.
    pub sketch: Sketch,
}

impl SpamFilter {
    /// Scores the content of a message of `author`, or of its beginning. Returns `None` if it is harmless.
    #[crate::boxed]
    pub async fn suspect_content(
        self: Arc<Self>,
        author: AccountId,
        pieces: Vec<Bytes>,
        is_whole: bool,
    ) -> Option<SuspectContent> {
        let input = ScanInput {
            client: Ipv4Addr::LOCALHOST.into(),
            relay: None,
            hello: String::new(),
            sender: String::new(),
            recipients: Vec::new(),
            accounts: Vec::new(),
            pieces: pieces.clone(),
            is_whole,
            submitter: Some(author),
            signed_header: None,
        };
        let mut scan = *self.scan_message(input).await;
        scan.results.retain(|result| CONTENT_STAGES.contains(&result.stage.as_str()));
        // The classifier spares known senders, but here the login itself is in doubt.
        let bayes = scan.results.iter_mut().find(|result| result.stage == "bayes");
        if let Some((result, (_, prediction))) = bayes.zip(scan.bayes.as_ref()) {
            // An abstention says too little to count towards a hold.
            let abstains = prediction.calibrated().is_err();
            result.effect = stages::bayes_result(prediction, abstains).0;
        }
        let verdict = decide(&scan.results, &PolicyOwner::Domain(None).policy(&self.directory.read()));
        let is_spam = verdict.class != Class::Ham;
        if !is_spam && verdict.score < verdict.threshold * NEARLY_SPAM_SHARE {
            return None;
        }
        let sketch = async move { Checksums::of(&Message::read(&pieces.concat(), is_whole)).sketch };
        Some(SuspectContent { is_spam, sketch: self.pool.run(sketch).await })
    }
}

//! The `malformed` stage: empty messages, invalid header names, and From addresses in several
//! domains.

use super::{Needs, Stage, score};
use estafette_model::phrase;

/// Equal to a DMARC failure with `p=reject`. Only the first From address is authenticated, and a
/// mail client may display another (RFC 7489 §6.6.1).
const MULTIPLE_DOMAINS_SCORE: f64 = 8.0;

pub(super) static STAGE: Stage = Stage {
    name: "malformed",
    description: "detects empty messages, invalid headers, and From addresses in several domains",
    needs: Needs::Message,
    is_default_on: true,
    run: |evidence| {
        let message = evidence.message;
        let mut domains = message.authors().iter().filter_map(|author| Some(author.rsplit_once('@')?.1));
        if domains.next().is_some_and(|first| domains.any(|other| other != first)) {
            return score(MULTIPLE_DOMAINS_SCORE, phrase!("authors"));
        }
        let is_empty = message.shown().all(|text| text.trim().is_empty())
            && message.files().is_empty()
            && message.links().is_empty()
            && message.subject().trim().is_empty();
        if is_empty {
            return score(2.0, phrase!("empty"));
        }
        // A message from a file may start with an mbox separator line.
        let fields = message.all_fields().iter().skip(usize::from(message.header().starts_with(b"From ")));
        let broken = fields.filter(|field| field.name().iter().any(|b| *b <= b' ' || *b >= 127));
        if broken.count() > 0 { score(1.5, phrase!("header-name")) } else { None }
    },
};

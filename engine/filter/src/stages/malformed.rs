//! F-22: messages that say nothing, and headers that no mail program writes.

use super::{Needs, Stage, points};

/// As much as for a forged author: only the first is checked, and mail programs may show another (RFC 7489 §6.6.1).
const OF_SEVERAL_AUTHORS: f64 = 8.0;

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: "malformed",
    does: "looks for empty messages and broken headers",
    needs: Needs::Message,
    is_on: true,
    judge: |evidence| {
        let message = evidence.message;
        let mut domains = message.authors().iter().filter_map(|author| Some(author.rsplit_once('@')?.1));
        if domains.next().is_some_and(|first| domains.any(|other| other != first)) {
            return points(OF_SEVERAL_AUTHORS, "it names authors of several domains, as forgers do");
        }
        let says_nothing = message.shown().all(|text| text.trim().is_empty())
            && message.files().is_empty()
            && message.links().is_empty()
            && message.subject().trim().is_empty();
        if says_nothing {
            return points(2.0, "it says nothing: no text, no subject, no attachment");
        }
        // Messages in files may begin with the line of an mbox.
        let fields = message.all_fields().iter().skip(usize::from(message.header().starts_with(b"From ")));
        let broken = fields.filter(|field| field.name().iter().any(|b| *b <= b' ' || *b >= 127));
        if broken.count() > 0 { points(1.5, "its header has lines that are no fields") } else { None }
    },
};

//! The `dnsbl` stage: at least half of the configured blocklists list the client's IP address.

use super::{Needs, Stage, failed, score};
use crate::evidence::Answer;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "dnsbl",
    description: "looks up the client's IP address in DNS blocklists",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.dnsbl {
        Answer::Got((asked, listing)) if !listing.is_empty() && listing.len() * 2 >= *asked => score(
            4.0,
            phrase!(
                "dnsbl",
                client = evidence.client.to_string(),
                count = listing.len().to_string(),
                total = asked.to_string(),
                lists = listing.join(", ")
            ),
        ),
        Answer::Failed(why) => failed(phrase!("dnsbl-lookup"), why),
        _ => None,
    },
};

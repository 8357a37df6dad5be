//! The `uribl` stage: at least half of the configured blocklists list a linked domain.

use super::{Needs, Stage, failed, score};
use crate::evidence::Answer;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "uribl",
    description: "looks up the domains of links in DNS blocklists",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.uribl {
        Answer::Got((asked, domains)) => {
            let (domain, lists) =
                domains.iter().find(|(_, lists)| !lists.is_empty() && lists.len() * 2 >= *asked)?;
            score(
                5.0,
                phrase!(
                    "uribl",
                    domain = domain,
                    count = lists.len().to_string(),
                    total = asked.to_string(),
                    lists = lists.join(", ")
                ),
            )
        }
        Answer::Failed(why) => failed(phrase!("uribl-lookup"), why),
        Answer::NotAsked => None,
    },
};

//! The `uribl` stage: at least half of the configured blocklists list a linked domain.

use super::{Needs, Stage, failed, score};
use crate::evidence::Answer;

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
                format!(
                    "the linked domain {domain} is listed in {} of {asked} URIBLs: {}",
                    lists.len(),
                    lists.join(", ")
                ),
            )
        }
        Answer::Failed(why) => failed("the URIBL lookup", why),
        Answer::NotAsked => None,
    },
};

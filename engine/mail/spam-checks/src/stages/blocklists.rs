//! The `dnsbl` and `uribl` stages: DNS blocklists list the client's IP address, or a domain that
//! the message names or comes from.
//!
//! Invariants: a list counts once, with the highest weight among its return codes and the domains. The
//! description names every listing, even one that adds nothing, and every list that gave no answer.

use super::{Needs, Stage};
use crate::candidates::Role;
use crate::evidence::{ListResponse, Listing, Listings};
use crate::explain::printable;
use crate::network::{DNSBL_WEIGHT, URIBL_WEIGHT};
use crate::verdict::{Effect, Rounded};
use estafette_model::{Phrase, phrase};
use std::collections::{BTreeMap, BTreeSet};

pub(super) static DNSBL: Stage = Stage {
    name: "dnsbl",
    description: "looks up the client's IP address in DNS blocklists",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| {
        let describe = |one: &Listing| phrase!("client-listed", name = &one.name, list = &one.list);
        run(&evidence.lookups.dnsbl, DNSBL_WEIGHT, describe)
    },
};

pub(super) static URIBL: Stage = Stage {
    name: "uribl",
    description: "looks up the domains of links and senders in DNS blocklists",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| run(&evidence.lookups.uribl, URIBL_WEIGHT, describe_domain),
};

fn describe_domain(one: &Listing) -> Phrase {
    let name = printable(&one.name);
    match one.role {
        Role::Link => phrase!("link-listed", name = name, list = &one.list),
        Role::Sender => phrase!("sender-listed", name = name, list = &one.list),
        Role::Mention => phrase!("mention-listed", name = name, list = &one.list),
    }
}

fn run(found: &Listings, majority_score: f64, describe: fn(&Listing) -> Phrase) -> Option<(Effect, Phrase)> {
    if found.items.is_empty() {
        return None;
    }
    let mut listed = Vec::new();
    let mut problems = BTreeMap::new();
    for one in &found.items {
        match one.response {
            ListResponse::Listed(code, weight) => listed.push((one, code, weight * one.role.share())),
            ListResponse::Refused(code) => {
                problems.insert(
                    &one.list,
                    phrase!("blocklist-refused", list = &one.list, name = code.to_string()),
                );
            }
            ListResponse::Silent => {
                problems.insert(&one.list, phrase!("blocklist-silent", list = &one.list));
            }
        }
    }
    listed.sort_by(|one, other| other.2.total_cmp(&one.2));
    let mut clauses = Vec::new();
    let mut counted = BTreeSet::new();
    let mut sum = 0.0_f64;
    let mut votes: BTreeMap<&String, BTreeSet<&String>> = BTreeMap::new();
    for &(one, code, weight) in &listed {
        votes.entry(&one.name).or_default().extend((weight > 0.0).then_some(&one.list));
        let score = if counted.insert(&one.list) { weight } else { 0.0 };
        sum += score;
        clauses.push(match found.is_vote {
            true => phrase!("named", part = describe(one), name = code.to_string()),
            false => phrase!(
                "rule",
                part = describe(one),
                rule = code.to_string(),
                score = Rounded(score).to_string()
            ),
        });
    }
    let effect = match votes.values().map(BTreeSet::len).max() {
        None if found.items.len() == found.lists * found.names => Effect::Failed,
        None => Effect::Nothing,
        Some(count) if found.is_vote => {
            clauses.push(phrase!(
                "blocklist-vote",
                count = count.to_string(),
                total = found.lists.to_string()
            ));
            let has_majority = |name| votes.get(name).is_some_and(|lists| lists.len() * 2 >= found.lists);
            let shares =
                listed.iter().filter(|(one, ..)| has_majority(&one.name)).map(|(one, ..)| one.role.share());
            Effect::Score(majority_score * shares.fold(0.0, f64::max))
        }
        Some(_) => Effect::Score((sum * 100.0).round() / 100.0),
    };
    clauses.extend(problems.into_values());
    Some((effect, Phrase::clauses(clauses)))
}

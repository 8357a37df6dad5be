//! The `bulk` and `bulk_strict` stages: many recipients in the cluster received near-identical mail.
//!
//! Sign-in codes, receipts and letters to a school class are bulk mail too. Invariant: under the
//! default policy, the count alone stays far below the spam threshold. It takes other evidence as
//! well: about the campaign, about the sender, or from another stage (see [`composites`]).

use super::{BULK, BULK_STRICT, Needs, Stage, score};
use crate::attribution::Variant;
use crate::evidence::{Answer, AuthResult, Bulk, Evidence};
use crate::explain::printable;
use crate::state::{CopySender, DomainHash, Reputation, Stranger, Trigger};
use crate::verdict::{Effect, StageResult};
use estafette_model::{Phrase, phrase};

/// The scores of the count alone, for an authenticated sender and for an unauthenticated one.
const AUTHENTICATED_SCORE: f64 = 0.5;
const UNAUTHENTICATED_SCORE: f64 = 1.5;
/// The score of bulk mail with evidence against its origin.
const SPAM_SCORE: f64 = 7.5;
/// The score of a campaign with an abnormal complaint rate. It outweighs all negative scores.
const COMPLAINTS_SCORE: f64 = 12.0;
/// The highest score for an image that accompanies text, without complaints. It may be a logo.
const IMAGE_SCORE_MAX: f64 = 3.0;
/// The score of another stage that corroborates the count, and the score that the pair then adds.
const CORROBORATING_SCORE_MIN: f64 = 4.0;
const COMPOSITE_SCORE: f64 = 3.5;

pub(super) static STAGE: Stage = Stage {
    name: BULK,
    description: "counts the recipients of near-identical messages and attachments across the cluster",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let (part, bulk, assessment) = strongest(evidence)?;
        let what = match part {
            Part::Text => phrase!("bulk-text"),
            Part::File(name) => phrase!("attachment", name = printable(name)),
            Part::Image(name) => phrase!("image", name = printable(name)),
        };
        let Assessment { effect, reason, .. } = assessment;
        let reason = match bulk.marks {
            0 => reason,
            1 => phrase!("bulk-report", part = reason),
            marks => phrase!("bulk-reports", count = marks.to_string(), part = reason),
        };
        Some((effect, phrase!("bulk", count = bulk.recipients.to_string(), part = what, part2 = reason)))
    },
};

pub(super) static STRICT: Stage = Stage {
    name: BULK_STRICT,
    description: "treats unauthenticated bulk mail as spam without further evidence",
    needs: Needs::State,
    is_default_on: false,
    run: |evidence| {
        strongest(evidence).filter(|(.., assessment)| assessment.is_strict)?;
        score(SPAM_SCORE - UNAUTHENTICATED_SCORE, phrase!("bulk-strict"))
    },
};

/// The part of a message that belongs to a campaign, with its file name.
#[derive(Clone, Copy)]
enum Part<'a> {
    Text,
    File(&'a str),
    Image(&'a str),
}

/// The meaning of a campaign that has reached the bulk threshold, for one message.
struct Assessment {
    effect: Effect,
    /// The clause that follows the count in the description.
    reason: Phrase,
    /// Whether `bulk_strict` applies.
    is_strict: bool,
}

impl Assessment {
    fn new(score: f64, reason: Phrase) -> Assessment {
        Assessment { effect: Effect::Score(score), reason, is_strict: false }
    }

    fn failed(reason: Phrase) -> Assessment {
        Assessment { effect: Effect::Failed, reason, is_strict: false }
    }
}

fn value(effect: &Effect) -> f64 {
    if let Effect::Score(score) = effect { *score } else { 0.0 }
}

/// Returns the campaign with the highest score among those that have reached the threshold.
fn strongest<'a>(evidence: &Evidence<'a>) -> Option<(Part<'a>, &'a Bulk, Assessment)> {
    let history = evidence.history;
    let text = history.bulk.iter().map(|bulk| (Part::Text, bulk));
    let file = history.bulk_file.iter().map(|(name, bulk)| (Part::File(name), bulk));
    let image = history.bulk_picture.iter().map(|(name, bulk)| (Part::Image(name), bulk));
    // Of equal scores the last one wins, so the text comes last.
    let reached = image.chain(file).chain(text).filter(|(_, bulk)| bulk.recipients >= bulk.threshold);
    reached
        .map(|(part, bulk)| (part, bulk, assess(evidence, bulk, matches!(part, Part::Image(_)))))
        .max_by(|(.., a), (.., b)| value(&a.effect).total_cmp(&value(&b.effect)))
}

/// What SPF, DKIM and DMARC say about the sender.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    Authenticated,
    /// Nothing passed, and SPF or DMARC failed.
    Failed,
    /// Nothing passed and nothing failed, as for a domain that publishes no records.
    Unauthenticated,
    /// A DNS error prevented authentication.
    Unknown,
}

fn sender_of(evidence: &Evidence<'_>) -> Sender {
    let found = match &evidence.lookups.authentication {
        Answer::Got(found) => found,
        Answer::Failed(_) => return Sender::Unknown,
        Answer::NotAsked => return Sender::Unauthenticated,
    };
    let is_sealed = found.trusted_sealer(evidence.sealers).is_some();
    let may_be_signed = found.dkim == AuthResult::Unknown && evidence.message.has("dkim-signature");
    if is_sealed || [found.spf, found.dkim, found.dmarc].contains(&AuthResult::Pass) {
        Sender::Authenticated
    } else if [found.spf, found.dmarc].contains(&AuthResult::Fail) {
        Sender::Failed
    } else if found.spf == AuthResult::Unknown || may_be_signed {
        Sender::Unknown
    } else {
        Sender::Unauthenticated
    }
}

/// Returns the authenticated domain if its reputation is good.
fn reputable_domain(evidence: &Evidence<'_>) -> Option<DomainHash> {
    evidence.history.reputation.filter(|reputation| reputation.is_good())?;
    Some(DomainHash::of(&evidence.history.identity.as_ref()?.site_name()))
}

/// Returns how the sender counts in the campaign of the message's text, if senders are counted.
pub fn copy_sender(evidence: &Evidence<'_>) -> Option<CopySender> {
    let history = evidence.history;
    let text = history.attribution.as_ref()?;
    if history.reputation.is_some_and(Reputation::is_good) {
        let is_author = history.identity.as_ref().is_some_and(|identity| identity.is_author);
        let is_owner = is_author && (text.names_site || text.leads_to_site);
        return Some(if is_owner { CopySender::Owner } else { CopySender::Other });
    }
    let may_have_history = history.was_authenticated && sender_of(evidence) == Sender::Unknown;
    // Bounces and auto-replies have the texts of their software.
    let is_shared_text = evidence.sender.is_empty() || text.is_post_or_invitation;
    if may_have_history || is_shared_text || text.names_site || history.is_allowed_client {
        return Some(CopySender::Other);
    }
    let person = history.identity.as_ref().filter(|identity| identity.is_shared && identity.is_author);
    Some(CopySender::Stranger(Stranger {
        name: DomainHash::of(person.map_or(&text.site, |identity| &identity.author)),
        is_shared: person.is_some(),
        variant: text.variant,
        body: text.body,
    }))
}

/// Returns the variant of the text if its sender is a stranger.
fn variant_of_stranger(evidence: &Evidence<'_>) -> Option<Variant> {
    let CopySender::Stranger(stranger) = copy_sender(evidence)? else { return None };
    Some(stranger.variant)
}

/// Scores a campaign that has reached the bulk threshold.
fn assess(evidence: &Evidence<'_>, bulk: &Bulk, is_image: bool) -> Assessment {
    if bulk.is_reported_ham {
        return Assessment::new(0.0, phrase!("bulk-ham"));
    }
    let sender = sender_of(evidence);
    let is_allowed = evidence.history.is_allowed_client;
    // A company has one logo in its promotions and in its sign-in codes.
    let is_logo = is_image && (is_allowed || sender == Sender::Authenticated);
    // Phishing copies the text of genuine mail, which must not suffer from the reports.
    let is_imitated = || reputable_domain(evidence).is_some_and(|domain| bulk.blamed != Some(domain));
    if bulk.is_complained_of && !is_logo && !is_imitated() {
        return Assessment::new(COMPLAINTS_SCORE, phrase!("bulk-complaints"));
    }
    if is_allowed {
        return Assessment::new(0.0, phrase!("bulk-exempt"));
    }
    if bulk.spam_variant.is_some() && bulk.spam_variant == variant_of_stranger(evidence) {
        return Assessment::new(SPAM_SCORE, phrase!("bulk-strangers"));
    }
    let assessment = by_origin(evidence, bulk, sender);
    match assessment.effect {
        Effect::Score(score) if is_image => Assessment::new(score.min(IMAGE_SCORE_MAX), assessment.reason),
        _ => assessment,
    }
}

/// Scores bulk mail by its sender and by the clients of its copies. A DNS error alone adds no score.
fn by_origin(evidence: &Evidence<'_>, bulk: &Bulk, sender: Sender) -> Assessment {
    let history = evidence.history;
    let spam = |reason| Assessment::new(SPAM_SCORE, reason);
    match sender {
        Sender::Authenticated if history.reputation.is_some_and(Reputation::is_bad_across_campaigns) => {
            spam(phrase!("bulk-campaigns"))
        }
        Sender::Authenticated => Assessment::new(AUTHENTICATED_SCORE, phrase!("bulk-authenticated")),
        Sender::Failed => spam(phrase!("bulk-failed")),
        Sender::Unauthenticated if bulk.is_distributed => spam(phrase!("bulk-networks")),
        Sender::Unauthenticated if bulk.has_spamtrap_hit => spam(phrase!("bulk-spamtrap")),
        Sender::Unauthenticated => Assessment {
            is_strict: true,
            ..Assessment::new(UNAUTHENTICATED_SCORE, phrase!("bulk-unauthenticated"))
        },
        Sender::Unknown if history.was_authenticated && is_spf_unknown(evidence) => {
            Assessment::failed(phrase!("bulk-dns-known"))
        }
        // A spammer can deliberately use a domain whose name servers time out.
        Sender::Unknown if bulk.is_spam_campaign => spam(phrase!("bulk-dns-spam")),
        Sender::Unknown => Assessment::failed(phrase!("bulk-dns")),
    }
}

fn is_spf_unknown(evidence: &Evidence<'_>) -> bool {
    evidence.lookups.authentication.got().is_none_or(|found| found.spf == AuthResult::Unknown)
}

/// Returns the results for a count that another stage corroborates. Each is named after both stages,
/// as in `bulk+dnsbl`, and counts only under a policy that enables both.
///
/// Content corroborates only unauthenticated mail, because genuine advertising matches many rules.
pub(super) fn composites(bulk: &Effect, results: &[StageResult]) -> Vec<StageResult> {
    if !(AUTHENTICATED_SCORE..SPAM_SCORE).contains(&value(bulk)) {
        return Vec::new();
    }
    let composite = |result: &StageResult| {
        let description = match result.stage.as_str() {
            "dnsbl" => phrase!("bulk-dnsbl"),
            "uribl" => phrase!("bulk-uribl"),
            _ if value(bulk) <= AUTHENTICATED_SCORE => return None,
            "rules" => phrase!("bulk-rules"),
            "ocr" => phrase!("bulk-ocr"),
            _ => return None,
        };
        Some(StageResult {
            stage: format!("{BULK}+{}", result.stage),
            effect: Effect::Score(COMPOSITE_SCORE),
            description,
        })
    };
    let strong = results.iter().filter(|result| value(&result.effect) >= CORROBORATING_SCORE_MIN);
    strong.filter_map(composite).collect()
}

/// The results that bulk detection would give a message if a [`Trigger`] fired later.
#[derive(Clone, Debug, PartialEq)]
pub struct Prospect {
    /// The development of the campaign.
    pub trigger: Trigger,
    /// The results that would replace those for which [`is_bulk_result`] holds. They have no
    /// descriptions.
    pub results: Vec<StageResult>,
}

/// Returns the prospects of a message with these `results`, the weakest trigger first. `is_image`
/// selects the campaign of an image that accompanies the text.
pub fn prospects(evidence: &Evidence<'_>, results: &[StageResult], is_image: bool) -> Vec<Prospect> {
    let count = Bulk::default();
    let blamed = reputable_domain(evidence);
    let spam_variant = variant_of_stranger(evidence).filter(|_| !is_image);
    let origin = spam_variant.map_or(Trigger::Origin, Trigger::OriginOrStrangers);
    let complaints = blamed.map_or(Trigger::Complaints, Trigger::ComplaintsAbout);
    let developments = [
        Some((Trigger::Count, count)),
        Some((origin, Bulk { is_distributed: true, is_spam_campaign: true, ..count })),
        spam_variant.map(|variant| (Trigger::Strangers(variant), Bulk { spam_variant, ..count })),
        Some((complaints, Bulk { is_complained_of: true, blamed, ..count })),
    ];
    let result =
        |stage: &str, effect| StageResult { stage: stage.to_owned(), effect, description: Phrase::default() };
    let prospect = |(trigger, bulk): (Trigger, Bulk)| {
        let Assessment { effect, is_strict, .. } = assess(evidence, &bulk, is_image);
        let mut results = composites(&effect, results);
        results.push(result(BULK, effect));
        if is_strict {
            results.push(result(BULK_STRICT, Effect::Score(SPAM_SCORE - UNAUTHENTICATED_SCORE)));
        }
        Prospect { trigger, results }
    };
    developments.into_iter().flatten().map(prospect).collect()
}

/// Returns whether a result comes from `bulk`, `bulk_strict` or a composite of `bulk`.
pub fn is_bulk_result(result: &StageResult) -> bool {
    result.stage.starts_with(BULK)
}

/// Returns whether the client counts as an unauthenticated source of the message's campaigns.
pub fn is_unauthenticated_source(evidence: &Evidence<'_>) -> bool {
    !evidence.history.is_allowed_client
        && matches!(sender_of(evidence), Sender::Failed | Sender::Unauthenticated)
}

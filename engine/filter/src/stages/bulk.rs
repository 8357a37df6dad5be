//! The `bulk` stage: many recipients in the cluster received near-identical mail.
//!
//! Bulk mail is spam only if its sender is unauthenticated or has been reported for spam.

use super::{BULK, Needs, Stage, score};
use crate::evidence::{Answer, AuthResult, Bulk, Evidence};
use crate::explain::printable;
use crate::verdict::Effect;

/// The scores of bulk mail from an authenticated sender, and from an unauthenticated one.
const AUTHENTICATED_SCORE: f64 = 0.5;
pub(super) const UNAUTHENTICATED_SCORE: f64 = 7.5;
/// The highest score for an image that accompanies text, without complaints. It may be a logo.
const IMAGE_SCORE_MAX: f64 = 3.0;

pub(super) static STAGE: Stage = Stage {
    name: BULK,
    description: "counts the recipients of near-identical messages and attachments across the cluster",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let is_many = |bulk: &Bulk| bulk.recipients >= bulk.threshold;
        let file = evidence.history.bulk_file.as_ref().filter(|(_, bulk)| is_many(bulk));
        let (bulk, what) = match (evidence.history.bulk.filter(is_many), file) {
            (Some(bulk), _) => (bulk, "this or a near-identical message".to_owned()),
            (None, Some((name, bulk))) => (*bulk, format!("the attachment {}", printable(name))),
            (None, None) => return image_result(evidence),
        };
        let mut many = format!("{} recipients received {what}", bulk.recipients);
        match bulk.marks {
            0 => {}
            1 => many.push_str(", 1 user reported it as spam"),
            marks => many.push_str(&format!(", {marks} users reported it as spam")),
        }
        if bulk.is_reported_ham {
            return score(0.0, format!("{many}, but users reported it as ham"));
        }
        let (effect, sender_status) = score_by_sender(evidence);
        Some((effect, [&many, ", and ", sender_status].concat()))
    },
};

/// Scores an image that reached the bulk threshold although the rest of the message did not.
fn image_result(evidence: &Evidence<'_>) -> Option<(Effect, String)> {
    let picture = evidence.history.bulk_picture.as_ref();
    let (name, bulk) =
        picture.filter(|(_, bulk)| bulk.recipients >= bulk.threshold && !bulk.is_reported_ham)?;
    let (effect, sender_status) = score_by_sender(evidence);
    let description =
        format!("{} recipients received the image {}, and {sender_status}", bulk.recipients, printable(name));
    match effect {
        Effect::Score(added) if !bulk.is_complained_of => score(added.min(IMAGE_SCORE_MAX), description),
        effect => Some((effect, description)),
    }
}

/// Scores bulk mail by its sender's authentication. A DNS error alone adds no score.
fn score_by_sender(evidence: &Evidence<'_>) -> (Effect, &'static str) {
    let (against, history) = (Effect::Score(UNAUTHENTICATED_SCORE), evidence.history);
    let (spf, dkim, dmarc) = match &evidence.lookups.authentication {
        Answer::Got(found) => (found.spf, found.dkim, found.dmarc),
        Answer::Failed(_) => (AuthResult::Unknown, AuthResult::Unknown, AuthResult::Unknown),
        Answer::NotAsked => (AuthResult::None, AuthResult::None, AuthResult::None),
    };
    let may_be_signed = dkim == AuthResult::Unknown && evidence.message.has("dkim-signature");
    let is_open = spf == AuthResult::Unknown || (may_be_signed && spf != AuthResult::Fail);
    let campaigns = || history.bulk.iter().chain(history.bulk_file.iter().map(|(_, bulk)| bulk));
    match () {
        () if [spf, dkim, dmarc].contains(&AuthResult::Pass) => match history.reputation {
            Some(reputation) if reputation.is_doubtful() => {
                (against, "users have reported the sender's domain for spam")
            }
            _ => (Effect::Score(AUTHENTICATED_SCORE), "the sender is authenticated"),
        },
        () if dmarc == AuthResult::Fail => (against, "the From domain is not authenticated"),
        () if !is_open => (against, "the sender is not authenticated"),
        // A spammer can deliberately use a domain whose name servers time out.
        () if campaigns().any(|bulk| bulk.is_complained_of) => {
            (against, "the spam reports count because a DNS error prevented authentication")
        }
        () if spf == AuthResult::Unknown && history.was_authenticated => {
            (Effect::Failed, "a DNS error prevented authentication of a previously authenticated domain")
        }
        () if campaigns().any(|bulk| bulk.is_spam_campaign) => {
            (against, "other copies were spam while a DNS error prevented authentication of this one")
        }
        () => (Effect::Failed, "a DNS error prevented authentication of the sender"),
    }
}

//! F-2: the same mail to many recipients, over all nodes. Mass mail is no spam by itself: it is when nobody answers for it.

use super::{BULK, Needs, Stage, points};
use crate::evidence::{Answer, Bulk, Check, Evidence};

/// Points of mass mail from a sender that is proved, from one that cannot be looked up now, and from one that is not.
const OF_PROVED: f64 = 0.5;
const OF_UNKNOWN: f64 = 3.0;
pub(super) const OF_UNPROVED: f64 = 7.5;

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: BULK,
    does: "counts how many people got the same mail or attachment, on all servers, however it is varied",
    needs: Needs::Memory,
    is_on: true,
    judge: |evidence| {
        let is_many = |bulk: &Bulk| bulk.recipients >= bulk.threshold;
        let file = evidence.remembered.bulk_file.as_ref().filter(|(_, bulk)| is_many(bulk));
        let (bulk, what) = match (evidence.remembered.bulk.filter(is_many), file) {
            (Some(bulk), _) => (bulk, "the same mail".to_owned()),
            (None, Some((name, bulk))) => (*bulk, format!("its attachment {name}")),
            (None, None) => return None,
        };
        let mut many = format!("{} people got {what}", bulk.recipients);
        match bulk.marks {
            0 => {}
            1 => many.push_str(", one of them marked it as spam"),
            marks => many.push_str(&format!(", {marks} of them marked it as spam")),
        }
        if bulk.is_wanted {
            return points(0.0, format!("{many}, and some took it out of Junk"));
        }
        let (added, whose) = answerable(evidence);
        points(added, format!("{many}, and {whose}"))
    },
};

/// Points by who answers for a mass mail.
fn answerable(evidence: &Evidence<'_>) -> (f64, &'static str) {
    let is_proved = |check: Check| check == Check::Pass;
    let signed = evidence.message.has("dkim-signature");
    match &evidence.looked.authentication {
        Answer::Got(found) if is_proved(found.dmarc) || is_proved(found.dkim) || is_proved(found.spf) => {
            match evidence.remembered.standing {
                Some(standing) if standing.is_doubtful() => {
                    (OF_UNPROVED, "people complained about its sender")
                }
                _ => (OF_PROVED, "its sender is known"),
            }
        }
        Answer::Got(found) if found.dmarc == Check::Fail => {
            (OF_UNPROVED, "its author's domain has not sent it")
        }
        Answer::Got(found) if found.dkim == Check::Unknown => {
            (OF_UNKNOWN, "its sender could not be looked up")
        }
        // Anybody can name a domain whose name servers are silent: that excuses only one that is known.
        Answer::Got(found) if found.spf == Check::Unknown && evidence.remembered.was_proved => {
            (OF_UNKNOWN, "its sender, who was proved before, could not be looked up")
        }
        Answer::Failed(_) if signed => (OF_UNKNOWN, "its signature could not be looked up"),
        _ => (OF_UNPROVED, "nobody answers for it"),
    }
}

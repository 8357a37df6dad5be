//! F-2: the same mail to many recipients, over all nodes. Mass mail is no spam by itself: it is when nobody answers for it.

use super::{BULK, Needs, Stage, points};
use crate::evidence::{Answer, Bulk, Check, Evidence};
use crate::verdict::Effect;

/// Points of mass mail from a sender that is proved, and from one that is not.
const OF_PROVED: f64 = 0.5;
pub(super) const OF_UNPROVED: f64 = 7.5;
/// At most, of a picture beside a text while nobody complains: it may be a large logo.
const OF_PICTURE: f64 = 3.0;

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
            (None, None) => return of_picture(evidence),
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
        let (effect, whose) = answerable(evidence);
        Some((effect, [&many, ", and ", whose].concat()))
    },
};

/// F-12, where nothing else of a message came to many.
fn of_picture(evidence: &Evidence<'_>) -> Option<(Effect, String)> {
    let picture = evidence.remembered.bulk_picture.as_ref();
    let (name, bulk) = picture.filter(|(_, bulk)| bulk.recipients >= bulk.threshold && !bulk.is_wanted)?;
    let (effect, whose) = answerable(evidence);
    let says = format!("{} people got its picture {name}, and {whose}", bulk.recipients);
    match effect {
        Effect::Points(added) if !bulk.is_complained_of => points(added.min(OF_PICTURE), says),
        effect => Some((effect, says)),
    }
}

/// What it means by who answers for a mass mail. That this cannot be looked up is not held against it.
fn answerable(evidence: &Evidence<'_>) -> (Effect, &'static str) {
    let (against, remembered) = (Effect::Points(OF_UNPROVED), evidence.remembered);
    let (spf, dkim, dmarc) = match &evidence.looked.authentication {
        Answer::Got(found) => (found.spf, found.dkim, found.dmarc),
        Answer::Failed(_) => (Check::Unknown, Check::Unknown, Check::Unknown),
        Answer::NotAsked => (Check::None, Check::None, Check::None),
    };
    let may_be_signed = dkim == Check::Unknown && evidence.message.has("dkim-signature");
    let is_open = spf == Check::Unknown || (may_be_signed && spf != Check::Fail);
    let campaigns = || remembered.bulk.iter().chain(remembered.bulk_file.iter().map(|(_, bulk)| bulk));
    match () {
        () if [spf, dkim, dmarc].contains(&Check::Pass) => match remembered.standing {
            Some(standing) if standing.is_doubtful() => (against, "people complained about its sender"),
            _ => (Effect::Points(OF_PROVED), "its sender is known"),
        },
        () if dmarc == Check::Fail => (against, "its author's domain has not sent it"),
        () if !is_open => (against, "nobody answers for it"),
        // Anybody can name a domain whose name servers are silent.
        () if campaigns().any(|bulk| bulk.is_complained_of) => {
            (against, "people complain of it; its sender could not be looked up")
        }
        () if spf == Check::Unknown && remembered.was_proved => {
            (Effect::Failed, "its sender, who was proved before, could not be looked up")
        }
        () if campaigns().any(|bulk| bulk.is_condemned) => {
            (against, "other copies of it were spam; its sender could not be looked up")
        }
        () => (Effect::Failed, "its sender could not be looked up"),
    }
}

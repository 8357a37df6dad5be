//! Decides which event of a webhook is attempted when, and when the progress is worth a command.
//!
//! While the receiver is unavailable, the oldest event waits and keeps the order. An event that is
//! rejected, or on which the receiver keeps failing, is retried on its own while later events pass.
//!
//! Invariants:
//! - A pause is as long as the failure has lasted, within bounds, so no count of attempts is stored.
//! - Only news of an event or of the receiver is saved at once. A repeated failure is not.
//! - All times are those of the wall clock, in milliseconds since the Unix epoch.

use crate::request::Outcome;
use estafette_directory::{EventPosition, GivenUpEvent, Webhook, WebhookEventType, WebhookProgress};
use std::collections::BTreeMap;

const SECOND_MS: u64 = 1000;
const HOUR_MS: u64 = 3600 * SECOND_MS;
const DAY_MS: u64 = 24 * HOUR_MS;
/// The longest pause between the attempts to reach an unavailable receiver.
const OUTAGE_PAUSE_MAX_MS: u64 = 300 * SECOND_MS;
/// The longest pause between the attempts of one event.
const RETRY_PAUSE_MAX_MS: u64 = HOUR_MS;
/// How long one event keeps later ones waiting, because it may itself make the receiver time out.
const BLOCKING_MAX_MS: u64 = HOUR_MS;
/// The age at which a failure is the last one of an event.
const GIVE_UP_MS: u64 = 3 * DAY_MS;
/// The most events that are retried on their own.
const RETRIES_MAX: usize = 100;
/// The age at which the oldest of them is given up, if a later event needs its place.
const DISPLACE_MS: u64 = DAY_MS;
/// The most given-up events that are listed.
const GIVEN_UP_MAX: usize = 20;
/// The shortest intervals between saves for news, for another error text, and for a cursor alone.
const NEWS_SAVE_MS: u64 = 2 * SECOND_MS;
const ERROR_SAVE_MS: u64 = 600 * SECOND_MS;
const CURSOR_SAVE_MS: u64 = DAY_MS;
/// The most audit entries without events that a new leader has to read again.
const UNSAVED_ENTRIES_MAX: u64 = 10_000;

/// A pause. It also ends if the clock is set back by more than its length.
#[derive(Clone, Copy, Debug)]
struct Pause {
    from_ms: u64,
    length_ms: u64,
}

impl Pause {
    fn after(since_ms: u64, now_ms: u64, max_ms: u64) -> Pause {
        Pause { from_ms: now_ms, length_ms: now_ms.saturating_sub(since_ms).clamp(SECOND_MS, max_ms) }
    }

    fn lasts(self, now_ms: u64) -> bool {
        now_ms.abs_diff(self.from_ms) < self.length_ms
    }
}

#[derive(Debug, Default)]
pub(crate) struct Schedule {
    progress: WebhookProgress,
    saved: WebhookProgress,
    saved_ms: u64,
    /// The pause of each event in `progress.retries` that has one.
    pauses: BTreeMap<EventPosition, Pause>,
    /// Since when the receiver is unavailable, and the present pause.
    outage: Option<(u64, Pause)>,
    /// The time of the first failure of the event at the cursor.
    blocked_ms: Option<u64>,
    /// Whether the time is in doubt, so that no event is given up for its age.
    pub(crate) time_in_doubt: bool,
}

impl Schedule {
    fn age_ms(&self, at: EventPosition, now_ms: u64) -> u64 {
        if self.time_in_doubt { 0 } else { now_ms.saturating_sub(at.time_ms) }
    }

    pub(crate) fn new(progress: &WebhookProgress) -> Schedule {
        Schedule { progress: progress.clone(), saved: progress.clone(), ..Schedule::default() }
    }

    /// Ends all pauses, and forgets what no longer concerns the changed webhook.
    pub(crate) fn follow(&mut self, webhook: &Webhook, has_new_url: bool) {
        let mut progress = std::mem::take(&mut self.progress);
        let had_retries = !progress.retries.is_empty();
        progress.retries.retain(|_, kind| webhook.subscribes_to(*kind));
        if has_new_url || (had_retries && progress.retries.is_empty()) {
            progress.failing_since_ms = None;
            progress.last_error = None;
        }
        *self = Schedule { progress, ..Schedule::new(&webhook.progress) };
    }

    pub(crate) fn progress(&self) -> &WebhookProgress {
        &self.progress
    }

    pub(crate) fn is_paused(&self, now_ms: u64) -> bool {
        self.outage.is_some_and(|(_, pause)| pause.lasts(now_ms))
    }

    pub(crate) fn due_retries(&self, now_ms: u64) -> Vec<(EventPosition, WebhookEventType)> {
        let is_due = |at: &EventPosition| !self.pauses.get(at).is_some_and(|pause| pause.lasts(now_ms));
        self.progress.retries.iter().map(|(at, kind)| (*at, *kind)).filter(|(at, _)| is_due(at)).collect()
    }

    /// Whether the event at the cursor could be retried on its own if it failed.
    pub(crate) fn has_room(&self, now_ms: u64) -> bool {
        let retries = &self.progress.retries;
        retries.len() < RETRIES_MAX
            || retries.keys().next().is_some_and(|at| self.age_ms(*at, now_ms) >= DISPLACE_MS)
    }

    /// Whether an event is given up without an attempt, so that a long outage leaves no endless backlog.
    pub(crate) fn has_expired(&self, at: EventPosition, now_ms: u64) -> bool {
        let is_long = self.outage.is_some_and(|(since_ms, _)| now_ms.abs_diff(since_ms) >= BLOCKING_MAX_MS);
        is_long && self.age_ms(at, now_ms) >= GIVE_UP_MS
    }

    /// Moves the cursor forward to a position.
    pub(crate) fn advance(&mut self, to: EventPosition) {
        self.progress.cursor = self.progress.cursor.max(to);
    }

    fn finish(&mut self, at: EventPosition) {
        if at >= self.progress.cursor {
            self.blocked_ms = None;
        }
        self.progress.retries.remove(&at);
        self.pauses.remove(&at);
        self.advance(at.successor());
    }

    /// Lists an event as given up. Without a type, it stands for all that the audit log has lost.
    pub(crate) fn give_up(&mut self, at: EventPosition, event_type: Option<WebhookEventType>) {
        metrics::counter!("estafette_webhook_given_up_total").increment(1);
        self.finish(at);
        self.progress.given_up = self.progress.given_up.saturating_add(1);
        let recent = &mut self.progress.recently_given_up;
        recent.push(GivenUpEvent { id: at.id(), event_type, time_ms: at.time_ms });
        recent.drain(..recent.len().saturating_sub(GIVEN_UP_MAX));
    }

    pub(crate) fn record(
        &mut self,
        at: EventPosition,
        kind: WebhookEventType,
        outcome: Outcome,
        now_ms: u64,
    ) {
        let (reason, is_rejected) = match outcome {
            Outcome::Delivered => {
                self.finish(at);
                self.outage = None;
                self.progress.delivered_ms = Some(now_ms);
                if self.progress.retries.is_empty() {
                    self.progress.failing_since_ms = None;
                }
                return;
            }
            Outcome::Rejected(reason) => (reason, true),
            Outcome::Unavailable(reason) | Outcome::Gone(reason) => (reason, false),
        };
        self.progress.failing_since_ms.get_or_insert(now_ms);
        self.progress.last_error = Some(reason);
        let since_ms = self.outage.map_or(now_ms, |(since_ms, _)| since_ms);
        self.outage = (!is_rejected).then(|| (since_ms, Pause::after(since_ms, now_ms, OUTAGE_PAUSE_MAX_MS)));
        let keeps_its_place = !is_rejected
            && at >= self.progress.cursor
            && now_ms.abs_diff(*self.blocked_ms.get_or_insert(now_ms)) < BLOCKING_MAX_MS;
        if keeps_its_place {
            return;
        }
        if self.age_ms(at, now_ms) >= GIVE_UP_MS {
            self.give_up(at, Some(kind));
        } else {
            self.retry_later(at, kind, now_ms);
        }
    }

    fn retry_later(&mut self, at: EventPosition, kind: WebhookEventType, now_ms: u64) {
        self.finish(at);
        if self.progress.retries.len() >= RETRIES_MAX
            && let Some((oldest, kind)) = self.progress.retries.pop_first()
        {
            self.give_up(oldest, Some(kind));
        }
        self.progress.retries.insert(at, kind);
        self.pauses.insert(at, Pause::after(at.time_ms, now_ms, RETRY_PAUSE_MAX_MS));
    }

    pub(crate) fn needs_saving(&self, now_ms: u64) -> bool {
        let new = &self.progress;
        let old = &self.saved;
        let since_ms = now_ms.abs_diff(self.saved_ms);
        let news =
            |one: &WebhookProgress| (one.delivered_ms, one.failing_since_ms, one.given_up, one.retries.len());
        (news(new) != news(old) && since_ms >= NEWS_SAVE_MS)
            || (new.last_error != old.last_error && since_ms >= ERROR_SAVE_MS)
            || (new.cursor != old.cursor && since_ms >= CURSOR_SAVE_MS)
            || new.cursor.sequence.saturating_sub(old.cursor.sequence) >= UNSAVED_ENTRIES_MAX
    }

    pub(crate) fn mark_saved(&mut self, now_ms: u64) {
        self.saved = self.progress.clone();
        self.saved_ms = now_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_MS: u64 = 1000 * DAY_MS;
    const KIND: WebhookEventType = WebhookEventType::AccountCreated;

    fn event(sequence: u64) -> EventPosition {
        EventPosition { time_ms: START_MS, sequence, index: 0 }
    }

    fn rejected() -> Outcome {
        Outcome::Rejected("400".to_owned())
    }

    #[test]
    fn an_outage_keeps_the_order_for_an_hour_and_is_saved_once() {
        let mut schedule = Schedule::default();
        let mut attempts = 0;
        let mut saves = 0;
        for now_ms in (START_MS..START_MS + HOUR_MS).step_by(1000) {
            if !schedule.is_paused(now_ms) {
                schedule.record(event(1), KIND, Outcome::Unavailable("refused".to_owned()), now_ms);
                attempts += 1;
            }
            if schedule.needs_saving(now_ms) {
                schedule.mark_saved(now_ms);
                saves += 1;
            }
        }
        assert!((15..25).contains(&attempts), "{attempts}");
        assert_eq!((saves, schedule.progress.cursor), (1, EventPosition::default()));
        assert!(!schedule.is_paused(START_MS - DAY_MS), "the clock was set back");
        schedule.record(event(1), KIND, Outcome::Unavailable("refused".to_owned()), START_MS + HOUR_MS);
        assert_eq!((schedule.progress.cursor, schedule.progress.retries.len()), (event(1).successor(), 1));
        assert!(schedule.has_expired(event(2), START_MS + GIVE_UP_MS));
    }

    #[test]
    fn the_backlog_of_a_long_pause_survives_a_short_outage() {
        let mut schedule = Schedule::default();
        let now_ms = START_MS + 10 * DAY_MS;
        schedule.record(event(1), KIND, Outcome::Unavailable("refused".to_owned()), now_ms);
        assert!(schedule.progress.given_up == 0 && !schedule.has_expired(event(1), now_ms + 60 * SECOND_MS));
    }

    #[test]
    fn a_rejected_event_lets_others_pass_until_it_is_given_up() {
        let mut schedule = Schedule::default();
        schedule.record(event(1), KIND, rejected(), START_MS);
        assert!(!schedule.is_paused(START_MS) && schedule.due_retries(START_MS).is_empty());
        schedule.record(event(2), KIND, Outcome::Delivered, START_MS);
        assert_eq!(schedule.progress.failing_since_ms, Some(START_MS));
        let mut successor = Schedule::new(&schedule.progress);
        assert_eq!(successor.due_retries(START_MS), [(event(1), KIND)]);
        assert!(!successor.has_expired(event(3), START_MS + GIVE_UP_MS), "the receiver works");
        successor.record(event(1), KIND, rejected(), START_MS + GIVE_UP_MS);
        assert_eq!(successor.progress.recently_given_up[0].id, event(1).id());
        assert_eq!((successor.progress.retries.len(), successor.progress.cursor), (0, event(2).successor()));
    }

    #[test]
    fn no_event_is_given_up_while_the_time_is_in_doubt() {
        let mut schedule = Schedule::default();
        schedule.record(event(1), KIND, rejected(), START_MS);
        schedule.time_in_doubt = true;
        schedule.record(event(1), KIND, rejected(), START_MS + GIVE_UP_MS);
        assert_eq!((schedule.progress.retries.len(), schedule.progress.given_up), (1, 0));
    }

    #[test]
    fn many_rejected_events_delay_the_others_for_one_day_at_most() {
        let mut schedule = Schedule::default();
        (0..RETRIES_MAX as u64).for_each(|number| schedule.record(event(number), KIND, rejected(), START_MS));
        assert!(!schedule.has_room(START_MS + DISPLACE_MS - 1) && schedule.has_room(START_MS + DISPLACE_MS));
        (1000..1050)
            .for_each(|number| schedule.record(event(number), KIND, rejected(), START_MS + DISPLACE_MS));
        let WebhookProgress { retries, given_up, recently_given_up, .. } = &schedule.progress;
        assert_eq!((retries.len(), *given_up, recently_given_up.len()), (RETRIES_MAX, 50, GIVEN_UP_MAX));
        assert_eq!(schedule.pauses.len(), RETRIES_MAX);
    }
}

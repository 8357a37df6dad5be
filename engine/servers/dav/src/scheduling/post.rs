//! POST to the scheduling outbox: busy times (RFC 6638 §5), and proposals of another time.
//!
//! Invariant: an outsider and an unknown address get the same answer, without any times.

use super::imip::{Author, Letter};
use crate::collection::{Collection, extent};
use crate::context::Context;
use crate::http::{Answer, Call};
use crate::proxy::{Job, Task};
use crate::target::Home;
use crate::{Dav, User, digest};
use estafette_dav::itip::{self, BusyRequest, Message, Post};
use estafette_dav::xml::{CALDAV, Element};
use estafette_dav::{Calendar, Condition, Error, Extent, TimeRange, Zone, repair};
use estafette_mailbox::Document;
use estafette_types::AccountId;
use futures_util::StreamExt;
use std::sync::Arc;

/// The most busy periods of one answer.
const PERIODS_MAX: usize = 200_000;
/// The most periods that are told of one colleague.
const COLLEAGUE_PERIODS_MAX: usize = 10_000;
/// The most colleagues whose calendars one request reads at once.
const QUERIES_MAX: usize = 4;

/// Whether the time is tentative, and its start and end in seconds since 1970.
pub(crate) type Period = (bool, i64, i64);

impl Context {
    /// Adds the times in `range` at which these objects keep the owner of a calendar busy.
    pub(crate) fn add_busy(
        &self,
        (collection, members): (&Collection, &[(String, Document)]),
        (range, zone): (TimeRange, Option<&Zone>),
        periods: &mut Vec<Period>,
    ) -> Result<(), Error> {
        let owner = self.dav.person(self.account.id);
        let may_count = |extent: Extent| extent.may_be("VEVENT") && extent.may_overlap(range);
        for (name, document) in members.iter().filter(|(_, document)| may_count(extent(document))) {
            self.check_time()?;
            let calendar = Calendar::parse_message(&collection.stored_text(self, name, document)?)?;
            periods.extend(calendar.busy(range, zone, &|address| owner.owns(address))?);
            if periods.len() > PERIODS_MAX {
                return Err(Condition::LIMITS.failed("too many events; ask for a shorter time range"));
            }
        }
        Ok(())
    }

    /// The calendars whose events keep the account busy (RFC 6638 §9.1).
    pub(super) fn opaque_calendars(&self) -> Result<Vec<Collection>, Error> {
        let mut all = self.collections(Home::Calendars)?;
        all.retain(|calendar| {
            let transparency = calendar.properties.child(CALDAV, "schedule-calendar-transp");
            calendar.is_writable()
                && transparency.is_none_or(|one| one.child(CALDAV, "transparent").is_none())
        });
        Ok(all)
    }

    /// Answers with the record of the account's busy [`Period`]s (RFC 6638 §9.1). The event with the UID
    /// `masked` does not count.
    pub(crate) fn busy_times(&self, range: TimeRange, masked: Option<&str>) -> Result<Answer, Error> {
        let mut periods = Vec::new();
        let masked = masked.map(|uid| digest(uid.as_bytes()));
        for calendar in &self.opaque_calendars()? {
            let mut members = calendar.documents(self)?;
            members.retain(|(_, document)| Some(document.key) != masked);
            let zone = self.room_zone().or_else(|| calendar.zone());
            self.add_busy((calendar, &members), (range, zone.as_ref()), &mut periods)?;
        }
        if periods.len() > COLLEAGUE_PERIODS_MAX {
            return Err(Condition::LIMITS.failed("too many events; ask for a shorter time range"));
        }
        Ok(Answer::record(&periods))
    }
}

fn response(recipient: &str, status: &str, data: Option<String>) -> Element {
    let description = match status {
        itip::SENT => "Sent",
        itip::SUCCESS => "Success",
        itip::INVALID_USER => "Invalid calendar user",
        itip::DEFERRED => "Service unavailable",
        _ => "No scheduling support for user",
    };
    Element::new(CALDAV, "response")
        .with(Element::new(CALDAV, "recipient").with(Element::href(recipient)))
        .with(Element::new(CALDAV, "request-status").with_text(format!("{status};{description}")))
        .with_all(data.map(|data| Element::new(CALDAV, "calendar-data").with_text(data)))
}

impl Dav {
    /// Answers a POST to the user's own outbox. It occupies no worker while it waits for other accounts.
    pub(crate) async fn post(self: &Arc<Self>, user: User, call: Call) -> Result<Answer, Error> {
        let post = Post::parse(&repair::calendar(call.content(), call.charset()), crate::now())?;
        let responses = match post {
            Post::Busy(request) => self.ask_busy(user.account, &request).await,
            Post::Message(message) => self.send_proposal(user, message).await?,
        };
        Ok(Answer::xml(200, Element::new(CALDAV, "schedule-response").with_all(responses).to_document()))
    }

    async fn ask_busy(self: &Arc<Self>, user: AccountId, request: &BusyRequest) -> Vec<Element> {
        let mut queries = Vec::new();
        for (uri, address) in request.attendees() {
            let colleague = address.and_then(|address| self.person(user).colleague_at(&address));
            queries.push(async move {
                let Some(colleague) = colleague else { return response(&uri, itip::INVALID_USER, None) };
                let masked = request.masked_uid().map(str::to_owned);
                let job = Job::Task(Task::Busy(request.range.start, request.range.end, masked));
                match Box::pin(self.run(User::server(colleague).into(), job, None)).await.into_record() {
                    Ok(periods) => {
                        response(&uri, itip::SUCCESS, Some(request.reply(&uri, periods, crate::now())))
                    }
                    Err(_) => response(&uri, itip::DEFERRED, None),
                }
            });
        }
        futures_util::stream::iter(queries).buffered(QUERIES_MAX).collect().await
    }

    async fn send_proposal(&self, user: User, mut message: Message) -> Result<Vec<Element>, Error> {
        if user.is_read_only || !self.person(user.account).may_send_as(&message.from) {
            return Err(Condition(403, CALDAV, "valid-organizer")
                .failed(format!("you may not send as {}", message.from)));
        }
        let to = std::mem::take(&mut message.to);
        let time_ms = estafette_storage::now_ms();
        let author = Author {
            account: user.account,
            client: user.client,
            time_ms,
            id: digest(&time_ms.to_be_bytes()),
        };
        let statuses = Letter::of(&message).send(self, &author, &message.text, &to).await;
        Ok(statuses.iter().map(|(to, status)| response(&format!("mailto:{to}"), status, None)).collect())
    }
}

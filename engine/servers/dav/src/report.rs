//! REPORT: multiget, queries, free-busy and synchronization. The Depth header is ignored, because
//! clients disagree about it.

use crate::collection::{Collection, Role, extent};
use crate::context::{Context, OrFail, not_found};
use crate::http::{Answer, Call};
use crate::properties::Resource;
use crate::target::{Home, Target};
use estafette_dav::multistatus::{Multistatus, status};
use estafette_dav::request::{self, Report, Wanted};
use estafette_dav::{Calendar, Condition, Error, PrincipalSearch, TimeRange, Zone, card, free_busy};
use estafette_mailbox::Document;

/// One report on one collection.
struct Run<'a> {
    context: &'a Context,
    collection: &'a Collection,
    wanted: &'a Wanted,
    zone: Option<&'a Zone>,
    out: Multistatus,
}

pub(crate) fn run(context: &Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let (report, mut wanted) = request::report(call.body()?)?;
    call.card_version().into_iter().for_each(|version| wanted.prefer_version(version));
    let unsupported = || Condition::REPORT.failed("the resource does not support this report");
    let (collection, member) = match (target, &report) {
        (_, Report::PrincipalSearch(search, limit)) if !context.is_guest() => {
            return context.search_principals(target, (search, *limit), &wanted);
        }
        (_, Report::Searchable) => return Ok(Answer::xml(200, PrincipalSearch::searchable().to_document())),
        (_, Report::Expand(properties)) => return context.expand_properties(target, properties),
        (Target::Collection(home, name), _) => (context.collection(*home, name)?, None),
        (Target::Object(home, name, member), _) => (context.collection(*home, name)?, Some(member)),
        _ => return Err(unsupported()),
    };
    let members = || match member {
        Some(name) => Ok(vec![(name.clone(), collection.document(context, name)?.ok_or_else(not_found)?)]),
        None => collection.documents(context),
    };
    let zone = if let Report::CalendarQuery(_, Some(zone)) = &report {
        Some(zone.clone())
    } else {
        collection.zone()
    };
    let mut run = Run {
        context,
        collection: &collection,
        wanted: &wanted,
        zone: zone.as_ref(),
        out: Multistatus::default(),
    };
    let mut token = None;
    match (&report, collection.home) {
        (Report::Multiget(hrefs), _) => hrefs.iter().try_for_each(|href| run.fetch(href))?,
        (Report::Sync(since, limit), _) if member.is_none() => token = Some(run.sync(since, *limit)?),
        (Report::CalendarQuery(filter, _), Home::Calendars) => {
            let mut members = members()?;
            members.retain(|(_, document)| filter.may_match(extent(document)));
            run.query(members, None, |text| {
                Calendar::parse_message(text).is_ok_and(|one| filter.matches(&one, zone.as_ref()))
            })?;
        }
        (Report::CardQuery(filter, limit), Home::Books) => {
            run.query(members()?, *limit, |text| card::parse(text).is_ok_and(|card| filter.matches(&card)))?;
        }
        (Report::FreeBusy(range), Home::Calendars) => return run.free_busy(members()?, *range),
        _ => return Err(unsupported()),
    }
    Ok(Answer::xml(207, run.out.finish(token)))
}

fn invalid_token() -> Error {
    Condition::SYNC_TOKEN.failed("the token is unknown or too old; synchronize without one")
}

fn indivisible() -> Error {
    Condition::LIMITS.failed("these changes cannot be listed in parts")
}

impl Run<'_> {
    fn add(&mut self, href: Option<&str>, name: &str, document: &Document) -> Result<(), Error> {
        let resource = Resource::Object(self.collection, name, document, self.zone);
        self.context.describe(&mut self.out, href, resource, self.wanted)
    }

    /// Says that the result is incomplete (RFC 6578 §3.6, RFC 6352 §8.6.2).
    fn truncate(&mut self) -> Result<(), Error> {
        self.out.add_error(&self.context.href(&self.collection.target()), &Condition::LIMITS.failed(""))
    }

    fn fetch(&mut self, href: &str) -> Result<(), Error> {
        self.context.check_time()?;
        if let Ok((_, Target::Object(home, collection, name))) = self.context.resolve(href)
            && (home, &collection) == (self.collection.home, &self.collection.name)
            && let Some(document) = self.collection.document(self.context, &name)?
        {
            return self.add(Some(href), &name, &document);
        }
        self.out.add(href, [status(404)])
    }

    fn query(
        &mut self,
        members: Vec<(String, Document)>,
        limit: Option<usize>,
        matches: impl Fn(&str) -> bool,
    ) -> Result<(), Error> {
        let mut count = 0;
        for (name, document) in members {
            self.context.check_time()?;
            if matches(&self.collection.text(self.context, &name, &document)?) {
                if Some(count) == limit {
                    return self.truncate();
                }
                count += 1;
                self.add(None, &name, &document)?;
            }
        }
        Ok(())
    }

    fn free_busy(&self, members: Vec<(String, Document)>, range: TimeRange) -> Result<Answer, Error> {
        let mut periods = Vec::new();
        self.context.add_busy((self.collection, &members), (range, self.zone), &mut periods)?;
        Ok(Answer::of(200, Home::Calendars.media_type(), free_busy(range, periods, crate::now())))
    }

    /// Adds an object that has changed, or without `document` one that is gone.
    fn add_change(&mut self, name: &str, document: Option<&Document>) -> Result<(), Error> {
        match document {
            Some(document) => self.add(None, name, document),
            None => self.out.add(&self.context.href(&self.collection.member(name)), [status(404)]),
        }
    }

    fn sync_birthdays(&mut self, token: &str, limit: Option<usize>) -> Result<String, Error> {
        let books = &self.collection.books;
        let changes = match token {
            "" => books.documents(self.context)?.into_iter().map(|(name, one)| (name, Some(one))).collect(),
            _ => books.changes(self.context, token)?.ok_or_else(invalid_token)?,
        };
        if limit.is_some_and(|limit| changes.len() > limit) {
            return Err(indivisible());
        }
        changes.iter().try_for_each(|(name, document)| self.add_change(name, document.as_ref()))?;
        Ok(books.token())
    }

    /// Lists the changes since a token in their order, and returns the new token (RFC 6578 §3.2).
    fn sync(&mut self, token: &str, limit: Option<usize>) -> Result<String, Error> {
        let context = self.context;
        let collection = self.collection;
        if collection.role == Role::Birthdays {
            return self.sync_birthdays(token, limit);
        }
        let since = (!token.is_empty())
            .then(|| collection.parse_token(token).ok_or_else(invalid_token))
            .transpose()?;
        let latest = collection.state().1;
        if since == Some(latest) {
            return Ok(collection.token(latest));
        }
        let mut changes = std::collections::BTreeMap::new();
        if let Some(since) = since {
            let deleted = context.view.deleted_documents(&collection.key, since).or_fail()?;
            changes.extend(deleted.into_iter().map(|(change, name)| (name, (change, None))));
        }
        // A document that exists is newer than every deletion of its name.
        let changed = match since {
            Some(since) => context.view.changed_documents(&collection.key, since).or_fail()?,
            None => collection.documents(context)?,
        };
        changes.extend(changed.into_iter().map(|(name, document)| (name, (document.change, Some(document)))));
        let mut changes: Vec<_> = changes.into_iter().collect();
        changes.sort_by_key(|(_, (change, _))| *change);
        let omitted = limit.and_then(|limit| changes.get(limit)).map(|(_, (change, _))| *change);
        let reached = omitted.map_or(Some(latest), |change| change.checked_sub(1));
        let token = reached
            .map(|change| collection.token(change))
            .filter(|token| collection.parse_token(token).is_some());
        let token = token.ok_or_else(indivisible)?;
        for (name, (_, document)) in changes.iter().take(limit.unwrap_or(usize::MAX)) {
            self.add_change(name, document.as_ref())?;
        }
        if omitted.is_some() {
            self.truncate()?;
        }
        Ok(token)
    }
}

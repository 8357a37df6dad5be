//! The properties of resources, and PROPFIND (RFC 4918 §9.1).

use crate::collection::{Collection, INBOX, OUTBOX, Role, etag, home_key};
use crate::context::{Context, OrFail, not_found};
use crate::http::{Answer, Call};
use crate::principals::email_address;
use crate::scheduling::schedule_tag;
use crate::target::{Home, Target};
use estafette_dav::multistatus::{Multistatus, propstats};
use estafette_dav::request::{self, Wanted};
use estafette_dav::xml::{CALDAV, CALENDAR_SERVER, CARDDAV, DAV, ESTAFETTE, Element};
use estafette_dav::{COMPONENTS, Condition, Error, Zone, card, http_date};
use estafette_mailbox::Document;
use estafette_types::Rights;

/// The computed properties that `allprop` returns.
const COMMON: [&str; 7] = [
    "resourcetype",
    "displayname",
    "getetag",
    "getcontenttype",
    "getcontentlength",
    "getlastmodified",
    "current-user-principal",
];
/// The reports of the root, the principals and the homes.
const PRINCIPAL_REPORTS: [(&str, &str); 4] = [
    (DAV, "expand-property"),
    (DAV, "principal-property-search"),
    (DAV, "principal-search-property-set"),
    (CALENDAR_SERVER, "calendarserver-principal-search"),
];
/// The privileges of RFC 3744 §3 that change members, with the rights that they need.
const WRITE_PRIVILEGES: [(&str, Rights); 3] =
    [("write-content", Rights::WRITE), ("bind", Rights::INSERT), ("unbind", Rights::DELETE_MESSAGES)];

/// Something that exists.
#[derive(Clone, Copy)]
pub(crate) enum Resource<'a> {
    /// The root, a principal or a home.
    Fixed(&'a Target),
    Collection(&'a Collection),
    /// With the zone of floating times.
    Object(&'a Collection, &'a str, &'a Document, Option<&'a Zone>),
}

/// Whether a client may set a property. Those of the standards are computed, with a few exceptions.
pub(crate) fn is_settable(property: &Element) -> bool {
    match property.namespace.as_str() {
        DAV => property.name == "displayname",
        CARDDAV => property.name == "addressbook-description",
        CALDAV => {
            property.name.starts_with("default-alarm-")
                || [
                    "calendar-description",
                    "calendar-timezone",
                    "calendar-timezone-id",
                    "schedule-calendar-transp",
                    "calendar-free-busy-set",
                    "calendar-availability",
                    "schedule-default-calendar-URL",
                ]
                .contains(&property.name.as_str())
        }
        CALENDAR_SERVER => !["getctag", "source"].contains(&property.name.as_str()),
        ESTAFETTE => false,
        _ => true,
    }
}

fn reports(names: &[(&str, &str)]) -> Vec<Element> {
    let report = |(namespace, name): &(&str, &str)| {
        Element::dav("supported-report").with(Element::dav("report").with(Element::new(namespace, name)))
    };
    names.iter().map(report).collect()
}

impl Context {
    /// The properties that describe the user, which every resource has.
    fn user_property(&self, resource: Resource<'_>, out: Element) -> Option<Element> {
        let href = |target: Target| Element::href(&self.href(&target));
        let calendar = |name: &str| href(Target::Collection(Home::Calendars, name.to_owned()));
        let namespace = out.namespace.clone();
        let name = out.name.clone();
        Some(match (namespace.as_str(), name.as_str()) {
            (DAV, "current-user-principal" | "principal-URL" | "owner") => out.with(href(Target::Principal)),
            (DAV, "principal-collection-set") => out.with(href(Target::Root("principals/".to_owned()))),
            (CALDAV, "calendar-home-set") => out.with(href(Target::Home(Home::Calendars))),
            (CARDDAV, "addressbook-home-set") => out.with(href(Target::Home(Home::Books))),
            (CALDAV, "schedule-inbox-URL") => out.with(calendar(INBOX)),
            (CALDAV, "schedule-outbox-URL") => out.with(calendar(OUTBOX)),
            (CALDAV, "schedule-default-calendar-URL") => {
                out.with(href(self.default_calendar("VEVENT").ok()?.target()))
            }
            (CALDAV, "calendar-user-type") => out.with_text("INDIVIDUAL"),
            (CALDAV, "calendar-user-address-set") => {
                let addresses = self.addresses_of(self.account.id);
                out.with_all(addresses.iter().map(|address| Element::href(&format!("mailto:{address}"))))
            }
            // The usage includes mail that a guest may not see.
            (DAV, "quota-used-bytes" | "quota-available-bytes") if self.is_guest() => return None,
            (DAV, "quota-used-bytes") => out.with_text(self.view.row().bytes.to_string()),
            (DAV, "quota-available-bytes") => {
                out.with_text(self.account.quota_bytes?.saturating_sub(self.view.row().bytes).to_string())
            }
            (DAV, "current-user-privilege-set") => out.with_all(
                self.privileges(resource).into_iter().map(|one| Element::dav("privilege").with(one)),
            ),
            _ => return None,
        })
    }

    fn privileges(&self, resource: Resource<'_>) -> Vec<Element> {
        let (rights, role) = match resource {
            Resource::Fixed(Target::Home(_)) => (Rights::ALL, Role::Own),
            Resource::Fixed(_) => (Rights::READ, Role::Directory),
            Resource::Collection(one) | Resource::Object(one, ..) => (one.rights, one.role),
        };
        let mut all = vec![Element::dav("read"), Element::dav("read-current-user-privilege-set")];
        let scheduling: &[&str] = match role {
            Role::Inbox => &["read-free-busy", "schedule-deliver"],
            Role::Outbox if self.user.is_read_only => &["schedule-send-freebusy"],
            Role::Outbox => &["schedule-send", "schedule-send-freebusy"],
            _ => &[],
        };
        all.extend(scheduling.iter().map(|name| Element::new(CALDAV, name)));
        if !self.user.is_read_only {
            let held: Vec<_> = WRITE_PRIVILEGES.iter().filter(|(_, needed)| rights.has(*needed)).collect();
            all.extend((held.len() == WRITE_PRIVILEGES.len()).then(|| Element::dav("write")));
            // A user may rename a read-only calendar, but Thunderbird takes this privilege for all of them.
            all.extend((!held.is_empty()).then(|| Element::dav("write-properties")));
            all.extend(held.into_iter().map(|(name, _)| Element::dav(name)));
        }
        all
    }

    fn fixed_property(&self, target: &Target, wanted: &Element) -> Option<Element> {
        let out = wanted.emptied();
        let is_principal = *target == Target::Principal;
        Some(match (wanted.namespace.as_str(), wanted.name.as_str()) {
            (DAV, "resourcetype") => {
                out.with(Element::dav("collection")).with_all(is_principal.then(|| Element::dav("principal")))
            }
            (DAV, "displayname") if is_principal => out.with_text(self.display_name()),
            (DAV, "supported-report-set") => out.with_all(reports(&PRINCIPAL_REPORTS)),
            (CALENDAR_SERVER, "email-address-set") if is_principal => {
                out.with_all(self.addresses_of(self.account.id).iter().map(|address| email_address(address)))
            }
            (CALENDAR_SERVER, "record-type") if is_principal => out.with_text("users"),
            _ => return None,
        })
    }

    /// The properties that clients have set on a home.
    fn home_properties(&self, home: Home) -> Result<Vec<Element>, Error> {
        let row = self.view.collection(&home_key(home)).or_fail()?.filter(|row| !row.properties.is_empty());
        let mut all =
            row.map(|row| Element::parse(&row.properties)).transpose()?.unwrap_or_default().children;
        // The URL of the user's own card may have a former name of the account.
        for href in
            all.iter_mut().filter(|one| one.is(CALENDAR_SERVER, "me-card")).flat_map(|one| &mut one.children)
        {
            if let Ok((_, card)) = Target::parse(href.text.trim()) {
                href.text = self.href(&card);
            }
        }
        Ok(all)
    }

    pub(crate) fn display_name(&self) -> String {
        match &*self.account.real_name {
            "" => self
                .addresses_of(self.account.id)
                .into_iter()
                .next()
                .unwrap_or_else(|| self.account.username.to_string()),
            name => name.to_owned(),
        }
    }

    fn object_property(&self, resource: Resource<'_>, wanted: &Element) -> Result<Option<Element>, Error> {
        let Resource::Object(collection, name, document, zone) = resource else { return Ok(None) };
        let text = match (wanted.namespace.as_str(), wanted.name.as_str(), collection.home) {
            (DAV, "resourcetype", _) => String::new(),
            (DAV, "getetag", _) => etag(document),
            (DAV, "getcontenttype", home) => home.media_type().to_owned(),
            (DAV, "getcontentlength", _) if !self.is_guest() => document.size.to_string(),
            (CALDAV, "schedule-tag", _) => {
                return Ok(schedule_tag(document).map(|tag| wanted.emptied().with_text(tag)));
            }
            (DAV, "getlastmodified", _) if document.modified_ms > 0 => {
                http_date((document.modified_ms / 1000).cast_signed())
            }
            (CALDAV, "calendar-data", Home::Calendars) | (CARDDAV, "address-data", Home::Books) => {
                request::shape(wanted, collection.text(self, name, document)?, zone)?
            }
            _ => return Ok(None),
        };
        Ok(Some(wanted.emptied().with_text(text)))
    }

    pub(crate) fn property(
        &self,
        resource: Resource<'_>,
        wanted: &Element,
    ) -> Result<Option<Element>, Error> {
        let own = match resource {
            Resource::Fixed(Target::Person(person)) => return Ok(person.property(self, wanted)),
            Resource::Fixed(Target::Home(home)) if is_settable(wanted) => {
                self.home_properties(*home)?.into_iter().find(|one| one.is(&wanted.namespace, &wanted.name))
            }
            Resource::Collection(one) if wanted.is(one.home.namespace(), "max-resource-size") => {
                Some(wanted.emptied().with_text(self.dav.object_max_bytes().to_string()))
            }
            Resource::Fixed(target) => self.fixed_property(target, wanted),
            Resource::Collection(collection) => collection_property(collection, wanted),
            Resource::Object(..) => self.object_property(resource, wanted)?,
        };
        Ok(own.or_else(|| self.user_property(resource, wanted.emptied())))
    }

    fn propstats(&self, resource: Resource<'_>, wanted: &Wanted) -> Result<Vec<Element>, Error> {
        let mut found = Vec::new();
        let mut missing = Vec::new();
        if let Wanted::Some(names) = wanted {
            for name in names {
                match self.property(resource, name)? {
                    Some(property) => found.push(property),
                    None => missing.push(name.emptied()),
                }
            }
        } else {
            for name in COMMON {
                found.extend(self.property(resource, &Element::dav(name))?);
            }
            if let Resource::Collection(collection) = resource {
                found.extend(
                    collection.properties.children.iter().filter(|one| one.namespace != DAV).cloned(),
                );
            }
            if let Resource::Fixed(Target::Home(home)) = resource {
                found.extend(self.home_properties(*home)?.into_iter().filter(|one| one.namespace != DAV));
            }
            if matches!(wanted, Wanted::Names) {
                found = found.iter().map(Element::emptied).collect();
            }
        }
        Ok(propstats(found, missing))
    }

    /// Adds a resource to a response, under `href` if the client has named it.
    pub(crate) fn describe(
        &self,
        out: &mut Multistatus,
        href: Option<&str>,
        resource: Resource<'_>,
        wanted: &Wanted,
    ) -> Result<(), Error> {
        self.check_time()?;
        let own = || match resource {
            Resource::Fixed(target) => self.href(target),
            Resource::Collection(collection) => self.href(&collection.target()),
            Resource::Object(collection, name, ..) => self.href(&collection.member(name)),
        };
        let href = href.map_or_else(own, str::to_owned);
        match self.propstats(resource, wanted) {
            Ok(propstats) => out.add(&href, propstats),
            // One object that cannot be expanded must not hide the others.
            Err(error @ Error::Precondition(Condition::LIMITS, _)) => out.add_error(&href, &error),
            Err(error) => Err(error),
        }
    }
}

fn collection_property(collection: &Collection, wanted: &Element) -> Option<Element> {
    // The chosen calendar may have been deleted.
    if wanted.is(CALDAV, "schedule-default-calendar-URL") {
        return None;
    }
    if let Some(stored) = collection.properties.child(&wanted.namespace, &wanted.name) {
        return Some(stored.clone());
    }
    let out = wanted.emptied();
    let home = collection.home;
    let own = collection.home.namespace();
    // Without a token, clients compare the ETags of the directory, which has no history.
    let can_sync = collection.role != Role::Directory;
    let media = |name, kind, version| {
        Element::new(own, name).with_attribute("content-type", kind).with_attribute("version", version)
    };
    Some(match (wanted.namespace.as_str(), wanted.name.as_str()) {
        (DAV, "resourcetype") => out.with(Element::dav("collection")).with(match collection.role {
            Role::Inbox | Role::Outbox => Element::new(CALDAV, &format!("schedule-{}", collection.name)),
            _ => Element::new(own, home.pick("addressbook", "calendar")),
        }),
        (CALENDAR_SERVER, "getctag") => out.with_text(collection.latest_token()),
        (DAV, "sync-token") if can_sync => out.with_text(collection.latest_token()),
        (DAV, "supported-report-set") => {
            let names = home.pick(
                &["addressbook-multiget", "addressbook-query"][..],
                &["calendar-multiget", "calendar-query", "free-busy-query"],
            );
            let names =
                names.iter().map(|name| (own, *name)).chain(can_sync.then_some((DAV, "sync-collection")));
            out.with_all(reports(&names.collect::<Vec<_>>()))
        }
        (namespace, _) if namespace != own => return None,
        (_, "supported-collation-set") => out.with_all(
            ["i;ascii-casemap", "i;octet", "i;unicode-casemap", estafette_dav::SEARCH_COLLATION]
                .map(|name| Element::new(own, "supported-collation").with_text(name)),
        ),
        (CALDAV, "supported-calendar-component-set") => {
            out.with_all(COMPONENTS.map(|name| Element::new(CALDAV, "comp").with_attribute("name", name)))
        }
        (CALDAV, "supported-rscale-set") => {
            out.with(Element::new(own, "supported-rscale").with_text("GREGORIAN"))
        }
        (CALDAV, "supported-calendar-data") => out.with(media("calendar-data", "text/calendar", "2.0")),
        (CARDDAV, "supported-address-data") => {
            out.with_all(card::VERSIONS.map(|version| media("address-data-type", "text/vcard", version)))
        }
        _ => return None,
    })
}

pub(crate) fn find(context: &Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let wanted = request::propfind(call.body()?)?;
    let mut out = Multistatus::default();
    // The members of a collection have none of their own, so there any depth ends at 1.
    let is_deep = match (call.header("depth"), target) {
        (Some("0"), _) => false,
        (None | Some("1"), _) | (Some("infinity"), Target::Collection(..) | Target::Object(..)) => true,
        _ => return Err(Condition(403, DAV, "propfind-finite-depth").failed("use Depth 0 or 1")),
    };
    let mut add = |resource: Resource<'_>| context.describe(&mut out, None, resource, &wanted);
    match target {
        Target::Object(home, collection, name) => {
            let collection = context.collection(*home, collection)?;
            let document = collection.document(context, name)?.ok_or_else(not_found)?;
            add(Resource::Object(&collection, name, &document, None))?;
        }
        Target::Collection(home, name) => {
            let collection = context.collection(*home, name)?;
            add(Resource::Collection(&collection))?;
            for (name, document) in if is_deep { collection.documents(context)? } else { Vec::new() } {
                add(Resource::Object(&collection, &name, &document, None))?;
            }
        }
        Target::Home(home) if is_deep => {
            add(Resource::Fixed(target))?;
            context.collections(*home)?.iter().try_for_each(|one| add(Resource::Collection(one)))?;
        }
        Target::Root(rest) if is_deep && rest == "principals/" => {
            [target, &Target::Principal].into_iter().try_for_each(|one| add(Resource::Fixed(one)))?;
        }
        _ => add(Resource::Fixed(target))?,
    }
    Ok(Answer::xml(207, out.finish(None)))
}

//! Reads the input as a path and as the body of each DAV method, and runs its filter. XML that is parsed
//! and written can be parsed again.

use estafette_dav::request::{self, Report, Wanted};
use estafette_dav::xml::Element;
use estafette_dav::{Calendar, card, path};

const EVENT: &str = "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART;TZID=Europe/Paris:20270327T090000\n\
                     RRULE:FREQ=WEEKLY;COUNT=9\nBEGIN:VALARM\nTRIGGER:-PT5M\nEND:VALARM\nEND:VEVENT\nEND:VCALENDAR\n";

pub(super) fn run(data: &[u8]) {
    for segment in path::segments(&String::from_utf8_lossy(data)).unwrap_or_default() {
        assert_eq!(path::segments(&path::encode(&segment)), Ok(vec![segment]));
    }
    if let Ok(element) = Element::parse(data) {
        assert!(Element::parse(element.to_document().as_bytes()).is_ok());
    }
    let _ = (request::propfind(data), request::updates(data, "propertyupdate"));
    let Ok((report, wanted)) = request::report(data) else { return };
    let contact = card::of_address("1", "Ann", "ann@example.org", false);
    let _ = match report {
        Report::CalendarQuery(filter, zone) => {
            Calendar::parse(EVENT).map(|one| filter.matches(&one, zone.as_ref()))
        }
        Report::CardQuery(filter, _) => card::parse(&contact).map(|one| filter.matches(&one)),
        Report::PrincipalSearch(search, _) => {
            Ok(search.matches("Ann", &["ann@example.org".to_owned()], "ROOM"))
        }
        Report::Expand(names) => {
            Element::parse(Element::dav("prop").with_all(names).to_document().as_bytes()).map(|_| true)
        }
        _ => Ok(false),
    };
    if let Wanted::Some(properties) = wanted {
        for property in properties {
            let _ = [EVENT, &contact].map(|text| request::shape(&property, text.to_owned(), None));
        }
    }
}

//! Repairs the input as iCalendar and as vCard, and converts the card. A repaired text has no control
//! characters, and a converted card is a valid one with the same UID.

use estafette_dav::{Calendar, CalendarFile, Extent, card, repair};

pub(super) fn run(data: &[u8]) {
    let events = repair::calendar(data, None);
    let cards = repair::cards(data, None);
    for text in [&events, &cards, &repair::upload(data, Some("shift_jis"), false, Some("1"))] {
        assert!(text.bytes().all(|byte| byte >= b' ' || b"\t\r\n".contains(&byte)));
    }
    let _ = (repair::has_clear_charset(data, None), card::accepted_version(&cards));
    if let Ok(calendar) = Calendar::parse(&events) {
        let extent = Extent::of(&calendar);
        assert_eq!(Extent::from_bytes(&extent.to_bytes()), extent);
        CalendarFile::new("").add(calendar);
    }
    let Ok(original) = card::parse(&cards) else { return };
    let mut text = cards;
    for version in ["3.0", "4.0", "3.0"] {
        let converted = card::convert(text, version).and_then(|text| Ok((card::parse(&text)?, text)));
        assert_eq!(converted.as_ref().map(|(card, _)| card.value("UID")), Ok(original.value("UID")));
        text = converted.map(|(_, text)| text).unwrap_or_default();
    }
}

//! The day of a Date field as it was written (RFC 9051 §6.4.4 SENTON: disregarding time and timezone).

/// Returns days since 1970-01-01, or `None` if the value does not begin with a date.
pub(super) fn day(field: &[u8]) -> Option<i64> {
    let midnight = estafette_mime::date::parse_day(field)?.midnight().assume_utc();
    Some(midnight.unix_timestamp() / 86_400)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_counted_from_1970() {
        assert_eq!(day(b"1 Jan 70"), Some(0));
        assert_eq!(day(b"31 Dec 1969 23:59:59 -1200"), Some(-1));
        assert_eq!(day(b"Wed, 04 Sep 2002 23:59:59 -1200"), Some(11_934));
    }
}

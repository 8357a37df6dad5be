//! Checks the readers of the files that an import reads: `dovecot-uidlist`, a UIDL format, a
//! passwd-file with its hashes, Courier's lists, and a CSV file of logins. Their
//! memory is proportional to the input.

use crate::bounded;
use estafette_directory::password::check_imported;
use estafette_mailfile::courier;
use estafette_mailfile::dovecot::{PasswdEntry, UidlFormat, UidlistHeader, uidlist_line};
use estafette_types::{Uid, UidValidity};

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    bounded(1024 * 1024 + 256 * data.len(), || {
        assert!(!estafette_api_types::parse_logins(&text).is_ok_and(|rows| rows.is_empty()));
        for line in text.lines() {
            let _ = (UidlistHeader::parse(line), check_imported(line));
            let _ = (courier::pop3_line(line), courier::keywords_line(line, &["a".to_owned()]));
            assert!(uidlist_line(line).is_none_or(|(_, _, name)| !name.contains(':')));
            if let Some(entry) = PasswdEntry::parse(line) {
                let _ = check_imported(entry.password);
            }
            if let Ok(format) = line.parse::<UidlFormat>() {
                let id = |uid, name| format.unique_id(UidValidity(Uid::MAX.0), uid, name, None);
                assert_ne!(id(Uid::MIN, "a"), id(Uid::MAX, "b"));
            }
        }
    });
}

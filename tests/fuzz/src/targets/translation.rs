//! Checks the files of a translation. Every fault names a line of the file, and the messages of an
//! accepted file can be formatted.

use estafette_delivery::generated::check::{Reader, check_help, check_messages, entries};
use estafette_delivery::generated::{Texts, translate};
use estafette_directory::Language;

const MESSAGES: &str = "a = { $count } { b }\nb = { $link }\nc = C\n";
const HELP: &str = "# a A\n\n## b B\n\nText.\n";

pub(super) fn run(data: &[u8]) {
    let source = String::from_utf8_lossy(data);
    if let Ok(tag) = source.parse::<Language>() {
        assert!(tag.as_str().eq_ignore_ascii_case(&source));
    }
    assert_eq!(entries(&source).map(|entry| entry.text).collect::<String>(), source);
    let faults = check_messages(&source, MESSAGES, Reader::Mail);
    for fault in faults.iter().chain(&check_help(&source, HELP, MESSAGES)) {
        assert!((1..=source.lines().count()).contains(&fault.line), "{fault:?}");
    }
    if faults.is_empty() {
        let texts = Texts::load(Language::of(*b"pl"), |_| Some(&*source));
        for id in ["a", "b", "c"] {
            assert!(!translate(&texts, id, &[("count", "2"), ("link", "x")]).contains('\r'));
        }
    }
}

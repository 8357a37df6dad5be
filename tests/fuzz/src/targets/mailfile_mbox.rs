//! Checks the mbox reader. Messages stay within the size limit, have no bare LF, and come in the
//! order of the file. The result does not depend on the size of the read buffer, and the limit only
//! decides whether a message is skipped.

use crate::bounded;
use estafette_mailfile::mbox::{self, Entry, Mbox};
use std::io::BufReader;

/// Small enough that short inputs reach it.
const LIMIT: usize = 64;

fn read(data: &[u8], buffer: usize, limit: usize) -> Option<Vec<Entry>> {
    let mut mbox = Mbox::open(BufReader::with_capacity(buffer, data), limit).unwrap()?;
    let entries = std::iter::from_fn(|| mbox.next_entry().unwrap()).collect();
    assert_eq!(mbox.offset(), data.len() as u64);
    Some(entries)
}

pub(super) fn run(data: &[u8]) {
    let complete = bounded(64 * 1024 + 64 * data.len(), || read(data, 4096, usize::MAX));
    assert_eq!(read(data, 3, usize::MAX), complete);
    let Some(complete) = complete else { return };
    let limited = read(data, 4096, LIMIT).unwrap();
    assert_eq!(limited.len(), complete.len());
    let mut previous = None;
    for (entry, limited) in complete.iter().zip(&limited) {
        let Entry::Message { offset, body, .. } = entry else { panic!("skipped without a limit") };
        assert!(previous.replace(*offset) < Some(*offset));
        assert!(data[*offset as usize..].starts_with(b"From "));
        assert!(body[0] != b'\n' && body.windows(2).all(|pair| pair[1] != b'\n' || pair[0] == b'\r'));
        let skipped = Entry::TooLarge { offset: *offset };
        assert_eq!(limited, if body.len() > LIMIT { &skipped } else { entry });
        for flag in mbox::flags(body) {
            // The server rejects a whole message if one of its flags is invalid.
            estafette_mailbox::Flags::default().add(&flag).unwrap();
        }
    }
}

//! Checks the mbox reader. Messages stay within the size limit, have no bare LF outside binary
//! parts, and come in the order of the file. The result does not depend on the size of the read
//! buffer, and the limit only decides whether a message is skipped. The state in a header has valid
//! flags, and labels give at least one folder.

use crate::bounded;
use estafette_mailfile::header::{self, State};
use estafette_mailfile::import::{Event, Limits, read_stream};
use estafette_mailfile::mbox::{Entry, Mbox, Message, Quoting};
use estafette_mailfile::names::Naming;
use std::io::BufReader;

/// Small enough that short inputs reach it.
const LIMIT: usize = 64;

fn read(data: &[u8], buffer: usize, limit: usize) -> Option<Vec<Entry>> {
    let mut mbox = Mbox::open(BufReader::with_capacity(buffer, data), limit, Quoting::Auto).unwrap()?;
    let entries = std::iter::from_fn(|| mbox.next_entry().unwrap()).collect();
    assert_eq!(mbox.offset(), data.len() as u64);
    Some(entries)
}

fn upload(mut data: &[u8]) {
    let limits = Limits { message_bytes: 4 * LIMIT, batch_messages: 2, batch_bytes: 16 * LIMIT };
    let _ = read_stream(&mut data, &Naming::default(), limits, &mut |event| {
        if let Event::Batch { batch, .. } = event {
            assert!((1..=limits.batch_messages).contains(&batch.parts.len()));
            assert!(batch.parts.iter().all(|part| part.message.body.len() <= limits.message_bytes));
        }
        Ok(())
    });
}

pub(super) fn run(data: &[u8]) {
    upload(data);
    // The reader takes 64 bytes for each byte of input. The rest is the bound of the MIME scanner.
    let complete = bounded(2 * 1024 * 1024 + (64 + 400) * data.len(), || read(data, 4096, usize::MAX));
    assert_eq!(read(data, 3, usize::MAX), complete);
    let Some(complete) = complete else { return };
    let limited = read(data, 4096, LIMIT).unwrap();
    assert_eq!(limited.len(), complete.len());
    let mut previous = None;
    for (entry, limited) in complete.iter().zip(&limited) {
        let Entry::Message(Message { offset, body, writer, .. }) = entry else {
            panic!("skipped without a limit")
        };
        assert!(previous.replace(*offset) < Some(*offset));
        assert!(data[*offset as usize..].starts_with(b"From "));
        let is_crlf = body.windows(2).all(|pair| pair[1] != b'\n' || pair[0] == b'\r');
        let may_be_binary = body.windows(6).any(|word| word.eq_ignore_ascii_case(b"binary"));
        assert!(body[0] != b'\n' && (is_crlf || may_be_binary));
        let skipped = Entry::TooLarge { offset: *offset };
        assert_eq!(limited, if body.len() > LIMIT { &skipped } else { entry });
        let mut stable = 0;
        header::stable_parts(body, |part| stable += part.len());
        assert!(stable <= body.len());
        header::is_folder_data(body);
        header::date_ms(body);
        let state = State::of(body, *writer);
        assert!(state.labels.is_none_or(|labels| !labels.folders.is_empty()));
        for flag in state.flags {
            // The server rejects a whole message if one of its flags is invalid.
            estafette_mailbox::Flags::default().add(&flag).unwrap();
        }
    }
}

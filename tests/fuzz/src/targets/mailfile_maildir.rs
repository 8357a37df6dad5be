//! Checks the parsers of Maildir names. The first line of the input is a file or folder name, and
//! the rest is a `dovecot-keywords` file. Flags must be valid and distinct, and a folder must map to
//! a canonical mailbox name below the base.

use estafette_mailfile::maildir::{Keywords, flags, mailbox_name};
use estafette_types::MailboxName;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

pub(super) fn run(data: &[u8]) {
    let (name, keywords) = data.split_at(data.iter().position(|byte| *byte == b'\n').unwrap_or(data.len()));
    let flags = flags(&String::from_utf8_lossy(name), &Keywords::parse(keywords));
    for (index, flag) in flags.iter().enumerate() {
        estafette_mailbox::Flags::default().add(flag).unwrap();
        assert!(!flags[..index].contains(flag));
    }
    let base = MailboxName::parse("Old").unwrap();
    for base in [None, Some(&base)] {
        let Ok(mailbox) = mailbox_name(OsStr::from_bytes(name), base) else { continue };
        assert_eq!(MailboxName::parse(mailbox.as_str()).as_ref(), Ok(&mailbox));
        assert!(!mailbox.is_hidden());
        assert!(base.is_none_or(|base| mailbox == *base || mailbox.is_below(base)));
    }
}

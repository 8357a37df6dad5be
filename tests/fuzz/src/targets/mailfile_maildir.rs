//! Checks the parsers of file and folder names. The first line of the input is a name, and the rest
//! is a `dovecot-keywords` file and a subscription file. Flags must be valid and distinct, and a
//! folder must map to a canonical mailbox name below the base.

use estafette_mailfile::maildir::{Keywords, flags};
use estafette_mailfile::names::{Naming, Subscriptions, maildir_levels, mbox_levels};
use estafette_types::MailboxName;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

pub(super) fn run(data: &[u8]) {
    let (name, rest) = data.split_at(data.iter().position(|byte| *byte == b'\n').unwrap_or(data.len()));
    let flags = flags(&String::from_utf8_lossy(name), &Keywords::parse(rest));
    for (index, flag) in flags.iter().enumerate() {
        estafette_mailbox::Flags::default().add(flag).unwrap();
        assert!(!flags[..index].contains(flag));
    }
    let subscriptions = Subscriptions::parse(rest);
    let path = Path::new(OsStr::from_bytes(name));
    for levels in
        [maildir_levels(path, false), maildir_levels(path, true), mbox_levels(path)].iter().flatten()
    {
        assert!(!subscriptions.contains(levels) || !rest.is_empty());
        for base in [None, MailboxName::parse("Old").ok()] {
            let naming = Naming { base: base.clone(), keep_names: false };
            let Ok(mailbox) = naming.mailbox(levels) else { continue };
            assert_eq!(MailboxName::parse(mailbox.as_str()).as_ref(), Ok(&mailbox));
            assert!(!mailbox.is_hidden());
            assert!(base.is_none_or(|base| mailbox == base || mailbox.is_below(&base)));
        }
    }
}

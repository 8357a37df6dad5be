//! The names and contents with which mail is written as Maildir or mbox. The readers of this crate
//! and Dovecot read them back.

use estafette_imap::codec::utf7;
use estafette_types::MailboxName;
use time::OffsetDateTime;
use time::macros::format_description;

/// The flags that have a letter in Maildir, in the order of these letters, with their letters in
/// mbox's `X-Status`.
const LETTERS: [(&str, char, Option<char>); 5] = [
    ("\\Draft", 'D', Some('T')),
    ("\\Flagged", 'F', Some('F')),
    ("\\Answered", 'R', Some('A')),
    ("\\Seen", 'S', None),
    ("\\Deleted", 'T', Some('D')),
];
/// The header fields that describe a message's place in an mbox file, and would be stale in a new one.
const MBOX_FIELDS: [&str; 6] =
    ["status:", "x-status:", "x-keywords:", "x-uid:", "x-imapbase:", "content-length:"];

/// The levels of a mailbox as Dovecot stores them: in modified UTF-7, with the escapes of its
/// listescape plugin.
pub fn maildir_levels(name: &MailboxName) -> Vec<String> {
    let level = |level| utf7::encode(level).replace('\\', "\\5c").replace('.', "\\2e");
    name.as_str().split('/').map(level).collect()
}

/// The letters after `:2,`. `keywords` are those of the folder's `dovecot-keywords`, of which the
/// first 26 have a letter.
pub fn maildir_letters(flags: &[&str], keywords: &[&str]) -> String {
    let system = LETTERS.iter().map(|(flag, letter, _)| (*letter, flag));
    let all = system.chain(('a'..='z').zip(keywords));
    all.filter(|(_, flag)| flags.contains(flag)).map(|(letter, _)| letter).collect()
}

/// A message as an entry of an mboxrd file, with LF line endings and with its flags in `Status`,
/// `X-Status` and `X-Keywords`. `date_ms` is in milliseconds since the Unix epoch.
pub fn mbox_entry(message: &[u8], flags: &[&str], date_ms: i64) -> Vec<u8> {
    let format = format_description!(
        "[weekday repr:short] [month repr:short] [day padding:space] [hour]:[minute]:[second] [year]"
    );
    let date = OffsetDateTime::from_unix_timestamp(date_ms / 1000).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let mut head = format!("From MAILER-DAEMON {}\n", date.format(format).unwrap_or_default());
    head.push_str(if flags.contains(&"\\Seen") { "Status: RO\n" } else { "Status: O\n" });
    let set = LETTERS.iter().filter(|(flag, ..)| flags.contains(flag));
    let letters: String = set.filter_map(|(.., letter)| *letter).collect();
    let keywords: Vec<&str> = flags.iter().copied().filter(|flag| !flag.starts_with('\\')).collect();
    for (name, value) in [("X-Status", letters), ("X-Keywords", keywords.join(" "))] {
        if !value.is_empty() {
            head.push_str(&format!("{name}: {value}\n"));
        }
    }
    let mut entry = head.into_bytes();
    let mut in_header = true;
    let mut is_stale = false;
    for line in message.split_inclusive(|byte| *byte == b'\n') {
        let line = line.strip_suffix(b"\n").map_or(line, |line| line.strip_suffix(b"\r").unwrap_or(line));
        in_header &= !line.is_empty();
        if !line.starts_with(b" ") && !line.starts_with(b"\t") {
            let is =
                |name: &&str| line.get(..name.len()).is_some_and(|s| s.eq_ignore_ascii_case(name.as_bytes()));
            is_stale = in_header && MBOX_FIELDS.iter().any(is);
        }
        if is_stale {
            continue;
        }
        let quotes = line.iter().take_while(|byte| **byte == b'>').count();
        if line.get(quotes..).is_some_and(|rest| rest.starts_with(b"From ")) {
            entry.push(b'>');
        }
        entry.extend_from_slice(line);
        entry.push(b'\n');
    }
    entry.push(b'\n');
    entry
}

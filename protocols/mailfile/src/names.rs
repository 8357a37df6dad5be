//! Converts the names of files and directories to mailbox names, and reads subscription files.
//!
//! A folder's name is a list of levels. The empty list is the top of the source. The mailbox of a
//! folder depends on nothing but its name and the [`Naming`], so that a repeated import finds the
//! same mailboxes.

use estafette_imap::codec::utf7;
use estafette_types::{MailboxName, NameError};
use std::collections::BTreeSet;
use std::path::Path;

/// The special-use mailboxes that every account has (RFC 6154 §2), each with the names that other
/// servers and clients give it, in lower case.
const SPECIAL_NAMES: [(&str, &str); 4] = [
    (
        "Sent",
        "sent|sent messages|sent items|sent mail|sent-mail|gesendet|gesendete elemente|gesendete objekte|\
         envoyés|éléments envoyés|messages envoyés|enviados|elementos enviados|posta inviata|verzonden items|\
         itens enviados",
    ),
    ("Drafts", "drafts|draft|entwürfe|brouillons|borradores|bozze|concepten|rascunhos"),
    (
        "Junk",
        "junk|spam|junk e-mail|junk email|junk-e-mail|junk mail|bulk mail|courrier indésirable|\
         correo no deseado|posta indesiderata|ongewenste e-mail|lixo eletrônico",
    ),
    (
        "Trash",
        "trash|deleted messages|deleted items|papierkorb|gelöschte elemente|gelöschte objekte|corbeille|\
         éléments supprimés|papelera|elementos eliminados|cestino|posta eliminata|prullenbak|\
         verwijderde items|lixeira|itens excluídos",
    ),
];
/// The folders below which Courier and Gmail present the special-use folders.
const SPECIAL_PARENTS: [&str; 3] = ["INBOX", "[Gmail]", "[Google Mail]"];
/// The characters that Dovecot's listescape plugin writes as a backslash and two hexadecimal digits.
/// The backslash comes last, so that its result is not decoded again.
const ESCAPES: [(&str, &str); 4] = [("\\2e", "."), ("\\2f", "/"), ("\\7e", "~"), ("\\5c", "\\")];

/// The rules that give a folder its mailbox.
#[derive(Clone, Debug, Default)]
pub struct Naming {
    /// The mailbox for the top of the source and its inbox, with all other folders below it.
    /// Without it, these go to `INBOX` and the other folders to the top level.
    pub base: Option<MailboxName>,
    /// Do not map names such as `Sent Messages` to the special-use mailboxes, and do not take the
    /// dots in OfflineIMAP's names as separators.
    pub keep_names: bool,
}

impl Naming {
    /// Whether customary names are mapped to the special-use mailboxes.
    pub fn maps_special_names(&self) -> bool {
        self.base.is_none() && !self.keep_names
    }

    /// Returns the mailbox of a folder. A slash within a level becomes `_`.
    ///
    /// # Errors
    /// Fails if the result is not a valid mailbox name.
    pub fn mailbox(&self, levels: &[String]) -> Result<MailboxName, NameError> {
        let (special, rest) = match levels {
            [] => return Ok(self.top()),
            [only] if only.eq_ignore_ascii_case("INBOX") => return Ok(self.top()),
            _ if !self.maps_special_names() => (None, levels),
            [parent, name, rest @ ..]
                if SPECIAL_PARENTS.iter().any(|known| known.eq_ignore_ascii_case(parent)) =>
            {
                special_name(name).map_or((None, levels), |name| (Some(name), rest))
            }
            [name, rest @ ..] => special_name(name).map_or((None, levels), |name| (Some(name), rest)),
        };
        let first = self.base.as_ref().map(MailboxName::as_str).or(special).map(str::to_owned);
        let all: Vec<String> =
            first.into_iter().chain(rest.iter().map(|level| level.replace('/', "_"))).collect();
        MailboxName::parse(&all.join("/"))
    }

    pub(crate) fn top(&self) -> MailboxName {
        self.base.clone().unwrap_or_else(MailboxName::inbox)
    }
}

/// The default name of each special-use mailbox, with its name in one account.
#[derive(Debug, Default)]
pub struct SpecialMailboxes(Vec<(MailboxName, MailboxName)>);

impl SpecialMailboxes {
    /// Takes the name of each mailbox of an account, with its attribute such as `\Sent`.
    pub fn new(mailboxes: impl IntoIterator<Item = (String, Option<String>)>) -> SpecialMailboxes {
        let names = |(name, attribute): (String, Option<String>)| {
            MailboxName::parse(attribute?.strip_prefix('\\')?).ok().zip(MailboxName::parse(&name).ok())
        };
        SpecialMailboxes(mailboxes.into_iter().filter_map(names).collect())
    }

    /// Maps `Sent` and its children to the mailbox with the attribute `\Sent`, whatever the user has
    /// called it, and likewise for the other attributes.
    pub fn target(&self, mailbox: &MailboxName) -> MailboxName {
        let special = self.0.iter().find(|(default, _)| mailbox == default || mailbox.is_below(default));
        let moved = special.and_then(|(default, actual)| mailbox.moved(default, actual).ok());
        moved.unwrap_or_else(|| mailbox.clone())
    }
}

/// Returns `Sent`, `Drafts`, `Junk` or `Trash` for a customary name of such a folder.
pub fn special_name(level: &str) -> Option<&'static str> {
    let lower = level.to_lowercase();
    SPECIAL_NAMES.iter().find(|(_, names)| names.split('|').any(|name| name == lower)).map(|(name, _)| *name)
}

/// Decodes one level from modified UTF-7 (RFC 3501 §5.1.3), if it is valid in that encoding, and
/// from the escapes of Dovecot's listescape plugin.
fn decode(level: &str) -> String {
    let text = utf7::decode(level.as_bytes()).unwrap_or_else(|| level.to_owned());
    ESCAPES.iter().fold(text, |text, (escape, character)| text.replace(escape, character))
}

/// Returns the levels of the Maildir folder at `relative` below the root, or `None` if the path is
/// not UTF-8. With `dotted`, every dot separates two levels, as in the names of OfflineIMAP.
pub fn maildir_levels(relative: &Path, dotted: bool) -> Option<Vec<String>> {
    let mut levels = Vec::new();
    for name in relative {
        let name = name.to_str()?;
        match name.strip_prefix('.') {
            // Maildir++. mbsync writes the children of INBOX with an empty first level.
            Some(names) if levels.is_empty() => {
                levels.extend(names.starts_with('.').then(|| "INBOX".to_owned()));
                levels.extend(names.strip_prefix('.').unwrap_or(names).split('.').map(decode));
            }
            // mbsync's `SubFolders Legacy`.
            Some(name) => levels.push(decode(name)),
            None if dotted => levels.extend(name.split('.').map(decode)),
            None => levels.push(decode(name.strip_suffix(".sbd").unwrap_or(name))),
        }
    }
    Some(levels)
}

/// Returns the levels of the mbox file at `relative` below the root, or `None` if the path is not
/// UTF-8. Thunderbird keeps the children of `A` in `A.sbd`, and Apple Mail exports `A.mbox/mbox`.
pub fn mbox_levels(relative: &Path) -> Option<Vec<String>> {
    let is_apple = relative.ends_with("mbox");
    let parent =
        relative.parent().filter(|parent| is_apple && parent.extension().is_some_and(|e| e == "mbox"));
    let level = |name: &str| {
        let suffixes = [".sbd", ".gz", ".bz2", ".zst", ".mbox"];
        decode(suffixes.iter().fold(name, |name, suffix| {
            name.strip_suffix(suffix).filter(|stem| !stem.is_empty()).unwrap_or(name)
        }))
    };
    parent.unwrap_or(relative).iter().map(|name| name.to_str().map(level)).collect()
}

/// The folders that a subscription file lists.
#[derive(Debug, Default)]
pub struct Subscriptions(BTreeSet<Vec<String>>);

impl Subscriptions {
    /// Parses Dovecot's `subscriptions` or Courier's `courierimapsubscribed`. After the header `V`,
    /// tab, `2`, levels are separated by tabs. Older files use the separator of the folder layout,
    /// and Courier's names begin with `INBOX.`.
    pub fn parse(bytes: &[u8]) -> Subscriptions {
        let text = String::from_utf8_lossy(bytes);
        let mut lines = text.lines().filter(|line| !line.is_empty()).peekable();
        let separators: &[char] = if lines.next_if_eq(&"V\t2").is_some() { &['\t'] } else { &['.', '/'] };
        let mut names = BTreeSet::new();
        for line in lines {
            for name in [Some(line), line.strip_prefix("INBOX.")].into_iter().flatten() {
                names.extend(separators.iter().map(|separator| name.split(*separator).map(decode).collect()));
            }
        }
        Subscriptions(names)
    }

    /// Whether the folder with these levels is listed.
    pub fn contains(&self, levels: &[String]) -> bool {
        self.0.contains(levels)
    }
}

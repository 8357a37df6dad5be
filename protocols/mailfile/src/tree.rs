//! Finds the folders in a tree of Maildirs or of mbox files.
//!
//! The layout is not configured, because each directory shows its own: Maildir++ (`.A.B`), nested
//! directories (Dovecot's `LAYOUT=fs`, mbsync), the flat names of OfflineIMAP, and Thunderbird's
//! `A.sbd`.
//!
//! Everything in the tree is a folder, a file that holds no mail, or the subject of a [`Remark`].
//! Symbolic links are not followed, because the tree may belong to a user and be read by root.

use crate::maildir::{self, file_name, is_maildir};
use crate::names::{Naming, Subscriptions, maildir_levels, mbox_levels};
use crate::{compression, courier, dovecot, header};
use estafette_types::{MailboxName, NameError};
use std::fs::{self, File, FileType};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The maximum depth of directories, which is above that of mailbox names.
const DEPTH_MAX: usize = 64;
/// The number of bytes that decide whether a file holds mail.
const START_BYTES: u64 = 8 * 1024;
/// The maximum size of a subscription file.
const SUBSCRIPTIONS_MAX_BYTES: u64 = 4 * 1024 * 1024;
/// The names of subscription files: Dovecot's for Maildir and for mbox, Courier's, and UW-IMAP's.
const SUBSCRIPTION_FILES: [&str; 4] =
    ["subscriptions", ".subscriptions", "courierimapsubscribed", ".mailboxlist"];
/// The files that only the root of a Maildir has.
const ROOT_FILES: [&str; 2] = ["maildirsize", "dovecot-uidvalidity"];
/// The files of Dovecot's private index, which holds the `\Seen` flags of a folder.
const PRIVATE_INDEX_FILES: [&str; 2] = ["dovecot.index.pvt", "dovecot.index.pvt.log"];
/// The endings of the names of indexes, locks and settings that lie beside mbox files.
const METADATA_ENDINGS: [&str; 12] = [
    ".msf",
    ".dat",
    ".json",
    ".lock",
    ".mozmsgs",
    ".plist",
    ".sieve",
    ".svbin",
    "filterlog.html",
    "junklog.html",
    "table_of_contents",
    "subscriptions",
];

/// A Maildir folder or an mbox file.
#[derive(Debug)]
pub struct Folder {
    /// The directory that contains `cur` and `new`, or the mbox file.
    pub path: PathBuf,
    /// The corresponding mailbox. Several folders may have the same one.
    pub mailbox: MailboxName,
    /// The name of that mailbox before Unicode normalization, if the folder has spelled it otherwise.
    pub spelling: Option<String>,
    /// False if the tree has a subscription file that does not list the folder.
    pub subscribed: bool,
}

/// Something about a path that the user must learn.
#[derive(Debug, thiserror::Error)]
pub enum Remark {
    /// A directory or file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// The folder's path is not UTF-8.
    #[error("the name is not UTF-8; import this folder separately with --mailbox")]
    NotUtf8,
    /// The folder's name is not a valid mailbox name.
    #[error("{0}; import this folder separately with --mailbox")]
    InvalidName(NameError),
    /// A symbolic link leads out of the tree, or nowhere.
    #[error("a symbolic link out of the source is not followed; import its target separately")]
    Link,
    /// A file in a tree of Maildirs holds mail, but is in no `cur` or `new`.
    #[error("mail outside 'cur' and 'new'; move it there, or use `import mbox` for an mbox file")]
    StrayMail,
    /// A directory is a Maildir in a tree of mbox files, or the root of another account.
    #[error("a Maildir of its own; import it separately with `import maildir`")]
    OtherMaildir,
    /// A named pipe, a socket or a device is in a tree of mbox files.
    #[error("not a regular file")]
    NotRegularFile,
    /// A symbolic link leads to something that is imported under its own name.
    #[error("a symbolic link to another part of the source")]
    Alias,
    /// Dovecot was about to remove the folder.
    #[error("the folder is marked as deleted")]
    Deleted,
    /// The folder's mailbox has another name.
    #[error("imported as {0}")]
    Renamed(MailboxName),
    /// The folder uses all keyword letters.
    #[error(
        "all 26 keyword letters are in use, and any further keywords are not imported; use `import imap`"
    )]
    KeywordsInIndex,
    /// The folder has a private index of Dovecot.
    #[error("the \\Seen flags are in Dovecot's private index, and are not imported; use `import imap`")]
    SeenInIndex,
    /// Thunderbird has an index of a folder, but no messages.
    #[error("an index without a mail file; the folder is empty or was not downloaded")]
    IndexOnly,
    /// The tree is Thunderbird's copy of an IMAP account.
    #[error("Thunderbird's copy of an IMAP account holds only the downloaded messages, without their flags")]
    ImapCache,
}

impl Remark {
    /// Whether mail or its flags may have been left out.
    pub fn is_loss(&self) -> bool {
        use Remark::{Alias, Deleted, ImapCache, IndexOnly, Renamed};
        !matches!(self, Alias | Deleted | Renamed(_) | IndexOnly | ImapCache)
    }

    /// Whether the loss concerns only flags and keywords, and no message or folder.
    pub fn is_about_flags(&self) -> bool {
        matches!(self, Remark::KeywordsInIndex | Remark::SeenInIndex)
    }
}

/// The folders of a source.
#[derive(Debug, Default)]
pub struct Tree {
    /// The folders, each directory before its children.
    pub folders: Vec<Folder>,
    /// The paths that are left out or otherwise notable.
    pub remarks: Vec<(PathBuf, Remark)>,
}

impl Tree {
    /// Finds the Maildir folders at and below `root`. Returns `None` if there is none, or if `root`
    /// is a home directory that contains the actual Maildir.
    ///
    /// # Errors
    /// Fails if `root` cannot be listed.
    pub fn of_maildirs(root: &Path, naming: &Naming) -> io::Result<Option<Tree>> {
        Tree::with_control(root, root, naming)
    }

    /// As [`Tree::of_maildirs`], with the subscriptions and keywords below `control` (Dovecot's
    /// `CONTROL=`).
    ///
    /// # Errors
    /// Fails if `root` cannot be listed.
    pub fn with_control(root: &Path, control: &Path, naming: &Naming) -> io::Result<Option<Tree>> {
        fs::read_dir(root)?;
        if !is_maildir(root) && ["Maildir", ".maildir"].iter().any(|name| is_maildir(&root.join(name))) {
            return Ok(None);
        }
        let mut walk = Walk { control, ..Walk::new(root) };
        walk.maildirs(root, 0);
        if walk.found.is_empty() {
            return Ok(None);
        }
        let is_flat = walk.found.iter().all(|path| path.parent() == Some(root));
        let dotted = is_flat && !naming.keep_names && walk.found.iter().any(|path| is_offlineimap(path));
        Ok(Some(walk.finish(naming, |relative| maildir_levels(relative, dotted))))
    }

    /// Finds the mbox files below the directory `root`. If `root` is a file, the folders are this file
    /// and the children that Thunderbird keeps beside it. Whether a file really is an mbox shows only
    /// when it is read.
    ///
    /// # Errors
    /// Fails if `root` does not exist.
    pub fn of_mboxes(root: &Path, naming: &Naming) -> io::Result<Tree> {
        if fs::metadata(root)?.is_dir() {
            let mut walk = Walk::new(root);
            walk.mboxes(root, 0);
            return Ok(walk.finish(naming, mbox_levels));
        }
        let children = root.with_added_extension("sbd");
        let mut walk = Walk::new(&children);
        if fs::symlink_metadata(&children).is_ok_and(|metadata| metadata.is_dir()) {
            walk.mboxes(&children, 0);
        }
        let mailbox = naming.base.clone().unwrap_or_else(MailboxName::inbox);
        let mut tree = walk.finish(&Naming { base: Some(mailbox.clone()), keep_names: true }, mbox_levels);
        tree.folders.insert(0, Folder { path: root.to_owned(), mailbox, spelling: None, subscribed: true });
        Ok(tree)
    }
}

/// The state of a search for folders.
struct Walk<'a> {
    root: &'a Path,
    control: &'a Path,
    found: Vec<PathBuf>,
    remarks: Vec<(PathBuf, Remark)>,
}

impl<'a> Walk<'a> {
    fn new(root: &'a Path) -> Walk<'a> {
        let mut walk = Walk { root, control: root, found: Vec::new(), remarks: Vec::new() };
        if std::path::absolute(root).is_ok_and(|path| path.iter().any(|name| name == "ImapMail")) {
            walk.remark(root, Remark::ImapCache);
        }
        walk
    }

    fn remark(&mut self, path: &Path, remark: impl Into<Remark>) {
        self.remarks.push((path.to_owned(), remark.into()));
    }

    /// Lists a directory, sorted by name.
    fn children(&mut self, directory: &Path, depth: usize) -> Vec<(PathBuf, FileType)> {
        if depth > DEPTH_MAX {
            self.remark(directory, Remark::InvalidName(NameError::TooLong));
            return Vec::new();
        }
        let child =
            |entry: io::Result<fs::DirEntry>| entry.and_then(|entry| Ok((entry.path(), entry.file_type()?)));
        let listed = fs::read_dir(directory).and_then(|entries| entries.map(child).collect());
        let mut children: Vec<(PathBuf, FileType)> = listed.unwrap_or_else(|error| {
            self.remark(directory, error);
            Vec::new()
        });
        children.sort_by(|a, b| a.0.cmp(&b.0));
        children
    }

    fn link(&mut self, path: &Path) {
        let ends = fs::canonicalize(path).ok().zip(fs::canonicalize(self.root).ok());
        let is_inside = ends.is_some_and(|(target, root)| target.starts_with(root));
        self.remark(path, if is_inside { Remark::Alias } else { Remark::Link });
    }

    fn maildirs(&mut self, directory: &Path, depth: usize) {
        // Archivers drop empty directories, and may leave only the marker of a Maildir++ folder.
        let is_folder = is_maildir(directory) || directory.join("maildirfolder").is_file();
        if is_folder {
            self.found.push(directory.to_owned());
            let control = dovecot::control_directory(self.root, self.control, directory);
            if maildir::keywords(&control).is_ok_and(|keywords| keywords.is_full()) {
                self.remark(directory, Remark::KeywordsInIndex);
            }
            if PRIVATE_INDEX_FILES
                .iter()
                .any(|name| directory.join(name).exists() || control.join(name).exists())
            {
                self.remark(directory, Remark::SeenInIndex);
            }
        }
        for (path, kind) in self.children(directory, depth) {
            let name = file_name(&path);
            let is_part =
                is_folder && ["cur", "new", "tmp"].contains(&name.as_str()) && maildir::is_part(&path);
            if kind.is_symlink() && (path.is_dir() || !is_metadata(&name)) {
                self.link(&path);
            } else if kind.is_file() {
                match holds_mail(&path) {
                    Ok(true) => self.remark(&path, Remark::StrayMail),
                    Err(error) if !is_metadata(&name) => self.remark(&path, error),
                    _ => {}
                }
            } else if name == "..DOVECOT-TRASHED" {
                self.remark(&path, Remark::Deleted);
            } else if kind.is_dir() && is_other_root(&path, &name) {
                self.remark(&path, Remark::OtherMaildir);
            } else if kind.is_dir() && !is_part && name != courier::KEYWORDS {
                self.maildirs(&path, depth + 1);
            }
        }
    }

    fn mboxes(&mut self, directory: &Path, depth: usize) {
        if maildir::is_part(&directory.join("cur")) {
            return self.remark(directory, Remark::OtherMaildir);
        }
        for (path, kind) in self.children(directory, depth) {
            let name = file_name(&path);
            if kind.is_dir() {
                // Dovecot's indexes, and the copies that Thunderbird makes for desktop search.
                if name != ".imap" && !name.ends_with(".mozmsgs") {
                    self.mboxes(&path, depth + 1);
                }
            } else if name.ends_with(".msf") && !path.with_extension("").exists() {
                self.remark(&path, Remark::IndexOnly);
            } else if is_metadata(&name) && !(kind.is_file() && holds_mail(&path).unwrap_or(false)) {
                continue;
            } else if kind.is_symlink() {
                self.link(&path);
            } else if kind.is_file() {
                self.found.push(path);
            } else {
                self.remark(&path, Remark::NotRegularFile);
            }
        }
    }

    fn subscriptions(&mut self) -> Option<Subscriptions> {
        let is_file = |path: &PathBuf| fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_file());
        let path = SUBSCRIPTION_FILES.iter().map(|name| self.control.join(name)).find(is_file)?;
        let mut bytes = Vec::new();
        let read =
            File::open(&path).and_then(|file| file.take(SUBSCRIPTIONS_MAX_BYTES).read_to_end(&mut bytes));
        read.map_err(|error| self.remark(&path, error)).ok()?;
        // An mbox folder can have the same name.
        (!bytes.starts_with(b"From ")).then(|| Subscriptions::parse(&bytes))
    }

    /// Gives each folder its mailbox. `levels` converts a path below the root.
    fn finish(mut self, naming: &Naming, levels: impl Fn(&Path) -> Option<Vec<String>>) -> Tree {
        let subscriptions = self.subscriptions();
        let mut folders = Vec::new();
        for path in std::mem::take(&mut self.found) {
            let Some(levels) = path.strip_prefix(self.root).ok().and_then(&levels) else {
                self.remark(&path, Remark::NotUtf8);
                continue;
            };
            let mailbox = match naming.mailbox(&levels) {
                Ok(mailbox) => mailbox,
                Err(error) => {
                    self.remark(&path, Remark::InvalidName(error));
                    continue;
                }
            };
            let unmapped = Naming { base: naming.base.clone(), keep_names: true }.mailbox(&levels);
            if unmapped.as_ref() != Ok(&mailbox) || levels.iter().any(|level| level.contains('/')) {
                self.remark(&path, Remark::Renamed(mailbox.clone()));
            }
            let subscribed =
                levels.is_empty() || subscriptions.as_ref().is_none_or(|all| all.contains(&levels));
            let is_spelling =
                |text: &String| text != mailbox.as_str() && MailboxName::parse(text).as_ref() == Ok(&mailbox);
            let spelling = Some(levels.join("/")).filter(is_spelling);
            folders.push(Folder { path, mailbox, spelling, subscribed });
        }
        Tree { folders, remarks: self.remarks }
    }
}

/// Whether a file name is customary for something other than mail.
fn is_metadata(name: &str) -> bool {
    name.starts_with('.')
        || name.starts_with("dovecot")
        || METADATA_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Whether a directory is the Maildir of another account. cPanel keeps those of a customer's
/// addresses inside the customer's own.
fn is_other_root(path: &Path, name: &str) -> bool {
    let is_named_folder = name.starts_with('.') || name.eq_ignore_ascii_case("INBOX");
    !is_named_folder && ROOT_FILES.iter().any(|file| path.join(file).is_file())
}

fn holds_mail(path: &Path) -> io::Result<bool> {
    let Some(content) = compression::unpack(File::open(path)?, u64::MAX)? else { return Ok(true) };
    let mut start = Vec::new();
    content.take(START_BYTES).read_to_end(&mut start)?;
    Ok(header::is_mail(&start))
}

/// OfflineIMAP puts a hash of the folder's name into the name of every message.
fn is_offlineimap(folder: &Path) -> bool {
    ["cur", "new"].iter().any(|part| {
        let first = fs::read_dir(folder.join(part)).ok().and_then(|mut entries| entries.next()?.ok());
        first.is_some_and(|entry| file_name(&entry.path()).contains(",FMD5="))
    })
}

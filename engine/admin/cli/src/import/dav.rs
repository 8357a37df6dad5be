//! `estafette import calendar`, `contacts` and `dav`: imports calendars and contacts from files and from
//! another server.
//!
//! The server reads the files. This module finds them, and sends those of each collection as a tar archive.
//! Symbolic links in a folder are never followed, because they could lead to another user's data.

use crate::output::Column;
use crate::{CliError, Context, password_from_stdin};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, DavKind, DavOmission};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The most that a file adds to an archive beside its content, with room for the end of the archive.
const ENTRY_MAX_BYTES: u64 = 4096;
/// The maximum size of a file that describes a collection.
const PROPERTIES_MAX_BYTES: u64 = 64 * 1024;
/// The size up to which the files of a collection are sent together.
const ARCHIVE_MAX_BYTES: u64 = wire::DAV_FILE_MAX_BYTES - 8 * PROPERTIES_MAX_BYTES;
const RADICALE: &str = ".Radicale.props";
/// The files in which a vdir and Radicale describe a collection.
const DESCRIPTIONS: [&str; 3] = ["displayname", "color", RADICALE];

#[derive(Args, Debug)]
pub struct FileArguments {
    /// Files, or folders: a vdir, an account of Radicale, or an unpacked export
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// The target account: username or address
    #[arg(long, value_name = "ACCOUNT")]
    account: String,
    /// The target calendar or address book, which is created if necessary [default: the default one for
    /// files, and one of the same name for each folder]
    #[arg(long, value_name = "NAME")]
    into: Option<String>,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args, Debug)]
pub struct ServerArguments {
    /// The URL of the old server, or the domain that announces it; `{login}` in a path stands for the login
    /// name
    #[arg(long)]
    url: String,
    /// The target account: username or address
    #[arg(long, value_name = "ACCOUNT")]
    account: String,
    /// The account's login name on the old server [default: the value of --account]
    #[arg(long)]
    login: Option<String>,
    /// Log in as this user, who may read the account; the URL must be that of its principal, with `{login}`
    #[arg(long, value_name = "USER")]
    master: Option<String>,
    /// Read the password of the account or of the master user from standard input
    #[arg(long, required = true)]
    password_stdin: bool,
    /// Keep the events and contacts that the old server has lost since the previous import
    #[arg(long)]
    keep_deleted: bool,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
}

const COLLECTIONS: [Column<wire::DavImportedCollection>; 7] = [
    ("KIND", |v| v.kind.to_string()),
    ("COLLECTION", |v| v.title.clone()),
    ("ADDED", |v| v.added.to_string()),
    ("UPDATED", |v| v.updated.to_string()),
    ("DELETED", |v| v.deleted.to_string()),
    ("UNCHANGED", |v| v.unchanged.to_string()),
    ("CHANGED HERE", |v| v.kept.to_string()),
];

fn report(context: &Context, done: &wire::DavImport, dry_run: bool) -> Result<(), CliError> {
    if !context.output.is_json() && !done.collections.is_empty() {
        context.output.list(&done.collections, &COLLECTIONS)?;
    }
    for (label, remarks) in [("note", &done.notes), ("skipped", &done.problems)] {
        for wire::DavRemark { what, reason, .. } in remarks {
            context.output.line(&format!("{label}: {what}: {reason}"))?;
        }
    }
    context.output.done(
        done,
        if dry_run { "this was a dry run; nothing was changed" } else { "no invitation was sent" },
    )
}

fn require_whole(done: &wire::DavImport) -> Result<(), CliError> {
    let message =
        format!("the import is incomplete: entries or collections were skipped ({} in all)", done.skipped);
    if done.skipped == 0 { Ok(()) } else { Err(CliError::Refused { code: "incomplete".to_owned(), message }) }
}

impl ServerArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        // This server has chosen the username, so the old one may know a stranger by it.
        if self.master.is_some() && self.login.is_none() && !self.account.contains('@') {
            let message = "with --master, name the account by its address, or give --login";
            return Err(CliError::argument("--account", message));
        }
        let request = wire::NewDavImport {
            url: self.url,
            login: self.login.unwrap_or_else(|| self.account.clone()),
            master: self.master,
            password: password_from_stdin(self.password_stdin)?.unwrap_or_default(),
            keep_deleted: self.keep_deleted,
            dry_run: self.dry_run,
        };
        let done = context.client()?.send(&op::ImportDavServer { account: self.account }, &request)?;
        report(context, &done, self.dry_run)?;
        require_whole(&done)
    }
}

/// The files of one collection.
#[derive(Default)]
struct Collection {
    name: Option<String>,
    files: Vec<PathBuf>,
    /// The name and the content of each file that describes it.
    descriptions: Vec<(&'static str, Vec<u8>)>,
}

/// One import of files.
struct Files {
    kind: DavKind,
    collections: Vec<Collection>,
    done: wire::DavImport,
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Reads a file of up to `max_bytes`.
fn read(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    std::fs::File::open(path)?.take(max_bytes + 1).read_to_end(&mut content)?;
    if content.len() as u64 > max_bytes { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(content) }
}

fn description(path: &Path) -> Option<Vec<u8>> {
    path.symlink_metadata().ok().filter(std::fs::Metadata::is_file)?;
    read(path, PROPERTIES_MAX_BYTES).ok()
}

fn kind_of(file: &Path) -> Option<DavKind> {
    match file.extension()?.to_str()?.to_ascii_lowercase().as_str() {
        "ics" | "ical" => Some(DavKind::Calendars),
        "vcf" | "vcard" => Some(DavKind::Contacts),
        _ => None,
    }
}

fn append(archive: &mut tar::Builder<Vec<u8>>, name: &str, content: &[u8]) -> io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_size(content.len() as u64);
    archive.append_data(&mut header, name, content)
}

/// Sends one archive to the server, and returns what it has imported.
type Upload<'a> = dyn FnMut(Vec<u8>) -> Result<wire::DavImport, CliError> + 'a;

impl Files {
    fn skip(&mut self, path: &Path, code: DavOmission, reason: impl ToString) {
        self.done.skipped += 1;
        self.done.problems.push(wire::DavRemark {
            what: path.display().to_string(),
            code,
            reason: reason.to_string(),
        });
    }

    /// The paths in a folder that are not hidden, in order.
    fn list(&mut self, folder: &Path) -> Vec<PathBuf> {
        let listed =
            folder.read_dir().and_then(|all| all.map(|one| Ok(one?.path())).collect::<io::Result<Vec<_>>>());
        let mut paths = listed.unwrap_or_else(|error| {
            self.skip(folder, DavOmission::Unreadable, error);
            Vec::new()
        });
        paths.retain(|path| !name_of(path).starts_with('.'));
        paths.sort();
        paths
    }

    /// Finds the collections of an unpacked export. An empty one has only its file of properties.
    fn add_export(&mut self, root: &Path) {
        let home = root.join(self.kind.as_str());
        let described = root.join("account").join(self.kind.as_str());
        if home.symlink_metadata().is_ok_and(|found| found.is_dir()) {
            self.add_folder(&home, true);
        }
        for file in if described.is_dir() { self.list(&described) } else { Vec::new() } {
            if let Some(name) = name_of(&file).strip_suffix(".xml").filter(|name| !home.join(name).exists()) {
                let descriptions =
                    description(&file).map(|content| ("export.xml", content)).into_iter().collect();
                self.collections.push(Collection {
                    name: Some(name.to_owned()),
                    files: Vec::new(),
                    descriptions,
                });
            }
        }
    }

    /// Finds the collection in a folder, and with `is_top` those in its subfolders. Deeper folders usually
    /// belong to several accounts.
    fn add_folder(&mut self, folder: &Path, is_top: bool) {
        let name = name_of(folder);
        let home = folder.parent().unwrap_or(folder);
        let exported = home.with_file_name("account").join(name_of(home)).join(format!("{name}.xml"));
        let places =
            DESCRIPTIONS.map(|one| (one, folder.join(one))).into_iter().chain([("export.xml", exported)]);
        let descriptions: Vec<_> =
            places.filter_map(|(name, path)| Some((name, description(&path)?))).collect();
        // Radicale keeps the names that clients have chosen, with any ending.
        let radicale = descriptions.iter().find(|(name, _)| *name == RADICALE);
        let radicale =
            radicale.and_then(|(_, content)| serde_json::from_slice::<serde_json::Value>(content).ok());
        let tagged = radicale.and_then(|all| match all.get("tag")?.as_str()? {
            "VADDRESSBOOK" => Some(DavKind::Contacts),
            _ => Some(DavKind::Calendars),
        });
        let mut files = Vec::new();
        for path in self.list(folder) {
            if path.is_symlink() {
                self.skip(
                    &path,
                    DavOmission::Unreadable,
                    "links are not followed; import its target separately",
                );
            } else if path.is_dir() && is_top {
                self.add_folder(&path, false);
            } else if path.is_dir() {
                self.skip(&path, DavOmission::Unreadable, "it lies too deep; name the folder of one account");
            } else if let Some(kind) = tagged.or_else(|| kind_of(&path)).filter(|_| path.is_file()) {
                files.extend((kind == self.kind).then_some(path));
            } else if !DESCRIPTIONS.contains(&name_of(&path).as_str()) {
                let what = path.display().to_string();
                let reason = "it is no .ics or .vcf file".to_owned();
                self.done.notes.push(wire::DavRemark { what, code: DavOmission::Invalid, reason });
            }
        }
        if !files.is_empty() || tagged == Some(self.kind) {
            self.collections.push(Collection { name: Some(name), files, descriptions });
        }
    }

    /// Sends a collection, in as few archives as the size limit allows.
    fn send(&mut self, upload: &mut Upload<'_>, collection: &Collection) -> Result<(), CliError> {
        let begin = || -> io::Result<tar::Builder<Vec<u8>>> {
            let mut archive = tar::Builder::new(Vec::new());
            for (name, content) in &collection.descriptions {
                append(&mut archive, &format!(".properties/{name}"), content)?;
            }
            Ok(archive)
        };
        let mut archive = begin()?;
        let mut bytes = 0;
        for file in &collection.files {
            let content = match read(file, ARCHIVE_MAX_BYTES - ENTRY_MAX_BYTES) {
                Ok(content) => content,
                Err(error) if error.kind() == io::ErrorKind::FileTooLarge => {
                    self.skip(file, DavOmission::TooLarge, "a file has at most 63 MiB; split it");
                    continue;
                }
                Err(error) => {
                    self.skip(file, DavOmission::Unreadable, error);
                    continue;
                }
            };
            if bytes + content.len() as u64 + ENTRY_MAX_BYTES > ARCHIVE_MAX_BYTES {
                self.post(upload, std::mem::replace(&mut archive, begin()?))?;
            }
            append(&mut archive, &name_of(file), &content)?;
            bytes = archive.get_ref().len() as u64;
        }
        self.post(upload, archive)
    }

    fn post(&mut self, upload: &mut Upload<'_>, archive: tar::Builder<Vec<u8>>) -> Result<(), CliError> {
        let part = upload(archive.into_inner()?)?;
        for one in part.collections {
            match self.done.collections.iter_mut().find(|known| known.name == one.name) {
                Some(known) => {
                    known.added += one.added;
                    known.updated += one.updated;
                    known.unchanged += one.unchanged;
                    known.kept += one.kept;
                }
                None => self.done.collections.push(one),
            }
        }
        self.done.skipped += part.skipped;
        self.done.problems.extend(part.problems);
        self.done.notes.extend(part.notes);
        Ok(())
    }
}

impl FileArguments {
    pub(super) fn run(self, context: &Context, kind: DavKind) -> Result<(), CliError> {
        let mut import = Files { kind, collections: Vec::new(), done: wire::DavImport::default() };
        let mut loose = Collection::default();
        for given in &self.paths {
            let path =
                given.canonicalize().map_err(|source| CliError::File { path: given.clone(), source })?;
            let before = import.collections.len();
            if !path.is_dir() {
                loose.files.push(path);
                continue;
            } else if path.join("account/folders.json").is_file() {
                import.add_export(&path);
                continue;
            }
            import.add_folder(&path, true);
            if import.collections.len() == before {
                import.skip(given, DavOmission::Invalid, format!("it has no {kind}"));
            }
        }
        let mut collections = std::mem::take(&mut import.collections);
        if self.into.is_some() {
            loose.files.extend(collections.drain(..).flat_map(|one| one.files));
        }
        collections.extend((!loose.files.is_empty()).then_some(Collection { name: self.into, ..loose }));
        let mut client = context.client()?;
        let operation = op::ImportDavFile { account: self.account.clone() };
        let sent = collections.iter().try_for_each(|collection| {
            let query = wire::DavFileQuery {
                kind,
                into: collection.name.clone(),
                archive: true,
                dry_run: self.dry_run,
            };
            let mut upload = |archive: Vec<u8>| client.upload_with_query(&operation, &query, archive.into());
            import.send(&mut upload, collection)
        });
        if sent.is_ok() || !import.done.collections.is_empty() {
            report(context, &import.done, self.dry_run)?;
        }
        sent.and_then(|()| require_whole(&import.done))
    }
}

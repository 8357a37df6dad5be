//! The checks of attachments, by their content and not by their declared type.
//!
//! One [`Budget`] covers all attachments of a message. What lies beyond it is judged by its name
//! alone. A panic in a decoder ends the examination of that attachment only.

use super::checks::Check;
use super::names::is_random;
use super::{Report, pdf, qr};
use estafette_message::{LINKS_MAX, Link, Message, READ_MAX_BYTES, TextPart};
use infer::MatcherType;
use memchr::memmem;
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The bytes that are decompressed for one message, and for one file.
const INFLATED_MAX_BYTES: usize = 4 * 1024 * 1024;
const FILE_MAX_BYTES: usize = 512 * 1024;
/// The pixels that are searched for QR codes in one message.
const PIXELS_MAX: u64 = 4_000_000;
/// The entries of archives that are examined in one message.
const ENTRIES_MAX: usize = 1000;
/// The bytes that the zip reader may read in one message, and in one archive as a multiple of its
/// size. The reader searches a damaged archive repeatedly.
const ZIP_READ_MAX_BYTES: usize = 16 * 1024 * 1024;
const ZIP_PASSES_MAX: usize = 8;
/// The archives within which an archive is still opened.
const DEPTH_MAX: usize = 2;
/// An archive with at most this many files is a wrapper, and not a software package.
const WRAPPER_FILES_MAX: usize = 3;
/// The text of attachments that is searched for wording.
const TEXT_MAX_BYTES: usize = 64 * 1024;
/// The prefix of a file in which its markup or its PDF header must begin.
const SNIFF_BYTES: usize = 1024;

const PROGRAMS: &str = "exe scr pif com cpl msi lnk hta vbs vbe jse wsf wsh chm xll appx msix";
/// These are common in source code, and so count only in a wrapper.
const SCRIPTS: &str = "js bat cmd ps1 jar reg url";
const DISK_IMAGES: &str = "iso img vhd vhdx udf dmg";
const PAGES: &str = "html htm shtml xhtml xht hta svg";
const DOCUMENTS: &str = "pdf doc docx xls xlsx ppt pptx rtf txt csv jpg jpeg png gif mp3 mp4 wav";
const SCRIPT_MARKS: [&str; 9] = [
    "<script",
    ":script",
    "javascript:",
    "onload=",
    "onerror=",
    "onbegin=",
    "onend=",
    "onrepeat=",
    "onfocus=",
];
const SMUGGLING_MARKS: [&str; 7] = [
    "atob(",
    "unescape(",
    "document.write(",
    "createobjecturl(",
    "location.replace(",
    "location.href=",
    "window.location=",
];

/// The kind of attachment in which a link was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Carrier {
    Document,
    QrCode,
}

/// A link from an attachment.
pub(super) struct Carried {
    pub(super) carrier: Carrier,
    pub(super) link: Link,
}

/// What attachments contribute to the checks of links and wording.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) links: Vec<Carried>,
    pub(super) text: String,
}

impl Contents {
    /// Adds the links that occur in a text.
    fn add_links(&mut self, carrier: Carrier, text: String, is_html: bool) {
        let links = TextPart::read(text, is_html).1.into_iter().take(LINKS_MAX - self.links.len());
        self.links.extend(links.map(|link| Carried { carrier, link }));
    }
}

/// The work that is left for the attachments of a message.
pub(super) struct Budget {
    pub(super) inflated_bytes: usize,
    pub(super) pixels: u64,
    entries: usize,
    zip_bytes: usize,
}

struct Examiner<'a, 'r> {
    report: &'a mut Report<'r>,
    contents: Contents,
    budget: Budget,
}

pub(super) fn examine(message: &Message<'_>, report: &mut Report<'_>) -> Contents {
    let budget = Budget {
        inflated_bytes: INFLATED_MAX_BYTES,
        pixels: PIXELS_MAX,
        entries: ENTRIES_MAX,
        zip_bytes: ZIP_READ_MAX_BYTES,
    };
    let mut examiner = Examiner { report, contents: Contents::default(), budget };
    for text in message.texts() {
        if let Some(name) = text.names.first() {
            examiner.guarded(name, text.source.as_bytes());
        } else if text.stats.forms > 0 {
            examiner.report.add_if(
                has_password_input(&squeezed(text.source.as_bytes())),
                Check::PasswordForm,
                "",
            );
        } else if is_calendar(text.source.as_bytes()) {
            examiner.calendar(text.source.as_bytes());
        }
    }
    for file in message.files() {
        // Clients differ in which name they use, so the most dangerous one counts.
        let is_active = |name: &&String| {
            [PROGRAMS, SCRIPTS, DISK_IMAGES, PAGES].iter().any(|list| has(list, &extensions(name).0))
        };
        let name = file.names.iter().find(is_active).or(file.names.first()).unwrap_or(&file.media_type);
        examiner.guarded(name, &file.data(READ_MAX_BYTES));
    }
    examiner.contents
}

fn has(list: &str, extension: &str) -> bool {
    list.split(' ').any(|known| known == extension)
}

/// Returns the last extension of a name and the one before it, in lower case. Windows ignores
/// trailing dots and spaces.
fn extensions(name: &str) -> (String, String) {
    let name = name.trim_end_matches(['.', ' ']).to_lowercase();
    let Some((stem, last)) = name.rsplit_once('.') else { return Default::default() };
    let inner = stem.trim_end_matches(['.', ' ', '_']).rsplit_once('.').unwrap_or_default().1;
    (last.to_owned(), inner.to_owned())
}

/// Returns markup in lower case and without white space, quotes and the zero bytes of UTF-16.
fn squeezed(markup: &[u8]) -> Vec<u8> {
    let kept = markup.iter().filter(|b| !b.is_ascii_whitespace() && !b"\"'\0".contains(b));
    kept.map(u8::to_ascii_lowercase).collect()
}

fn contains(text: &[u8], mark: &str) -> bool {
    memmem::find(text, mark.as_bytes()).is_some()
}

fn has_password_input(squeezed: &[u8]) -> bool {
    contains(squeezed, "type=password")
}

/// Recognizes programs for Windows, Linux and macOS, and Windows shortcuts.
fn is_program(data: &[u8]) -> bool {
    const SHORTCUT: &[u8] = b"L\0\0\0\x01\x14\x02\0";
    // A text may begin with "MZ" too, but has no zero byte in its header.
    (infer::app::is_exe(data) && data.iter().take(64).any(|b| *b == 0))
        || infer::app::is_elf(data)
        || infer::app::is_mach(data)
        || data.starts_with(SHORTCUT)
}

/// Recognizes ISO 9660, UDF, VHD and VHDX.
fn is_disk_image(data: &[u8]) -> bool {
    const VOLUME_DESCRIPTOR: std::ops::Range<usize> = 0x8001..0x8006;
    matches!(data.get(VOLUME_DESCRIPTOR), Some(b"CD001" | b"BEA01"))
        || data.starts_with(b"conectix")
        || data.starts_with(b"vhdxfile")
}

impl Examiner<'_, '_> {
    fn guarded(&mut self, name: &str, data: &[u8]) {
        // The findings so far stay valid, and the budget has been charged in advance.
        let _ = catch_unwind(AssertUnwindSafe(|| self.file(name, data, 0, false)));
        let stem = name.rsplit_once('.').filter(|(_, last)| ["pdf", "html", "htm", "docx"].contains(last));
        self.report.add_if(stem.is_some_and(|(stem, _)| is_random(stem)), Check::FileRandomName, name);
    }

    /// `depth` counts the enclosing archives, and `is_wrapped` tells whether the last is a wrapper.
    fn file(&mut self, name: &str, data: &[u8], depth: usize, is_wrapped: bool) {
        let (last, inner) = extensions(name);
        let is_prominent = depth == 0 || is_wrapped;
        // The rules judge the names of the message's own attachments.
        let is_named = |list| depth > 0 && has(list, &last);
        let is_program = is_program(data) || is_named(PROGRAMS) || (is_wrapped && is_named(SCRIPTS));
        let is_disk_image = is_disk_image(data) || is_named(DISK_IMAGES);
        self.report.add_if(is_program, Check::FileExecutable, name);
        self.report.add_if(is_disk_image, Check::FileDiskImage, name);
        self.report.add_if(is_wrapped && (is_program || is_disk_image), Check::FileWrappedProgram, name);
        let is_double = has(DOCUMENTS, &inner)
            && (is_named(PROGRAMS) || has(DISK_IMAGES, &last) || (is_prominent && has(PAGES, &last)));
        let is_renamed = (is_program || is_disk_image) && has(DOCUMENTS, &last);
        self.report.add_if(is_double || is_renamed || name.contains('\u{202e}'), Check::FileDisguised, name);
        let start = data.get(..SNIFF_BYTES).unwrap_or(data);
        let kind = infer::get(data).map(|kind| kind.matcher_type());
        // A browser opens a page by its name, whatever the first bytes suggest.
        if has(PAGES, &last) {
            if is_prominent {
                self.markup(name, &last, data);
            }
        } else if data.starts_with(b"PK\x03\x04") || last == "zip" {
            if depth <= DEPTH_MAX {
                self.archive(name, data, depth);
            }
        } else if kind == Some(MatcherType::Image) {
            for text in qr::in_file(data, &mut self.budget) {
                self.contents.add_links(Carrier::QrCode, text, false);
            }
        } else if contains(start, "%PDF-") {
            self.pdf(name, data);
        } else if is_calendar(start) {
            self.calendar(data);
        } else if is_prominent && is_markup(start) {
            self.markup(name, &last, data);
        }
    }

    fn markup(&mut self, name: &str, extension: &str, data: &[u8]) {
        let text = squeezed(data);
        let has_script = SCRIPT_MARKS.iter().any(|mark| contains(&text, mark));
        self.report.add_if(has_password_input(&text), Check::PasswordForm, name);
        let is_page = has(PAGES, extension) || contains(&text, "<html");
        if extension == "svg" || (!is_page && contains(&text, "<svg")) {
            self.report.add_if(has_script, Check::FileSvgScript, name);
        } else {
            let is_smuggling = has_script && SMUGGLING_MARKS.iter().any(|mark| contains(&text, mark));
            self.report.add_if(contains(&text, "<form"), Check::FileHtmlForm, name);
            self.report.add_if(has_script, Check::FileHtmlScript, name);
            self.report.add_if(
                is_smuggling || contains(&text, "http-equiv=refresh"),
                Check::FileHtmlSmuggling,
                name,
            );
        }
        self.contents.add_links(Carrier::Document, String::from_utf8_lossy(data).into_owned(), true);
    }

    /// Unfolds the lines and resolves the escapes of an invitation (RFC 5545 §3.1, §3.3.11).
    fn calendar(&mut self, data: &[u8]) {
        let text = String::from_utf8_lossy(data).replace("\r\n", "\n").replace("\n ", "").replace("\n\t", "");
        let text = text.replace("\\n", "\n").replace("\\N", "\n").replace('\\', "");
        let room = TEXT_MAX_BYTES.saturating_sub(self.contents.text.len());
        self.contents.text.push_str(text.get(..text.floor_char_boundary(room)).unwrap_or_default());
        self.contents.add_links(Carrier::Document, text, false);
    }

    fn pdf(&mut self, name: &str, data: &[u8]) {
        let found = pdf::read(data, &mut self.budget);
        self.report.add_if(found.has_action, Check::FilePdfAction, name);
        self.report.add_if(found.is_encrypted, Check::FileEncrypted, name);
        self.contents.add_links(Carrier::Document, found.uris.join("\n"), false);
        self.contents.add_links(Carrier::QrCode, found.codes.join("\n"), false);
    }

    fn archive(&mut self, name: &str, data: &[u8], depth: usize) {
        let left = self.budget.zip_bytes.min(ZIP_PASSES_MAX * data.len().max(SNIFF_BYTES));
        self.budget.zip_bytes -= left;
        let reader = Metered { data: Cursor::new(data), left };
        let is_named_zip = extensions(name).0 == "zip";
        let Ok(mut archive) = zip::ZipArchive::new(reader) else {
            return self.truncated_archive(if is_named_zip { data } else { &[] }, depth);
        };
        // Office documents are zip files of many harmless parts.
        let is_package = archive.index_for_name("[Content_Types].xml").is_some() && !is_named_zip;
        let is_wrapper =
            archive.file_names_raw().filter(|name| !name.ends_with(b"/")).count() <= WRAPPER_FILES_MAX;
        for index in 0..if is_package { 0 } else { archive.len().min(self.budget.entries) } {
            self.budget.entries = self.budget.entries.saturating_sub(1);
            let inner_name =
                archive.name_for_index(index).and_then(Result::ok).unwrap_or_default().into_owned();
            let is_encrypted = archive.by_index_raw(index).is_ok_and(|entry| entry.encrypted());
            self.report.add_if(is_encrypted, Check::FileEncrypted, name);
            let inner = archive.by_index(index).map(|entry| self.inflate(entry)).unwrap_or_default();
            self.file(&inner_name, &inner, depth + 1, is_wrapper);
        }
    }

    /// Reads the entries in file order. The directory of a large archive lies beyond what is scanned.
    fn truncated_archive(&mut self, mut data: &[u8], depth: usize) {
        while self.budget.entries > 0
            && let Ok(Some(entry)) = zip::read::read_zipfile_from_stream(&mut data)
        {
            self.budget.entries -= 1;
            let name = entry.name().unwrap_or_default().into_owned();
            let inner = self.inflate(entry);
            self.file(&name, &inner, depth + 1, false);
        }
    }

    /// A truncated or damaged entry is judged by the part that could be read.
    fn inflate(&mut self, entry: impl Read) -> Vec<u8> {
        let limit = self.budget.inflated_bytes.min(FILE_MAX_BYTES);
        let mut inner = Vec::new();
        self.budget.inflated_bytes -= limit;
        let _ = entry.take(limit as u64).read_to_end(&mut inner);
        self.budget.inflated_bytes += limit - inner.len();
        inner
    }
}

fn is_calendar(data: &[u8]) -> bool {
    const BEGIN: &[u8] = b"BEGIN:VCALENDAR";
    let data = data.strip_prefix("\u{feff}".as_bytes()).unwrap_or(data).trim_ascii_start();
    data.get(..BEGIN.len()).is_some_and(|start| start.eq_ignore_ascii_case(BEGIN))
}

fn is_markup(start: &[u8]) -> bool {
    let start = squeezed(start);
    let first = start.iter().find(|b| b.is_ascii());
    first == Some(&b'<')
        && ["<html", "<!doctypehtml", "<svg", "<script", "<form", "<body"]
            .iter()
            .any(|tag| contains(&start, tag))
}

/// A reader that fails after a number of bytes, counting those that are read again.
struct Metered<'a> {
    data: Cursor<&'a [u8]>,
    left: usize,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.data.read(buffer)?;
        self.left = self.left.checked_sub(count).ok_or(io::ErrorKind::QuotaExceeded)?;
        Ok(count)
    }
}

impl Seek for Metered<'_> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.data.seek(position)
    }
}

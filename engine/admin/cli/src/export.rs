//! `estafette export`: writes an account as a tar archive.

use crate::output::bytes;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;

const BLOCK_BYTES: usize = 512;
/// The part of the list of damaged messages that is shown.
const SHOWN_MAX_BYTES: usize = 4096;

#[derive(Args, Debug)]
pub struct ExportArguments {
    /// The account: username or address
    account: String,
    /// The archive, which must not exist, or - for standard output
    file: PathBuf,
    /// The format of the mail
    #[arg(long, value_enum, default_value = "maildir")]
    format: wire::ExportFormat,
}

impl ExportArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        self.write(context, |account| op::ExportAccount { account })
    }

    /// Writes the archive that an operation on the account returns.
    pub(super) fn write<O>(self, context: &Context, operation: fn(String) -> O) -> Result<(), CliError>
    where
        O: op::Operation<Query = wire::ExportQuery, Request = op::NoBody, Response = op::Raw>,
    {
        let format = self.format;
        let export = operation(self.account.clone());
        let query = wire::ExportQuery { format };
        let mut client = context.client()?;
        if self.file.as_os_str() == "-" {
            let mut archive = Inspector::new(io::stdout());
            return client.download(&export, &query, &mut archive).and_then(|_| archive.require_complete());
        }
        let failed = |source| CliError::File { path: self.file.clone(), source };
        let file =
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(&self.file).map_err(failed)?;
        let mut archive = Inspector::new(&file);
        let written = client.download(&export, &query, &mut archive);
        let written = written.and_then(|size| file.sync_all().map(|()| size).map_err(failed));
        // A part of an archive must not be taken for the whole.
        let size = written.inspect_err(|_| drop(std::fs::remove_file(&self.file)))?;
        let sentence = format!("{} written to {}", bytes(size), self.file.display());
        context.output.done(&serde_json::json!({ "bytes": size }), &sentence)?;
        archive.require_complete()
    }
}

/// Passes an archive on, and keeps the start of its list of damaged messages, which is its last file.
struct Inspector<W> {
    out: W,
    header: Vec<u8>,
    /// The number of bytes before the next header.
    remaining: usize,
    damaged: Option<Vec<u8>>,
}

impl<W> Inspector<W> {
    fn new(out: W) -> Inspector<W> {
        Inspector { out, header: Vec::new(), remaining: 0, damaged: None }
    }

    fn inspect(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() && self.damaged.is_none() {
            let (content, rest) = bytes.split_at(self.remaining.min(bytes.len()));
            let (header, rest) = rest.split_at((BLOCK_BYTES - self.header.len()).min(rest.len()));
            self.remaining -= content.len();
            bytes = rest;
            self.header.extend_from_slice(header);
            if self.header.len() == BLOCK_BYTES {
                let header = tar::Header::from_byte_slice(&self.header);
                let size = header.entry_size().ok().and_then(|size| usize::try_from(size).ok());
                self.remaining =
                    size.and_then(|size| size.checked_next_multiple_of(BLOCK_BYTES)).unwrap_or(0);
                self.damaged =
                    (*header.path_bytes() == *wire::ExportFormat::DAMAGE_LIST.as_bytes()).then(Vec::new);
                self.header.clear();
            }
        }
        if let Some(list) = &mut self.damaged {
            list.extend(bytes.iter().take(SHOWN_MAX_BYTES - list.len()));
        }
    }

    fn require_complete(&self) -> Result<(), CliError> {
        let Some(list) = self.damaged.as_deref().map(String::from_utf8_lossy) else { return Ok(()) };
        let file = wire::ExportFormat::DAMAGE_LIST;
        let shown = list.rsplit_once('\n').unwrap_or_default().0;
        let message = format!("the archive lacks the damaged messages that its file {file} lists:\n{shown}");
        Err(CliError::Refused { code: "damaged".to_owned(), message })
    }
}

impl<W: Write> Write for Inspector<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.inspect(bytes);
        self.out.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

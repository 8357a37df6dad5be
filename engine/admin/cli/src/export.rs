//! `estafette export`: writes an account as a tar archive.

use crate::client::{escape, with_query};
use crate::output::bytes;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;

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
        let format = self.format;
        let path = format!("/accounts/{}/messages/export", escape(&self.account));
        let (path, mut client) = (with_query(&path, &wire::ExportQuery { format })?, context.client()?);
        if self.file.as_os_str() == "-" {
            return client.download(&path, &mut std::io::stdout()).map(drop);
        }
        let failed = |source| CliError::File { path: self.file.clone(), source };
        let mut file =
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(&self.file).map_err(failed)?;
        let written = client.download(&path, &mut file);
        let written = written.and_then(|size| file.sync_all().map(|()| size).map_err(failed));
        // A part of an archive must not be taken for the whole.
        let size = written.inspect_err(|_| drop(std::fs::remove_file(&self.file)))?;
        let sentence = format!("{} written to {}", bytes(size), self.file.display());
        context.output.done(&serde_json::json!({ "bytes": size }), &sentence)
    }
}

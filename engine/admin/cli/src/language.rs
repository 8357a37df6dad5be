//! `estafette language`: lists, exports, imports and deletes the texts of languages.

use crate::output::{Column, yes_no};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The files of a language, in the order of the members of [`wire::LanguageFiles`].
const FILES: [&str; 3] = ["mail.ftl", "pages.ftl", "help.txt"];

#[derive(Debug, Subcommand)]
pub enum LanguageCommand {
    /// List the languages that accounts and domains can choose
    List,
    /// Write the English texts to mail.ftl, pages.ftl and help.txt, as a template for a translation
    Export {
        /// The folder to write to; existing files are not overwritten
        folder: PathBuf,
        /// Write the files that were imported for this language instead
        #[arg(long, value_name = "TAG")]
        language: Option<wire::Language>,
    },
    /// Add or correct a language on all nodes
    ///
    /// The files replace those of an earlier import. Each may be missing, or hold only some texts. The
    /// other texts come from the built-in language, or else from English.
    Import {
        /// The tag of the language, such as es or pt-BR
        language: wire::Language,
        /// The folder with mail.ftl, pages.ftl and help.txt
        folder: PathBuf,
        /// The name of the language, in that language; a new language needs one
        #[arg(long)]
        name: Option<String>,
    },
    /// Delete the imported files of a language
    ///
    /// Built-in texts remain. Accounts and domains that have chosen a deleted language are treated as
    /// if they had chosen none, until it is imported again.
    Delete {
        /// The tag of the language
        language: wire::Language,
    },
}

const COLUMNS: [Column<wire::LanguageSummary>; 4] = [
    ("language", |v| v.language.to_string()),
    ("name", |v| v.name.clone()),
    ("built in", |v| yes_no(v.built_in)),
    ("imported", |v| yes_no(v.imported)),
];

/// Parses the value of an option that is a tag, or the word `unset` for no choice.
pub(crate) fn choice(text: Option<String>, unset: &str) -> Result<Option<Option<wire::Language>>, CliError> {
    let invalid = |error| CliError::Argument { what: "--language", reason: format!("{error}, or '{unset}'") };
    text.map(|text| (text != unset).then(|| text.parse()).transpose().map_err(invalid)).transpose()
}

fn write(folder: &Path, files: &wire::LanguageFiles) -> Result<(), CliError> {
    if let Some(path) = FILES.iter().map(|name| folder.join(name)).find(|path| path.exists()) {
        return Err(CliError::Source { path, reason: "the file exists; choose another folder" });
    }
    std::fs::create_dir_all(folder).map_err(|source| CliError::File { path: folder.to_owned(), source })?;
    for (name, text) in FILES.into_iter().zip([&files.mail, &files.pages, &files.help]) {
        let path = folder.join(name);
        let written = std::fs::File::create_new(&path).and_then(|mut file| file.write_all(text.as_bytes()));
        written.map_err(|source| CliError::File { path, source })?;
    }
    Ok(())
}

/// Refuses a folder with other Fluent files, which would be left out unnoticed.
fn read(folder: &Path, name: Option<String>) -> Result<wire::LanguageFiles, CliError> {
    let failed = |path: &Path, source| CliError::File { path: path.to_owned(), source };
    let mut texts = [String::new(), String::new(), String::new()];
    for entry in std::fs::read_dir(folder).map_err(|source| failed(folder, source))? {
        let path = entry.map_err(|source| failed(folder, source))?.path();
        if let Some((_, text)) = FILES.iter().zip(&mut texts).find(|(name, _)| path.ends_with(name)) {
            *text = std::fs::read_to_string(&path).map_err(|source| failed(&path, source))?;
        } else if path.extension().is_some_and(|extension| extension == "ftl") {
            return Err(CliError::Source { path, reason: "put its messages into mail.ftl or pages.ftl" });
        }
    }
    if texts.iter().all(String::is_empty) {
        let reason = "the folder has no mail.ftl, pages.ftl or help.txt with texts";
        return Err(CliError::Source { path: folder.to_owned(), reason });
    }
    let [mail, pages, help] = texts;
    Ok(wire::LanguageFiles { name, mail, pages, help })
}

impl LanguageCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            LanguageCommand::List => {
                context.output.list(&client.call(&op::ListLanguages {})?.items, &COLUMNS)
            }
            LanguageCommand::Export { folder, language } => {
                let files = match language {
                    Some(tag) => client.call(&op::ShowLanguage { language: tag.to_string() })?,
                    None => client.call(&op::ShowLanguageTemplate {})?,
                };
                write(&folder, &files)?;
                context.output.done(&FILES, &format!("Wrote {} to {}.", FILES.join(", "), folder.display()))
            }
            LanguageCommand::Import { language, folder, name } => {
                let files = read(&folder, name)?;
                let stored = client.send(&op::ImportLanguage { language: language.to_string() }, &files)?;
                context.output.done(&stored, &format!("Imported the texts of {language} ({}).", stored.name))
            }
            LanguageCommand::Delete { language } => {
                let reply = client.call(&op::DeleteLanguage { language: language.to_string() })?;
                context.output.done(&reply, &format!("Deleted the imported texts of {language}."))
            }
        }
    }
}

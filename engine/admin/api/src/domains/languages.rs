//! Handlers for `/languages`, and the imported texts that the pages load (decision 180).
//!
//! Invariant: every choice of a language passes [`check_choice`], so that no command or row has a tag
//! that a node with the first cluster format cannot read.

use crate::accounts::deleted;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::generated::check::{Reader, check_help, check_messages, entries};
use estafette_delivery::generated::{ENGLISH, built_in_name, languages};
use estafette_directory::{
    Directory, FORMAT_V0_2, HostingChange, Language, Refusal, TRANSLATION_MAX_BYTES, Translation,
};
use estafette_web::{ImportedTexts, LanguageChoice, TextSet};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashSet};

/// The most faults that an error lists.
const FAULTS_MAX: usize = 20;
/// The hexadecimal digits of a version.
const VERSION_DIGITS: usize = 16;
/// The most responses with imported texts that are kept. Each language has four.
const KEPT_MAX: usize = 256;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListLanguages => list,
        op::ShowLanguageTemplate => show_template,
        op::ShowLanguage => show,
        op::ImportLanguage => import,
        op::DeleteLanguage => delete,
    ]
}

/// Parses a tag from a request.
pub(crate) fn parse(text: &str) -> Result<Language, ApiError> {
    text.parse().map_err(|error| ApiError::invalid("language", "invalid-language", error))
}

/// Checks the language that a request chooses for an account, a domain or the server.
pub(crate) fn check_choice(api: &Api, chosen: Option<Language>) -> Result<(), ApiError> {
    let Some(chosen) = chosen else { return Ok(()) };
    let directory = api.directory();
    let known = languages(&directory);
    if !known.contains_key(&chosen) {
        let tags: Vec<&str> = known.keys().map(Language::as_str).collect();
        let reason = format!("'{chosen}' is not one of {}", tags.join(", "));
        return Err(ApiError::invalid("language", "invalid-choice", reason).with("choices", &tags));
    }
    if !chosen.is_in_first_format() && directory.format() < FORMAT_V0_2 {
        return Err(Refusal::FormatNotActive { format: FORMAT_V0_2 }.into());
    }
    Ok(())
}

fn summary(directory: &Directory, language: Language, name: &str) -> wire::LanguageSummary {
    wire::LanguageSummary {
        language,
        name: name.to_owned(),
        built_in: built_in_name(language).is_some(),
        imported: directory.translation(language).is_some(),
    }
}

fn nothing_imported(language: Language) -> ApiError {
    let message = format!("no files were imported for the language {language}");
    Coded::new(StatusCode::NOT_FOUND, "unknown-translation", message).into()
}

/// Handles [`op::ListLanguages`].
async fn list(State(api): State<Api>) -> Result<Json<wire::Page<wire::LanguageSummary>>, ApiError> {
    let directory = api.directory();
    let all = languages(&directory).into_iter().map(|(tag, name)| summary(&directory, tag, name));
    Ok(Json(wire::Page::complete(all.collect())))
}

/// A program without pages has only the texts of its mail.
fn template() -> wire::LanguageFiles {
    let [pages, help] = [TextSet::All, TextSet::Help].map(|set| set.english().unwrap_or_default());
    wire::LanguageFiles { name: None, mail: ENGLISH.to_owned(), pages, help }
}

/// Handles [`op::ShowLanguageTemplate`].
async fn show_template() -> Result<Json<wire::LanguageFiles>, ApiError> {
    Ok(Json(template()))
}

/// Handles [`op::ShowLanguage`].
async fn show(
    State(api): State<Api>,
    PathParam(tag): PathParam<String>,
) -> Result<Json<wire::LanguageFiles>, ApiError> {
    let language = parse(&tag)?;
    let stored = api.directory().translation(language).cloned();
    let Translation { name, mail, pages, help, .. } = stored.ok_or_else(|| nothing_imported(language))?;
    Ok(Json(wire::LanguageFiles { name: Some(name), mail, pages, help }))
}

/// Removes the byte order mark and the line endings that editors on Windows write.
fn normalized(text: &str) -> String {
    text.trim_start_matches('\u{feff}').replace("\r\n", "\n")
}

fn check(files: &Translation) -> Result<(), ApiError> {
    if files.bytes() > TRANSLATION_MAX_BYTES {
        return Err(ApiError::TooLarge { limit: TRANSLATION_MAX_BYTES as u64 });
    }
    let english = template();
    let found = [
        ("mail.ftl", check_messages(&files.mail, &english.mail, Reader::Mail)),
        ("pages.ftl", check_messages(&files.pages, &english.pages, Reader::Pages)),
        ("help.txt", check_help(&files.help, &english.help, &english.pages)),
    ];
    let faults: Vec<String> = found
        .iter()
        .flat_map(|(file, faults)| {
            faults.iter().map(move |one| format!("{file}:{}: {}", one.line, one.problem))
        })
        .collect();
    if faults.is_empty() {
        return Ok(());
    }
    let mut lines =
        vec![format!("nothing was imported, because the files have errors ({} in all):", faults.len())];
    lines.extend(faults.into_iter().take(FAULTS_MAX));
    Err(Coded::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid-translation", lines.join("\n")).into())
}

/// Handles [`op::ImportLanguage`].
async fn import(
    State(api): State<Api>,
    caller: Caller,
    PathParam(tag): PathParam<String>,
    JsonBody(input): JsonBody<wire::LanguageFiles>,
) -> Result<Json<wire::LanguageSummary>, ApiError> {
    let language = parse(&tag)?;
    if api.directory().format() < FORMAT_V0_2 {
        return Err(Refusal::FormatNotActive { format: FORMAT_V0_2 }.into());
    }
    let known = languages(&api.directory()).get(&language).map(|name| (*name).to_owned());
    let name = input.name.or(known).ok_or_else(|| {
        ApiError::invalid("name", "value-required", "a new language needs its name, such as Español")
    })?;
    let [mail, pages, help] = [&input.mail, &input.pages, &input.help].map(|text| normalized(text));
    let hash = blake3::hash([&*mail, &*pages, &*help].join("\0").as_bytes());
    let version = hash.to_hex().chars().take(VERSION_DIGITS).collect();
    let files = Translation { name: name.clone(), mail, pages, help, version };
    check(&files)?;
    deleted::change(&api, caller, HostingChange::Translation(language, Some(Box::new(files)))).await?;
    Ok(Json(summary(&api.directory(), language, &name)))
}

/// Handles [`op::DeleteLanguage`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParam(tag): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let language = parse(&tag)?;
    if api.directory().translation(language).is_none() {
        return Err(nothing_imported(language));
    }
    deleted::change(&api, caller, HostingChange::Translation(language, None)).await?;
    Ok(Json(wire::Empty {}))
}

/// The languages that the start page offers.
pub(crate) fn choices(directory: &Directory) -> Vec<LanguageChoice> {
    let choice = |(tag, name): (Language, &str)| {
        let files =
            directory.translation(tag).filter(|files| !files.pages.is_empty() || !files.help.is_empty());
        LanguageChoice {
            tag: tag.to_string(),
            name: name.to_owned(),
            version: files.map(|it| it.version.clone()),
        }
    };
    languages(directory).into_iter().map(choice).collect()
}

/// Returns the imported texts that belong to a set, so that the sign-in loads no more than it shows.
fn subset(files: &Translation, set: TextSet) -> String {
    if set == TextSet::Help {
        return files.help.clone();
    }
    let english = set.english().unwrap_or_default();
    let wanted: HashSet<_> = entries(&english).filter_map(|entry| entry.id).collect();
    let is_wanted = |id: &str| id.starts_with('-') || wanted.contains(id);
    entries(&files.pages).filter(|entry| entry.id.is_some_and(is_wanted)).map(|entry| entry.text).collect()
}

/// Serves the imported texts that have this path. The local replica decides, as for the start page.
pub(crate) fn imported_texts(api: &Api, path: &str, headers: &HeaderMap) -> Option<Response> {
    /// Anybody may ask, so each version is selected and compressed only once.
    static KEPT: Mutex<BTreeMap<(String, TextSet), ImportedTexts>> = Mutex::new(BTreeMap::new());
    let (tag, set) = TextSet::of_path(path)?;
    let language = tag.parse().ok()?;
    let version = api.directory().translation(language)?.version.clone();
    if let Some(texts) = KEPT.lock().get(&(version, set)) {
        return Some(texts.response(path, headers));
    }
    let files = api.directory().translation(language)?.clone();
    let texts = ImportedTexts::new(&files.version, subset(&files, set));
    let response = texts.response(path, headers);
    let mut kept = KEPT.lock();
    if kept.len() >= KEPT_MAX {
        kept.clear();
    }
    kept.insert((files.version, set), texts);
    Some(response)
}

//! Trains, classifies and compares message files without a server. Only the stages that need no
//! DNS, session or cluster state have any effect.

use clap::Args;
use estafette_api_types as wire;
use estafette_cli::paths::{files, optional_stdin_paths, read};
use estafette_cli::{CliError, Context};
use estafette_spam_checks::bayes::{Corpus, HTML_HAM_MIN, Model, READY_MIN, Sample};
use estafette_spam_checks::builtin_rules::matching_builtins;
use estafette_spam_checks::evidence::{History, Lookups};
use estafette_spam_checks::phishing::Phishing;
use estafette_spam_checks::rules::Rules;
use estafette_spam_checks::sketch::{Campaigns, Checksums, MatchKind, counted_files};
use estafette_spam_checks::verdict::{EffectivePolicy, decide};
use estafette_spam_checks::{Evidence, Message, stages};
use serde::Serialize;
use serde_json::json;
use std::borrow::Cow;
use std::io::{BufWriter, Write};
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The file in the state directory that holds the Bayes model.
const STATE_FILE: &str = "bayes.state";
/// The file that holds the excerpts from which the model is built.
const CORPUS_FILE: &str = "bayes.corpus";

/// The arguments of `estafette filter learn`.
#[derive(Args, Debug)]
pub(crate) struct LearnArguments {
    /// The state directory; an existing model is trained further
    #[arg(long, value_name = "DIR")]
    state: PathBuf,
    /// Spam: files or directories; if none follow, standard input lists them
    #[arg(long, value_name = "PATHS", num_args = 0.., default_missing_value = "-")]
    spam: Vec<PathBuf>,
    /// Ham: files or directories
    #[arg(long, value_name = "PATHS", num_args = 0.., default_missing_value = "-")]
    ham: Vec<PathBuf>,
}

/// The arguments of `estafette filter classify`.
#[derive(Args, Debug)]
pub(crate) struct ClassifyArguments {
    /// The state directory that `estafette filter learn` wrote; without a model, the other stages decide
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// A file with additions to the phishing data, as in the setting filter.phishing
    #[arg(long, value_name = "FILE")]
    phishing: Option<PathBuf>,
    /// Files or directories; if omitted, standard input lists them
    paths: Vec<PathBuf>,
}

/// The arguments of `estafette filter sketch`.
#[derive(Args, Debug)]
pub(crate) struct SketchArguments {
    /// The reference messages: files or directories, ended by `--` or another option. If no other
    /// paths are given at all, only the first is a reference
    #[arg(long, value_name = "PATHS", num_args = 1..)]
    reference: Vec<PathBuf>,
    /// Files or directories; if omitted, standard input lists them
    paths: Vec<PathBuf>,
}

fn load(folder: &Path) -> Result<Option<Model>, CliError> {
    let path = folder.join(STATE_FILE);
    if !path.exists() {
        return Ok(None);
    }
    Model::decode(&read(&path)?).map(Some).map_err(|error| CliError::argument("state", error))
}

fn load_corpus(folder: &Path) -> Result<Corpus, CliError> {
    let path = folder.join(CORPUS_FILE);
    if path.exists() {
        return Corpus::decode(&read(&path)?).map_err(|error| CliError::argument("state", error));
    }
    if folder.join(STATE_FILE).exists() {
        let problem = "the model cannot be trained further without its bayes.corpus; use an empty directory";
        return Err(CliError::argument("state", problem));
    }
    Ok(Corpus::default())
}

/// Replaces a file atomically, so that a concurrent reader sees the old content or the new one.
fn replace(path: &Path, mode: u32, bytes: &[u8]) -> std::io::Result<()> {
    let new = path.with_added_extension("new");
    std::fs::File::options()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(mode)
        .open(&new)?
        .write_all(bytes)?;
    std::fs::rename(&new, path)
}

impl LearnArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        if self.spam.is_empty() && self.ham.is_empty() {
            return Err(CliError::argument("paths", "specify messages with --spam or --ham"));
        }
        let list = |paths: &[PathBuf]| if paths.is_empty() { Ok(Vec::new()) } else { files(paths) };
        let mut corpus = load_corpus(&self.state)?;
        for (paths, is_spam) in [(list(&self.spam)?, true), (list(&self.ham)?, false)] {
            paths.iter().try_for_each(|path| read(path).map(|bytes| corpus.add(&bytes, is_spam)))?;
        }
        let model = corpus.fit();
        // The corpus holds the text of mail, so only its owner may read it.
        std::fs::create_dir_all(&self.state)
            .and_then(|()| replace(&self.state.join(CORPUS_FILE), 0o600, &corpus.encode()))
            .and_then(|()| replace(&self.state.join(STATE_FILE), 0o666, &model.encode()))
            .map_err(|source| CliError::File { path: self.state.clone(), source })?;
        let census = model.census();
        let spam = census.spam;
        let good = census.ham;
        let readiness = match (census.is_ready(), census.is_ready_for_html()) {
            (true, true) => String::new(),
            (true, false) => {
                format!("; it needs {HTML_HAM_MIN} HTML ham messages to decide alone on HTML mail")
            }
            (false, _) => format!("; it needs {READY_MIN} of each to decide alone"),
        };
        let tested = model.calibration();
        let text = format!("the model now has {spam} spam and {good} ham messages{readiness}\n{tested}");
        let trained =
            json!({ "spam": spam, "good": good, "tested_spam": tested.spam, "tested_ham": tested.ham });
        context.output.done(&trained, &text)
    }
}

/// Scans a message. Also returns the Bayes probability, if the model has enough training data.
fn scan(
    bytes: &[u8],
    rules: &Rules,
    phishing: &Phishing,
    model: Option<&Model>,
    terms: &EffectivePolicy,
) -> (wire::Explanation, Option<f64>) {
    let message = Message::read(bytes, true);
    let hits = rules.hits(&message, &matching_builtins(&message));
    let bayes =
        model.filter(|model| model.census().is_usable()).map(|model| model.classify(&Sample::of(&message)));
    let probability = bayes.as_ref().map(|judged| judged.probability);
    let history = History { bayes, ..History::default() };
    let sender = message.field("return-path").unwrap_or_default();
    let evidence = Evidence {
        client: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        hello: "[unknown]",
        sender: sender.trim_matches(['<', '>', ' ']),
        recipients: &[],
        message: &message,
        hits: &hits,
        phishing: &phishing.examine(&message, &[]),
        lookups: &Lookups::default(),
        history: &history,
        sealers: &[],
    };
    let mut results = stages::evaluate(&evidence);
    if sender.is_empty() {
        // Without a `Return-Path`, the file does not show whether the sender was null.
        results.retain(|result| result.stage != "envelope_sender");
    }
    (estafette_api::explanation(decide(&results, terms), &results, terms), probability)
}

fn read_phishing(path: Option<&Path>) -> Result<Phishing, CliError> {
    let additions = path.map(read).transpose()?.unwrap_or_default();
    Phishing::extended(&String::from_utf8_lossy(&additions))
        .map_err(|error| CliError::argument("phishing", error))
}

fn default_terms(without: &[String]) -> EffectivePolicy {
    EffectivePolicy { off: [&stages::off_by_default(), without].concat(), ..EffectivePolicy::default() }
}

/// Scans a message for `filter explain` when no server is running.
pub(super) fn explain(message: &[u8], without: &[String]) -> Result<wire::Explanation, CliError> {
    let rules = Rules::shipped().map_err(|error| CliError::argument("rules", error))?;
    let (explanation, _) = scan(message, &rules, &read_phishing(None)?, None, &default_terms(without));
    let note = "no server is running, so only the content of the message was checked";
    Ok(wire::Explanation { note: Some(note.to_owned()), ..explanation })
}

/// One line of the JSON output of `classify`. External tools depend on this format, so it does not
/// follow the names of the API.
#[derive(Serialize)]
struct ClassifyLine<'a> {
    path: Cow<'a, str>,
    points: f64,
    spam_probability: Option<f64>,
    verdict: &'static str,
    stages: Vec<serde_json::Value>,
}

fn classify_stage(stage: wire::StageScore) -> serde_json::Value {
    let effect = match stage.effect {
        wire::Effect::Score(points) => json!({ "effect": "points", "points": points }),
        wire::Effect::Neutral => json!({ "effect": "nothing" }),
        other => json!(other),
    };
    json!({ "name": stage.name, "points": stage.score, "effect": effect, "says": stage.description })
}

impl ClassifyArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let model = self.state.as_deref().map(load).transpose()?.flatten();
        if let (Some(state), None) = (&self.state, &model) {
            // A directory that does not exist is probably a typing error.
            std::fs::metadata(state).map_err(|source| CliError::File { path: state.clone(), source })?;
            let warning = "has no model, so the Bayes classifier is not used";
            writeln!(std::io::stderr(), "warning: {} {warning}", state.display())?;
        }
        let rules = Rules::shipped().map_err(|error| CliError::argument("rules", error))?;
        let phishing = read_phishing(self.phishing.as_deref())?;
        let terms = default_terms(&[]);
        let mut out = BufWriter::new(std::io::stdout().lock());
        for path in files(&self.paths)? {
            let (explanation, spam_probability) =
                scan(&read(&path)?, &rules, &phishing, model.as_ref(), &terms);
            let wire::Explanation { verdict, score: points, stages, .. } = explanation;
            let path = path.to_string_lossy();
            if context.output.is_json() {
                let verdict = if verdict == wire::Class::Ham { "good" } else { verdict.as_str() };
                let stages = stages.into_iter().map(classify_stage).collect();
                let line = ClassifyLine { path, points, spam_probability, verdict, stages };
                serde_json::to_writer(&mut out, &line).map_err(std::io::Error::from)?;
                writeln!(out)?;
            } else {
                let percent =
                    spam_probability.map_or_else(|| "-".to_owned(), |p| format!("{:.1} %", p * 100.0));
                writeln!(out, "{}  score {points:>5}  {percent:>7}  {path}", verdict.as_str())?;
            }
        }
        Ok(out.flush()?)
    }
}

impl SketchArguments {
    /// Returns the references and the paths to compare. `--reference A B` without other paths
    /// compares B with A, unless standard input lists paths.
    fn split_paths(self) -> Result<(Vec<PathBuf>, Vec<PathBuf>), CliError> {
        let SketchArguments { reference, mut paths } = self;
        if !paths.is_empty() || reference.len() < 2 {
            return Ok((reference, paths));
        }
        if let Some(listed) = optional_stdin_paths()? {
            return Ok((reference, listed));
        }
        let mut reference = reference;
        paths.extend(reference.drain(1..));
        Ok((reference, paths))
    }

    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let (reference, paths) = self.split_paths()?;
        let references = if reference.is_empty() { Vec::new() } else { files(&reference)? };
        let mut campaigns = Campaigns::default();
        let count = u32::try_from(references.len()).unwrap_or(u32::MAX);
        for (number, path) in (1u32..).zip(&references) {
            let (own, pages) = checksums_of(path)?;
            for (round, checksums) in (0u32..).zip(std::iter::once(own).chain(pages)) {
                campaigns.add(number.saturating_add(count.saturating_mul(round)), checksums);
            }
        }
        let mut out = BufWriter::new(std::io::stdout().lock());
        for path in files(&paths)? {
            let (checksums, pages) = checksums_of(&path)?;
            let nearest = std::iter::once(&checksums)
                .chain(&pages)
                .map(|sums| Nearest::of(sums, &campaigns, &references));
            let nearest =
                nearest.max_by(|a, b| a.likeness.total_cmp(&b.likeness)).filter(|_| !references.is_empty());
            if context.output.is_json() {
                serde_json::to_writer(&mut out, &SketchLine::new(&path, &checksums, nearest))
                    .map_err(std::io::Error::from)?;
                writeln!(out)?;
                continue;
            }
            let content = checksums.content.map_or_else(|| "-".to_owned(), |content| content.to_string());
            write!(out, "{}  {content}  {}", checksums.exact, path.display())?;
            if let Some(Nearest { r#match: Some(same), likeness, .. }) = nearest {
                write!(out, "  near-duplicate of {same} ({:.0} %)", likeness * 100.0)?;
            }
            writeln!(out)?;
        }
        Ok(out.flush()?)
    }
}

/// Returns the checksums of a message and those of its HTML and image attachments.
fn checksums_of(path: &Path) -> Result<(Checksums, Vec<Checksums>), CliError> {
    let bytes = read(path)?;
    let message = Message::read(&bytes, true);
    let own = Checksums::of(&message);
    let seen = counted_files(&message, &own).filter(|(file, _)| file.page.is_some() || file.is_image());
    Ok((own, seen.map(|(_, checksums)| checksums).collect()))
}

/// One line of the JSON output of `sketch`.
#[derive(Serialize)]
struct SketchLine<'a> {
    path: Cow<'a, str>,
    checksums: ChecksumTexts,
    #[serde(flatten)]
    nearest: Option<Nearest<'a>>,
}

#[derive(Serialize)]
struct ChecksumTexts {
    exact: String,
    content: Option<String>,
    sketch: String,
}

/// The reference that is most similar to a message.
#[derive(Serialize)]
struct Nearest<'a> {
    /// The reference of which the message is a near-duplicate, if any.
    r#match: Option<Cow<'a, str>>,
    /// The similarity, from 0 to 1.
    likeness: f64,
    /// The most similar reference, even below the threshold.
    nearest: Option<Cow<'a, str>>,
    /// The kind of checksum that matched.
    by: Option<&'static str>,
}

impl<'a> SketchLine<'a> {
    fn new(path: &'a Path, checksums: &Checksums, nearest: Option<Nearest<'a>>) -> SketchLine<'a> {
        let texts = ChecksumTexts {
            exact: checksums.exact.to_string(),
            content: checksums.content.map(|content| content.to_string()),
            sketch: checksums.sketch.to_string(),
        };
        SketchLine { path: path.to_string_lossy(), checksums: texts, nearest }
    }
}

impl<'a> Nearest<'a> {
    fn of(checksums: &Checksums, campaigns: &Campaigns, references: &'a [PathBuf]) -> Nearest<'a> {
        let found = campaigns.nearest(checksums);
        let is_same = campaigns.find(checksums).is_some();
        // Attachments are numbered after all messages, in the same order.
        let place = |campaign: u32| {
            let at = usize::try_from(campaign).ok()?.checked_sub(1)?;
            references.get(at.checked_rem(references.len())?)
        };
        let nearest = found.and_then(|found| place(found.campaign)).map(|path| path.to_string_lossy());
        let by = |how| match how {
            MatchKind::Exact => "exact",
            MatchKind::Content => "content",
            MatchKind::Similar(_) => "sketch",
        };
        Nearest {
            r#match: nearest.clone().filter(|_| is_same),
            likeness: found
                .map_or(0.0, |found| (f64::from(found.how.similarity()) * 1000.0).round() / 1000.0),
            nearest,
            by: found.filter(|_| is_same).map(|found| by(found.how)),
        }
    }
}

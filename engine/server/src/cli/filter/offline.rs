//! Learning, judging and comparing messages in files, without a server: what lies in the state folder is all there is.

use super::paths::{files, listed_soon, read};
use crate::cli::{CliError, Context};
use clap::Args;
use estafette_filter::bayes::{Model, Sample};
use estafette_filter::evidence::{Looked, Remembered};
use estafette_filter::facts::facts;
use estafette_filter::rules::Rules;
use estafette_filter::sketch::{Campaigns, Checksums, How, counted_files};
use estafette_filter::verdict::{Class, Finding, Terms, Verdict, decide, points_of};
use estafette_filter::{Evidence, Message, stages};
use serde::Serialize;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::io::{BufWriter, Write};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

/// What was learned, in the state folder.
const STATE_FILE: &str = "bayes.state";

#[derive(Args, Debug)]
pub(in crate::cli) struct LearnArguments {
    /// Where to keep what is learned; what is there already is added to
    #[arg(long, value_name = "DIR")]
    state: PathBuf,
    /// Messages that are spam: files, or folders of them; without any, standard input lists them
    #[arg(long, value_name = "PATHS", num_args = 0.., default_missing_value = "-")]
    spam: Vec<PathBuf>,
    /// Messages that are good
    #[arg(long, value_name = "PATHS", num_args = 0.., default_missing_value = "-")]
    ham: Vec<PathBuf>,
}

#[derive(Args, Debug)]
pub(in crate::cli) struct ClassifyArguments {
    /// What was learned before (estafette filter learn)
    #[arg(long, value_name = "DIR")]
    state: PathBuf,
    /// Files, or folders of them; without any, standard input lists them
    paths: Vec<PathBuf>,
}

#[derive(Args, Debug)]
pub(in crate::cli) struct SketchArguments {
    /// Messages to find copies of: files, or folders of them; `--` or another option ends the list. Where nothing does and standard
    /// input lists nothing, the first alone is the reference
    #[arg(long, value_name = "PATHS", num_args = 1..)]
    reference: Vec<PathBuf>,
    /// Files, or folders of them; without any, standard input lists them
    paths: Vec<PathBuf>,
}

fn load(folder: &Path) -> Result<Option<Model>, CliError> {
    let path = folder.join(STATE_FILE);
    if !path.exists() {
        return Ok(None);
    }
    Model::decode(&read(&path)?).map(Some).map_err(|error| CliError::argument("state", error))
}

/// Spam and good messages in turns, in the proportion in which there are some: each kind is judged by the other.
fn in_turns(spam: Vec<PathBuf>, ham: Vec<PathBuf>) -> Vec<(PathBuf, bool)> {
    let place = |at: usize, of: usize| (at * 2 + 1) * 1_000_000 / (of.max(1) * 2);
    let of = |files: Vec<PathBuf>, is_spam: bool| {
        let count = files.len();
        files.into_iter().enumerate().map(move |(at, file)| (place(at, count), file, is_spam))
    };
    let mut all: Vec<(usize, PathBuf, bool)> = of(spam, true).chain(of(ham, false)).collect();
    all.sort_by_key(|(place, _, _)| *place);
    all.into_iter().map(|(_, file, is_spam)| (file, is_spam)).collect()
}

/// An order that does not follow from names and folders, and is the same each time: mail of one kind lies together.
fn shuffled(mut files: Vec<PathBuf>) -> Vec<PathBuf> {
    files.sort_by_cached_key(|path| *blake3::hash(path.as_os_str().as_encoded_bytes()).as_bytes());
    files
}

impl LearnArguments {
    pub(in crate::cli) fn run(self, context: &Context) -> Result<(), CliError> {
        if self.spam.is_empty() && self.ham.is_empty() {
            return Err(CliError::argument("paths", "name messages with --spam and --ham"));
        }
        let list = |paths: &[PathBuf]| if paths.is_empty() { Ok(Vec::new()) } else { files(paths) };
        let (spam, ham) = (shuffled(list(&self.spam)?), shuffled(list(&self.ham)?));
        let mut model = load(&self.state)?.unwrap_or_default();
        for (path, is_spam) in in_turns(spam, ham) {
            let bytes = read(&path)?;
            model.learn(&Sample::of(&Message::read(&bytes, true)), is_spam);
        }
        let file = |source| CliError::File { path: self.state.clone(), source };
        std::fs::create_dir_all(&self.state).map_err(file)?;
        // Whoever reads meanwhile has the old state or the new one.
        let (new, kept) = (self.state.join("bayes.new"), self.state.join(STATE_FILE));
        std::fs::write(&new, model.encode()).and_then(|()| std::fs::rename(&new, kept)).map_err(file)?;
        let (spam, good) = model.learned();
        context.output.done(
            &json!({ "spam": spam, "good": good }),
            &format!("learned so far: {spam} spam, {good} good messages"),
        )
    }
}

/// What the stages that need no server make of a message.
pub(super) struct Trial {
    pub(super) findings: Vec<Finding>,
    pub(super) verdict: Verdict,
    pub(super) probability: Option<f64>,
}

/// Tries the filter on a message.
pub(super) fn try_on(bytes: &[u8], rules: &Rules, model: Option<&Model>, terms: &Terms) -> Trial {
    let message = Message::read(bytes, true);
    let hits = rules.hits(&message, &facts(&message));
    let bayes = model.filter(|model| model.is_ready()).map(|model| model.judge(&Sample::of(&message)));
    let probability = bayes.as_ref().map(|judged| judged.probability);
    let remembered = Remembered { bayes, ..Remembered::default() };
    let sender = message.field("return-path").unwrap_or_default();
    let evidence = Evidence {
        client: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        hello: "[unknown]",
        sender: sender.trim_matches(['<', '>', ' ']),
        recipients: &[],
        message: &message,
        hits: &hits,
        looked: &Looked::default(),
        remembered: &remembered,
        sealers: &[],
    };
    let mut findings = stages::judge(&evidence);
    if sender.is_empty() {
        // A file does not say whether there was a sender.
        findings.retain(|finding| finding.stage != "own_sender");
    }
    let verdict = decide(&findings, terms);
    Trial { findings, verdict, probability }
}

pub(super) fn usual_terms() -> Terms {
    Terms { off: stages::off_by_default(), ..Terms::default() }
}

pub(super) fn stages_of(findings: &[Finding], terms: &Terms) -> Vec<Value> {
    let one = |finding: &Finding| json!({ "name": finding.stage, "points": points_of(finding, terms), "effect": finding.effect, "says": finding.says });
    findings.iter().filter(|finding| !terms.off.contains(&finding.stage)).map(one).collect()
}

impl ClassifyArguments {
    pub(in crate::cli) fn run(self, context: &Context) -> Result<(), CliError> {
        let model = load(&self.state)?.ok_or_else(|| {
            CliError::argument("state", "nothing was learned there yet (estafette filter learn)")
        })?;
        let rules = Rules::shipped().map_err(|error| CliError::argument("rules", error))?;
        let terms = usual_terms();
        let mut out = BufWriter::new(std::io::stdout().lock());
        for path in files(&self.paths)? {
            let trial = try_on(&read(&path)?, &rules, Some(&model), &terms);
            let (verdict, probability) = (word(&trial.verdict), trial.probability);
            if context.output.is_json() {
                let line = json!({
                    "path": path.to_string_lossy(),
                    "points": trial.verdict.points,
                    "spam_probability": probability,
                    "verdict": verdict,
                    "stages": stages_of(&trial.findings, &terms),
                });
                serde_json::to_writer(&mut out, &line).map_err(std::io::Error::from)?;
                writeln!(out)?;
            } else {
                let percent = probability.map_or_else(|| "-".to_owned(), |p| format!("{:.1} %", p * 100.0));
                writeln!(
                    out,
                    "{verdict}  {:>5} points  {percent:>7}  {}",
                    trial.verdict.points,
                    path.display()
                )?;
            }
        }
        Ok(out.flush()?)
    }
}

pub(super) fn word(verdict: &Verdict) -> &'static str {
    match verdict.class {
        Class::Good => "good",
        Class::Spam => "spam",
        Class::Virus => "virus",
    }
}

impl SketchArguments {
    /// `--reference A B` without a path of its own means that B is to be compared with A, unless standard input has a list.
    fn meant(self) -> Result<(Vec<PathBuf>, Vec<PathBuf>), CliError> {
        let SketchArguments { reference, mut paths } = self;
        if !paths.is_empty() || reference.len() < 2 {
            return Ok((reference, paths));
        }
        if let Some(listed) = listed_soon()? {
            return Ok((reference, listed));
        }
        let mut reference = reference;
        paths.extend(reference.drain(1..));
        Ok((reference, paths))
    }

    pub(in crate::cli) fn run(self, context: &Context) -> Result<(), CliError> {
        let (reference, paths) = self.meant()?;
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
            let copied = std::iter::once(&checksums)
                .chain(&pages)
                .map(|sums| Copied::of(sums, &campaigns, &references));
            let copied =
                copied.max_by(|a, b| a.likeness.total_cmp(&b.likeness)).filter(|_| !references.is_empty());
            if context.output.is_json() {
                serde_json::to_writer(&mut out, &SketchLine::new(&path, &checksums, copied))
                    .map_err(std::io::Error::from)?;
                writeln!(out)?;
                continue;
            }
            let content = checksums.content.map_or_else(|| "-".to_owned(), |content| content.to_string());
            write!(out, "{}  {content}  {}", checksums.exact, path.display())?;
            if let Some(Copied { r#match: Some(same), likeness, .. }) = copied {
                write!(out, "  copy of {same} ({:.0} %)", likeness * 100.0)?;
            }
            writeln!(out)?;
        }
        Ok(out.flush()?)
    }
}

/// Those of a message, and of pages and pictures that are attached to it.
fn checksums_of(path: &Path) -> Result<(Checksums, Vec<Checksums>), CliError> {
    let bytes = read(path)?;
    let message = Message::read(&bytes, true);
    let own = Checksums::of(&message);
    let seen = counted_files(&message, &own).filter(|(file, _)| file.page.is_some() || file.is_image());
    Ok((own, seen.map(|(_, checksums)| checksums).collect()))
}

/// A line for a message.
#[derive(Serialize)]
struct SketchLine<'a> {
    path: Cow<'a, str>,
    checksums: ChecksumTexts,
    #[serde(flatten)]
    copied: Option<Copied<'a>>,
}

#[derive(Serialize)]
struct ChecksumTexts {
    exact: String,
    content: Option<String>,
    sketch: String,
}

/// Which of the references a message is most like.
#[derive(Serialize)]
struct Copied<'a> {
    /// The one that it is a copy of.
    r#match: Option<Cow<'a, str>>,
    /// From 0 to 1.
    likeness: f64,
    /// The one that is most like it, however little.
    nearest: Option<Cow<'a, str>>,
    /// How a copy was known.
    by: Option<&'static str>,
}

impl<'a> SketchLine<'a> {
    fn new(path: &'a Path, checksums: &Checksums, copied: Option<Copied<'a>>) -> SketchLine<'a> {
        let texts = ChecksumTexts {
            exact: checksums.exact.to_string(),
            content: checksums.content.map(|content| content.to_string()),
            sketch: checksums.sketch.to_string(),
        };
        SketchLine { path: path.to_string_lossy(), checksums: texts, copied }
    }
}

impl<'a> Copied<'a> {
    fn of(checksums: &Checksums, campaigns: &Campaigns, references: &'a [PathBuf]) -> Copied<'a> {
        let found = campaigns.nearest(checksums);
        let is_same = campaigns.find(checksums).is_some();
        // Attached pages have the numbers after those of all messages, in the same order.
        let place = |campaign: u32| {
            let at = usize::try_from(campaign).ok()?.checked_sub(1)?;
            references.get(at.checked_rem(references.len())?)
        };
        let nearest = found.and_then(|found| place(found.campaign)).map(|path| path.to_string_lossy());
        let by = |how| match how {
            How::Exact => "exact",
            How::Content => "content",
            How::Alike(_) => "sketch",
        };
        Copied {
            r#match: nearest.clone().filter(|_| is_same),
            likeness: found.map_or(0.0, |found| (f64::from(found.how.likeness()) * 1000.0).round() / 1000.0),
            nearest,
            by: found.filter(|_| is_same).map(|found| by(found.how)),
        }
    }
}

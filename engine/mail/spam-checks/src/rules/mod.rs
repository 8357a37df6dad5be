//! Scoring rules from a TOML file, whose format is described at the top of `rules.toml`.
//!
//! All patterns for one part of the message are compiled into one automaton, so matching takes
//! linear time for any input and any number of rules. Text is folded before matching: case,
//! accents, homoglyphs and invisible characters are ignored.

mod lanes;
mod patterns;
mod transitions;

use crate::builtin_rules::{BUILTIN_RULES, link_name};
use crate::explain::printable;
use crate::fold::push_folded;
use estafette_message::{Link, Message, TEXT_MAX_BYTES};
use estafette_model::{Phrase, phrase};
use patterns::{Found, Patterns};
use serde::Deserialize;
use std::collections::{HashMap, HashSet};
use thiserror::Error;

/// The default rules file.
pub const SHIPPED: &str = include_str!("rules.toml");
/// The most rules in one file.
pub const RULES_MAX: usize = 10_000;

/// An error in a rules file.
#[derive(Debug, Error)]
pub enum RuleError {
    /// The file is not valid TOML, or has an unknown key.
    #[error("invalid rules file: {0}")]
    Format(#[from] toml::de::Error),
    /// The name is used by another rule, possibly a built-in one.
    #[error("duplicate rule name {0}; rename one of the two rules")]
    DuplicateName(String),
    /// A rule refers to a rule that is undefined, or defined later.
    #[error(
        "rule {rule} refers to {needs}, which is neither a built-in rule nor defined earlier in the file"
    )]
    Unknown {
        /// The referring rule.
        rule: String,
        /// The undefined name.
        needs: String,
    },
    /// A regular expression is invalid, or the automaton is too large.
    #[error("invalid pattern in the rules file: {}", patterns::explained(.0))]
    Pattern(#[from] Box<regex_automata::meta::BuildError>),
    /// The file has more than [`RULES_MAX`] rules.
    #[error("the rules file has more than {RULES_MAX} rules; remove some")]
    TooMany,
}

/// The part of a message that a rule's patterns are matched against.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Place {
    /// The subject and the visible text, including that of HTML attachments.
    #[default]
    Text,
    /// The subject.
    Subject,
    /// The raw header section, one header per line.
    Header,
    /// The URLs of links, including those in HTML attachments, one per line.
    Links,
    /// The file name and the media type of each part, one per line.
    #[serde(rename = "attachments")]
    Files,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RuleFile {
    #[serde(default)]
    rule: Vec<RuleText>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RuleText {
    name: String,
    description: String,
    #[serde(default)]
    score: f64,
    #[serde(default)]
    r#in: Place,
    #[serde(default)]
    any: Vec<String>,
    #[serde(default)]
    all: Vec<String>,
    #[serde(default)]
    none: Vec<String>,
    #[serde(default)]
    unless_signed: bool,
}

/// A compiled rule.
#[derive(Debug)]
struct Rule {
    name: String,
    description: Phrase,
    score: f64,
    /// The target and the indexes of the patterns, at least one of which must match.
    patterns: Option<(Place, std::ops::Range<usize>)>,
    /// The names of the rules that must match, and of those that must not.
    all: Vec<String>,
    none: Vec<String>,
    unless_signed: bool,
}

/// A rule that matched a message.
#[derive(Clone, Debug, PartialEq)]
pub struct Hit {
    /// The name of the rule.
    pub name: String,
    /// The rule's description, followed by the link or attachment that matched, if any.
    pub description: Phrase,
    /// The score of the rule.
    pub score: f64,
    /// Whether the score is waived for a message that its From domain signed.
    pub unless_signed: bool,
}

/// A compiled rules file.
#[derive(Debug, Default)]
pub struct Rules {
    rules: Vec<Rule>,
    patterns: HashMap<Place, Patterns>,
}

impl Rules {
    /// Compiles the default rules.
    ///
    /// # Errors
    /// None in practice: a test ensures that the default rules are valid.
    pub fn shipped() -> Result<Rules, RuleError> {
        Rules::parse(SHIPPED)
    }

    /// Parses and compiles a rules file.
    ///
    /// # Errors
    /// A [`RuleError`] that describes the first problem.
    pub fn parse(text: &str) -> Result<Rules, RuleError> {
        let file: RuleFile = toml::from_str(text)?;
        if file.rule.len() > RULES_MAX {
            return Err(RuleError::TooMany);
        }
        let mut known: HashSet<String> = BUILTIN_RULES.iter().map(|rule| rule.name.to_owned()).collect();
        let mut patterns: HashMap<Place, Vec<String>> = HashMap::new();
        let mut rules = Vec::with_capacity(file.rule.len());
        for text in file.rule {
            if let Some(needs) = text.all.iter().chain(&text.none).find(|needs| !known.contains(*needs)) {
                return Err(RuleError::Unknown { rule: text.name, needs: needs.clone() });
            }
            if !known.insert(text.name.clone()) {
                return Err(RuleError::DuplicateName(text.name));
            }
            let of_place = patterns.entry(text.r#in).or_default();
            let start = of_place.len();
            of_place.extend(text.any);
            let range = start..of_place.len();
            rules.push(Rule {
                description: describe(&text.name, text.description),
                name: text.name,
                score: text.score,
                patterns: (!range.is_empty()).then_some((text.r#in, range)),
                all: text.all,
                none: text.none,
                unless_signed: text.unless_signed,
            });
        }
        let compile = |(place, patterns): (Place, Vec<String>)| {
            let ignores_case = matches!(place, Place::Header | Place::Links | Place::Files);
            Ok((place, Patterns::new(&patterns, ignores_case)?))
        };
        Ok(Rules { rules, patterns: patterns.into_iter().map(compile).collect::<Result<_, RuleError>>()? })
    }

    /// Returns all rules that match a message. `builtin` holds the indexes in [`BUILTIN_RULES`] of
    /// the built-in rules that match.
    pub fn hits(&self, message: &Message<'_>, builtin: &[usize]) -> Vec<Hit> {
        let builtin = builtin.iter().filter_map(|at| BUILTIN_RULES.get(*at));
        let hit = |rule: &crate::builtin_rules::BuiltinRule| Hit {
            name: rule.name.to_owned(),
            description: rule.describe(message),
            score: rule.score,
            unless_signed: rule.is_usual_in_signed_mail(message),
        };
        let mut hits: Vec<Hit> = builtin.map(hit).collect();
        let found = self.patterns.iter().map(|(place, patterns)| (*place, patterns.find(&place.of(message))));
        let found: Vec<(Place, Found)> = found.collect();
        let mut unnamed = Vec::new();
        for rule in &self.rules {
            let is_matched = rule.patterns.as_ref().is_none_or(|(place, range)| {
                found.iter().any(|(of, found)| of == place && found.has_one(range.clone()))
            });
            let is_true = |name: &String| hits.iter().any(|hit| hit.name == *name);
            if is_matched && rule.all.iter().all(is_true) && !rule.none.iter().any(is_true) {
                if let Some((place @ (Place::Links | Place::Files), range)) = &rule.patterns {
                    unnamed.push((hits.len(), *place, range.clone()));
                }
                hits.push(rule.hit());
            }
        }
        self.name_objects(message, unnamed, &mut hits);
        hits
    }

    /// Appends the first matching link or attachment to the description of each hit in `unnamed`,
    /// which holds the hit's index and its rule's patterns. Each line is matched at most once.
    fn name_objects(
        &self,
        message: &Message<'_>,
        mut unnamed: Vec<(usize, Place, std::ops::Range<usize>)>,
        hits: &mut [Hit],
    ) {
        if unnamed.is_empty() {
            return;
        }
        let links = all_links(message).map(|link| (Place::Links, link_name(link), link.target.clone()));
        let files = attachment_lines(message).map(|(name, line)| (Place::Files, name, line));
        for (place, name, line) in links.chain(files) {
            let is_needed = unnamed.iter().any(|(_, of, _)| *of == place);
            let Some(patterns) = self.patterns.get(&place).filter(|_| is_needed) else { continue };
            let found = patterns.find(line.as_bytes());
            let is_match = |(_, of, range): &mut (usize, Place, std::ops::Range<usize>)| {
                *of == place && found.has_one(range.clone())
            };
            for (index, ..) in unnamed.extract_if(.., is_match) {
                if let Some(hit) = hits.get_mut(index) {
                    hit.description =
                        phrase!("named", part = std::mem::take(&mut hit.description), name = printable(name));
                }
            }
        }
    }

    /// Matches OCR output against the text rules that have no `all` condition.
    pub fn hits_in(&self, text: &str) -> Vec<Hit> {
        let Some(patterns) = self.patterns.get(&Place::Text) else { return Vec::new() };
        let found = patterns.find(&folded(text));
        let holds = |rule: &&Rule| {
            let of_text = rule.patterns.as_ref().filter(|(place, _)| *place == Place::Text);
            rule.all.is_empty() && of_text.is_some_and(|(_, range)| found.has_one(range.clone()))
        };
        self.rules.iter().filter(holds).map(Rule::hit).collect()
    }
}

/// Returns the phrase of a shipped rule, unless the operator has given the rule another description.
fn describe(name: &str, description: String) -> Phrase {
    let shipped = Phrase::coded(format!("rule-{name}"));
    if shipped.to_string() == description { shipped } else { description.into() }
}

impl Rule {
    fn hit(&self) -> Hit {
        Hit {
            name: self.name.clone(),
            description: self.description.clone(),
            score: self.score,
            unless_signed: self.unless_signed,
        }
    }
}

impl Place {
    fn of(self, message: &Message<'_>) -> Vec<u8> {
        match self {
            Place::Text => {
                let mut text = folded(message.subject());
                let pages = message.pages().map(|page| page.visible.as_str());
                // Clients differ in which alternative they show, but none prefers a leading plain
                // one.
                let texts = message.texts().iter().skip_while(|text| !text.is_shown && !text.is_page());
                for part in texts.map(|text| text.visible()).chain(pages) {
                    text.push(b'\n');
                    push_folded(beginning(part), &mut text);
                    if text.len() > TEXT_MAX_BYTES {
                        break;
                    }
                }
                text
            }
            Place::Subject => folded(message.subject()),
            Place::Header => joined_lines(message.header()).into_bytes(),
            Place::Links => all_links(message)
                .map(|link| link.target.as_str())
                .collect::<Vec<_>>()
                .join("\n")
                .into_bytes(),
            Place::Files => attachment_lines(message).map(|(_, line)| line).collect::<String>().into_bytes(),
        }
    }
}

/// Returns the subject and the visible text, including that of HTML attachments, folded.
pub(crate) fn folded_text(message: &Message<'_>) -> Vec<u8> {
    Place::Text.of(message)
}

/// Yields the links of the body, then those of HTML attachments.
fn all_links<'m>(message: &'m Message<'_>) -> impl Iterator<Item = &'m Link> {
    message.links().iter().chain(message.pages().flat_map(|page| &page.links))
}

/// Yields each name of each part, with the line that patterns are matched against. A part without a
/// file name is named by its media type.
fn attachment_lines<'m>(message: &'m Message<'_>) -> impl Iterator<Item = (&'m str, String)> {
    let texts = message.texts().iter().map(|text| (&text.names, "text"));
    let files = message.files().iter().map(|file| (&file.names, file.media_type.as_str()));
    texts.chain(files).flat_map(|(names, media_type)| {
        let nameless = names.is_empty().then_some("");
        names.iter().map(String::as_str).chain(nameless).map(move |name| {
            let line = format!("{name} {}\n", media_type.replace(' ', ""));
            (if name.is_empty() { media_type } else { name }, line)
        })
    })
}

/// Unfolds a header section.
fn joined_lines(block: &[u8]) -> String {
    let mut out = Vec::with_capacity(block.len());
    let mut rest = block;
    while let Some(end) = memchr::memchr(b'\n', rest) {
        let (line, after) = rest.split_at(end + 1);
        match (line.strip_suffix(b"\r\n"), after.first()) {
            (Some(line), Some(b' ' | b'\t')) => {
                out.extend_from_slice(line);
                out.push(b' ');
                rest = after.get(1..).unwrap_or_default();
            }
            _ => {
                out.extend_from_slice(line);
                rest = after;
            }
        }
    }
    out.extend_from_slice(rest);
    String::from_utf8(out).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
}

/// Truncates a text to [`TEXT_MAX_BYTES`].
fn beginning(text: &str) -> &str {
    text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or(text)
}

fn folded(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    push_folded(beginning(text), &mut out);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(rules: &Rules, message: &str) -> Vec<String> {
        let message = Message::read(message.as_bytes(), true);
        rules
            .hits(&message, &crate::builtin_rules::matching_builtins(&message))
            .into_iter()
            .map(|hit| hit.name)
            .collect()
    }

    #[test]
    fn each_shipped_rule_has_a_phrase() {
        for rule in Rules::shipped().unwrap().rules {
            assert!(matches!(rule.description, Phrase::Coded { .. }), "{}", rule.name);
        }
        for rule in BUILTIN_RULES.iter().filter(|rule| rule.score != 0.0) {
            assert!(rule.describe(&Message::read(b"", true)).to_string().contains(' '), "{}", rule.name);
        }
        assert_eq!(describe("DRUGS", "my words".to_owned()), "my words".into());
    }

    #[test]
    fn the_shipped_rules_can_be_read() {
        assert!(Rules::shipped().is_ok_and(|rules| rules.rules.len() > 30));
    }

    #[test]
    fn rules_match_the_visible_text() {
        let rules = Rules::parse(
            "[[rule]]\nname = \"A\"\ndescription = \"a\"\nany = [\"cheap pills\"]\n\
             [[rule]]\nname = \"B\"\ndescription = \"b\"\nall = [\"A\", \"HTML\"]\nnone = [\"LIST\"]\n",
        );
        let Ok(rules) = rules else { panic!("not read") };
        let found = names(&rules, "Content-Type: text/html\r\n\r\n<p>Che<b></b>ap\n\u{440}ills");
        assert!(found.contains(&"A".to_owned()) && found.contains(&"B".to_owned()), "{found:?}");
        assert!(!names(&rules, "\r\ncheap  pills").contains(&"B".to_owned()));
        let attached =
            "Content-Type: text/html\r\nContent-Disposition: attachment\r\n\r\n<p>cheap <b>pills</b>";
        assert!(names(&rules, attached).contains(&"A".to_owned()));
    }

    #[test]
    fn letters_of_other_scripts_can_be_looked_for() {
        let rule = |name: &str, pattern: &str| {
            format!("[[rule]]\nname = \"{name}\"\ndescription = \"a\"\nany = ['{pattern}']\n")
        };
        let rules = [
            rule("A", "[日本]{2}"),
            rule("B", r"\p{Han}$"),
            rule("C", "^.語"),
            rule("D", r"x\b.*\d"),
            rule("E", r"x [\u{4e00}-\u{9fff}]{2} [\x31-\x{0660}]"),
        ];
        let Ok(rules) = Rules::parse(&rules.concat()) else { panic!("not read") };
        let names = |rules: &Rules, text: &str| {
            names(
                rules,
                &format!("Subject: (광고) a\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n{text}"),
            )
        };
        let found = names(&rules, "x 日本 1");
        assert!(["A", "D", "E"].iter().all(|name| found.iter().any(|found| found == name)), "{found:?}");
        assert!(names(&rules, "本語").contains(&"C".to_owned()));
        assert!(names(&rules, "x 日本").contains(&"B".to_owned()));
        let shipped = Rules::shipped().map(|rules| names(&rules, ""));
        assert!(
            shipped.is_ok_and(|found| found.contains(&"SUBJECT_ADV".to_owned())),
            "Hangul is not taken apart"
        );
    }

    #[test]
    fn an_executable_matches_by_any_of_its_names() {
        let Ok(rules) = Rules::shipped() else { panic!("not read") };
        for name in
            ["filename=a.exe", "filename*=utf-8''a%2Eexe", "filename=a.txt; filename*0=a.; filename*1=exe"]
        {
            let message = format!("Content-Type: a/b\r\nContent-Disposition: attachment; {name}\r\n\r\nMZ");
            assert!(names(&rules, &message).contains(&"DANGEROUS_ATTACHMENT".to_owned()), "{name}");
        }
        let script = "Content-Type: text/plain; name=a.vbs\r\n\r\nMsgBox";
        assert!(names(&rules, script).contains(&"DANGEROUS_ATTACHMENT".to_owned()));
    }

    #[test]
    fn headers_are_unfolded() {
        assert_eq!(joined_lines(b"A: 1\r\n\t2\r\n 3\r\nB: \xff\r\n"), "A: 1 2 3\r\nB: \u{fffd}\r\n");
        assert_eq!(joined_lines(b"A: 1\n 2\r\n "), "A: 1\n 2 ");
    }

    #[test]
    fn errors_name_the_problem() {
        let error = |text: &str| Rules::parse(text).err().map(|error| error.to_string()).unwrap_or_default();
        let rule = "[[rule]]\nname = \"A\"\ndescription = \"a\"\n";
        assert!(error(&format!("{rule}all = [\"Z\"]")).contains("A refers to Z"));
        assert!(error(&format!("{rule}{rule}")).contains("two rules"));
        assert!(error(&format!("{rule}any = [\"(\"]")).contains("pattern"));
        assert!(error(&format!("{rule}where = 1")).contains("where"));
    }

    #[test]
    fn no_alternative_hides_behind_a_decoy() {
        let rules = Rules::parse("[[rule]]\nname = \"A\"\ndescription = \"a\"\nany = [\"pills\"]\n").unwrap();
        for (first, last) in [("html\n\npills", "plain\n\nhi"), ("plain\n\nhi", "calendar\n\npills")] {
            let parts = format!("--b\nContent-Type: text/{first}\n--b\nContent-Type: text/{last}\n--b--");
            let found = names(&rules, &format!("Content-Type: multipart/alternative; boundary=b\n\n{parts}"));
            assert!(found.iter().any(|rule| rule == "A"), "{first}");
        }
    }

    /// Only the last extension counts, after removing the trailing dots and spaces that Windows
    /// ignores.
    #[test]
    fn an_executable_matches_by_its_last_extension() {
        let rules = Rules::shipped().unwrap();
        for (name, is_program) in [("a.exe", true), ("a.pdf.exe. ", true), ("shop.com 3/26.pdf", false)] {
            for kind in ["text/plain", "application/pdf"] {
                let found = names(&rules, &format!("Content-Type: {kind}; name=\"{name}\"\r\n\r\nx"));
                assert_eq!(found.iter().any(|rule| rule == "DANGEROUS_ATTACHMENT"), is_program, "{name}");
            }
        }
    }
}

//! Words and patterns (F-10) and scoring rules (F-11), from a file.
//!
//! All patterns of one place are one automaton, so that a message is read once for each place however many rules there are,
//! in time linear in its length whatever it holds. Text is compared as people see it: without accents, look-alikes, what
//! is invisible, and in lower case. The format is described at the top of `rules.toml`, the set that the program brings.

mod lanes;
mod patterns;
mod steps;

use crate::facts::FACTS;
use crate::fold::push_folded;
use estafette_message::{Message, TEXT_MAX_BYTES};
use patterns::{Found, Patterns};
use serde::Deserialize;
use std::collections::{HashMap, HashSet};
use thiserror::Error;

/// The rules that the program brings.
pub const SHIPPED: &str = include_str!("rules.toml");
/// Rules of a file.
pub const RULES_MAX: usize = 10_000;

/// Why a file of rules cannot be used. The operator's fault.
#[derive(Debug, Error)]
pub enum RuleError {
    /// No TOML, or keys that no rule has.
    #[error("the rules cannot be read: {0}")]
    Format(#[from] toml::de::Error),
    /// Two of one name, or a name that a fact has.
    #[error("there are two rules with the name {0}")]
    TwoOfOneName(String),
    /// A rule that needs one that is not there, or that comes after it.
    #[error("the rule {rule} needs {needs}, which is no fact and no rule before it")]
    Unknown {
        /// The rule.
        rule: String,
        /// What it needs.
        needs: String,
    },
    /// A pattern that is none.
    #[error("a pattern of the rules cannot be used: {}", patterns::explained(.0))]
    Pattern(#[from] Box<regex_automata::meta::BuildError>),
    /// More than [`RULES_MAX`].
    #[error("there are more than {RULES_MAX} rules")]
    TooMany,
}

/// Where a rule looks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Place {
    /// The text that people see, and the subject; attached pages too.
    #[default]
    Text,
    /// The subject.
    Subject,
    /// The raw header, each field on a line.
    Header,
    /// Where links lead, those of attached pages too, each on a line.
    Links,
    /// Names and types of attachments, each on a line.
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
    says: String,
    #[serde(default)]
    points: f64,
    #[serde(default)]
    r#in: Place,
    #[serde(default)]
    any: Vec<String>,
    #[serde(default)]
    all: Vec<String>,
    #[serde(default)]
    none: Vec<String>,
}

/// A rule, ready for use.
#[derive(Debug)]
struct Rule {
    name: String,
    says: String,
    points: f64,
    /// Its place and the patterns there of which one is enough.
    patterns: Option<(Place, std::ops::Range<usize>)>,
    /// Facts and rules that have to be true, and those that must not.
    all: Vec<String>,
    none: Vec<String>,
}

/// What a rule found.
#[derive(Clone, Debug, PartialEq)]
pub struct Hit {
    /// The name of the rule or fact.
    pub name: String,
    /// What it means, as people would say it.
    pub says: String,
    /// Points that it adds.
    pub points: f64,
}

/// A set of rules.
#[derive(Debug, Default)]
pub struct Rules {
    rules: Vec<Rule>,
    patterns: HashMap<Place, Patterns>,
}

impl Rules {
    /// The set that the program brings.
    ///
    /// # Errors
    /// Never: a test holds that it can be read.
    pub fn shipped() -> Result<Rules, RuleError> {
        Rules::parse(SHIPPED)
    }

    /// Reads rules.
    ///
    /// # Errors
    /// Says what is wrong with them.
    pub fn parse(text: &str) -> Result<Rules, RuleError> {
        let file: RuleFile = toml::from_str(text)?;
        if file.rule.len() > RULES_MAX {
            return Err(RuleError::TooMany);
        }
        let mut known: HashSet<String> = FACTS.iter().map(|fact| fact.name.to_owned()).collect();
        let mut patterns: HashMap<Place, Vec<String>> = HashMap::new();
        let mut rules = Vec::with_capacity(file.rule.len());
        for text in file.rule {
            if let Some(needs) = text.all.iter().chain(&text.none).find(|needs| !known.contains(*needs)) {
                return Err(RuleError::Unknown { rule: text.name, needs: needs.clone() });
            }
            if !known.insert(text.name.clone()) {
                return Err(RuleError::TwoOfOneName(text.name));
            }
            let of_place = patterns.entry(text.r#in).or_default();
            let start = of_place.len();
            of_place.extend(text.any);
            let range = start..of_place.len();
            rules.push(Rule {
                name: text.name,
                says: text.says,
                points: text.points,
                patterns: (!range.is_empty()).then_some((text.r#in, range)),
                all: text.all,
                none: text.none,
            });
        }
        let compile = |(place, patterns): (Place, Vec<String>)| {
            let ignores_case = matches!(place, Place::Header | Place::Links | Place::Files);
            Ok((place, Patterns::new(&patterns, ignores_case)?))
        };
        Ok(Rules { rules, patterns: patterns.into_iter().map(compile).collect::<Result<_, RuleError>>()? })
    }

    /// What is true of a message, by rules and by facts. `facts`: their places in [`FACTS`].
    pub fn hits(&self, message: &Message<'_>, facts: &[usize]) -> Vec<Hit> {
        let facts = facts.iter().filter_map(|at| FACTS.get(*at));
        let hit = |fact: &crate::facts::Fact| Hit {
            name: fact.name.to_owned(),
            says: fact.says.to_owned(),
            points: fact.points,
        };
        let mut hits: Vec<Hit> = facts.map(hit).collect();
        let found = self.patterns.iter().map(|(place, patterns)| (*place, patterns.find(&place.of(message))));
        let found: Vec<(Place, Found)> = found.collect();
        for rule in &self.rules {
            let is_matched = rule.patterns.as_ref().is_none_or(|(place, range)| {
                found.iter().any(|(of, found)| of == place && found.has_one(range.clone()))
            });
            let is_true = |name: &String| hits.iter().any(|hit| hit.name == *name);
            if is_matched && rule.all.iter().all(is_true) && !rule.none.iter().any(is_true) {
                hits.push(rule.hit());
            }
        }
        hits
    }

    /// What is true of a text that stands elsewhere, in a picture, by the rules for text that need nothing else.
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

impl Rule {
    fn hit(&self) -> Hit {
        Hit { name: self.name.clone(), says: self.says.clone(), points: self.points }
    }
}

impl Place {
    fn of(self, message: &Message<'_>) -> Vec<u8> {
        match self {
            Place::Text => {
                let mut text = folded(message.subject());
                let pages = message.pages().map(|page| page.visible.as_str());
                // Programs differ in which alternative they show, but none prefers the plain one that comes first.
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
            Place::Links => {
                let links = message.links().iter().chain(message.pages().flat_map(|page| &page.links));
                links.map(|link| link.target.as_str()).collect::<Vec<_>>().join("\n").into_bytes()
            }
            Place::Files => {
                let mut lines = String::new();
                let texts = message.texts().iter().map(|text| (&text.names, "text"));
                let files = message.files().iter().map(|file| (&file.names, file.media_type.as_str()));
                for (names, media_type) in texts.chain(files) {
                    let nameless = names.is_empty().then_some("");
                    for name in names.iter().map(String::as_str).chain(nameless) {
                        lines.extend([name, " ", &media_type.replace(' ', ""), "\n"]);
                    }
                }
                lines.into_bytes()
            }
        }
    }
}

/// A header block with each field on a line.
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

/// As much of a text as is looked at.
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
        rules.hits(&message, &crate::facts::facts(&message)).into_iter().map(|hit| hit.name).collect()
    }

    #[test]
    fn the_shipped_rules_can_be_read() {
        assert!(Rules::shipped().is_ok_and(|rules| rules.rules.len() > 30));
    }

    #[test]
    fn rules_look_at_what_people_see() {
        let rules = Rules::parse(
            "[[rule]]\nname = \"A\"\nsays = \"a\"\nany = [\"cheap pills\"]\n\
             [[rule]]\nname = \"B\"\nsays = \"b\"\nall = [\"A\", \"PAGE\"]\nnone = [\"LIST\"]\n",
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
            format!("[[rule]]\nname = \"{name}\"\nsays = \"a\"\nany = ['{pattern}']\n")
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
    fn a_program_is_known_by_any_of_its_names() {
        let Ok(rules) = Rules::shipped() else { panic!("not read") };
        for name in
            ["filename=a.exe", "filename*=utf-8''a%2Eexe", "filename=a.txt; filename*0=a.; filename*1=exe"]
        {
            let message = format!("Content-Type: a/b\r\nContent-Disposition: attachment; {name}\r\n\r\nMZ");
            assert!(names(&rules, &message).contains(&"DANGEROUS_FILE".to_owned()), "{name}");
        }
        let script = "Content-Type: text/plain; name=a.vbs\r\n\r\nMsgBox";
        assert!(names(&rules, script).contains(&"DANGEROUS_FILE".to_owned()));
    }

    #[test]
    fn a_field_is_one_line() {
        assert_eq!(joined_lines(b"A: 1\r\n\t2\r\n 3\r\nB: \xff\r\n"), "A: 1 2 3\r\nB: \u{fffd}\r\n");
        assert_eq!(joined_lines(b"A: 1\n 2\r\n "), "A: 1\n 2 ");
    }

    #[test]
    fn what_is_wrong_is_said() {
        let error = |text: &str| Rules::parse(text).err().map(|error| error.to_string()).unwrap_or_default();
        let rule = "[[rule]]\nname = \"A\"\nsays = \"a\"\n";
        assert!(error(&format!("{rule}all = [\"Z\"]")).contains("A needs Z"));
        assert!(error(&format!("{rule}{rule}")).contains("two rules"));
        assert!(error(&format!("{rule}any = [\"(\"]")).contains("pattern"));
        assert!(error(&format!("{rule}where = 1")).contains("where"));
    }

    #[test]
    fn no_alternative_hides_behind_a_decoy() {
        let rules = Rules::parse("[[rule]]\nname = \"A\"\nsays = \"a\"\nany = [\"pills\"]\n").unwrap();
        for (first, last) in [("html\n\npills", "plain\n\nhi"), ("plain\n\nhi", "calendar\n\npills")] {
            let parts = format!("--b\nContent-Type: text/{first}\n--b\nContent-Type: text/{last}\n--b--");
            let found = names(&rules, &format!("Content-Type: multipart/alternative; boundary=b\n\n{parts}"));
            assert!(found.iter().any(|rule| rule == "A"), "{first}");
        }
    }

    /// The ending was looked for anywhere in the name, but not before the dots that systems take off.
    #[test]
    fn a_program_is_known_by_the_end_of_its_name() {
        let rules = Rules::shipped().unwrap();
        for (name, is_program) in [("a.exe", true), ("a.pdf.exe. ", true), ("shop.com 3/26.pdf", false)] {
            for kind in ["text/plain", "application/pdf"] {
                let found = names(&rules, &format!("Content-Type: {kind}; name=\"{name}\"\r\n\r\nx"));
                assert_eq!(found.iter().any(|rule| rule == "DANGEROUS_FILE"), is_program, "{name}");
            }
        }
    }
}

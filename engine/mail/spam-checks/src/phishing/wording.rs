//! Finds the phrases of scams in one pass over the folded text, and runs the checks that need them.

use super::checks::Check;
use super::dictionary::Dictionary;
use super::names::{disguised_words, folded, words};
use super::sender::addresses_of;
use super::{Case, Phishing, PhishingError, Report, Terms, WORDING};
use crate::fold::push_folded;
use crate::rules::folded_text;
use estafette_message::Message;
use std::collections::BTreeMap;
use std::ops::Range;

/// The phrases after their alternatives are expanded.
const PHRASES_MAX: usize = 20_000;
const PHRASE_MAX_BYTES: usize = 400;
/// The matches that are kept of each topic.
const MATCHES_MAX: usize = 8;
/// The number of distinct lures from which a text is dense.
const DENSE_MIN: usize = 3;
/// The number of disguised words from which a text is disguised.
const DISGUISED_MIN: usize = 4;
/// The bytes after a greeting or a copyright sign in which a name is expected.
const NEARBY_BYTES: usize = 48;

/// A list of phrases in `data/pitches.toml`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Theme {
    Gift,
    Ailment,
    Hype,
    Product,
    Order,
    Billed,
    Fortune,
    Approach,
    Solicitation,
    Notice,
    Store,
}

/// The subject of a list of phrases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Topic {
    /// The phrases of a `WORDING_` check.
    Scored(Check),
    Pitch(Theme),
    OptOut,
    Payment,
    Call,
    Write,
    Password,
    Greeting,
    Copyright,
    /// Words such as "support", which name a department and not a person.
    Role,
    /// Words that are lures if they are the sender's name.
    Bait,
}

impl Topic {
    fn named(name: &str) -> Option<Topic> {
        Some(match name {
            "gift" => Topic::Pitch(Theme::Gift),
            "ailment" => Topic::Pitch(Theme::Ailment),
            "hype" => Topic::Pitch(Theme::Hype),
            "product" => Topic::Pitch(Theme::Product),
            "order" => Topic::Pitch(Theme::Order),
            "billed" => Topic::Pitch(Theme::Billed),
            "fortune" => Topic::Pitch(Theme::Fortune),
            "approach" => Topic::Pitch(Theme::Approach),
            "solicitation" => Topic::Pitch(Theme::Solicitation),
            "notice" => Topic::Pitch(Theme::Notice),
            "store" => Topic::Pitch(Theme::Store),
            "opt_out" => Topic::OptOut,
            "payment" => Topic::Payment,
            "call" => Topic::Call,
            "write" => Topic::Write,
            "password" => Topic::Password,
            "greeting" => Topic::Greeting,
            "copyright" => Topic::Copyright,
            "role" => Topic::Role,
            "bait" => Topic::Bait,
            _ => {
                let is_it = |check: &&Check| check.name().strip_prefix(WORDING) == Some(&name.to_uppercase());
                Topic::Scored(*Check::ALL.iter().find(is_it)?)
            }
        })
    }

    /// A deadline or an impersonal greeting alone gives the reader no reason to act.
    pub(super) fn is_lure(self) -> bool {
        matches!(self, Topic::Scored(check) if !matches!(check, Check::WordingDeadline | Check::WordingImpersonal))
    }

    fn is_about_account(self) -> bool {
        use Check::{WordingAccountThreat, WordingMailbox, WordingSignInAlert, WordingVerify};
        matches!(
            self,
            Topic::Scored(WordingAccountThreat | WordingVerify | WordingSignInAlert | WordingMailbox)
        )
    }
}

/// All phrases, compiled.
#[derive(Debug, Default)]
pub(super) struct Phrases {
    /// Each phrase has its topic, and whether it may end inside a word.
    anywhere: Dictionary<(Topic, bool)>,
    /// The words that matter only in a sender's name.
    in_names: Dictionary<(Topic, bool)>,
}

/// Expands each `{a|b}` of a phrase.
fn expand(phrase: &str) -> Result<Vec<String>, PhishingError> {
    let mut all = vec![String::new()];
    let mut rest = phrase;
    while let Some((before, group)) = rest.split_once('{') {
        let (choices, after) = group
            .split_once('}')
            .filter(|(choices, _)| !choices.contains('{'))
            .ok_or_else(|| PhishingError::entry(phrase, "close each { with }, and do not nest them"))?;
        if all.len().saturating_mul(choices.split('|').count()) > PHRASES_MAX {
            return Err(PhishingError::entry(phrase, "it has too many alternatives; split it"));
        }
        let longer =
            |start: &String| choices.split('|').map(|choice| [start, before, choice].concat()).collect();
        all = all.iter().flat_map::<Vec<String>, _>(longer).collect();
        rest = after;
    }
    Ok(all.into_iter().map(|start| start + rest).collect())
}

impl Phrases {
    pub(super) fn new(lists: &BTreeMap<String, Vec<String>>) -> Result<Phrases, PhishingError> {
        let mut patterns = Vec::new();
        for (name, phrases) in lists {
            let unknown =
                || PhishingError::entry(name, "no such list of wording; see `estafette filter phishing`");
            let topic = Topic::named(name).ok_or_else(unknown)?;
            for phrase in phrases {
                for text in expand(phrase)? {
                    let pattern = folded(text.trim_end_matches('*')).trim().to_owned();
                    if pattern.len() < 2 || phrase.len() > PHRASE_MAX_BYTES {
                        return Err(PhishingError::entry(phrase, "a phrase needs 2 to 400 bytes"));
                    }
                    patterns.push((pattern, (topic, text.ends_with('*'))));
                }
                if patterns.len() > PHRASES_MAX {
                    return Err(PhishingError::entry(phrase, "there are over 20,000 phrases; remove some"));
                }
            }
        }
        let (in_names, anywhere) =
            patterns.into_iter().partition(|(_, (topic, _))| matches!(topic, Topic::Role | Topic::Bait));
        Ok(Phrases { anywhere: Dictionary::new(anywhere), in_names: Dictionary::new(in_names) })
    }

    /// Yields the phrases of a sender's folded name.
    pub(super) fn find(&self, name: &[u8]) -> std::vec::IntoIter<(Topic, Range<usize>)> {
        let mut found = Vec::new();
        for dictionary in [&self.anywhere, &self.in_names] {
            find_whole(dictionary, name, |topic, place| found.push((topic, place)));
        }
        found.into_iter()
    }
}

/// Calls `found` for the phrases that occur in folded text as whole words.
fn find_whole(
    dictionary: &Dictionary<(Topic, bool)>,
    text: &[u8],
    mut found: impl FnMut(Topic, Range<usize>),
) {
    dictionary.find(text, |(topic, is_open), place| {
        let around = text.get(place.end.saturating_sub(1)..=place.end);
        if is_open || !around.is_some_and(|pair| pair.iter().all(u8::is_ascii_alphanumeric)) {
            found(topic, place);
        }
    });
}

/// The phrases of one message.
pub(super) struct Wording {
    /// The subject, the text and the text of attachments, folded.
    text: Vec<u8>,
    found: Vec<(Topic, Range<usize>)>,
}

impl Wording {
    pub(super) fn of(message: &Message<'_>, attached: &str, data: &Phishing) -> Wording {
        let mut text = folded_text(message);
        text.push(b'\n');
        push_folded(attached, &mut text);
        let mut found: Vec<(Topic, Range<usize>)> = Vec::new();
        find_whole(&data.phrases.anywhere, &text, |topic, place| {
            let known = || found.iter().filter(|(of, _)| *of == topic).map(|(_, known)| known);
            let counts_once = topic.is_lure() || matches!(topic, Topic::Pitch(_));
            let is_repeated = |known: &Range<usize>| {
                known.end > place.start || (counts_once && text.get(known.clone()) == text.get(place.clone()))
            };
            if known().count() < MATCHES_MAX && !known().any(is_repeated) {
                found.push((topic, place));
            }
        });
        Wording { text, found }
    }

    pub(super) fn has(&self, topic: Topic) -> bool {
        self.found.iter().any(|(of, _)| *of == topic)
    }

    pub(super) fn text(&self) -> &[u8] {
        &self.text
    }

    /// Counts the phrases of a topic, up to [`MATCHES_MAX`].
    pub(super) fn count(&self, topic: Topic) -> usize {
        self.found.iter().filter(|(of, _)| *of == topic).count()
    }

    /// Counts the lures about an account, a bill, a parcel or a shared document.
    pub(super) fn count_notices(&self) -> usize {
        let others = [Check::WordingBilling, Check::WordingParcel, Check::WordingDocument].map(Topic::Scored);
        self.found.iter().filter(|(topic, _)| topic.is_about_account() || others.contains(topic)).count()
    }

    /// Returns the first phrase of a topic, or an empty string.
    pub(super) fn first(&self, topic: Topic) -> String {
        let found = self.found.iter().find(|(of, _)| *of == topic);
        let phrase = found.and_then(|(_, place)| self.text.get(place.clone()));
        String::from_utf8_lossy(phrase.unwrap_or_default()).into_owned()
    }

    pub(super) fn is_in_subject(&self, topic: Topic) -> bool {
        let end = memchr::memchr(b'\n', &self.text).unwrap_or_default();
        self.found.iter().any(|(of, place)| *of == topic && place.end <= end)
    }

    pub(super) fn has_pitch_or_lure(&self) -> bool {
        self.found.iter().any(|(topic, _)| matches!(topic, Topic::Pitch(_)) || topic.is_lure())
    }

    pub(super) fn has_lure(&self) -> bool {
        self.found.iter().any(|(topic, _)| topic.is_lure())
    }

    /// Returns whether the text gives a reason to sign in somewhere.
    pub(super) fn is_about_account(&self) -> bool {
        self.found.iter().any(|(topic, _)| topic.is_about_account())
    }

    /// Yields the text that follows each phrase of a topic.
    fn after(&self, topic: Topic) -> impl Iterator<Item = &str> {
        self.found.iter().filter(move |(of, _)| *of == topic).filter_map(|(_, place)| {
            let nearby = self.text.get(place.end..self.text.len().min(place.end + NEARBY_BYTES))?;
            Some(nearby.utf8_chunks().next()?.valid())
        })
    }

    /// Returns whether the text has a group of 10 to 13 digits that is written like a phone number.
    pub(super) fn has_phone_number(&self) -> bool {
        self.text.split(|b| !b.is_ascii_digit() && !b" +-.()[]{}~".contains(b)).any(|run| {
            let run = run.trim_ascii();
            let groups = run.split(|b| !b.is_ascii_digit()).filter(|group| !group.is_empty()).count();
            let digits = run.iter().filter(|b| b.is_ascii_digit()).count();
            (10..=13).contains(&digits) && (groups > 2 || run.contains(&b'+'))
        })
    }

    /// Returns whether the text announces a payment, and asks the reader to call a number.
    pub(super) fn is_callback(&self) -> bool {
        self.has(Topic::Payment) && self.has(Topic::Call) && self.has_phone_number()
    }

    /// Yields the domains of the email addresses in the text, with the addresses.
    fn addresses(&self) -> impl Iterator<Item = (&str, &str)> {
        let tokens = self.text.split(|b| !b.is_ascii_alphanumeric() && !b"@._+-".contains(b));
        let addresses =
            tokens.filter(|token| token.contains(&b'@')).filter_map(|token| str::from_utf8(token).ok());
        addresses
            .map(|address| address.trim_matches('.'))
            .filter_map(|address| Some((address.split_once('@')?.1, address)))
    }
}

pub(super) fn examine(case: &Case<'_>, report: &mut Report<'_>) {
    let Case { data, message, sender, wording, .. } = *case;
    // A brand's genuine alerts have the same wording as their imitations.
    let terms = || Terms::waived_if(sender.is_known() || case.is_quotation);
    for (topic, place) in &wording.found {
        if let (Topic::Scored(check), Some(phrase)) = (topic, wording.text.get(place.clone())) {
            report.add_with(*check, &String::from_utf8_lossy(phrase), terms());
        }
    }
    if wording.found.iter().filter(|(topic, _)| topic.is_lure()).count() >= DENSE_MIN {
        report.add_with(Check::WordingDense, "", terms());
    }
    let is_address =
        |after: &str| after.split([' ', ',']).find(|word| !word.is_empty()).is_some_and(is_address);
    if wording.after(Topic::Greeting).any(is_address) {
        report.add_with(Check::GreetingAddress, "", terms());
    }
    report.add_if(
        message.shown().map(disguised_words).sum::<usize>() >= DISGUISED_MIN,
        Check::DisguisedText,
        "",
    );
    if !wording.has_lure() {
        return;
    }
    for after in wording.after(Topic::Copyright) {
        let owner: Vec<&str> = words(after).skip_while(|word| word.parse::<u16>().is_ok()).collect();
        if let Some((brand, _)) = data.brands.named_in(&owner).first().filter(|(_, place)| place.start == 0)
            && !brand.owns(&sender.site)
        {
            report.add_with(Check::BrandCopyright, &brand.name, Terms::waived_if(case.is_quotation));
        }
    }
    let recipients = folded(&message.field("to").unwrap_or_default());
    let reply_to: Vec<String> = addresses_of(message, "reply-to").collect();
    let is_contact = |(domain, address): &(&str, &str)| {
        data.hosts.is_freemail(domain)
            && *address != sender.address
            && !recipients.contains(address)
            && !reply_to.iter().any(|counted| counted == address)
    };
    let linked =
        message.links().iter().filter_map(|link| link.target.strip_prefix("mailto:")?.split('?').next());
    let linked = linked.map(|address| address.trim_matches(['<', '>', ' ']));
    let linked = linked.filter_map(|address| Some((address.split_once('@')?.1, address)));
    let written = wording.has(Topic::Write).then(|| wording.addresses()).into_iter().flatten();
    if let Some((_, address)) = linked.chain(written).find(is_contact) {
        report.add_with(Check::ContactFreemail, address, terms());
    }
}

fn is_address(word: &str) -> bool {
    word.split_once('@').is_some_and(|(local, domain)| !local.is_empty() && domain.contains('.'))
}

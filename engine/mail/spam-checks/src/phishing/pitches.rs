//! The checks of pitches: gifts, cures, false orders and the like from an obscure sender.
//!
//! Real shops and pharmacies use the same words, so words alone score nothing. A pitch needs several
//! phrases of one kind, and a sender that does not identify itself. Only then do the circumstances
//! count, each of which is common in genuine mail (decision 105).
//!
//! Invariant: a message has at most one kind of pitch.

use super::checks::Check;
use super::hosts::HostKind;
use super::links::{is_followed, path_of};
use super::names::{folded, is_random, label_of, words};
use super::sender::addresses_of;
use super::wording::{Theme, Topic};
use super::{Case, Report, Terms};
use estafette_message::Link;

/// The distinct phrases that make a pitch. Each grave circumstance takes the place of one.
const PHRASES_MIN: usize = 3;
/// A text needs one more phrase for each stretch of this length.
const BYTES_PER_PHRASE: usize = 4000;
/// The further phrases from which a pitch is dense.
const DENSE_SURPLUS: usize = 2;
/// A list of ailments is no promise, so only this many count.
const AILMENTS_MAX: usize = 3;
/// The distinct links from which a message is laid out like a shop's or a newsletter.
const VARIED_LINKS_MIN: usize = 10;
/// More hidden letters than this are no preview line.
const FILLER_MIN_LETTERS: usize = 400;
/// Shorter words of a name occur in a domain by chance.
const NAME_WORD_MIN_BYTES: usize = 3;
/// The shortest word of letters and digits that counts as a reference number.
const CODE_MIN_BYTES: usize = 8;
/// The longest subject prefix of a reply or a forward, such as `Fwd`.
const PREFIX_MAX_BYTES: usize = 3;
/// Labels of public suffixes under which only institutions can register.
const INSTITUTIONS: [&str; 6] = ["edu", "k12", "gov", "gouv", "mil", "ac"];

/// What a message shows of its origin.
struct Origin<'a> {
    /// The display name, as folded words.
    name: String,
    /// The phrases in the display name.
    name_topics: Vec<Topic>,
    /// The distinct links, up to [`VARIED_LINKS_MIN`].
    links: Vec<&'a Link>,
    /// Whether the display name is a brand's or a store's.
    claims_brand: bool,
    /// Whether the name is a brand's alone, or the text names goods for which false invoices are written.
    is_billed: bool,
    is_throwaway: bool,
    has_filler: bool,
    /// Whether To names nobody but the sender.
    is_blind: bool,
}

impl<'a> Origin<'a> {
    fn of(case: &Case<'a>, report: &Report<'_>) -> Origin<'a> {
        let Case { data, message, sender, wording, .. } = *case;
        let name = folded(&sender.name).replace('_', " ");
        let name_topics: Vec<Topic> = data.phrases.find(name.as_bytes()).map(|(topic, _)| topic).collect();
        let mut links: Vec<&Link> = Vec::new();
        for link in message.links().iter().filter(is_followed) {
            if links.len() < VARIED_LINKS_MIN && links.iter().all(|known| known.target != link.target) {
                links.push(link);
            }
        }
        let hidden: usize = message.texts().iter().map(|text| text.stats.hidden_letters).sum();
        Origin {
            claims_brand: report.has(&[Check::BrandName, Check::BrandMention])
                || name_topics.contains(&Topic::Pitch(Theme::Store)),
            is_billed: report.has(&[Check::BrandName]) || wording.has(Topic::Pitch(Theme::Billed)),
            is_throwaway: report.has(&[Check::FromFreeHost])
                || data.hosts.is_under(HostKind::AbusedTlds, &sender.domain),
            has_filler: hidden > FILLER_MIN_LETTERS.max(wording.text().len() / 4),
            is_blind: addresses_of(message, "to").all(|to| to == sender.address),
            name,
            name_topics,
            links,
        }
    }

    /// A name in another script cannot be compared with an address.
    fn name_words(&self) -> impl Iterator<Item = &str> {
        words(&self.name).filter(|word| word.len() >= NAME_WORD_MIN_BYTES && word.is_ascii())
    }

    /// Returns whether the display name has nothing in common with the address.
    fn is_alias(&self, case: &Case<'_>) -> bool {
        self.name_words().next().is_some()
            && !self.name_words().any(|word| case.sender.address.contains(word))
    }

    /// Returns whether the owner of the From domain is known, or is named by the message.
    fn is_named(&self, case: &Case<'_>) -> bool {
        let Case { data, sender, wording, .. } = *case;
        let label = label_of(&sender.site).replace('-', "");
        let is_in_text = || {
            let text = String::from_utf8_lossy(wording.text());
            let prose = text.split_whitespace().filter(|word| !word.contains(&sender.site));
            prose.flat_map(words).collect::<String>().contains(&label)
        };
        !sender.is_freemail
            && !label.is_empty()
            && (sender.is_service
                || data.hosts.is_under(HostKind::ClickTrackers, &sender.domain)
                || sender.site.split('.').skip(1).any(|suffix| INSTITUTIONS.contains(&suffix))
                || self.name_words().any(|word| label.contains(word))
                || is_in_text())
    }

    /// Returns whether the links are those of a real business: many, through a mailing service, or to
    /// well-known sites such as social networks.
    fn has_usual_links(&self, case: &Case<'_>) -> bool {
        let is_usual = |link: &&Link| match case.data.hosts.kind_of(link.host(), path_of(link)) {
            None => case.data.brands.owners(link.site()).next().is_some(),
            Some(kind) => kind == HostKind::ClickTrackers,
        };
        self.links.len() >= VARIED_LINKS_MIN || self.links.iter().any(is_usual)
    }

    /// Returns whether the message is a mailing whose few links all lead to one unknown site.
    fn is_funnel(&self, case: &Case<'_>) -> bool {
        let Some(first) = self.links.first() else { return false };
        let is_mailing = case.wording.has(Topic::OptOut)
            || case.message.has("list-unsubscribe")
            || (self.links.len() > 1 && case.message.texts().iter().any(|text| text.stats.images > 0));
        is_mailing && self.links.iter().all(|link| link.site() == first.site()) && !self.has_usual_links(case)
    }
}

pub(super) fn examine(case: &Case<'_>, report: &mut Report<'_>) {
    let Case { data, sender, wording, .. } = *case;
    if !wording.has_pitch_or_lure() || (sender.is_brand && !report.has(&[Check::BrandForeignLinks])) {
        return;
    }
    let mut origin = Origin::of(case, report);
    let is_cheap =
        data.hosts.is_under(HostKind::CheapTlds, &sender.domain) || is_random(label_of(&sender.site));
    let is_cheap = is_cheap && !sender.is_freemail;
    let Some((kind, theme, phrases)) = strongest(case, &origin, report) else { return };
    let is_advertisement = matches!(kind, Check::PitchGift | Check::PitchCure | Check::PitchProduct);
    // Private persons have cheap domains too, but send no mailings from them.
    let is_disposable = (origin.is_throwaway || is_cheap) && (!is_advertisement || origin.is_funnel(case));
    let grave = usize::from(is_disposable) + usize::from(origin.has_filler);
    let needed = PHRASES_MIN + wording.text().len() / BYTES_PER_PHRASE;
    let is_varied = origin.links.len() >= VARIED_LINKS_MIN;
    if phrases + grave < needed || (is_varied && !origin.is_throwaway) {
        return;
    }
    if !sender.is_brand && origin.is_named(case) {
        // A throwaway domain can be named after the product of the day, but so can a small shop's.
        let is_doubtful = (origin.is_throwaway || origin.has_filler) && !origin.has_usual_links(case);
        if !(is_advertisement && is_doubtful && phrases >= needed + usize::from(kind == Check::PitchProduct))
        {
            return;
        }
    } else {
        origin.is_throwaway |= is_cheap;
    }
    let terms = || Terms::waived_if(sender.is_known() || case.is_quotation);
    report.add_with(kind, &wording.first(Topic::Pitch(theme)), terms());
    // A kind that the operator has disabled takes its circumstances with it.
    if report.has(&[kind]) {
        // The mail of a real loyalty scheme is as dense as its imitation.
        let may_be_genuine = kind == Check::PitchGift && grave == 0 && !origin.claims_brand;
        let dense = (Check::PitchDense, phrases >= needed + DENSE_SURPLUS && !may_be_genuine);
        for (check, is_matched) in circumstances(case, &origin, kind).into_iter().chain([dense]) {
            if is_matched {
                report.add_with(check, "", terms());
            }
        }
    }
}

/// Returns the kind of pitch with the most phrases, its theme, and their number. A sign that is
/// typical of the kind counts as a phrase.
fn strongest(case: &Case<'_>, origin: &Origin<'_>, report: &Report<'_>) -> Option<(Check, Theme, usize)> {
    let wording = case.wording;
    let count = |theme: Theme| {
        let topic = Topic::Pitch(theme);
        wording.count(topic).max(usize::from(origin.name_topics.contains(&topic)))
    };
    let linked = |phrases: usize| if origin.links.is_empty() { 0 } else { phrases };
    let led_by = |main: usize, more: usize| if main > 0 { main + more } else { 0 };
    let both = |one: usize, other: usize| if other > 0 { led_by(one, other) } else { 0 };
    let is_dubious = (origin.is_throwaway || origin.has_filler) && origin.is_funnel(case);
    let brand = usize::from(origin.claims_brand);
    let hype = count(Theme::Hype);
    let ailments = count(Theme::Ailment).min(AILMENTS_MAX);
    let goods = count(Theme::Product);
    let (cure, product) = match is_dubious {
        true => (led_by(ailments, hype + 1), led_by(goods + hype, 1)),
        false => (both(ailments.min(hype), hype), led_by(goods, hype)),
    };
    let diverted = usize::from(report.has(&[Check::ReplyFreemail, Check::ContactFreemail]));
    let stranger = led_by(count(Theme::Approach) + diverted, usize::from(origin.is_blind));
    let notice = count(Theme::Notice).max(wording.count_notices());
    let posing = brand + usize::from(report.has(&[Check::LinksAnonymous, Check::BrandForeignLinks]));
    let posing = posing + usize::from(notice > 0 && is_addressed(case, origin));
    // A service that warns its own customers links to its own site.
    let is_own =
        posing == 0 && !is_dubious && origin.links.iter().any(|link| link.site() == case.sender.site);
    let notice = notice.saturating_sub(if is_own { DENSE_SURPLUS } else { 0 });
    let kinds = [
        (Check::PitchService, Theme::Solicitation, count(Theme::Solicitation).saturating_sub(1)),
        (Check::PitchMoney, Theme::Fortune, both(count(Theme::Fortune), stranger)),
        (Check::PitchProduct, Theme::Product, linked(product)),
        (Check::PitchNotice, Theme::Notice, linked(led_by(notice, posing))),
        (Check::PitchCure, Theme::Ailment, linked(cure)),
        (Check::PitchGift, Theme::Gift, linked(led_by(count(Theme::Gift), brand))),
        (Check::PitchOrder, Theme::Order, if is_false_order(case, origin) { PHRASES_MIN } else { 0 }),
    ];
    kinds.into_iter().filter(|(.., phrases)| *phrases > 0).max_by_key(|(.., phrases)| *phrases)
}

/// Returns whether the message bills a well-known product and gives a number to call, or is a shop's
/// confirmation from a private mailbox. The number is then often in an attachment.
fn is_false_order(case: &Case<'_>, origin: &Origin<'_>) -> bool {
    let Case { message, sender, wording, .. } = *case;
    let order = Topic::Pitch(Theme::Order);
    if !(wording.has(order) || wording.has(Topic::Payment)) || origin.has_usual_links(case) {
        return false;
    }
    let is_answer = message.subject().find(':').is_some_and(|at| at <= PREFIX_MAX_BYTES);
    let is_confirmation = (sender.is_freemail || origin.is_throwaway)
        && wording.is_in_subject(order)
        && !is_answer
        && origin.links.is_empty();
    (is_confirmation && (!message.files().is_empty() || wording.is_callback()))
        || (origin.is_billed && (is_confirmation || wording.has(Topic::Call)) && wording.has_phone_number())
}

/// Returns whether the name shows the recipient's domain, or a link takes the recipient's address to
/// a site other than the sender's, as a prefilled sign-in form needs.
fn is_addressed(case: &Case<'_>, origin: &Origin<'_>) -> bool {
    addresses_of(case.message, "to").any(|to| {
        let domain = to.rsplit('@').next().unwrap_or_default();
        let is_own = domain.contains('.') && !case.data.hosts.is_freemail(domain);
        (is_own && origin.name.contains(domain))
            || origin.links.iter().any(|link| link.site() != case.sender.site && link.target.contains(&to))
    })
}

fn circumstances(case: &Case<'_>, origin: &Origin<'_>, kind: Check) -> [(Check, bool); 9] {
    let Case { data, message, sender, wording, .. } = *case;
    let is_alias = origin.is_alias(case);
    let is_funnel = origin.is_funnel(case);
    let is_brand_in_subject = || {
        let subject = folded(message.subject());
        wording.is_in_subject(Topic::Pitch(Theme::Store))
            || data.brands.named_in(&words(&subject).collect::<Vec<_>>()).iter().any(|(one, _)| !one.common)
    };
    let has_brand = match kind {
        // A franchise writes from its own domain, but links to the brand.
        Check::PitchGift if origin.claims_brand => !origin.has_usual_links(case),
        Check::PitchGift => is_funnel && is_brand_in_subject(),
        Check::PitchOrder => origin.is_billed,
        _ => false,
    };
    let is_code = |word: &str| {
        word.len() >= CODE_MIN_BYTES
            && word.bytes().any(|b| b.is_ascii_digit())
            && word.bytes().any(|b| b.is_ascii_uppercase())
    };
    // Friends and clubs also write about gifts and health, from free mailboxes and to hidden recipients.
    let is_business = matches!(kind, Check::PitchOrder | Check::PitchService);
    // A private address is often a nickname, and a sole trader signs a receipt.
    let first_name = origin.name_words().next();
    let is_signed = || words(&String::from_utf8_lossy(wording.text())).any(|word| Some(word) == first_name);
    let is_private = sender.is_freemail && !has_brand && (kind != Check::PitchOrder || is_signed());
    [
        (Check::PitchBrand, has_brand),
        (Check::PitchThrowaway, origin.is_throwaway),
        (Check::PitchFiller, origin.has_filler),
        (Check::PitchFunnel, is_funnel),
        (Check::PitchAlias, is_alias && !is_private),
        (Check::PitchFreemail, is_business && sender.is_freemail),
        (Check::PitchBlind, (is_business || kind == Check::PitchMoney) && origin.is_blind),
        (Check::PitchAddressed, kind == Check::PitchNotice && is_addressed(case, origin)),
        (Check::PitchCode, kind == Check::PitchOrder && message.subject().split(' ').any(is_code)),
    ]
}

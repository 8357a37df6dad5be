//! The checks of the sender: whom the From header, the subject and Reply-To claim to speak for.

use super::checks::Check;
use super::hosts::HostKind;
use super::names::{
    HostName, TEXT_MAX_BYTES, disguised_words, folded, is_random, is_sibling, label_of, person_key, words,
};
use super::wording::Topic;
use super::{Case, Organization, Phishing, Report, Terms};
use estafette_message::{Message, registrable_domain};
use estafette_mime::{address_list, addresses, fields, unfolded};

/// The addresses of one header that are read.
const ADDRESSES_MAX: usize = 8;
/// The number of single letters from which a name counts as spaced out.
const SPACED_MIN: usize = 6;
/// The words of a display name in which a colleague's name is sought.
const PERSON_WORDS_MAX: usize = 5;
/// Words that may precede a person's name.
const TITLES: [&str; 13] =
    ["dr", "prof", "mr", "mrs", "ms", "mme", "herr", "frau", "sr", "sra", "dra", "ceo", "cfo"];

/// The author, as a mail client displays it.
pub(super) struct Sender {
    /// The display name, as written.
    pub(super) name: String,
    /// The From address in lower case, with its domain in A-labels. It may be empty.
    pub(super) address: String,
    pub(super) domain: String,
    pub(super) site: String,
    pub(super) is_freemail: bool,
    /// Whether the domain is a known brand's, and not one in which anyone can get an address.
    pub(super) is_brand: bool,
    /// Whether the domain is a brand's or a work tool's, which sends notifications in the name of its users.
    pub(super) is_service: bool,
    /// Whether the domain belongs to the organization of every recipient, as that of a contact form does.
    is_own: bool,
}

impl Sender {
    pub(super) fn of(message: &Message<'_>, organizations: &[Organization], data: &Phishing) -> Sender {
        let from = message.field("from").unwrap_or_default();
        let author = message.authors().first().map_or("", String::as_str);
        let (local, domain) = author.rsplit_once('@').unwrap_or_default();
        let domain = crate::network::to_a_labels(domain.trim_end_matches('.')).into_owned();
        // Whatever is not the address is displayed, be it a phrase, a comment or a broken list.
        let pieces = from.split(['<', '>', '"', '(', ')']).map(str::trim);
        let pieces: Vec<&str> =
            pieces.filter(|piece| !piece.is_empty() && !piece.eq_ignore_ascii_case(author)).collect();
        let site = registrable_domain(&domain).to_owned();
        let is_freemail = data.hosts.is_freemail(&domain);
        let is_brand = !is_freemail && data.brands.owners(&site).next().is_some();
        let owns = |own: &Organization| own.domains.iter().any(|own| registrable_domain(own) == site);
        let is_own = !organizations.is_empty() && organizations.iter().all(owns);
        Sender {
            name: pieces.join(" "),
            address: format!("{local}@{domain}"),
            is_service: is_brand || data.hosts.is_under(HostKind::Services, &domain),
            domain,
            site,
            is_freemail,
            is_brand,
            is_own,
        }
    }

    /// Returns whether the domain is one whose authenticated mail may resemble a scam.
    pub(super) fn is_known(&self) -> bool {
        self.is_brand || self.is_own
    }

    fn local_part(&self) -> &str {
        self.address.rsplit_once('@').unwrap_or_default().0
    }
}

pub(super) fn examine(case: &Case<'_>, report: &mut Report<'_>) {
    let Case { data, message, sender, .. } = *case;
    let is_elsewhere = |to: &String| {
        *to != sender.address && to.rsplit_once('@').is_some_and(|(_, domain)| data.hosts.is_freemail(domain))
    };
    let reply_to = addresses_of(message, "reply-to").find(is_elsewhere);
    let mut name = folded(&sender.name);
    let subject = folded(message.subject());
    if let Some(to) = &reply_to {
        report.add_with(Check::ReplyFreemail, to, Terms::waived_if(sender.is_known() || sender.is_service));
        // A contact form shows its visitor's address as the name too. Its domain is no further claim.
        name = name.replace(to, to.rsplit_once('@').unwrap_or_default().0);
    }
    let host = HostName::new(&sender.domain, &sender.site);
    if is_obscured(message) {
        report.add_with(Check::FromMalformed, "", Terms::default().warning("malformed", "", &sender.domain));
    }
    if !name_claims(case, &name, report) {
        subject_claims(case, &subject, report);
    }
    if let Some(genuine) = data.brands.mistyped_by(&host).filter(|_| !sender.is_freemail) {
        let terms = Terms::default().warning("lookalike", genuine, &sender.domain);
        report.add_with(Check::LookalikeSender, &sender.domain, terms);
    }
    for organization in case.organizations {
        inside_claims(case, organization, &host, [&name, &subject], report);
    }
    address_form(case, report);
    let is_spaced =
        name.split(' ').filter(|word| word.len() == 1 && words(word).count() == 1).count() >= SPACED_MIN;
    let is_disguised = is_spaced || disguised_words(&sender.name) + disguised_words(message.subject()) > 0;
    report.add_if(is_disguised, Check::DisguisedHeader, "");
    let shown =
        name.split(' ').filter_map(|word| Some(word.rsplit_once('@')?.1.trim_matches(['\'', ',', '.'])));
    if let Some(other) =
        shown.filter(|shown| shown.contains('.')).find(|shown| registrable_domain(shown) != sender.site)
    {
        report.add_with(Check::NameOtherAddress, other, Terms::waived_if(sender.is_service));
    }
    if subject.contains('@') && addresses_of(message, "to").any(|to| subject.contains(&to)) {
        report.add_with(Check::SubjectAddress, "", Terms::waived_if(sender.is_known()));
    }
}

/// Returns whether a mail client may display a name that the checks have not seen: one in a second
/// From header, or one behind a limit of the filter.
fn is_obscured(message: &Message<'_>) -> bool {
    let seen = message.raw_fields("from").count();
    let has_unseen = || fields(message.header()).filter(|field| field.is("from")).count() > seen;
    seen > 1
        || message.raw_fields("from").any(|field| field.value().len() > TEXT_MAX_BYTES)
        || (message.is_cut() && (message.body().is_empty() || has_unseen()))
}

pub(super) fn addresses_of(message: &Message<'_>, header: &str) -> impl Iterator<Item = String> {
    let field = message.raw_fields(header).next();
    let all = field.map(|field| addresses(field.value(), ADDRESSES_MAX)).unwrap_or_default();
    all.into_iter().map(|address| address.to_lowercase())
}

/// Checks the display name. Returns whether it claims an unrelated brand.
fn name_claims(case: &Case<'_>, name: &str, report: &mut Report<'_>) -> bool {
    let Case { data, sender, wording, .. } = *case;
    let parts: Vec<&str> = words(name).collect();
    let spaced = parts.join(" ");
    let phrases: Vec<_> = data.phrases.find(spaced.as_bytes()).collect();
    let is_bait = |topic: &Topic| *topic == Topic::Bait || topic.is_lure();
    report.add_if(phrases.iter().any(|(topic, _)| is_bait(topic)), Check::NameLure, &sender.name);
    let is_role = phrases.iter().any(|(topic, _)| *topic == Topic::Role);
    report.add_if(is_role && sender.is_freemail && wording.has_lure(), Check::RoleFreemail, &sender.name);
    let named = data.brands.named_in(&parts);
    // "Ann Lee via Dropbox" from dropbox.com claims nothing else, whatever Ann is called.
    let names_itself = sender.is_brand && named.iter().any(|(brand, _)| brand.owns(&sender.site));
    let mut is_claimed = false;
    for (brand, place) in named.iter().filter(|(brand, _)| !brand.owns(&sender.site)) {
        let mut offset = 0;
        let is_alone = parts.iter().enumerate().all(|(index, part)| {
            let start = offset;
            offset += part.len() + 1;
            let is_filler = part.len() <= 2 || part.bytes().any(|b| b.is_ascii_digit());
            place.contains(&index) || is_filler || phrases.iter().any(|(_, phrase)| phrase.contains(&start))
        });
        let is_namesake = label_of(&sender.site).contains(&parts.concat());
        let check = match (is_alone, brand.common) {
            (true, false) => Check::BrandName,
            (true, true) if wording.has_lure() && !is_namesake => Check::BrandName,
            (false, false) => Check::BrandMention,
            _ => continue,
        };
        let mut terms = Terms::waived_if(names_itself || is_sibling(&sender.site, &brand.main_domain()));
        if is_alone || wording.has_lure() {
            terms = terms.warning("brand", &brand.name, &sender.domain);
        }
        if !std::mem::replace(&mut is_claimed, true) || is_alone {
            report.add_with(check, &brand.name, terms);
            report.add_if(
                sender.is_freemail && (is_alone || wording.has_lure()),
                Check::BrandFreemail,
                &sender.domain,
            );
        }
    }
    is_claimed
}

/// Much genuine mail mentions brands, so the subject counts only together with a lure.
fn subject_claims(case: &Case<'_>, subject: &str, report: &mut Report<'_>) {
    let Case { data, sender, wording, .. } = *case;
    if !wording.has_lure() {
        return;
    }
    let named = data.brands.named_in(&words(subject).collect::<Vec<_>>());
    if let Some((brand, _)) = named.iter().find(|(brand, _)| !brand.common && !brand.owns(&sender.site)) {
        let mut terms = Terms::waived_if(sender.is_known() || case.is_quotation);
        if wording.is_about_account() {
            terms = terms.warning("brand", &brand.name, &sender.domain);
        }
        report.add_with(Check::BrandSubject, &brand.name, terms);
    }
}

/// Checks whether an outside sender poses as the organization, or as one of its people.
fn inside_claims(
    case: &Case<'_>,
    organization: &Organization,
    host: &HostName<'_>,
    [name, subject]: [&str; 2],
    report: &mut Report<'_>,
) {
    let Case { data, message, sender, wording, .. } = *case;
    let sites = || organization.domains.iter().map(|domain| registrable_domain(domain));
    if sites().any(|site| data.brands.are_related(site, &sender.site)) {
        return;
    }
    // Services such as issue trackers send notifications in the name of their users.
    let mut add = |check, kind, claimed: &str, object: &str| {
        let terms = Terms { organization: Some(organization.id), ..Terms::waived_if(sender.is_service) };
        report.add_with(check, object, terms.warning(kind, claimed, &sender.domain));
    };
    if let Some(site) = sites().find(|site| !sender.is_freemail && host.imitates(site)) {
        add(Check::LookalikeOwnDomain, "lookalike", site, &sender.domain);
    }
    // Genuine notices quote the recipient's address in the subject, so only the bare domain counts.
    let in_subject = |domain: &&String| tokens(subject).any(|token| token == *domain);
    let in_name = |domain: &&String| tokens(name).any(|token| token.rsplit('@').next() == Some(domain));
    let domains = || organization.domains.iter();
    if let Some(domain) = domains().find(in_name) {
        add(Check::OwnDomainName, "domain", domain, domain);
    } else if let Some(domain) = domains().filter(|_| wording.is_about_account()).find(in_subject) {
        add(Check::OwnDomainSubject, "domain", domain, domain);
    }
    if let Some((person, key)) = colleague_in(&sender.name, organization, data) {
        // A mailing list that rewrites From for DMARC shows that it does (RFC 7960 §4.1.3.1).
        let is_relayed = message.has("list-post") && words(name).any(|word| word == "via");
        let is_private = organization.private_addresses.contains(&(key, sender.address.clone()));
        let terms = Terms {
            organization: Some(organization.id),
            ..Terms::waived_if(sender.is_service || is_relayed || is_private)
        };
        report.add_with(Check::ColleagueName, &person, terms.warning("colleague", &person, &sender.domain));
    }
}

/// Returns the colleague's name with which a display name begins, as written and as a [`person_key`].
/// Names such as "Customer Support" exist in every organization, and do not count.
fn colleague_in(name: &str, organization: &Organization, data: &Phishing) -> Option<(String, String)> {
    let is_title =
        |word: &&str| TITLES.iter().any(|title| title.eq_ignore_ascii_case(word.trim_end_matches('.')));
    // Initials are not compared, and must not use up the words.
    let parts =
        name.split_whitespace().filter(|word| word.chars().filter(|c| c.is_alphanumeric()).count() > 1);
    let parts: Vec<&str> = parts.skip_while(is_title).take(PERSON_WORDS_MAX).collect();
    (1..=parts.len()).find_map(|count| {
        let person = parts.get(..count)?.join(" ");
        let key = person_key(&person).filter(|key| organization.people.contains(key))?;
        let is_role = data.phrases.find(folded(&person).as_bytes()).any(|(topic, _)| topic == Topic::Role);
        (!is_role).then(|| (person.trim_end_matches(',').to_owned(), key))
    })
}

/// Yields the words of a text, keeping host names and addresses whole.
fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let tokens = text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '.' | '-' | '@'));
    tokens.map(|token| token.trim_matches(['.', '-', '@']))
}

fn address_form(case: &Case<'_>, report: &mut Report<'_>) {
    let Case { data, message, sender, wording, .. } = *case;
    if let Some(field) = message.raw_fields("from").next() {
        let list = address_list(&unfolded(field.value()), ADDRESSES_MAX);
        let is_one = matches!(list.as_slice(), [only] if only.addr_spec().is_some());
        report.add_if(!is_one, Check::FromMalformed, "");
    }
    let is_hosted = data.hosts.kind_of(&sender.domain, "") == Some(HostKind::FreeHosts);
    report.add_if(is_hosted, Check::FromFreeHost, &sender.domain);
    if is_random(label_of(&sender.site)) || is_random(sender.local_part()) {
        report.add_with(Check::FromRandom, &sender.address, Terms::waived_if(sender.is_service));
    }
    if wording.has_lure() && !sender.is_brand {
        let before_site = folded(sender.address.strip_suffix(&sender.site).unwrap_or_default());
        let named = data.brands.named_in(&words(&before_site).collect::<Vec<_>>());
        if let Some((brand, _)) = named.iter().find(|(brand, _)| !brand.common && !brand.owns(&sender.site)) {
            report.add(Check::BrandAddress, &brand.name);
        }
    }
}

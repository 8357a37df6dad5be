//! The checks of links, from the text and from attachments alike.

use super::checks::Check;
use super::files::{Carried, Carrier};
use super::hosts::HostKind;
use super::names::HostName;
use super::wording::Topic;
use super::{Case, Phishing, Report, Terms};
use estafette_message::{Link, LinkKind, Message, TextPart, registrable_domain};
use percent_encoding::percent_decode_str;

/// A message with less visible text than this says nearly nothing itself.
const SHORT_BYTES: usize = 400;
/// Parts of a URL that suggest a page for credentials.
const SIGN_IN_MARKS: [&str; 7] = ["login", "logon", "signin", "sign-in", "verif", "webmail", "password"];
/// Folders of a website that hold no pages, unless an intruder has put them there.
const SYSTEM_FOLDERS: [&str; 5] =
    ["/wp-includes/", "/wp-content/themes/", "/wp-content/plugins/", "/wp-admin/css/", "/.well-known/"];
/// The subject prefixes of forwarded mail.
const FORWARDED: [&str; 6] = ["fwd", "fw", "tr", "wg", "rv", "enc"];

/// Counts of the links that a reader can follow.
#[derive(Default)]
struct Tally {
    all: usize,
    /// Those to the sender's own sites.
    own: usize,
    /// Those to the click trackers of mailing services.
    tracked: usize,
    /// Those whose host anyone can use without revealing a name.
    anonymous: usize,
}

pub(super) fn is_followed(link: &&Link) -> bool {
    link.kind != LinkKind::Image && !link.host().is_empty()
}

/// Returns whether the message is a forward, has links, and all of them lead straight to known brands.
pub(super) fn is_forwarded_brand_mail(message: &Message<'_>, carried: &[Carried], data: &Phishing) -> bool {
    let prefix = message.subject().split_once(':').unwrap_or_default().0.trim();
    let is_known = |link: &Link| {
        data.brands.owners(link.site()).next().is_some()
            && data.hosts.kind_of(link.host(), path_of(link)).is_none()
    };
    let links = message.links().iter().chain(carried.iter().map(|carried| &carried.link));
    let mut links = links.filter(is_followed).peekable();
    FORWARDED.iter().any(|known| known.eq_ignore_ascii_case(prefix))
        && links.peek().is_some()
        && links.all(is_known)
}

pub(super) fn examine(case: &Case<'_>, carried: &[Carried], report: &mut Report<'_>) {
    let Case { message, sender, wording, .. } = *case;
    let mut tally = Tally::default();
    let mut last_host = "";
    for link in message.links().iter().filter(is_followed) {
        let is_new_host = std::mem::replace(&mut last_host, link.host()) != link.host();
        examine_link(case, link, is_new_host, &mut tally, report);
    }
    let in_text = tally.all;
    let is_short =
        message.shown().flat_map(str::split_whitespace).flat_map(str::bytes).nth(SHORT_BYTES).is_none();
    for Carried { carrier, link } in carried.iter().filter(|carried| is_followed(&&carried.link)) {
        let own = tally.own;
        examine_link(case, link, true, &mut tally, report);
        if tally.own == own {
            report.add_if(is_short && in_text == 0, Check::FileCarriesLink, link.host());
            report.add_if(
                *carrier == Carrier::QrCode && wording.is_about_account(),
                Check::QrSignIn,
                link.host(),
            );
        }
    }
    if wording.is_callback() {
        report.add_if(in_text == 0, Check::Callback, "");
        report.add_if(sender.is_freemail, Check::PaymentFreemail, &sender.domain);
    }
    if !wording.has(Topic::Password) {
        report.findings.retain(|finding| finding.name != Check::FileEncrypted.name());
    }
    let Tally { all, own, tracked, anonymous } = tally;
    report.add_if(2 * anonymous > all, Check::LinksAnonymous, "");
    if sender.is_brand && 2 * (own + tracked) < all {
        report.add_with(Check::BrandForeignLinks, &sender.site, Terms::waived_if(true));
    }
    if all > 0 && own == 0 {
        let terms = || Terms::waived_if(case.is_quotation || (tracked > 0 && anonymous == 0));
        if wording.has_lure() {
            report.add_with(Check::LureForeignLinks, "", terms());
        }
        if is_short && message.texts().iter().any(|text| text.stats.images > 0) {
            report.add_with(Check::ImageForeignLinks, "", terms());
        }
    }
}

/// Returns what follows the host and the port of a link.
pub(super) fn path_of(link: &Link) -> &str {
    let rest = link.target.split_once("://").map_or(link.target.as_str(), |(_, rest)| rest);
    rest.find('/').and_then(|at| rest.get(at..)).unwrap_or_default()
}

fn examine_link(case: &Case<'_>, link: &Link, is_new_host: bool, tally: &mut Tally, report: &mut Report<'_>) {
    let Case { data, sender, .. } = *case;
    let kind = data.hosts.kind_of(link.host(), path_of(link));
    let is_own = !sender.is_freemail && data.brands.are_related(&sender.site, link.site());
    let is_anonymous = examine_target(case, link, kind, is_own, report);
    if kind == Some(HostKind::Redirectors) {
        report.add_with(Check::LinkRedirector, link.host(), Terms::waived_if(is_own));
    }
    if matches!(kind, Some(HostKind::Redirectors | HostKind::ClickTrackers)) {
        let decoded = percent_decode_str(path_of(link)).decode_utf8_lossy().into_owned();
        if let Some(inner) = TextPart::read(decoded, false).1.first() {
            let is_own = data.brands.are_related(&sender.site, inner.site());
            examine_target(case, inner, data.hosts.kind_of(inner.host(), path_of(inner)), is_own, report);
            examine_host(case, inner, report);
        }
    }
    if is_new_host && !is_own {
        examine_host(case, link, report);
    }
    examine_text(case, link, is_own || kind == Some(HostKind::ClickTrackers), report);
    tally.all += 1;
    tally.own += usize::from(is_own);
    tally.tracked += usize::from(kind == Some(HostKind::ClickTrackers));
    tally.anonymous += usize::from(is_anonymous && !is_own);
}

/// Checks the kind of host and the path. Returns whether the host is anonymous.
fn examine_target(
    case: &Case<'_>,
    link: &Link,
    kind: Option<HostKind>,
    is_own: bool,
    report: &mut Report<'_>,
) -> bool {
    let host = link.host();
    let path = path_of(link);
    let is_planted = path.contains("/wp-") || path.contains("/.");
    report.add_if(
        is_planted && SYSTEM_FOLDERS.iter().any(|folder| path.contains(folder)),
        Check::LinkPlantedPage,
        host,
    );
    let terms = Terms::waived_if(is_own && case.sender.is_brand);
    let check = match kind {
        Some(HostKind::Shorteners) => Check::LinkShortener,
        Some(HostKind::AbusedTlds) => Check::LinkAbusedTld,
        Some(HostKind::FreeHosts) => {
            let target = link.target.to_ascii_lowercase();
            if case.wording.is_about_account() || SIGN_IN_MARKS.iter().any(|mark| target.contains(mark)) {
                report.add_with(Check::LinkHostedSignIn, host, Terms::waived_if(case.sender.is_brand));
            }
            Check::LinkFreeHost
        }
        _ if is_public_address(host) => Check::LinkIpAddress,
        _ => return kind == Some(HostKind::Redirectors),
    };
    report.add_with(check, host, terms);
    true
}

/// Alerts from an organization's own devices link to private addresses.
fn is_public_address(host: &str) -> bool {
    host.parse::<std::net::Ipv4Addr>().is_ok_and(|address| !address.is_private() && !address.is_loopback())
}

fn examine_host(case: &Case<'_>, link: &Link, report: &mut Report<'_>) {
    let name = HostName::new(link.host(), link.site());
    report.add_if(case.data.brands.imitated_by(&name).is_some(), Check::LinkLookalike, link.host());
    for organization in case.organizations {
        let sites = || organization.domains.iter().map(|domain| registrable_domain(domain));
        if sites().any(|site| name.imitates(site))
            && !sites().any(|site| case.data.brands.are_related(site, link.site()))
        {
            let terms = Terms { organization: Some(organization.id), ..Terms::default() };
            report.add_with(Check::LinkLookalike, link.host(), terms);
        }
    }
}

/// Checks the text of a link. Newsletters send all their links through a tracker, but have no reason
/// to do so while they warn about an account at another site.
fn examine_text(case: &Case<'_>, link: &Link, may_be_tracker: bool, report: &mut Report<'_>) {
    let Case { data, sender, wording, .. } = *case;
    let Some(shown) = link.shown_site().or_else(|| link.bare_name.as_deref().map(registrable_domain)) else {
        return;
    };
    if data.brands.are_related(shown, link.site()) {
        return;
    }
    let is_sender = data.brands.are_related(shown, &sender.site) && !sender.is_freemail;
    let terms = || Terms::waived_if(is_sender || (may_be_tracker && !wording.is_about_account()));
    let object = format!("{shown} leads to {}", link.host());
    if data.brands.owners(shown).next().is_some() {
        return report.add_with(Check::LinkMaskedName, &object, terms());
    }
    for organization in case.organizations {
        if organization.domains.iter().any(|domain| registrable_domain(domain) == shown) {
            report.add_with(
                Check::LinkMaskedName,
                &object,
                Terms { organization: Some(organization.id), ..terms() },
            );
        }
    }
}

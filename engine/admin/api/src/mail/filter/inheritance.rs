//! Describes a filter policy with the values that it inherits, and where each comes from.

use crate::MailApi;
use estafette_api_types::{self as wire, PolicySource};
use estafette_directory::{FILE_ENTRY, FilterPolicy, FilterScope, PolicyView, QUOTA_WARNING_PERCENT};
use estafette_spam_checks::stages::{BACKSCATTER, CHALLENGE, POLICY_STAGES, STAGES};
use estafette_spam_checks::state::DAY_MS;
use estafette_spam_checks::verdict::{DENYLIST, LEVEL, THRESHOLD};
use estafette_spam_filter::Settings;
use estafette_types::Network;

/// Policies with their scopes, the nearest first.
type Levels<'a> = [(PolicySource, PolicyView<'a>)];

pub(super) fn policy(api: &MailApi, scope: FilterScope) -> wire::FilterPolicy {
    let directory = api.directory();
    let level = |scope| {
        let source = match scope {
            FilterScope::Cluster => PolicySource::Cluster,
            FilterScope::Domain(_) => PolicySource::Domain,
            FilterScope::Account(_) => PolicySource::Account,
        };
        (source, directory.filter_policy(scope).unwrap_or_default())
    };
    let domain = match scope {
        FilterScope::Account(account) => directory.account(account).and_then(|account| account.domain),
        FilterScope::Cluster | FilterScope::Domain(_) => None,
    };
    let cluster = (scope != FilterScope::Cluster).then_some(FilterScope::Cluster);
    let all: Vec<_> =
        [Some(scope), domain.map(FilterScope::Domain), cluster].into_iter().flatten().map(level).collect();
    let own = level(scope).1;
    let above = all.get(1..).unwrap_or_default();
    let settings = api.group.spam_filter.settings();
    wire::FilterPolicy {
        mode: own.mode,
        threshold: own.threshold_tenths.map(score),
        bayes_sensitivity: own.level,
        stages: own.stages.clone(),
        allow: own.allow.clone(),
        deny: own.deny.clone(),
        no_warning: own.no_warning.clone(),
        subject_tag: own.options.subject_tag.clone(),
        warning_text: own.options.warning_text.clone(),
        junk_days: own.options.junk_days,
        quota_warning_percent: own.options.quota_warning_percent,
        allowlist_on_release: own.options.allowlist_on_release,
        quarantine_digest: own.options.quarantine_digest,
        reject_dmarc: own.options.reject_dmarc,
        reject_threshold: own.options.reject_tenths.map(score),
        ignore_inherited_allowlists: own.options.ignore_inherited_allowlists,
        effective: effective(&all, &settings),
        inherited: effective(above, &settings),
        inherited_entries: entries(own, above),
        checks: checks(api, &all, above),
    }
}

fn score(tenths: u16) -> f64 {
    f64::from(tenths) / 10.0
}

fn nearest<T>(
    levels: &Levels<'_>,
    default: T,
    field: impl Fn(&FilterPolicy) -> Option<T>,
) -> (T, PolicySource) {
    let set = levels.iter().find_map(|(source, policy)| Some((field(policy.settings)?, *source)));
    set.unwrap_or((default, PolicySource::Default))
}

fn effective(levels: &Levels<'_>, settings: &Settings) -> wire::EffectivePolicy {
    let default_days = u16::try_from(settings.junk_retention.millis().div_ceil(DAY_MS)).unwrap_or(u16::MAX);
    let mode = nearest(levels, wire::SpamMode::Junk, |one| one.mode);
    let threshold = nearest(levels, THRESHOLD, |one| one.threshold_tenths.map(score));
    let level = nearest(levels, LEVEL, |one| one.level);
    let tag = nearest(levels, settings.tag.clone(), |one| one.options.subject_tag.clone());
    let text = nearest(levels, settings.tag_text.clone(), |one| one.options.warning_text.clone());
    let days = nearest(levels, default_days, |one| one.options.junk_days);
    let percent = nearest(levels, QUOTA_WARNING_PERCENT, |one| one.options.quota_warning_percent);
    let release = nearest(levels, settings.allowlist_on_release, |one| one.options.allowlist_on_release);
    let digest = nearest(levels, false, |one| one.options.quarantine_digest);
    let dmarc = nearest(levels, false, |one| one.options.reject_dmarc);
    let reject = nearest(levels, 0.0, |one| one.options.reject_tenths.map(score));
    wire::EffectivePolicy {
        mode: mode.0,
        threshold: threshold.0,
        bayes_sensitivity: level.0,
        stages: levels.iter().rev().flat_map(|(_, policy)| policy.stages.clone()).collect(),
        subject_tag: tag.0,
        warning_text: text.0,
        junk_days: days.0,
        quota_warning_percent: percent.0,
        allowlist_on_release: release.0,
        quarantine_digest: digest.0,
        reject_dmarc: dmarc.0,
        reject_threshold: reject.0,
        sources: wire::PolicySources {
            mode: mode.1,
            threshold: threshold.1,
            bayes_sensitivity: level.1,
            subject_tag: tag.1,
            warning_text: text.1,
            junk_days: days.1,
            quota_warning_percent: percent.1,
            allowlist_on_release: release.1,
            quarantine_digest: digest.1,
            reject_dmarc: dmarc.1,
            reject_threshold: reject.1,
        },
    }
}

/// Networks and attachment hashes are left out: they concern only the operator.
fn entries(own: PolicyView<'_>, above: &Levels<'_>) -> Vec<wire::InheritedEntry> {
    let is_sender = |entry: &&String| !entry.starts_with(FILE_ENTRY) && Network::parse(entry).is_err();
    let mut entries = Vec::new();
    let mut is_ignored = own.options.ignore_inherited_allowlists;
    for (source, policy) in above {
        for (list, allows) in [(policy.allow, true), (policy.deny, false)] {
            entries.extend(list.iter().filter(is_sender).map(|entry| wire::InheritedEntry {
                entry: entry.clone(),
                allows,
                source: *source,
                ignored: allows && is_ignored,
            }));
        }
        is_ignored |= policy.options.ignore_inherited_allowlists;
    }
    entries
}

/// The stages that run at RCPT come first. The search for backscatter and the challenge follow the scan.
fn checks(api: &MailApi, all: &Levels<'_>, above: &Levels<'_>) -> Vec<wire::FilterCheck> {
    let (last, first): (Vec<_>, Vec<_>) = POLICY_STAGES
        .into_iter()
        .map(|(name, text)| (name, text, true))
        .partition(|stage| [BACKSCATTER, CHALLENGE].contains(&stage.0));
    let scored = STAGES.iter().map(|stage| (stage.name, stage.description, stage.is_default_on));
    let check = |(name, description, is_default_on): (&str, &str, bool)| {
        let state = |levels: &Levels<'_>| nearest(levels, is_default_on, |one| one.stages.get(name).copied());
        let (enabled, source) = state(all);
        let (inherited_enabled, inherited_source) = state(above);
        wire::FilterCheck {
            name: name.to_owned(),
            description: description.to_owned(),
            enabled,
            source,
            inherited_enabled,
            inherited_source,
            available: api.group.spam_filter.is_available(name),
            mandatory: name == DENYLIST,
        }
    };
    first.into_iter().chain(scored).chain(last).map(check).collect()
}

//! Conversions between the types of the directory and the filter, and those of the wire format.
//!
//! The two sets are kept apart so that a change to a stored type cannot alter the API by accident.

use estafette_api_types as wire;
use estafette_directory::{
    AccountInfo, AliasInfo, DomainInfo, DomainSummary, PlanInfo, QuotaChoice, Role, SpamMode, UsageInfo,
};
use estafette_spam_checks::explain;
use estafette_spam_checks::verdict::{Class, Effect, EffectivePolicy, StageResult, Verdict, score_of};

pub(super) fn plan(plan: PlanInfo) -> wire::Plan {
    wire::Plan {
        id: plan.id,
        name: plan.name,
        storage_bytes: plan.storage_bytes,
        mailboxes: plan.mailboxes,
        subdomains: plan.subdomains,
        aliases: plan.aliases,
        overcommit: plan.overcommit,
        domains: plan.domains,
    }
}

pub(super) fn domain(domain: DomainInfo) -> wire::Domain {
    wire::Domain {
        id: domain.id,
        name: domain.name,
        aliases: domain.aliases,
        prefix: domain.prefix,
        plan: domain.plan,
        subdomain_of: domain.subdomain_of,
        description: domain.description,
        contact: domain.contact,
        default_quota_bytes: domain.default_quota_bytes,
        administrator: domain.administrator,
        suspended: domain.suspended,
        catch_all: domain.catch_all,
        manager_host: domain.manager_host,
        address_book: domain.address_book,
        overcommit: domain.overcommit,
        created_ms: domain.created_ms,
        created_by: domain.created_by,
    }
}

pub(super) fn domain_details(
    summary: DomainSummary,
    default_addresses: Vec<wire::DefaultAddress>,
) -> wire::DomainDetails {
    let usage = |UsageInfo { used, allowed, left }| wire::PlanUsage { used, allowed, left };
    wire::DomainDetails {
        domain: domain(summary.domain),
        accounts: summary.accounts,
        aliases: summary.aliases,
        mailboxes: usage(summary.mailboxes),
        storage_bytes: usage(summary.storage_bytes),
        subdomains: usage(summary.subdomains),
        plan_aliases: usage(summary.plan_aliases),
        default_addresses,
    }
}

pub(super) fn account(account: AccountInfo) -> wire::Account {
    let addresses = account.addresses.into_iter().map(|address| wire::AccountAddress {
        address: address.address,
        enabled: address.enabled,
        bcc: address.bcc,
    });
    wire::Account {
        id: account.id,
        username: account.username,
        domain: account.domain,
        addresses: addresses.collect(),
        real_name: account.real_name,
        quota_bytes: account.quota_bytes,
        role: wire_role(account.role),
        services: wire::Services {
            mailbox: account.services.mailbox,
            forward: account.services.redirect,
            group: account.services.group,
            auto_reply: account.services.autoresponders,
            filter: account.services.filter,
            antivirus: account.services.antivirus,
        },
        disabled: account.disabled,
        locked: account.locked,
        has_password: account.has_password,
        shard: account.shard,
        forward_to: account.redirect_to,
        forward_keeps_copy: account.redirect_keeps_copy,
        members: account.members,
        created_ms: account.created_ms,
        password_ms: account.password_ms,
    }
}

pub(super) fn alias(alias: AliasInfo) -> wire::Alias {
    wire::Alias {
        id: alias.id,
        address: alias.address,
        destinations: alias.destinations,
        options: wire::AliasOptions {
            deliver_locally: alias.options.deliver_locally,
            bounce: alias.options.bounce,
            everyone: alias.options.everyone,
        },
        default: alias.default,
        created_ms: alias.created_ms,
    }
}

pub(super) fn wire_role(role: Role) -> wire::Role {
    match role {
        Role::Owner => wire::Role::Owner,
        Role::DomainAdministrator => wire::Role::DomainAdministrator,
        Role::Operator => wire::Role::Operator,
    }
}

pub(super) fn role(role: wire::Role) -> Role {
    match role {
        wire::Role::Owner => Role::Owner,
        wire::Role::DomainAdministrator => Role::DomainAdministrator,
        wire::Role::Operator => Role::Operator,
    }
}

pub(super) fn quota(quota: wire::Quota) -> QuotaChoice {
    match quota {
        wire::Quota::Bytes(bytes) => QuotaChoice::Bytes(bytes),
        wire::Quota::Named(wire::NamedQuota::Default) => QuotaChoice::Default,
        wire::Quota::Named(wire::NamedQuota::Unlimited) => QuotaChoice::Unlimited,
    }
}

pub(super) fn spam_mode(action: wire::SpamAction) -> SpamMode {
    match action {
        wire::SpamAction::Junk => SpamMode::Junk,
        wire::SpamAction::Quarantine => SpamMode::Quarantine,
        wire::SpamAction::Tag => SpamMode::Tag,
        wire::SpamAction::Delete => SpamMode::Delete,
    }
}

pub(super) fn spam_action(mode: SpamMode) -> wire::SpamAction {
    match mode {
        SpamMode::Junk => wire::SpamAction::Junk,
        SpamMode::Quarantine => wire::SpamAction::Quarantine,
        SpamMode::Tag => wire::SpamAction::Tag,
        SpamMode::Delete => wire::SpamAction::Delete,
    }
}

fn class(class: Class) -> wire::Class {
    match class {
        Class::Ham => wire::Class::Ham,
        Class::Spam => wire::Class::Spam,
        Class::Virus => wire::Class::Virus,
    }
}

fn effect(effect: &Effect) -> wire::Effect {
    match effect {
        Effect::Score(score) | Effect::Provisional(score) => wire::Effect::Score(*score),
        Effect::Nothing => wire::Effect::Neutral,
        Effect::Allow => wire::Effect::Allow,
        Effect::Deny => wire::Effect::Deny,
        Effect::Virus => wire::Effect::Virus,
        Effect::Failed => wire::Effect::Failed,
    }
}

fn advice<'a>(
    verdict: &Verdict,
    results: impl IntoIterator<Item = &'a StageResult, IntoIter: Clone>,
) -> Option<wire::Advice> {
    let explain::Advice { owner, administrator } = explain::advice(verdict, results)?;
    Some(wire::Advice { owner, administrator })
}

/// Converts a recipient's verdict. `own` is the recipient's own stage result, if there is one.
pub(super) fn verdict(verdict: Verdict, own: Option<&StageResult>, results: &[StageResult]) -> wire::Verdict {
    wire::Verdict {
        advice: advice(&verdict, own.into_iter().chain(results)),
        class: class(verdict.class),
        score: verdict.score,
        threshold: verdict.threshold,
        decided_by: verdict.decided_by,
        reason: verdict.reason,
    }
}

/// Describes a verdict together with the results of the stages that `terms` enables.
pub fn explanation(verdict: Verdict, results: &[StageResult], terms: &EffectivePolicy) -> wire::Explanation {
    let enabled = results.iter().filter(|result| terms.counts(&result.stage));
    let stages = enabled.map(|result| wire::StageScore {
        name: result.stage.clone(),
        score: score_of(result, terms),
        effect: effect(&result.effect),
        description: result.description.clone(),
    });
    wire::Explanation {
        advice: advice(&verdict, results),
        verdict: class(verdict.class),
        score: verdict.score,
        threshold: verdict.threshold,
        reason: verdict.reason,
        stages: stages.collect(),
        note: None,
    }
}

pub(super) fn stage_result(result: StageResult) -> wire::StageResult {
    wire::StageResult { stage: result.stage, effect: effect(&result.effect), description: result.description }
}

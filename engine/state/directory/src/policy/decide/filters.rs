//! Decides changes to spam filter policies.

use crate::command::Reply;
use crate::decide::{Draft, check_range, check_text};
use crate::policy::filter::{
    ENTRY_MAX_BYTES, FILE_ENTRY, FilterChange, FilterPolicy, FilterScope, LIST_MAX, STAGES_MAX, SpamMode,
};
use crate::policy::filter_lists::{FilterEntry, FilterList};
use crate::policy::filter_options::{
    FilterOptions, FilterOptionsChange, JUNK_DAYS_MAX, SUBJECT_TAG_MAX_BYTES, WARNING_TEXT_MAX_BYTES,
};
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use std::collections::BTreeSet;

impl Draft<'_> {
    pub(crate) fn change_filter(
        &mut self,
        scope: FilterScope,
        change: &FilterChange,
    ) -> Result<Reply, Refusal> {
        match scope {
            FilterScope::Cluster => {}
            FilterScope::Domain(domain) => drop(self.directory.need_domain(domain)?),
            FilterScope::Account(account) => drop(self.directory.need_mailbox(account)?),
        }
        let directory = self.directory;
        let before = directory.filter_policy(scope).unwrap_or_default();
        let mut policy = before.settings.clone();
        if let Some(mode) = change.mode {
            if mode == Some(SpamMode::Delete) && !matches!(scope, FilterScope::Account(_)) {
                return Err(Refusal::InvalidText { field: "mode".to_owned() });
            }
            policy.mode = mode;
        }
        if let Some(tenths) = change.threshold_tenths {
            // The error reports whole score units, as the user gave them.
            let given = u64::from(tenths.unwrap_or(10));
            check_range("threshold", given / 10, 1, 100)?;
            check_range("threshold", given.div_ceil(10), 1, 100)?;
            policy.threshold_tenths = tenths;
        }
        if let Some(level) = change.level {
            check_range("bayes-sensitivity", u64::from(level.unwrap_or(1)), 1, 7)?;
            policy.level = level;
        }
        for (stage, on) in &change.stages {
            check_text("stage", stage, false)?;
            match on {
                Some(on) => drop(policy.stages.insert(stage.clone(), *on)),
                None => drop(policy.stages.remove(stage)),
            }
        }
        if change.deny.iter().any(|entry| !may_be_denied(entry, scope)) {
            return Err(Refusal::InvalidText { field: "deny".to_owned() });
        }
        let edits = FilterList::ALL.into_iter().map(|list| ListEdit::new(list, before.list(list), change));
        let edits = edits.collect::<Result<Vec<ListEdit>, Refusal>>()?;
        if policy.stages.len() > STAGES_MAX {
            return Err(Refusal::TooMany { field: "stages".to_owned(), max: STAGES_MAX as u64 });
        }
        change_options(&mut policy.options, &change.options)?;
        self.note_policy(before.settings, &policy);
        for edit in edits {
            self.note_list(&edit);
            self.edit_list(scope, policy.inline_list(edit.list), edit);
        }
        self.note_options(&before.options, &policy.options);
        if policy == FilterPolicy::default() {
            self.remove(RecordName::Filter(scope));
        } else {
            self.put(Record::Filter(scope, policy));
        }
        Ok(Reply::Done)
    }

    fn note_options(&mut self, before: &FilterOptions, after: &FilterOptions) {
        let audit = &mut self.audit;
        audit.changed("subject-tag", before.subject_tag.clone(), after.subject_tag.clone());
        audit.changed("warning-text", before.warning_text.clone(), after.warning_text.clone());
        audit.changed("junk-days", before.junk_days, after.junk_days);
        audit.changed("quota-warning-percent", before.quota_warning_percent, after.quota_warning_percent);
        audit.changed("allowlist-on-release", before.allowlist_on_release, after.allowlist_on_release);
        audit.changed("quarantine-digest", before.quarantine_digest, after.quarantine_digest);
        audit.changed("reject-dmarc", before.reject_dmarc, after.reject_dmarc);
        audit.changed("reject-tenths", before.reject_tenths, after.reject_tenths);
        let ignores = |options: &FilterOptions| Some(options.ignore_inherited_allowlists);
        audit.changed("ignore-inherited-allowlists", ignores(before), ignores(after));
    }

    fn note_policy(&mut self, before: &FilterPolicy, after: &FilterPolicy) {
        let word = |mode: Option<SpamMode>| mode.map(|mode| format!("{mode:?}").to_lowercase());
        self.audit.changed("mode", word(before.mode), word(after.mode));
        self.audit.changed("threshold-tenths", before.threshold_tenths, after.threshold_tenths);
        self.audit.changed("bayes-sensitivity", before.level, after.level);
        let stages = |policy: &FilterPolicy| {
            let words: Vec<String> = policy
                .stages
                .iter()
                .map(|(stage, on)| format!("{stage}:{}", if *on { "on" } else { "off" }))
                .collect();
            Some(words.join(" ")).filter(|words| !words.is_empty())
        };
        self.audit.changed("stages", stages(before), stages(after));
    }

    fn note_list(&mut self, edit: &ListEdit) {
        let words = |entries: &BTreeSet<String>| {
            let words: Vec<&str> = entries.iter().map(String::as_str).collect();
            Some(words.join(" ")).filter(|words| !words.is_empty())
        };
        let name = match edit.list {
            FilterList::Allow => "allow",
            FilterList::Deny => "deny",
            FilterList::NoWarning => "no-warning",
        };
        self.audit.changed(name, words(&edit.removed), words(&edit.added));
    }

    /// Writes the changed entries of a list. `inline` is that list in the row of the policy, which the
    /// caller writes afterwards, so that readers never miss an entry that is moving out of it.
    fn edit_list(&mut self, scope: FilterScope, inline: &mut BTreeSet<String>, edit: ListEdit) {
        let ListEdit { list, added, removed } = edit;
        for text in &removed {
            inline.remove(text);
        }
        if self.directory.format() < crate::FORMAT_V0_2 {
            inline.extend(added);
            return;
        }
        for text in removed {
            self.remove(RecordName::FilterEntry(FilterEntry { scope, list, text }));
        }
        for text in std::mem::take(inline).into_iter().chain(added) {
            self.put(Record::FilterEntry(FilterEntry { scope, list, text }, ()));
        }
    }
}

fn change_options(options: &mut FilterOptions, change: &FilterOptionsChange) -> Result<(), Refusal> {
    // Both texts are written into messages, where a control character could end a header.
    let checked = |field: &str, text: &Option<String>, max: usize, has_lines: bool| {
        let is_bad = |c: char| c.is_control() && !(has_lines && c == '\n');
        match text {
            Some(text) if text.len() > max || text.contains(is_bad) => {
                Err(Refusal::InvalidText { field: field.to_owned() })
            }
            _ => Ok(text.as_ref().map(|text| text.trim().to_owned())),
        }
    };
    if let Some(tag) = &change.subject_tag {
        options.subject_tag = checked("subject_tag", tag, SUBJECT_TAG_MAX_BYTES, false)?;
    }
    if let Some(text) = &change.warning_text {
        options.warning_text = checked("warning_text", text, WARNING_TEXT_MAX_BYTES, true)?;
    }
    if let Some(days) = change.junk_days {
        check_range("junk_days", days.unwrap_or(0).into(), 0, JUNK_DAYS_MAX.into())?;
        options.junk_days = days;
    }
    if let Some(percent) = change.quota_warning_percent {
        check_range("quota_warning_percent", percent.unwrap_or(0).into(), 0, 100)?;
        options.quota_warning_percent = percent;
    }
    if let Some(tenths) = change.reject_tenths {
        check_range("reject_threshold", tenths.unwrap_or(0).div_ceil(10).into(), 0, 100)?;
        options.reject_tenths = tenths;
    }
    options.quarantine_digest = change.quarantine_digest.unwrap_or(options.quarantine_digest);
    options.reject_dmarc = change.reject_dmarc.unwrap_or(options.reject_dmarc);
    options.allowlist_on_release = change.allowlist_on_release.unwrap_or(options.allowlist_on_release);
    options.ignore_inherited_allowlists =
        change.ignore_inherited_allowlists.unwrap_or(options.ignore_inherited_allowlists);
    Ok(())
}

/// An attachment entry needs a complete SHA-256 hash, and is allowed only in the cluster's policy.
fn may_be_denied(entry: &str, scope: FilterScope) -> bool {
    let Some(hash) = entry.trim().to_lowercase().strip_prefix(FILE_ENTRY).map(str::to_owned) else {
        return true;
    };
    scope == FilterScope::Cluster && hash.len() == 64 && hash.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The entries that a change really adds to one list, and removes from it.
struct ListEdit {
    list: FilterList,
    added: BTreeSet<String>,
    removed: BTreeSet<String>,
}

impl ListEdit {
    /// An entry that the change both adds and removes is in the list afterwards.
    fn new(list: FilterList, present: &BTreeSet<String>, change: &FilterChange) -> Result<ListEdit, Refusal> {
        let (field, to_add, to_remove) = match list {
            FilterList::Allow => ("allow", &change.allow, &change.unlist),
            FilterList::Deny => ("deny", &change.deny, &change.unlist),
            FilterList::NoWarning => ("no_warning", &change.no_warning, &change.warn),
        };
        let normalized = |entries: &[String]| -> BTreeSet<String> {
            entries.iter().map(|entry| entry.trim().to_lowercase()).collect()
        };
        let mut added = normalized(to_add);
        if added.iter().any(|entry| !is_valid_entry(entry)) {
            return Err(Refusal::InvalidText { field: field.to_owned() });
        }
        let mut removed = normalized(to_remove);
        removed.retain(|entry| present.contains(entry) && !added.contains(entry));
        added.retain(|entry| !present.contains(entry));
        if present.len() - removed.len() + added.len() > LIST_MAX {
            return Err(Refusal::TooMany { field: field.to_owned(), max: LIST_MAX as u64 });
        }
        Ok(ListEdit { list, added, removed })
    }
}

fn is_valid_entry(entry: &str) -> bool {
    (1..=ENTRY_MAX_BYTES).contains(&entry.len())
        && !entry.contains(|c: char| c.is_control() || c.is_whitespace())
}

//! The checks of the settings: whether the nodes have the same ones, and use what their files say.

use super::{List, NAMES_MAX, Outcome};
use estafette_api_types::HealthSeverity::{Notice, Warning};
use estafette_api_types::{NodeNote, SettingsComparison};
use std::collections::BTreeSet;

const PAGE: &str = "/operator/configuration";

pub(super) fn add(list: &mut List, comparison: &SettingsComparison) {
    let SettingsComparison { differences, problems, pending_restart, silent } = comparison;
    let outcome = |nodes: BTreeSet<u64>, details: Vec<&str>| {
        let detail = (!details.is_empty()).then(|| details.join(", "));
        Outcome::naming(nodes).because(detail.as_ref()).if_complete(silent.is_empty())
    };
    let of_notes = |notes: &[NodeNote]| {
        let texts: BTreeSet<&str> = notes.iter().map(|note| note.text.as_str()).collect();
        outcome(notes.iter().map(|note| note.node).collect(), texts.into_iter().take(NAMES_MAX).collect())
    };
    let nodes = differences.iter().flat_map(|difference| &difference.files).map(|file| file.node);
    let keys = differences.iter().take(NAMES_MAX).map(|difference| difference.key.as_str());
    list.add("settings-files", Warning, PAGE, outcome(nodes.collect(), keys.collect()));
    list.add("settings-usable", Warning, PAGE, of_notes(problems));
    list.add("settings-restart", Notice, PAGE, of_notes(pending_restart));
}

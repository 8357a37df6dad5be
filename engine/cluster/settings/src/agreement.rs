//! Decides what the files of the nodes mean for the shared settings. Nothing here does I/O.

use crate::{Catalogue, Values};
use estafette_types::setting::Declaration;
use serde_json::Value;
use std::collections::BTreeSet;

/// The shared settings as the directory has them, with their secrets opened.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Shared {
    /// 0 until the files have first been compared.
    pub(crate) version: u64,
    pub(crate) values: Values,
    /// The keys whose values the files have agreed on.
    pub(crate) from_files: BTreeSet<String>,
    /// The keys in which the files have differed since the upgrade.
    pub(crate) undecided: BTreeSet<String>,
}

impl Shared {
    /// Whether each node follows its own file in this setting.
    pub(crate) fn leaves_to_nodes(&self, key: &str) -> bool {
        self.version == 0 || self.undecided.contains(key)
    }

    pub(crate) fn value<'a>(&'a self, setting: &'a Declaration) -> &'a Value {
        self.values.get(setting.key).unwrap_or(&setting.default)
    }

    /// Whether a file says something else than the cluster. To omit what the files have set says so too.
    pub(crate) fn is_contradicted(&self, setting: &Declaration, file: &Values) -> bool {
        let omitted = self.from_files.contains(setting.key).then_some(&setting.default);
        file.get(setting.key).or(omitted).is_some_and(|value| value != self.value(setting))
    }

    /// Whether a comparison of the files could change anything because of this one.
    pub(crate) fn has_taken_in(&self, catalogue: &Catalogue, file: &Values) -> bool {
        let is_taken_in = |setting: &Declaration| {
            let from_files = self.values.get(setting.key).filter(|_| self.from_files.contains(setting.key));
            file.get(setting.key) == from_files
        };
        self.version > 0 && self.undecided.is_empty() && catalogue.shared().all(is_taken_in)
    }
}

/// The value that all files have; `Some(None)` if none has the key, and `None` if they differ.
pub(crate) fn agreed<'a>(files: &[&'a Values], key: &str) -> Option<Option<&'a Value>> {
    let first = files.first()?.get(key);
    files.iter().all(|file| file.get(key) == first).then_some(first)
}

/// Whether the nodes would have different values if each followed its own file.
pub(crate) fn differ_in_effect(files: &[&Values], setting: &Declaration) -> bool {
    let mut values = files.iter().map(|file| file.get(setting.key).unwrap_or(&setting.default));
    values.next().is_some_and(|first| values.any(|value| value != first))
}

/// The change that the files call for.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Adoption {
    /// Each key with its new value; `None` restores the default.
    pub(crate) values: Vec<(&'static str, Option<Value>)>,
    /// The keys that the first comparison leaves to the nodes.
    pub(crate) undecided: BTreeSet<String>,
}

/// Compares the files of the running nodes with the shared settings. `is_complete` says that no node is
/// down. Returns `None` if nothing is to change.
///
/// The running nodes suffice to bring in a value. Only all nodes together can remove one, or overrule an
/// operator, because the node that has the key, or that dissents, may be the one that is down.
pub(crate) fn adopt(
    catalogue: &Catalogue,
    shared: &Shared,
    files: &[&Values],
    is_complete: bool,
) -> Option<Adoption> {
    let is_first = shared.version == 0;
    if is_first && !is_complete {
        return None;
    }
    let mut adoption = Adoption::default();
    for setting in catalogue.shared() {
        let key = setting.key;
        let present = shared.values.get(key);
        let is_from_files = shared.from_files.contains(key);
        let is_undecided = shared.undecided.contains(key);
        let is_for_operator = is_undecided || (present.is_some() && !is_from_files);
        match agreed(files, key) {
            Some(Some(value)) if is_from_files && present == Some(value) => {}
            Some(Some(value)) if is_complete || !is_for_operator => {
                adoption.values.push((key, Some(value.clone())))
            }
            Some(None) if is_complete && (is_from_files || is_undecided) => adoption.values.push((key, None)),
            None if is_first && differ_in_effect(files, setting) => {
                adoption.undecided.insert(key.to_owned());
            }
            _ => {}
        }
    }
    (is_first || !adoption.values.is_empty()).then_some(adoption)
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::setting::SettingValue;
    use serde_json::json;

    estafette_types::settings! {
        /// A section.
        #[section("a")]
        struct Section {
            /// A shared setting.
            #[scope(Cluster)]
            shared: u32 = 7,
            /// A setting of one node.
            #[scope(Node)]
            own: u32 = 0,
        }
    }

    const KEY: &str = "a.shared";

    /// Compares files that have these values of the shared key, and equal ones of the other.
    fn compare(shared: &Shared, values: &[Option<u32>], is_complete: bool) -> Option<Adoption> {
        let file = |value: &Option<u32>| {
            let shared = value.map(|value| (KEY.to_owned(), json!(value)));
            shared.into_iter().chain([("a.own".to_owned(), json!(1))]).collect()
        };
        let files: Vec<Values> = values.iter().map(file).collect();
        adopt(&Catalogue::new([Section::kind()]), shared, &Vec::from_iter(&files), is_complete)
    }

    fn sets(value: Option<u32>) -> Option<Adoption> {
        Some(Adoption { values: vec![(KEY, value.map(|value| json!(value)))], ..Adoption::default() })
    }

    fn holding(value: u32, is_from_files: bool) -> Shared {
        let from_files = is_from_files.then(|| KEY.to_owned()).into_iter().collect();
        Shared {
            version: 1,
            values: [(KEY.to_owned(), json!(value))].into(),
            from_files,
            ..Shared::default()
        }
    }

    #[test]
    fn a_value_comes_in_only_if_all_running_nodes_have_it() {
        let empty = Shared { version: 1, ..Shared::default() };
        assert_eq!(compare(&empty, &[Some(0), None, None], true), None);
        assert_eq!(compare(&empty, &[Some(0), Some(0), Some(1)], true), None);
        assert_eq!(compare(&empty, &[Some(0), Some(0)], false), sets(Some(0)));
        assert_eq!(compare(&holding(0, true), &[Some(0), Some(0)], true), None);
    }

    #[test]
    fn a_node_that_is_down_protects_its_value_and_that_of_an_operator() {
        assert_eq!(compare(&holding(1, true), &[None, None], false), None);
        assert_eq!(compare(&holding(1, true), &[None, None], true), sets(None));
        assert_eq!(compare(&holding(1, false), &[Some(2), Some(2)], false), None);
        assert_eq!(compare(&holding(1, false), &[Some(2), Some(2)], true), sets(Some(2)));
        assert_eq!(compare(&holding(1, false), &[None, None], true), None);
    }

    #[test]
    fn the_first_comparison_leaves_differences_to_the_nodes() {
        let first = Shared::default();
        assert_eq!(compare(&first, &[Some(1), Some(1)], false), None);
        assert_eq!(compare(&first, &[Some(7), None], true), Some(Adoption::default()));
        let undecided = compare(&first, &[Some(1), None], true).unwrap().undecided;
        assert_eq!(undecided, [KEY.to_owned()].into());
        let later = Shared { version: 1, undecided, ..Shared::default() };
        assert_eq!(compare(&later, &[Some(1), Some(1)], false), None);
        assert_eq!(compare(&later, &[None, None], true), sets(None));
    }
}

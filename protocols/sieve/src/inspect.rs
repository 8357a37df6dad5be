//! Tells what a script could do, without running it.

use crate::mailto;
use crate::script::{Script, Step, Text};
use std::collections::BTreeSet;

impl Script {
    /// The addresses to which the script can redirect a message or send a notification, in any branch.
    /// An address that is computed from variables is not listed.
    pub fn redirects(&self) -> Vec<String> {
        let constant = |text: &&Text| !text.has_variables;
        let mailbox = |address: &Text| crate::address::mailbox(&address.text);
        let mut found = Vec::new();
        visit(&self.steps, &mut |step| match step {
            Step::Redirect { address, .. } => found.extend(Some(address).filter(constant).and_then(mailbox)),
            Step::Notify(notify) => {
                let uri = Some(&notify.method).filter(constant).and_then(|uri| mailto::parse(&uri.text));
                found.extend(uri.into_iter().flat_map(|uri| uri.recipients));
                found.extend(notify.legacy_recipients.iter().flatten().filter(constant).filter_map(mailbox));
            }
            _ => {}
        });
        found
    }

    /// The mailboxes that `fileinto` names in any branch, without those that depend on variables or on a
    /// special use.
    pub fn mailboxes(&self) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        visit(&self.steps, &mut |step| {
            if let Step::FileInto { mailbox, special_use: None, .. } = step {
                found.extend((!mailbox.has_variables).then(|| mailbox.text.clone()));
            }
        });
        found
    }

    /// Whether any branch of the script redirects, notifies, adds a header field such as Reply-To, or
    /// includes a script that might.
    pub fn may_pass_mail_on(&self) -> bool {
        let mut found = false;
        visit(&self.steps, &mut |step| {
            found |= matches!(
                step,
                Step::Redirect { .. } | Step::Notify(_) | Step::AddHeader { .. } | Step::Include(_)
            );
        });
        found
    }

    /// Whether any branch of the script has a `vacation` action.
    pub fn has_vacation(&self) -> bool {
        let mut found = false;
        visit(&self.steps, &mut |step| found |= matches!(step, Step::Vacation(_)));
        found
    }
}

/// The recursion is bounded by [`crate::NESTING_MAX`].
fn visit(steps: &[Step], each: &mut dyn FnMut(&Step)) {
    for step in steps {
        each(step);
        match step {
            Step::If(branches) => branches.iter().for_each(|(_, block)| visit(block, each)),
            Step::ForEveryPart(block) => visit(block, each),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_are_found_in_every_branch() {
        let source = r#"require ["variables", "vacation", "enotify", "foreverypart"];
            if size :over 1K { redirect "Ann <a@x.example>"; }
            else { if true { redirect "b@x.example"; redirect "${to}"; vacation "Away"; } }
            foreverypart { notify "mailto:c@x.example"; notify "mailto:${to}@x.example"; }"#;
        let script: Script = source.parse().unwrap();
        assert_eq!(script.redirects(), ["a@x.example", "b@x.example", "c@x.example"]);
        assert!(script.has_vacation() && !"keep;".parse::<Script>().unwrap().has_vacation());
    }
}

//! Tells what a script could do, without running it.

use crate::script::{Script, Step};

impl Script {
    /// The addresses to which the script can redirect, in any branch. An address that is computed
    /// from variables is not listed.
    pub fn redirects(&self) -> Vec<String> {
        let mut found = Vec::new();
        visit(&self.steps, &mut |step| {
            if let Step::Redirect { address, .. } = step
                && !address.has_variables
            {
                found.extend(crate::address::mailbox(&address.text));
            }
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
        if let Step::If(branches) = step {
            branches.iter().for_each(|(_, block)| visit(block, each));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_are_found_in_every_branch() {
        let source = r#"require ["variables", "vacation"];
            if size :over 1K { redirect "Ann <a@x.example>"; }
            else { if true { redirect "b@x.example"; redirect "${to}"; vacation "Away"; } }"#;
        let script: Script = source.parse().unwrap();
        assert_eq!(script.redirects(), ["a@x.example", "b@x.example"]);
        assert!(script.has_vacation() && !"keep;".parse::<Script>().unwrap().has_vacation());
    }
}

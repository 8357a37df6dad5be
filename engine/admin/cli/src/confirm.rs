//! Confirmation of deletions, for which the user repeats the name of the object.

use super::CliError;
use std::io::{BufRead, IsTerminal, Write};

/// Checks the name given with `--confirm`, or prompts for it on a terminal. `what` describes the
/// object in the prompt.
pub(super) fn confirm(name: &str, what: &str, given: Option<String>) -> Result<(), CliError> {
    let unconfirmed = || CliError::Unconfirmed { name: name.to_owned() };
    let given = match given {
        Some(given) => given,
        None if std::io::stdin().is_terminal() => {
            let mut terminal = std::io::stderr();
            write!(terminal, "This deletes {what}.\nType {name} to confirm: ")?;
            terminal.flush()?;
            let mut line = String::new();
            std::io::stdin().lock().read_line(&mut line)?;
            line.trim().to_owned()
        }
        None => return Err(unconfirmed()),
    };
    if given.eq_ignore_ascii_case(name) { Ok(()) } else { Err(unconfirmed()) }
}

/// Asks on a terminal whether to proceed. `effect` says what would happen.
///
/// # Errors
/// [`CliError::Declined`] unless the answer is yes.
pub fn ask(effect: &str) -> Result<(), CliError> {
    let mut line = String::new();
    if std::io::stdin().is_terminal() {
        let mut terminal = std::io::stderr();
        write!(terminal, "This cannot be undone: {effect}.\nType yes to confirm: ")?;
        terminal.flush()?;
        std::io::stdin().lock().read_line(&mut line)?;
    }
    if line.trim().eq_ignore_ascii_case("yes") {
        Ok(())
    } else {
        Err(CliError::Declined { effect: effect.to_owned() })
    }
}

//! Renders a command tree as a single manual page in roff format.
//!
//! `clap_mangen` produces one page per command. This module joins them, so that `man estafette`
//! covers every subcommand.

use clap::Command;
use clap_mangen::Man;
use std::io::{self, Write};

/// Writes the manual page of `command` and all its subcommands.
///
/// # Errors
/// Fails if `out` cannot be written.
pub fn render(command: &Command, out: &mut dyn Write) -> io::Result<()> {
    let page = Man::new(command.clone()).title(command.get_name().to_uppercase());
    page.render_title(out)?;
    page.render_name_section(out)?;
    page.render_synopsis_section(out)?;
    page.render_description_section(out)?;
    page.render_options_section(out)?;
    writeln!(out, ".SH COMMANDS")?;
    render_subcommands(command, command.get_name(), out)?;
    page.render_extra_section(out)
}

fn render_subcommands(parent: &Command, path: &str, out: &mut dyn Write) -> io::Result<()> {
    for command in parent.get_subcommands() {
        let path = format!("{path} {}", command.get_name());
        writeln!(out, ".SS \"{path}\"")?;
        let page = Man::new(command.clone().bin_name(&path).disable_help_flag(true));
        let mut sections = Vec::new();
        page.render_description_section(&mut sections)?;
        if !command.has_subcommands() {
            page.render_synopsis_section(&mut sections)?;
            page.render_options_section(&mut sections)?;
        }
        // Each section repeats the page's preamble, and its heading would end the subsection.
        for line in String::from_utf8_lossy(&sections).lines() {
            match line.split(' ').next() {
                Some(".ie" | ".el") => {}
                Some(".SH") => writeln!(out, ".PP")?,
                _ => writeln!(out, "{line}")?,
            }
        }
        render_subcommands(command, &path, out)?;
    }
    Ok(())
}

//! Moves the harness into private network, mount and PID namespaces. Interfaces, mounts, loop
//! devices and nodes then disappear with the harness, even if it is killed.

use crate::error::ChaosError;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use tokio::signal::unix::{SignalKind, signal};

/// The environment variable that shows that the program is already in its namespaces.
const INSIDE: &str = "ESTAFETTE_CHAOS_INSIDE";
/// The exit status after a termination signal.
const STOPPED: i32 = 2;

/// Re-executes the program in new namespaces, or returns if it is already in them. Needs root and
/// `unshare` from util-linux.
pub(crate) fn enter() -> Result<(), ChaosError> {
    if std::env::var_os(INSIDE).is_some() && std::process::id() == 1 {
        return Ok(());
    }
    let failed = |source| ChaosError::Program { program: "unshare".to_owned(), source };
    let program = std::env::current_exe().map_err(failed)?;
    let error = Command::new("unshare")
        .args(["--net", "--mount", "--propagation", "private", "--pid", "--fork"])
        .args(["--kill-child", "--mount-proc", "--"])
        .arg(program)
        .args(std::env::args_os().skip(1))
        .env(INSIDE, "1")
        .exec();
    Err(failed(error))
}

/// Installs handlers for termination signals, which PID 1 of a namespace would otherwise ignore.
pub(crate) fn obey_signals() -> Result<(), ChaosError> {
    for kind in [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()] {
        let mut stop = signal(kind).map_err(ChaosError::system("signal"))?;
        tokio::spawn(async move {
            stop.recv().await;
            std::process::exit(STOPPED);
        });
    }
    Ok(())
}

/// Runs a system tool and returns its output.
pub(crate) fn tool(program: &str, arguments: &[&str]) -> Result<String, ChaosError> {
    tool_with(program, arguments, "")
}

/// Runs a system tool with `input` on standard input and returns its output.
pub(crate) fn tool_with(program: &str, arguments: &[&str], input: &str) -> Result<String, ChaosError> {
    let failed = |source| ChaosError::Program { program: program.to_owned(), source };
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the tool exits without reading, its exit status reports the failure.
        let _ = stdin.write_all(input.as_bytes());
    }
    let output = child.wait_with_output().map_err(failed)?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let tool = format!("{program} {}", arguments.join(" "));
    Err(ChaosError::Tool { tool, output: String::from_utf8_lossy(&output.stderr).trim().to_owned() })
}

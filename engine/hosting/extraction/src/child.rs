//! The process that parses one file.
//!
//! It confines itself, verifies that, and writes the line [`READY`]. Only then does it read the file from
//! its standard input. The text follows on its standard output. If it cannot confine itself, the first line
//! gives the reason.
//!
//! The confinement is a seccomp filter with a list of allowed system calls. That needs neither privileges
//! nor namespaces, which the systemd unit and containers deny. No allowed call takes a path, makes a
//! descriptor, or reaches another process.

use rustix::process::{DumpableBehavior, Resource, Rlimit, getrlimit, setrlimit};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::process::ExitCode;

/// The only argument of the program that makes it call [`run_child`].
pub const CHILD_COMMAND: &str = "extract-text";
/// The first line of a process that is confined.
pub(crate) const READY: &str = "confined";
/// The exit status for a file that cannot be read.
pub(crate) const EXIT_UNREADABLE: u8 = 1;
const EXIT_UNCONFINED: u8 = 2;

/// The processor time for a file, in seconds.
const CPU_SECONDS_MAX: u64 = 20;
/// The address space that the process may add to that of the program.
const MEMORY_MAX_BYTES: u64 = 512 << 20;
/// The process yields to the server, but still advances on a busy machine.
const NICENESS: i32 = 10;

/// The system calls that are allowed with any arguments. They concern only the process's own memory and
/// threads, or read the clock.
const HARMLESS_CALLS: [i64; 16] = [
    libc::SYS_brk,
    libc::SYS_munmap,
    libc::SYS_mremap,
    libc::SYS_madvise,
    libc::SYS_futex,
    // The allocator's thread may still be starting, and glibc aborts if it cannot register it.
    libc::SYS_rseq,
    libc::SYS_set_robust_list,
    libc::SYS_sched_yield,
    libc::SYS_getrandom,
    libc::SYS_clock_gettime,
    libc::SYS_sigaltstack,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_exit,
    libc::SYS_exit_group,
];

#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("cannot set its limits: {0}")]
    Limits(std::io::Error),
    #[error("cannot build the seccomp filter: {0}")]
    Filter(#[from] seccompiler::BackendError),
    #[error("the system call seccomp has failed, so allow it for the server: {0}")]
    Seccomp(#[from] seccompiler::Error),
    #[error("the seccomp filter does not prevent {0}")]
    Ineffective(&'static str),
}

/// Runs the process. The program must call this before it does anything else.
pub fn run_child() -> ExitCode {
    let mut output = std::io::stdout().lock();
    if let Err(error) = confine() {
        // The exit status reports the failure too.
        let _ = writeln!(output, "{error}");
        return ExitCode::from(EXIT_UNCONFINED);
    }
    match convert(&mut output) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::from(EXIT_UNREADABLE),
    }
}

fn convert(output: &mut impl Write) -> Result<(), estafette_file_text::Error> {
    writeln!(output, "{READY}")?;
    output.flush()?;
    let mut file = Vec::new();
    std::io::stdin().read_to_end(&mut file)?;
    estafette_file_text::extract(&file, output)?;
    Ok(output.flush()?)
}

fn confine() -> Result<(), Error> {
    set_limits().map_err(Error::Limits)?;
    // The allocator has started a thread already.
    seccompiler::apply_filter_all_threads(&filter()?)?;
    verify()
}

fn set_limits() -> std::io::Result<()> {
    // If memory runs out, the kernel is to end this process and not the server. Neither of these two
    // settings protects the server's data, so a system may refuse them.
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    let _ = rustix::process::setpriority_process(None, NICENESS);
    let memory_max = mapped_bytes()?.saturating_add(MEMORY_MAX_BYTES);
    for (resource, max) in [(Resource::Cpu, CPU_SECONDS_MAX), (Resource::As, memory_max), (Resource::Core, 0)]
    {
        let max = Some(getrlimit(resource).maximum.map_or(max, |inherited| inherited.min(max)));
        setrlimit(resource, Rlimit { current: max, maximum: max })?;
    }
    // A handler of core dumps ignores the limit, and would store the file.
    Ok(rustix::process::set_dumpable_behavior(DumpableBehavior::NotDumpable)?)
}

/// The size of the address space.
fn mapped_bytes() -> std::io::Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let size = status.lines().find_map(|line| line.strip_prefix("VmSize:")?.strip_suffix("kB"));
    let kib = size.and_then(|size| size.trim().parse::<u64>().ok());
    Ok(kib.ok_or(std::io::ErrorKind::InvalidData)?.saturating_mul(1024))
}

fn filter() -> Result<BpfProgram, seccompiler::BackendError> {
    let masked = |argument, mask: i32, value: i32| {
        let test = SeccompCmpOp::MaskedEq(mask.cast_unsigned().into());
        SeccompCondition::new(argument, SeccompCmpArgLen::Dword, test, value.cast_unsigned().into())
    };
    let mut rules = BTreeMap::from(HARMLESS_CALLS.map(|call| (call, Vec::new())));
    let conditional = [
        // Any other descriptor that the process has inherited is useless to it.
        (libc::SYS_read, vec![masked(0, -1, libc::STDIN_FILENO)?]),
        (libc::SYS_write, vec![masked(0, -1, libc::STDOUT_FILENO)?]),
        (
            libc::SYS_mmap,
            vec![masked(2, libc::PROT_EXEC, 0)?, masked(3, libc::MAP_ANONYMOUS, libc::MAP_ANONYMOUS)?],
        ),
        (libc::SYS_mprotect, vec![masked(2, libc::PROT_EXEC, 0)?]),
    ];
    for (call, conditions) in conditional {
        rules.insert(call, vec![SeccompRule::new(conditions)?]);
    }
    let denial = SeccompAction::Errno(libc::EPERM.cast_unsigned());
    SeccompFilter::new(rules, denial, SeccompAction::Allow, std::env::consts::ARCH.try_into()?)?.try_into()
}

/// Tries what the filter must prevent. An emulator may accept a filter without enforcing it.
fn verify() -> Result<(), Error> {
    if std::fs::File::open("/proc/self/status").is_ok() {
        return Err(Error::Ineffective("opening a file"));
    }
    if std::os::unix::net::UnixDatagram::unbound().is_ok() {
        return Err(Error::Ineffective("making a socket"));
    }
    Ok(())
}

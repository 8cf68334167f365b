//! `processor-time PROGRAM ARGUMENT…` runs a test, and prints the processor time of all processes that it started, for
//! `tests/report.py`.

use std::process::{Command, ExitCode};

use anyhow::Context;
use rustix::process::{Pid, WaitOptions, wait};
use troupe_testbed::process::descendants_cpu_time;

/// As shells report it, a process that a signal ended has this exit code plus the signal's number.
const SIGNAL_EXIT_BASE: i32 = 128;

fn main() -> anyhow::Result<ExitCode> {
    let mut arguments = std::env::args_os().skip(1);
    let program = arguments
        .next()
        .context("usage: processor-time PROGRAM ARGUMENT…")?;
    // The servers of a killed node become children of this process, so their time counts too.
    #[cfg(target_os = "linux")]
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
    let test = Command::new(&program).args(arguments).spawn();
    let test = Pid::from_child(&test.with_context(|| format!("cannot start {}", program.display()))?);
    let status = loop {
        if let Some((ended, status)) = wait(WaitOptions::empty())?
            && ended == test
        {
            break status;
        }
    };
    let seconds = descendants_cpu_time(std::process::id()).as_secs_f64();
    eprintln!("\nPROCESSOR {seconds:.2}");
    let code = match status.terminating_signal() {
        Some(signal) => SIGNAL_EXIT_BASE + signal,
        None => status.exit_status().context("the test has no exit code")?,
    };
    Ok(ExitCode::from(u8::try_from(code)?))
}

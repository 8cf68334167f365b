//! The tool that calculates, with fend.
//!
//! Each calculation runs in a process of its own: this program with a hidden command. fend's interrupt does not reach its parser,
//! shifts or dates, and a recursive function overflows the stack, so only the operating system can enforce the limits.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Output, Stdio};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use regex::{Captures, Regex};
use serde::Deserialize;
use serde_json::Value;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::sync::Semaphore;
use troupe_protocol::error::Code;
use troupe_protocol::text::shortened;

use crate::reply::{refused, said};
use troupe_documents::parser_process::{RESERVE, limit_process};
use troupe_multimodal::pattern::constant;

/// The command of the program that calculates; hidden from people.
pub const COMMAND: &str = "calculate-expression";
/// Limits of the process.
const WORK_SECONDS_MAX: u64 = 2;
const MEMORY_BYTES_MAX: u64 = 128 * 1024 * 1024;
const STACK_BYTES: usize = 32 * 1024 * 1024;
/// Timeout for the process, where its processor time cannot be limited.
const END_TIMEOUT: Duration = Duration::from_secs(20);
/// Calculations that run at the same time; others wait.
const PROCESSES_MAX: usize = 4;
const RESULT_CHARS_MAX: usize = 10_000;
/// Further decimals against which a rounded result is checked.
const CHECKED_DECIMALS: usize = 100;
/// The exit code of a process that prints a reason instead of a result.
const REFUSED: u8 = 65;
/// A comma that cannot separate thousands. fend skips it, and would read 1,5 as 15.
static DECIMAL_COMMA: LazyLock<Regex> =
    LazyLock::new(|| constant(r"[0-9],([0-9]{1,2}([^0-9]|$)|[0-9]{4})|(^|[^0-9,])0,[0-9]"));
static SMALL: LazyLock<Regex> = LazyLock::new(|| constant(r"^approx\. -?0(\.00|$| )"));
static ROUNDING: LazyLock<Regex> = LazyLock::new(|| constant(r"(dp|sf)\b"));
static NUMBER: LazyLock<Regex> = LazyLock::new(|| constant(r"[0-9]+(\.[0-9]+)?"));

/// Arguments of `calculate`.
#[derive(Deserialize)]
pub(super) struct CalculateArguments {
    pub expression: String,
}

/// Starts calculations. Cheap to clone.
#[derive(Clone)]
pub struct Calculator {
    program: PathBuf,
    processes: Arc<Semaphore>,
}

impl Calculator {
    /// `program` understands [`COMMAND`].
    pub fn new(program: PathBuf) -> Self {
        Self {
            program,
            processes: Arc::new(Semaphore::new(PROCESSES_MAX)),
        }
    }

    /// A `CallToolResult` with the value of an expression.
    pub async fn calculate(&self, expression: &str) -> Value {
        let _permit = self.processes.acquire().await;
        let ended = match tokio::time::timeout(END_TIMEOUT, self.run(expression)).await {
            Ok(Err(error)) => {
                return refused(Code::Internal, format!("cannot start the calculator: {error}"));
            }
            Ok(Ok(output)) => output.status.code().zip(String::from_utf8(output.stdout).ok()),
            Err(_) => None,
        };
        match ended {
            Some((0, result)) => said(&result),
            Some((code, reason)) if code == i32::from(REFUSED) => refused(Code::ArgumentsInvalid, reason),
            _ => refused(
                Code::ArgumentsInvalid,
                format!(
                    "the calculation exceeds the limit of {WORK_SECONDS_MAX} s or {} MB; use smaller numbers or less nesting",
                    MEMORY_BYTES_MAX >> 20
                ),
            ),
        }
    }

    async fn run(&self, expression: &str) -> io::Result<Output> {
        let mut child = hidden_command(&self.program, COMMAND).spawn()?;
        // Not as an argument, which other users of the machine can see.
        if let Some(mut input) = child.stdin.take() {
            input.write_all(expression.as_bytes()).await?;
        }
        child.wait_with_output().await
    }
}

/// A hidden command of the program, without the node's environment. Its process ends when it is dropped.
pub(super) fn hidden_command(program: &Path, name: &str) -> Command {
    let mut command = Command::new(program);
    command
        .arg(name)
        .env_clear()
        .env(RESERVE.0, RESERVE.1)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true);
    command
}

/// Runs the command [`COMMAND`]: reads an expression from standard input, and prints its result.
pub fn serve_process() -> ExitCode {
    limit_process(MEMORY_BYTES_MAX, WORK_SECONDS_MAX);
    let work = || -> io::Result<ExitCode> {
        let (text, code) = match evaluate(&io::read_to_string(io::stdin())?) {
            Ok(result) => (result, ExitCode::SUCCESS),
            Err(reason) => (reason, ExitCode::from(REFUSED)),
        };
        io::stdout().write_all(text.as_bytes())?;
        io::stdout().flush()?;
        Ok(code)
    };
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(work);
    match thread.map(|thread| thread.join()) {
        Ok(Ok(Ok(code))) => code,
        _ => ExitCode::FAILURE,
    }
}

fn evaluate(expression: &str) -> Result<String, String> {
    if DECIMAL_COMMA.is_match(expression) {
        return Err("a comma only separates thousands; write decimals with a point, as in 1.5".to_owned());
    }
    // A new context has neither exchange rates nor random numbers.
    let mut context = fend_core::Context::new();
    let mut text_of = |expression: &str| {
        let result = fend_core::evaluate(expression, &mut context)?;
        Ok::<_, String>(result.get_main_result().trim().to_owned())
    };
    let mut result = text_of(expression).map_err(|reason| {
        let reason = shortened(&reason, RESULT_CHARS_MAX);
        format!(
            "{reason}. Write numbers, operators and units without words or currencies; round with `to 2 dp`"
        )
    })?;
    if result.is_empty() {
        return Err("the expression has no result".to_owned());
    }
    if result.chars().count() > RESULT_CHARS_MAX {
        return Err(format!(
            "the result has more than {RESULT_CHARS_MAX} characters; calculate its log10 instead"
        ));
    }
    // Ten decimals say little or nothing about a small number.
    if SMALL.is_match(&result) && !ROUNDING.is_match(expression) {
        result = text_of("ans to 10 sf").unwrap_or(result);
    }
    if result.contains("approx.")
        && let Ok(precise) = text_of(&format!("ans to {} dp", result.len() + CHECKED_DECIMALS))
    {
        return Ok(well_rounded(&result, &precise));
    }
    Ok(result)
}

/// Corrects the rounding of fend 1.5.9. When fend rounds up behind zeros, it drops them and raises the digit before them: 12.06 to
/// one decimal becomes 13. `precise`: the same result with many more decimals.
fn well_rounded(result: &str, precise: &str) -> String {
    let mut precise = NUMBER.find_iter(precise);
    let corrected = |shown: &str, precise: &str| {
        let (whole, fraction) = precise.split_once('.')?;
        let decimals = shown.split_once('.').map_or(0, |(_, fraction)| fraction.len());
        let (kept, dropped) = fraction.split_at_checked(decimals)?;
        let behind_zeros = dropped.strip_prefix('0')?.trim_start_matches('0');
        let is_raised = shown != format!("{whole}.{kept}").trim_end_matches('.');
        let zeros = "0".repeat(dropped.len() - behind_zeros.len() - 1);
        (is_raised && behind_zeros >= "5").then(|| format!("{whole}.{kept}{zeros}1"))
    };
    let replaced = NUMBER.replace_all(result, |shown: &Captures<'_>| {
        let number = precise
            .next()
            .and_then(|precise| corrected(&shown[0], precise.as_str()));
        number.unwrap_or_else(|| shown[0].to_owned())
    });
    replaced.into_owned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn results_are_exact() {
        for (expression, result) in [
            ("9007199254740993 + 2", "9007199254740995"),
            ("0.1 + 0.2", "0.3"),
            ("1,299.50 * 1.19", "1546.405"),
            ("1,000,000 / 8", "125000"),
            ("15% of 80", "12"),
            ("2/3 to 2 dp", "approx. 0.67"),
            ("1/3000000000000", "approx. 0.0000000000003333333333"),
            ("5 ft + 3 inches to cm", "160.02 cm"),
            ("@2026-03-01 + 45 days", "Wednesday, 15 April 2026"),
        ] {
            assert_eq!(evaluate(expression).as_deref(), Ok(result), "{expression}");
        }
    }

    #[test]
    fn results_are_rounded_half_up() {
        for thousandths in (0..120).chain(990..1_120) {
            let result = evaluate(&format!("{thousandths} / 1000 to 2 dp")).unwrap();
            let number: f64 = result.trim_start_matches("approx. ").parse().unwrap();
            assert_eq!(
                number,
                f64::from((thousandths + 5) / 10) / 100.0,
                "{thousandths}: {result}"
            );
        }
        for (expression, result) in [
            ("-12.06 m^2 to 1 dp", "approx. -12.1 m^2"),
            ("1.005 to 3 sf", "approx. 1.01"),
            ("1.5 + 2/3e10", "approx. 1.5000000001"),
            ("1.00006 to 2 dp", "approx. 1"),
        ] {
            assert_eq!(evaluate(expression).as_deref(), Ok(result), "{expression}");
        }
    }

    #[test]
    fn a_refusal_says_why() {
        for (expression, reason) in [
            ("1,5 * 2", "write decimals with a point"),
            ("2 * 0,125", "write decimals with a point"),
            ("1 / 0", "division by zero"),
            ("5 EUR to USD", "exchange rates are not available"),
            ("roll d6", "random numbers are not available"),
            ("10^10001", "more than 10000 characters"),
            (" ", "no result"),
        ] {
            let refusal = evaluate(expression).unwrap_err();
            assert!(refusal.contains(reason), "{expression}: {refusal}");
        }
    }
}

//! Questions to a person at a terminal.

use std::io::{self, IsTerminal};

use crate::error::CliError;

/// Whether a person can answer a prompt. Scripts need no confirmation.
pub(crate) fn has_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a person at a terminal, and fails unless the answer is yes.
pub(crate) fn ask_yes(question: &str) -> Result<(), CliError> {
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    // An answer that cannot be read is no.
    let _ = io::stdin().read_line(&mut answer);
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(CliError::Failed("nothing was changed".to_owned())),
    }
}

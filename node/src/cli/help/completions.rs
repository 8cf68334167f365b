//! `troupe completions`: the script with which a shell completes commands and flags.

use std::process::ExitCode;

use clap::{Args, Command, CommandFactory};
use clap_complete::aot::{Shell, generate};
use serde_json::{Value, json};
use troupe_client::error::CliError;
use troupe_client::output::Output;

use crate::cli::Cli;

const INSTALL: &str = "\
To install the completions, add this line to the file of your shell, then open a new shell:

  bash        ~/.bashrc                   eval \"$(troupe completions bash)\"
  zsh         ~/.zshrc, after compinit    eval \"$(troupe completions zsh)\"
  fish        ~/.config/fish/config.fish  troupe completions fish | source
  elvish      ~/.config/elvish/rc.elv     eval (troupe completions elvish | slurp)
  powershell  $PROFILE                    troupe completions powershell | Out-String | iex";

#[derive(Debug, Args)]
#[command(after_help = INSTALL)]
pub struct CompletionsArgs {
    /// Shell that reads the script.
    shell: Shell,
}

pub fn run(args: &CompletionsArgs, output: Output) -> Result<ExitCode, CliError> {
    let all = Cli::command();
    // The generator would offer the hidden commands, too.
    let shown = all.get_subcommands().filter(|command| !command.is_hide_set());
    let mut troupe = Command::new("troupe")
        .version(env!("CARGO_PKG_VERSION"))
        .args(all.get_arguments())
        .subcommands(shown);
    // Into memory, because the generator panics at a closed pipe.
    let mut script = Vec::new();
    generate(args.shell, &mut troupe, "troupe", &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    output.show(json!({ "script": script }), |_: Value| script)?;
    Ok(ExitCode::SUCCESS)
}

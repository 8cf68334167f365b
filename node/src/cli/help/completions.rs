//! `troupe completions`: the script with which a shell completes commands, flags and the names of servers.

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
    let script = String::from_utf8_lossy(&script).into_owned() + &names_of_servers(args.shell);
    output.show(json!({ "script": script }), |_: Value| script)?;
    Ok(ExitCode::SUCCESS)
}

/// Completes the word after a command that takes a server. The generator knows only fixed words.
fn names_of_servers(shell: Shell) -> String {
    const COMMANDS: &str = "(server (show|test|set|rename|restart|move|revert-files|log|logs|remove|enable|disable|login)|tool call)";
    const NAMES: &str = "troupe server list 2>/dev/null | grep -oE \"^[a-z0-9][a-z0-9._-]*\"";
    let script = match shell {
        Shell::Bash => {
            r#"
_troupe_servers() {
    local commands='^COMMANDS$'
    if [[ $COMP_CWORD == 3 && $2 != -* && "${COMP_WORDS[1]} ${COMP_WORDS[2]}" =~ $commands ]]; then
        COMPREPLY=($(compgen -W "$(NAMES)" -- "$2"))
    else
        _troupe "$@"
    fi
}
complete -F _troupe_servers -o bashdefault -o default troupe
"#
        }
        Shell::Zsh => {
            r#"
_troupe_servers() {
    if [[ $CURRENT == 4 && $PREFIX != -* && "$words[2] $words[3]" =~ '^COMMANDS$' ]]; then
        compadd -- $(NAMES)
    else
        _troupe "$@"
    fi
}
compdef _troupe_servers troupe
"#
        }
        Shell::Fish => {
            r#"complete -c troupe -f -n 'commandline -opc | string join " " | string match -qr "^\S+ COMMANDS\$"' -a '(NAMES)'
"#
        }
        _ => "",
    };
    script.replace("COMMANDS", COMMANDS).replace("NAMES", NAMES)
}

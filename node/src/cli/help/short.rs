//! The help for `-h`: the usual options of a command, each with its first sentence.

use clap::{Arg, Command};

/// The usual options of the commands that have too many for one screen.
const USUAL_OPTIONS: [(&str, &str); 16] = [
    ("up", "listen demo join name config"),
    (
        "server add",
        "url header env sandbox allow-read allow-write allow-host openapi",
    ),
    ("server test", "url header env sandbox"),
    (
        "server set",
        "url header env allow-read allow-write allow-host call-timeout-ms",
    ),
    ("server login", "client-id client-secret scope"),
    ("catalog install", "set name version allow-host no-sandbox"),
    ("catalog upgrade", "version dry-run undo libraries yes"),
    ("key add", "user expires role server tool read-only"),
    ("access allow", "name until dry-run tool if"),
    ("access deny", "name note dry-run tool if"),
    ("access ask", "name dry-run tool if approver"),
    ("guard set", "server place find action hold-changed-tools webhook"),
    ("limit set", "calls at-once tokens each user group server tool"),
    ("llm connect", "model name key-file"),
    ("llm add", "model name key-file"),
    ("bench routing", "catalog queries models"),
];

pub fn shortened(troupe: Command) -> Command {
    let troupe = troupe.mut_args(|option| {
        let is_general = option.is_global_set();
        option.hide(is_general)
    });
    troupe.mut_subcommands(|command| shortened_below(command, ""))
}

fn shortened_below(command: Command, parent: &str) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let usual = USUAL_OPTIONS.iter().find(|(name, _)| *name == path.trim_start());
    let shorten = |option: Arg| {
        if let Some((_, usual)) = usual
            && let Some(name) = option.get_long()
            && !usual.split(' ').any(|usual| usual == name)
        {
            return option.hide(true);
        }
        let help = option.get_help().map(ToString::to_string).unwrap_or_default();
        let sentence = help.split(". ").next().unwrap_or_default().to_owned();
        option.help(sentence).help_heading(None).hide_env(true)
    };
    command
        .mut_args(shorten)
        .after_help(format!("For all options and details: troupe{path} --help"))
        .mut_subcommands(|command| shortened_below(command, &path))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;
    use crate::cli::help::examples;

    const SCREEN_LINES: usize = 36;

    #[test]
    fn each_command_fits_on_one_screen() {
        let mut troupe = shortened(examples::added(Cli::command())).term_width(100);
        troupe.build();
        let mut pending: Vec<Command> = troupe.get_subcommands().cloned().collect();
        while let Some(mut command) = pending.pop() {
            if command.get_name() == "help" {
                continue;
            }
            let help = command.render_help().to_string();
            assert!(help.lines().count() <= SCREEN_LINES, "{help}");
            pending.extend(command.get_subcommands().cloned());
        }
    }

    #[test]
    fn the_usual_options_exist() {
        let troupe = Cli::command();
        for (path, options) in USUAL_OPTIONS {
            let command = path
                .split(' ')
                .fold(&troupe, |command, name| command.find_subcommand(name).unwrap());
            for name in options.split(' ') {
                assert!(
                    command
                        .get_arguments()
                        .any(|option| option.get_long() == Some(name)),
                    "{path} --{name}"
                );
            }
        }
    }
}

//! `commands.md`, from the definitions of clap. The crate clap-markdown has neither groups of options nor examples.

use std::fmt::Write as _;

use clap::{Arg, ArgAction, Command, CommandFactory, builder::PossibleValue};

use super::{code_list, compare_or_write, sentence};
use crate::cli::{Cli, help::examples};

const INTRODUCTION: &str = "\
# Commands

Every command of `troupe` with its examples and options. `troupe help COMMAND` prints the same in a terminal.
Without a command, `troupe` starts a node, like `troupe up`.
";

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command
        .get_subcommands()
        .filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn is_shown(argument: &Arg) -> bool {
    !argument.is_hide_set() && !matches!(argument.get_action(), ArgAction::Help | ArgAction::Version)
}

/// Links to the commands directly below a command.
fn write_contents(page: &mut String, command: &Command, path: &[&str]) {
    for subcommand in subcommands(command) {
        let name = [&["troupe"][..], path, &[subcommand.get_name()]]
            .concat()
            .join(" ");
        let about = sentence(&subcommand.get_about().unwrap().to_string());
        let _ = writeln!(page, "- [`{name}`](#{}): {about}", name.replace(' ', "-"));
    }
}

fn write_argument(page: &mut String, argument: &Arg) {
    let help = argument.get_long_help().or(argument.get_help()).unwrap();
    page.push_str("- ");
    if let (Some(short), Some(_)) = (argument.get_short(), argument.get_long()) {
        let _ = write!(page, "`-{short}`, ");
    }
    let _ = write!(page, "`{argument}`: {}", sentence(&help.to_string()));
    for alias in argument.get_visible_aliases().unwrap_or_default() {
        let _ = write!(page, " Alias: `--{alias}`.");
    }
    let defaults = argument.get_default_values();
    if argument.get_action().takes_values() && !argument.is_hide_default_value_set() && !defaults.is_empty() {
        let defaults = defaults.iter().map(|value| value.to_str().unwrap());
        let _ = write!(page, " Default: {}.", code_list(defaults));
    }
    if let Some(variable) = argument.get_env() {
        let _ = write!(page, " Environment variable: `{}`.", variable.to_str().unwrap());
    }
    let mut values = argument.get_possible_values();
    values.retain(|value| !value.is_hide_set() && !argument.is_hide_possible_values_set());
    if !values.is_empty() {
        let _ = write!(
            page,
            " Values: {}.",
            code_list(values.iter().map(PossibleValue::get_name))
        );
    }
    page.push('\n');
    for value in &values {
        if let Some(help) = value.get_help() {
            let _ = writeln!(
                page,
                "  - `{}`: {}",
                value.get_name(),
                sentence(&help.to_string())
            );
        }
    }
}

fn group_of(argument: &Arg) -> &str {
    let usual = if argument.is_positional() {
        "Arguments"
    } else {
        "Options"
    };
    argument.get_help_heading().unwrap_or(usual)
}

/// The command's own arguments and options, by their groups.
fn write_groups(page: &mut String, command: &Command) {
    let mut own: Vec<&Arg> = command.get_arguments().collect();
    own.retain(|argument| is_shown(argument) && !argument.is_global_set());
    own.sort_by_key(|argument| !argument.is_positional());
    let mut groups = Vec::new();
    for argument in &own {
        if !groups.contains(&group_of(argument)) {
            groups.push(group_of(argument));
        }
    }
    for group in groups {
        let _ = write!(page, "\n**{group}**\n\n");
        for argument in own.iter().filter(|argument| group_of(argument) == group) {
            write_argument(page, argument);
        }
    }
}

/// A command and all commands below it. `path` is without `troupe`.
fn write_command(page: &mut String, command: &Command, path: &[&str]) {
    let level = if path.len() == 1 { "##" } else { "###" };
    let about = command
        .get_long_about()
        .or(command.get_about())
        .unwrap()
        .to_string();
    let mut paragraphs = about.split("\n\n").map(sentence);
    let _ = write!(
        page,
        "\n{level} troupe {}\n\n{}\n",
        path.join(" "),
        paragraphs.next().unwrap()
    );
    let examples = examples::of(path);
    if !examples.is_empty() {
        page.push_str("\n```sh\n");
        for (line, purpose) in examples {
            let _ = writeln!(page, "# {purpose}\n{line}");
        }
        page.push_str("```\n");
    }
    if subcommands(command).next().is_some() {
        page.push('\n');
        write_contents(page, command, path);
    }
    if !command.is_subcommand_required_set() {
        let usage = command.clone().render_usage().to_string();
        let forms = usage.trim_start_matches("Usage:").lines().map(str::trim);
        let _ = write!(page, "\nUsage: {}\n", code_list(forms));
    }
    write_groups(page, command);
    for paragraph in paragraphs {
        let _ = write!(page, "\n{paragraph}\n");
    }
    if let Some(text) = command.get_after_long_help().or(command.get_after_help()) {
        let _ = write!(page, "\n```text\n{text}\n```\n");
    }
    for subcommand in subcommands(command) {
        write_command(page, subcommand, &[path, &[subcommand.get_name()]].concat());
    }
}

#[test]
fn the_page_has_every_command() {
    let mut troupe = Cli::command();
    troupe.build();
    let mut page = format!("{INTRODUCTION}\n## All commands\n\n");
    write_contents(&mut page, &troupe, &[]);
    page.push_str(
        "\n## General options\n\nEvery command accepts these options, before or after its name.\n\n",
    );
    for argument in troupe.get_arguments().filter(|argument| is_shown(argument)) {
        write_argument(&mut page, argument);
    }
    page.push_str("\n## Exit codes\n\n");
    let after_help = troupe.get_after_help().unwrap().to_string();
    let (_, exit_codes) = after_help.split_once("Exit codes:\n").unwrap();
    for line in exit_codes.lines().take_while(|line| !line.is_empty()) {
        let (code, meaning) = line.trim().split_once(' ').unwrap();
        let _ = writeln!(page, "- `{code}`: {}", sentence(meaning));
    }
    for command in subcommands(&troupe) {
        write_command(&mut page, command, &[command.get_name()]);
    }
    compare_or_write(
        "commands.md",
        "the help texts in node/src/cli and node/client",
        &page,
    );
}

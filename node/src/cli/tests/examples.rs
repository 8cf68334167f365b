//! The help of each command has valid examples, and groups for a long list of options.

use clap::{Command, CommandFactory};

use super::documentation::words;
use crate::cli::Cli;
use crate::cli::help::examples;

/// Maximum number of a command's own options in one list.
const UNGROUPED_MAX: usize = 8;

/// The visible commands below this one, with their paths. They are not built, so they lack the global flags.
fn commands<'a>(parent: &'a Command, path: &[&'a str]) -> Vec<(Vec<&'a str>, &'a Command)> {
    let mut found = Vec::new();
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        let mut path = path.to_vec();
        path.push(command.get_name());
        found.extend(commands(command, &path));
        found.push((path, command));
    }
    found
}

fn help(troupe: &mut Command, path: &[&str], flag: &str) -> String {
    let line = ["troupe"].iter().chain(path).chain([&flag]).copied();
    troupe.try_get_matches_from_mut(line).unwrap_err().to_string()
}

#[test]
fn each_example_is_a_valid_command_with_a_purpose() {
    assert!(examples::of(&[]).is_empty(), "{:?}", examples::of(&[]));
    let troupe = Cli::command();
    let mut faults = Vec::new();
    for (path, _) in commands(&troupe, &[]) {
        for (line, purpose) in examples::of(&path) {
            if !line.starts_with("troupe ") || purpose.is_empty() {
                faults.push(format!("{line}: expected `troupe …  # PURPOSE`"));
            }
            if let Err(error) = troupe.clone().try_get_matches_from(words(line)) {
                faults.push(format!("{line}: {error}"));
            }
        }
    }
    assert_eq!(faults, Vec::<String>::new());
}

#[test]
fn commands_with_arguments_have_examples_and_many_options_have_groups() {
    let troupe = Cli::command();
    let mut faults = Vec::new();
    for (path, command) in commands(&troupe, &[]) {
        let own: Vec<_> = command.get_arguments().filter(|own| !own.is_hide_set()).collect();
        if !own.is_empty() && examples::of(&path).is_empty() {
            faults.push(format!("{path:?} needs an example in help/examples/"));
        }
        let options: Vec<_> = own.iter().filter(|own| !own.is_positional()).collect();
        let has_groups = options.iter().any(|option| option.get_help_heading().is_some());
        if options.len() > UNGROUPED_MAX && !has_groups {
            faults.push(format!("{path:?} needs `help_heading` for its options"));
        }
    }
    assert_eq!(faults, Vec::<String>::new());
}

#[test]
fn the_help_shows_each_example_unchanged_before_the_usage() {
    let troupe = Cli::command();
    let mut with_examples = examples::added(Cli::command());
    for (path, _) in commands(&troupe, &[]) {
        for flag in ["-h", "--help"] {
            let help = help(&mut with_examples, &path, flag);
            let (before, _) = help.split_once("\nUsage:").unwrap();
            for (line, purpose) in examples::of(&path) {
                let example = format!("  # {purpose}\n  {line}\n");
                assert!(before.contains(&example), "{line} in {help}");
            }
        }
    }
}

#[test]
fn only_the_long_help_has_further_paragraphs_after_the_examples() {
    let mut troupe = examples::added(Cli::command());
    let further = "A bare TOOL";
    let long = help(&mut troupe, &["tool", "call"], "--help");
    let (before, after) = long.split_once("\n\nExamples:\n").unwrap();
    assert_eq!(before, "Call a tool and print its result");
    assert!(after.contains(further), "{long}");
    assert!(!help(&mut troupe, &["tool", "call"], "-h").contains(further));
}

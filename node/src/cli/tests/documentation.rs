//! Every `troupe` command line and every setting in the documentation is one that the program understands.

use std::path::{Path, PathBuf};

use clap::CommandFactory;
use clap::error::ErrorKind;

use crate::cli::Cli;
use troupe_config::Config;

/// Words of a shell line up to a comment or a redirection, without their quotes. `$(…)` is one word.
pub(super) fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote: Option<char> = None;
    for c in line.chars() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (None, '"' | '\'') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, '(') if word.is_some() => quote = Some(')'),
            (None, '#') if word.is_none() => break,
            (None, '>') if word.as_deref() == Some("2") => return words,
            (None, '>' | '<' | '|' | '&' | ';') => break,
            (None, _) if c.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

/// Commands within the text, such as `troupe status`.
fn commands_in_text(page: &str) -> Vec<String> {
    // Text has every other part of what the fences separate.
    let text: Vec<&str> = page.split("```").step_by(2).collect();
    let joined = text.join("").replace('\n', " ");
    let code = joined.split('`').skip(1).step_by(2);
    let commands = code.filter(|code| code.starts_with("troupe ") && !code.contains('…'));
    commands.map(str::to_owned).collect()
}

/// The lines of all shell blocks, continued lines joined.
fn shell_lines(page: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut is_shell = false;
    let mut is_continued = false;
    for line in page.lines() {
        if let Some(language) = line.strip_prefix("```") {
            // Marks such as `fails` can follow the language.
            is_shell = language.split(' ').next() == Some("sh");
        } else if is_shell {
            let (text, continues) = line.strip_suffix('\\').map_or((line, false), |text| (text, true));
            match lines.last_mut() {
                Some(last) if is_continued => last.push_str(text),
                _ => lines.push(text.to_owned()),
            }
            is_continued = continues;
        }
    }
    lines
}

/// The pages that are written by hand. The subfolders have the generated reference and the images.
fn pages() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let docs = std::fs::read_dir(root.join("docs")).unwrap().flatten();
    let docs = docs.map(|file| file.path()).filter(|path| path.is_file());
    docs.chain([root.join("README.md")]).collect()
}

#[test]
fn commands_in_the_documentation_exist() {
    let mut checked = 0;
    for page in pages() {
        let text = std::fs::read_to_string(&page).unwrap();
        // Placeholders such as ID stand for values, which are not checked here.
        let in_blocks = shell_lines(&text)
            .into_iter()
            .map(|line| (line, &[ErrorKind::ValueValidation][..]));
        // Text names commands without their arguments, too.
        let partly = &[
            ErrorKind::ValueValidation,
            ErrorKind::MissingRequiredArgument,
            ErrorKind::MissingSubcommand,
            ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand,
            ErrorKind::DisplayHelp,
        ][..];
        let in_text = commands_in_text(&text).into_iter().map(|line| (line, partly));
        for (line, allowed) in in_blocks.chain(in_text) {
            let words = words(&line);
            if words.first().is_none_or(|word| word != "troupe") {
                continue;
            }
            checked += 1;
            if let Err(error) = Cli::command().try_get_matches_from(&words) {
                let is_allowed = allowed.contains(&error.kind());
                assert!(is_allowed, "{}: `{line}`\n{error}", page.display());
            }
        }
    }
    assert!(checked > 100, "only {checked} commands were found");
}

/// Maximum length of a command's description in lists of commands. Details belong into further paragraphs.
const ABOUT_CHARS_MAX: usize = 120;

#[test]
fn help_describes_each_command_in_one_line_and_each_option() {
    fn check(command: &clap::Command, path: &str, unclear: &mut Vec<String>) {
        let visible = command
            .get_subcommands()
            .filter(|subcommand| !subcommand.is_hide_set());
        for subcommand in visible {
            let path = format!("{path} {}", subcommand.get_name());
            let about = subcommand.get_about().map(ToString::to_string);
            let about_chars = about.unwrap_or_default().chars().count();
            if !(1..=ABOUT_CHARS_MAX).contains(&about_chars) {
                unclear.push(format!("{path}: description with {about_chars} characters"));
            }
            let arguments = subcommand.get_arguments();
            for argument in arguments.filter(|argument| !argument.is_hide_set()) {
                let placeholders = argument.get_value_names().unwrap_or_default().iter();
                // `K=V` says nothing, but N is a common placeholder for a number.
                let mut parts = placeholders.flat_map(|placeholder| placeholder.split('='));
                if argument.get_help().is_none() || parts.any(|part| part.len() == 1 && part != "N") {
                    unclear.push(format!("{path}: {}", argument.get_id()));
                }
            }
            check(subcommand, &path, unclear);
        }
    }
    let mut unclear = Vec::new();
    check(&Cli::command(), "troupe", &mut unclear);
    assert_eq!(unclear, Vec::<String>::new());
}

#[test]
fn settings_in_the_documentation_exist() {
    let mut checked = 0;
    for page in pages() {
        let text = std::fs::read_to_string(&page).unwrap();
        let blocks = text.split("\n```").skip(1).step_by(2);
        for settings in blocks.filter_map(|block| block.strip_prefix("toml\n")) {
            checked += 1;
            let read = toml::from_str::<Config>(settings);
            assert!(
                read.is_ok(),
                "{}: {}\n{settings}",
                page.display(),
                read.unwrap_err()
            );
        }
    }
    assert!(checked > 5, "only {checked} blocks of settings were found");
}

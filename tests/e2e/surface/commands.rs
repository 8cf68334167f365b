//! Commands, their arguments and flags, as `--help` lists them; and exit codes.

use std::path::Path;

use futures::future::join_all;
use tokio::process::Command;
use troupe_tests::{Node, binary, cli};

use super::Section;
use super::compare::REQUIRED;

/// Every command with its arguments and flags.
pub async fn gather() -> Section {
    let mut found = Section::new();
    let mut commands = vec![Vec::new()];
    while !commands.is_empty() {
        let texts = join_all(commands.iter().map(|command| help(command))).await;
        let mut further = Vec::new();
        for (command, text) in commands.iter().zip(&texts) {
            let name = format!("troupe {}", command.join(" ")).trim_end().to_owned();
            found.insert(name.clone(), "command".to_owned());
            found.extend(
                arguments(text)
                    .chain(flags(text))
                    .chain(aliases(text))
                    .chain(variables(text))
                    .map(|(entry, kind)| (format!("{name} : {entry}"), kind)),
            );
            let titles = text
                .lines()
                .filter(|line| *line == "Commands:" || line.ends_with(" commands:"));
            let subcommands = titles.flat_map(|title| names(text, title));
            for subcommand in subcommands.filter(|subcommand| *subcommand != "help") {
                further.push([command.clone(), vec![subcommand.to_owned()]].concat());
            }
        }
        commands = further;
    }
    found
}

async fn help(command: &[String]) -> String {
    let printed = Command::new(binary::path())
        .args(command)
        .arg("--help")
        .env("NO_COLOR", "1")
        .output()
        .await
        .expect("troupe runs");
    assert!(printed.status.success(), "{command:?}: {printed:?}");
    String::from_utf8(printed.stdout).expect("UTF-8")
}

/// The lines of a section of the help.
fn section<'a>(text: &'a str, title: &'a str) -> impl Iterator<Item = &'a str> {
    let lines = text.lines().skip_while(move |line| *line != title).skip(1);
    lines.take_while(|line| line.is_empty() || line.starts_with(' '))
}

/// What stands at the beginning of an entry: two spaces before it, the rest is further to the right.
fn names<'a>(text: &'a str, title: &'a str) -> impl Iterator<Item = &'a str> {
    section(text, title).filter_map(|line| {
        let entry = line.strip_prefix("  ")?;
        entry
            .split_whitespace()
            .next()
            .filter(|_| !entry.starts_with(' '))
    })
}

/// `<NAME>` is required, `[NAME]` is not; `...` takes several.
fn arguments(text: &str) -> impl Iterator<Item = (String, String)> {
    names(text, "Arguments:").enumerate().map(|(number, name)| {
        let several = if name.ends_with("...") { ", several" } else { "" };
        let required = if name.starts_with('<') { REQUIRED } else { "" };
        (
            format!("argument {}", number + 1),
            format!("value{several}{required}"),
        )
    })
}

/// `  -h, --help`, `      --data <DIR>`, `      --join [<STRING>]`
fn flags(text: &str) -> impl Iterator<Item = (String, String)> {
    // Options have a heading for each group.
    let lines = text.lines().skip_while(|line| !line.starts_with("Usage:"));
    let lines = lines.filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    lines.filter_map(|line| {
        let at = line.find("--").filter(|at| *at == 6)?;
        let mut words = line[at..].split_whitespace();
        let name = words.next()?;
        let takes_value = words.next().is_some_and(|word| word.starts_with(['<', '[']));
        let kind = if takes_value { "value" } else { "switch" };
        Some((name.to_owned(), kind.to_owned()))
    })
}

/// `[alias: --image]`, `[aliases: --one, --two]`
fn aliases(text: &str) -> impl Iterator<Item = (String, String)> {
    let mut is_alias = false;
    text.split_whitespace().filter_map(move |word| {
        if matches!(word, "[alias:" | "[aliases:") {
            is_alias = true;
            return None;
        }
        let name = is_alias.then(|| word.trim_end_matches([',', ']']).to_owned());
        is_alias &= !word.ends_with(']');
        name.map(|name| (name, "alias".to_owned()))
    })
}

/// `[env: TROUPE_DATA=]`
fn variables(text: &str) -> impl Iterator<Item = (String, String)> {
    let words = text.split_whitespace().skip_while(|word| *word != "[env:");
    let names = words.filter(|word| word.starts_with("TROUPE_") && word.ends_with(']'));
    names.map(|word| {
        let name = word.trim_end_matches([']', '=']);
        (format!("environment {name}"), "variable".to_owned())
    })
}

/// How commands end that must end like this.
pub async fn exit_codes(node: &Node) -> Section {
    let empty = tempfile::tempdir().expect("a folder");
    let url = node.url("");
    let data = node.data();
    let ends: [(&str, &Path, &[&str]); 5] = [
        ("done", &data, &["status"]),
        ("refused", &data, &["server", "show", "missing"]),
        ("wrong usage", &data, &["missing"]),
        ("no node", empty.path(), &["status"]),
        ("no key", empty.path(), &["status", "--node", &url]),
    ];
    let mut codes = Section::new();
    for (end, data, command) in ends {
        let code = cli::run(data, command).await.code.expect("an exit code");
        codes.insert(end.to_owned(), code.to_string());
    }
    codes
}

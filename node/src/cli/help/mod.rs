//! The text of `troupe --help`: examples, then the commands in groups. `examples` adds examples to the help of each command, and
//! `completions` describes the commands to a shell. `short` is the help for `-h`.

pub mod completions;
pub mod examples;
pub mod short;

use std::fmt::Write as _;

use clap::Command;

/// Command lines with their purpose.
const EXAMPLES: [(&str, &str); 4] = [
    ("troupe up --demo", "Try Troupe with example servers"),
    ("troupe up", "Start a node"),
    (
        "troupe server add time -- uvx mcp-server-time",
        "Add an MCP server",
    ),
    ("troupe ask \"What time is it in Tokyo?\"", "Ask a question"),
];

/// The headings with their commands. Each command that is not hidden belongs to one group.
const GROUPS: [(&str, &[&str]); 8] = [
    (
        "Node",
        &[
            "up", "stop", "status", "log", "doctor", "service", "login", "logout",
        ],
    ),
    (
        "MCP server",
        &[
            "server", "catalog", "virtual", "tool", "call", "account", "secret",
        ],
    ),
    ("MCP client", &["client", "connect"]),
    ("Assistant", &["ask", "document", "screen", "llm", "model"]),
    (
        "Access",
        &[
            "user", "group", "key", "access", "approval", "guard", "limit", "audit",
        ],
    ),
    ("Setup", &["export", "apply"]),
    ("Cluster", &["node", "event", "warning", "backup", "restore"]),
    ("Other", &["actor", "record", "bench", "completions"]),
];

/// The command line with the grouped help. clap has only one heading for commands, so its own list is hidden.
pub fn grouped(troupe: Command) -> Command {
    let style = *troupe.get_styles().get_header();
    let heading = |text: &str| format!("{style}{text}:{style:#}");
    let mut text = format!("{{about}}\n\n{}\n", heading("Examples"));
    let width = EXAMPLES.iter().map(|(line, _)| line.len()).max().unwrap_or(0);
    for (line, purpose) in EXAMPLES {
        let _ = writeln!(text, "  {line:width$}  # {purpose}");
    }
    text.push_str("\n{usage-heading} {usage}\n");
    // For each command, the heading that it follows directly.
    let mut headings = GROUPS
        .iter()
        .flat_map(|(group, names)| (0..names.len()).map(move |number| (number == 0).then_some(group)));
    for line in list(&troupe).lines() {
        let is_continued = line.is_empty() || line.starts_with("   ");
        if !is_continued && let Some(Some(group)) = headings.next() {
            let _ = writeln!(text, "\n{}", heading(&format!("{group} commands")));
        }
        let _ = writeln!(text, "{line}");
    }
    text.push_str("\n{all-args}{after-help}");
    troupe
        .mut_subcommands(|command| command.hide(true))
        .override_usage("troupe [OPTIONS] [COMMAND]")
        .help_template(text)
}

/// The commands in the order of their groups, aligned and wrapped by clap.
fn list(troupe: &Command) -> String {
    let names = GROUPS.iter().flat_map(|(_, names)| names.iter());
    let commands = names.filter_map(|name| troupe.find_subcommand(name)).enumerate();
    let mut list = Command::new("troupe")
        .subcommands(commands.map(|(number, command)| command.clone().display_order(number)))
        .disable_help_subcommand(true)
        .help_template("{subcommands}");
    list.render_help().ansi().to_string()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    #[test]
    fn every_command_is_in_one_group() {
        let troupe = Cli::command();
        let shown = troupe.get_subcommands().filter(|command| !command.is_hide_set());
        let mut shown: Vec<&str> = shown.map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.to_vec()).collect();
        shown.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, shown, "add a new command to GROUPS");
    }

    #[test]
    fn the_help_lists_each_command_below_its_heading() {
        let help = grouped(Cli::command()).render_help().to_string();
        let sections: Vec<&str> = help.split("\n\n").collect();
        assert!(sections[1].starts_with("Examples:\n  troupe up --demo"), "{help}");
        for ((group, names), section) in GROUPS.iter().zip(&sections[3..]) {
            assert!(section.starts_with(&format!("{group} commands:\n")), "{help}");
            let entries = section.lines().skip(1).filter(|line| !line.starts_with("   "));
            let listed: Vec<&str> = entries
                .filter_map(|line| line.split_whitespace().next())
                .collect();
            assert_eq!(listed, *names, "{help}");
        }
        assert!(sections[3 + GROUPS.len()].starts_with("Options:"), "{help}");
    }

    #[test]
    fn the_examples_are_valid_commands() {
        for (line, _) in EXAMPLES {
            let parsed = Cli::command().try_get_matches_from(line.split(' '));
            assert!(parsed.is_ok(), "{line}: {parsed:?}");
        }
    }
}

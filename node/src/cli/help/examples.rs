//! The examples in the help of each command. A line of the files in `examples/` is `COMMAND LINE  # PURPOSE`.

use std::fmt::Write as _;
use std::sync::LazyLock;

use clap::{Command, CommandFactory};

use crate::cli::Cli;

const FILES: [&str; 6] = [
    include_str!("examples/servers.txt"),
    include_str!("examples/access.txt"),
    include_str!("examples/deploy.txt"),
    include_str!("examples/operate.txt"),
    include_str!("examples/assistant.txt"),
    include_str!("examples/cli.txt"),
];

struct Example {
    /// The deepest command that the leading words name, without `troupe`.
    path: Vec<String>,
    line: &'static str,
    purpose: &'static str,
}

/// Read only when help is printed.
static EXAMPLES: LazyLock<Vec<Example>> = LazyLock::new(|| {
    let troupe = Cli::command();
    let lines = FILES.iter().flat_map(|file| file.lines());
    let lines = lines.filter(|text| !text.trim().is_empty());
    lines.map(|text| read(&troupe, text)).collect()
});

fn read(troupe: &Command, text: &'static str) -> Example {
    let (line, purpose) = text.rsplit_once(" # ").unwrap_or((text, ""));
    let mut path = Vec::new();
    let mut command = troupe;
    for word in line.split_whitespace().skip(1) {
        let Some(subcommand) = command.find_subcommand(word) else {
            break;
        };
        path.push(subcommand.get_name().to_owned());
        command = subcommand;
    }
    Example {
        path,
        line: line.trim(),
        purpose: purpose.trim(),
    }
}

/// The command lines and their purposes for a command such as `["server", "add"]`.
pub fn of(path: &[&str]) -> Vec<(&'static str, &'static str)> {
    let examples = EXAMPLES.iter().filter(|example| example.path == path);
    examples.map(|example| (example.line, example.purpose)).collect()
}

/// The command line with examples in the help of its commands.
pub fn added(troupe: Command) -> Command {
    added_below(troupe, &[])
}

fn added_below(parent: Command, path: &[&str]) -> Command {
    parent.mut_subcommands(|command| {
        let name = command.get_name().to_owned();
        let mut path = path.to_vec();
        path.push(&name);
        with_examples(added_below(command, &path), &of(&path))
    })
}

/// Puts the examples between the first paragraph of the description and the others.
fn with_examples(mut command: Command, examples: &[(&str, &str)]) -> Command {
    if examples.is_empty() {
        return command;
    }
    // Only the template itself is not wrapped, so that lines can be copied. It cannot hold braces within braces.
    let style = *command.get_styles().get_header();
    let mut template = format!("{{about}}\n\n{style}Examples:{style:#}\n");
    for (line, purpose) in examples {
        let _ = writeln!(template, "  # {purpose}\n  {line}");
    }
    template.push_str("\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}");
    let description = command.get_long_about().map(ToString::to_string);
    if let Some((_, further)) = description.unwrap_or_default().split_once("\n\n") {
        command = command.before_long_help(further.to_owned()).long_about(None);
    }
    command.help_template(template)
}

//! A hint for command lines that lack `--` before the command of a server.

use clap::Command;

/// The corrected command line, if `words` register, change or test a server with a command but without `--`.
pub fn with_separator(program: &Command, words: &[String]) -> Option<String> {
    let verb = words
        .windows(2)
        .position(|pair| pair[0] == "server" && matches!(pair[1].as_str(), "add" | "set" | "test"))?
        + 1;
    let options = program.find_subcommand("server")?.find_subcommand(&words[verb])?;
    let mut has_name = false;
    let mut index = verb + 1;
    while let Some(word) = words.get(index) {
        if word == "--" {
            return None;
        }
        if word.starts_with('-') {
            // The value of an option is no command.
            index += if takes_next_word(program, options, word) {
                2
            } else {
                1
            };
            continue;
        }
        if has_name {
            let (before, command) = words.split_at(index);
            let line = before.iter().map(String::as_str).chain(["--"]);
            let line = line.chain(command.iter().map(String::as_str)).map(quoted);
            return Some(format!("troupe {}", line.collect::<Vec<_>>().join(" ")));
        }
        has_name = true;
        index += 1;
    }
    None
}

fn takes_next_word(program: &Command, options: &Command, word: &str) -> bool {
    let name = word.trim_start_matches('-');
    let mut arguments = options.get_arguments().chain(program.get_arguments());
    let argument = arguments.find(|argument| argument.get_long() == Some(name));
    argument.is_some_and(|argument| argument.get_action().takes_values() && !argument.is_require_equals_set())
}

fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "@%+=:,./_-".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    fn hint(line: &str) -> Option<String> {
        let words: Vec<String> = line.split('|').map(str::to_owned).collect();
        with_separator(&Cli::command(), &words)
    }

    #[test]
    fn a_command_without_separator_is_corrected() {
        for (line, corrected) in [
            (
                "server|add|time|uvx|mcp-server-time",
                "troupe server add time -- uvx mcp-server-time",
            ),
            (
                "--data|/d|server|add|--env|A=b c|memory|npx|-y|pkg",
                "troupe --data /d server add --env 'A=b c' memory -- npx -y pkg",
            ),
            (
                "server|set|memory|--sse|npx|-y|pkg",
                "troupe server set memory --sse -- npx -y pkg",
            ),
        ] {
            assert_eq!(hint(line).as_deref(), Some(corrected));
        }
    }

    #[test]
    fn other_lines_get_no_hint() {
        for line in [
            "server|add|time|--|uvx|x",
            "server|add|time|--bad",
            "server|add|time|--url|http://127.0.0.1/mcp",
            "server|show|time|x",
            "ask|server",
        ] {
            assert_eq!(hint(line), None, "{line}");
        }
    }
}

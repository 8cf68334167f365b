//! A hint for command lines that lack `--` before the command of a server, or `--url` before its URL.

use clap::Command;

const COMMAND_ADVICE: &str = "put `--` before the command that starts the server";
const URL_ADVICE: &str =
    "put `--url` before the URL of an MCP server, or `--openapi` before that of an OpenAPI document";

/// Advice with the corrected command line, if `words` register, change or test a server with a bare command or URL.
pub fn tip(program: &Command, words: &[String]) -> Option<String> {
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
            let is_url = word.starts_with("http://") || word.starts_with("https://");
            let (missing, advice) = if is_url {
                ("--url", URL_ADVICE)
            } else {
                ("--", COMMAND_ADVICE)
            };
            let mut line: Vec<String> = words.iter().map(String::as_str).map(quoted).collect();
            line.insert(index, missing.to_owned());
            return Some(format!("{advice}:\n  troupe {}", line.join(" ")));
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
        tip(&Cli::command(), &words)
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
            assert_eq!(hint(line), Some(format!("{COMMAND_ADVICE}:\n  {corrected}")));
        }
    }

    #[test]
    fn a_url_without_its_option_is_corrected() {
        for (line, corrected) in [
            (
                "server|add|crm|https://crm.example.com/mcp",
                "troupe server add crm --url https://crm.example.com/mcp",
            ),
            (
                "server|test|crm|http://127.0.0.1/sse|--sse",
                "troupe server test crm --url http://127.0.0.1/sse --sse",
            ),
        ] {
            assert_eq!(hint(line), Some(format!("{URL_ADVICE}:\n  {corrected}")));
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

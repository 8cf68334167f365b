//! Files of several syntaxes as one kind of value: JSON with comments and trailing commas, TOML, YAML.
//!
//! Errors name the place and never quote the file, which may contain secrets.

use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};
use serde_json::Value;
use troupe_adapters::openapi::value_of_yaml;

use super::super::error::RegistryError;

/// Tolerates what editors do, but no missing quotes or commas: these hide mistakes.
const OPTIONS: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_single_quoted_strings: true,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Json,
    /// Members of an object without its braces, as documentation often shows them.
    JsonMembers,
    Toml,
    Yaml,
}

pub(super) fn parse(text: &str) -> Result<Value, RegistryError> {
    let text = without_fence(text);
    // Nearly all large files are plain JSON.
    if let Ok(value) = serde_json::from_str(text) {
        return Ok(value);
    }
    if text.trim_start().starts_with('<') {
        let reason = "the content is a web page. Import the file itself; on GitHub, use the link \"Raw\"";
        return Err(RegistryError::import(reason));
    }
    let first_line = text.trim_start().lines().next().unwrap_or_default();
    if first_line.contains(" mcp add") && !first_line.starts_with(['{', '"', '#', '/']) {
        let reason = "the content is a command for another program; run `troupe server add NAME -- COMMAND` or \
                      `troupe server add NAME --url URL`";
        return Err(RegistryError::import(reason));
    }
    // Blogs replace straight quotes.
    if text.contains('“')
        && let Ok(value) = json(&text.replace(['“', '”'], "\""))
    {
        return Ok(value);
    }
    let (syntax, parsed) = match syntax_of(text) {
        Syntax::Json => ("JSON", json(text)),
        Syntax::JsonMembers => ("JSON", json(&format!("{{{text}}}"))),
        Syntax::Toml => ("TOML", toml(text)),
        Syntax::Yaml => ("YAML", value_of_yaml(front_matter(text))),
    };
    parsed.map_err(|error| RegistryError::import(format!("the file is not valid {syntax} ({error})")))
}

/// The text within the fence of a Markdown code block.
fn without_fence(text: &str) -> &str {
    let fenced = text.trim_start().strip_prefix("```");
    let Some((_, inner)) = fenced.and_then(|fenced| fenced.split_once('\n')) else {
        return text;
    };
    inner.split_once("\n```").map_or(inner, |(inner, _)| inner)
}

fn json(text: &str) -> Result<Value, String> {
    let parsed = parse_to_ast(text, &CollectOptions::default(), &OPTIONS);
    let parsed = parsed.map_err(|error| error.to_string())?;
    Ok(parsed.value.map_or(Value::Null, Value::from))
}

fn toml(text: &str) -> Result<Value, String> {
    toml::from_str(text).map_err(|error: toml::de::Error| {
        let at = error.span().map_or(0, |span| span.start);
        let line = text.get(..at).unwrap_or_default().matches('\n').count() + 1;
        format!("{} on line {line}", error.message())
    })
}

/// The beginning of a file that ends with another `---`: descriptions of agents have text after it.
fn front_matter(text: &str) -> &str {
    let beginning = text.trim_start().strip_prefix("---\n");
    let beginning = beginning.and_then(|rest| rest.split_once("\n---"));
    beginning.map_or(text, |(beginning, _)| beginning)
}

/// Decides by the first line that is no comment.
fn syntax_of(text: &str) -> Syntax {
    let mut lines = text.lines().map(str::trim);
    let is_comment = |line: &str| line.is_empty() || line.starts_with('#') || line == "---";
    let Some(line) = lines.find(|line| !is_comment(line)) else {
        return Syntax::Yaml;
    };
    let is_table = |line: &str| {
        let name = line.trim_start_matches('[');
        name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') || name.starts_with("\"mcp")
    };
    match line.chars().next() {
        Some('[') if is_table(line) => Syntax::Toml,
        Some('{' | '[' | '/') => Syntax::Json,
        Some('"') if line.contains(':') => Syntax::JsonMembers,
        _ => match (line.find('='), line.find(':')) {
            (Some(equals), colon) if colon.is_none_or(|colon| equals < colon) => Syntax::Toml,
            _ => Syntax::Yaml,
        },
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn all_syntaxes_give_the_same_value() {
        let expected = json!({"mcpServers": {"a": {"command": "x", "args": ["1"]}}});
        for text in [
            r#"{"mcpServers": {"a": {"command": "x", "args": ["1"]}}}"#,
            "// note\n{\"mcpServers\": {\"a\": {\"command\": \"x\", /* b */ \"args\": [\"1\",],},},}",
            "\"mcpServers\": {\"a\": {\"command\": \"x\", \"args\": [\"1\"]}},",
            "# note\n[mcpServers.a]\ncommand = \"x\"\nargs = [\"1\"]",
            "mcpServers.a = { command = \"x\", args = [\"1\"] }",
            "---\nmcpServers:\n  a:\n    command: x\n    args: ['1']\n",
            "---\nmcpServers: {a: {command: x, args: ['1']}}\n---\nYou are: an agent",
            "```json\n{\"mcpServers\": {\"a\": {\"command\": \"x\", \"args\": [\"1\"]}}}\n```\n",
            "{“mcpServers”: {“a”: {“command”: “x”, “args”: [“1”]}}}",
        ] {
            assert_eq!(parse(text).unwrap(), expected, "{text}");
        }
    }

    #[test]
    fn an_error_names_the_line_and_quotes_nothing() {
        for (text, expected) in [
            ("{\"a\": \"planted\"\n \"b\": 1}", "line"),
            ("[a]\nkey = \"planted\"\nkey = 'planted'", "line 3"),
            ("a: planted\nb: [planted", "line"),
            ("{\"a\": {\"b\": [\"planted\"", "line 1"),
            ("<!DOCTYPE html>\n<p>planted", "web page"),
        ] {
            let error = parse(text).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("planted"), "{error}");
        }
    }
}

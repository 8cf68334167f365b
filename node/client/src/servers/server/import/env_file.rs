//! `envFile` of VS Code and Cursor. The command reads such files, because they are on the person's machine.

use std::path::Path;

use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};
use serde_json::Value;
use troupe_protocol::{command_paths::with_home, text::escaped};

use super::{local_files, read_input};
use crate::error::CliError;
use crate::output::Output;

/// The content of a client's file, with the variables of each readable `envFile` in `env`. The node disables entries that keep theirs.
pub(super) fn included(content: String, file: &Path, output: Output) -> String {
    let parsed = parse_to_ast(&content, &CollectOptions::default(), &ParseOptions::default());
    let root = parsed.ok().and_then(|parsed| parsed.value).map(Value::from);
    let Some(mut root) = root else {
        return content;
    };
    if !content.contains("\"envFile\"") {
        return content;
    }
    include(
        &mut root,
        &local_files::project_of(file).unwrap_or_default(),
        output,
    );
    root.to_string()
}

fn include(value: &mut Value, project: &Path, output: Output) {
    let Value::Object(members) = value else { return };
    if let Some(Value::String(path)) = members.get("envFile") {
        let home = std::env::home_dir().unwrap_or_default().display().to_string();
        let path = with_home(path, &home).replace("${userHome}", &home);
        match variables(&project.join(path.replace("${workspaceFolder}", "."))) {
            Ok(mut variables) => {
                // The entry's own variables take precedence.
                variables.extend(
                    members
                        .get("env")
                        .and_then(Value::as_object)
                        .cloned()
                        .unwrap_or_default(),
                );
                members.insert("env".to_owned(), variables.into());
                members.shift_remove("envFile");
            }
            Err(error) => output.note(&format!("envFile: {}", escaped(&error.to_string()))),
        }
    }
    for member in members.values_mut() {
        include(member, project, output);
    }
}

/// Errors never quote the file, which has secrets.
fn variables(file: &Path) -> Result<serde_json::Map<String, Value>, CliError> {
    let mut variables = serde_json::Map::new();
    for (line, number) in read_input(file)?.lines().map(str::trim).zip(1_usize..) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let wrong = || CliError::Failed(format!("line {number} of {} is not NAME=VALUE", file.display()));
        let (name, value) = line
            .trim_start_matches("export ")
            .split_once('=')
            .ok_or_else(wrong)?;
        variables.insert(name.trim().to_owned(), unquoted(value).ok_or_else(wrong)?.into());
    }
    Ok(variables)
}

/// A value without its quotes and comment; `None` if its closing quote is missing.
fn unquoted(value: &str) -> Option<String> {
    let Some((quote @ ("\"" | "'" | "`"), rest)) = value.trim_start().split_at_checked(1) else {
        return Some(value.split(" #").next()?.trim().to_owned());
    };
    let is_comment = |after: &str| after.is_empty() || after.starts_with('#');
    let is_escaped = |at: usize| quote == "\"" && rest[..at].ends_with('\\') && at + 1 < rest.len();
    let mut quotes = rest.match_indices(quote).map(|(at, _)| at);
    let end = quotes.find(|at| is_comment(rest[at + 1..].trim_start()) && !is_escaped(*at))?;
    Some(match quote {
        "\"" => rest[..end].replace("\\n", "\n").replace("\\\"", "\""),
        _ => rest[..end].to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_lose_their_quotes_and_comments() {
        for (written, value) in [
            (" two words # note", Some("two words")),
            ("a#b==", Some("a#b==")),
            ("", Some("")),
            (r"'C:\new # x' # it's a note", Some(r"C:\new # x")),
            (r#""a\n\"b\" c""#, Some("a\n\"b\" c")),
            (r##""\"#fff\"""##, Some("\"#fff\"")),
            ("é", Some("é")),
            ("\"open", None),
        ] {
            assert_eq!(unquoted(written).as_deref(), value, "{written}");
        }
    }
}

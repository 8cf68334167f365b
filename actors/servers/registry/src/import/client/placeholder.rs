//! Finds what stands for a value in a text.
//!
//! | written as | by |
//! |---|---|
//! | `${VAR}`, `${VAR:-default}` | Claude Code, Gemini CLI, shells |
//! | `$VAR` | Gemini CLI, GitHub Copilot |
//! | `${env:VAR}`, `${input:ID}`, `${workspaceFolder}`, `${userHome}`, `${/}` | VS Code, Cursor, Windsurf, Roo Code |
//! | `{env:VAR}`, `{file:PATH}` | opencode |
//! | `${{ secrets.NAME }}` | Continue |
//! | `{{NAME}}` | LibreChat |
//! | `COPILOT_MCP_NAME`, alone | GitHub Copilot's coding agent |

/// A part of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TextPiece<'a> {
    Text(&'a str),
    /// A reference to a secret of Troupe.
    Secret(&'a str),
    Placeholder(Placeholder<'a>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Placeholder<'a> {
    pub kind: PlaceholderKind,
    pub name: &'a str,
    pub default: Option<&'a str>,
    /// The placeholder as it is written.
    pub text: &'a str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PlaceholderKind {
    /// An environment variable, written as shells write it.
    Shell,
    /// An environment variable, written in a way that only clients understand.
    Variable,
    /// An input that VS Code asks for.
    Input,
    /// Something that the client knows, such as the folder of the project.
    Client,
}

/// What editors call parts of the project and of the machine.
const CLIENT_NAMES: [&str; 19] = [
    "workspaceFolder",
    "workspaceFolderBasename",
    "workspaceRoot",
    "userHome",
    "pathSeparator",
    "/",
    "cwd",
    "file",
    "fileBasename",
    "fileDirname",
    "fileWorkspaceFolder",
    "relativeFile",
    "selectedText",
    "lineNumber",
    "execPath",
    "extensionPath",
    "CLAUDE_PROJECT_DIR",
    "CLAUDE_PLUGIN_ROOT",
    "__dirname",
];

/// The beginning of the names of secrets that GitHub Copilot's coding agent has.
const COPILOT_SECRET: &str = "COPILOT_MCP_";

pub(super) fn pieces(text: &str) -> Vec<TextPiece<'_>> {
    if text.starts_with(COPILOT_SECRET) && is_name(text) {
        return vec![TextPiece::Placeholder(Placeholder {
            kind: PlaceholderKind::Variable,
            name: text,
            default: None,
            text,
        })];
    }
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut at = 0;
    while let Some(next) = text[at..].find(['$', '{']).map(|next| at + next) {
        let rest = &text[next..];
        let found = if rest.starts_with("$$") {
            at = next + 2;
            continue;
        } else if rest.starts_with("${") {
            braced(rest, 2)
        } else if rest.starts_with('$') {
            bare(rest, text[..next].chars().next_back())
        } else if rest.starts_with("{{") {
            // In lower case it is more likely a part of a template for texts.
            braced(rest, 1).filter(|(piece, _)| !names_in_lower_case(piece))
        } else {
            ["{env:", "{file:"]
                .iter()
                .any(|open| rest.starts_with(open))
                .then(|| braced(rest, 1))
                .flatten()
        };
        let Some((piece, length)) = found else {
            at = next + 1;
            continue;
        };
        if next > start {
            pieces.push(TextPiece::Text(&text[start..next]));
        }
        pieces.push(piece);
        start = next + length;
        at = next + length;
    }
    if start < text.len() {
        pieces.push(TextPiece::Text(&text[start..]));
    }
    pieces
}

fn names_in_lower_case(piece: &TextPiece<'_>) -> bool {
    matches!(piece, TextPiece::Placeholder(found) if found.name.contains(|c: char| c.is_ascii_lowercase()))
}

/// Reads a placeholder whose braces open before `inner_at`.
fn braced(text: &str, inner_at: usize) -> Option<(TextPiece<'_>, usize)> {
    let mut depth = 1;
    let close = text[inner_at..].char_indices().find_map(|(at, c)| {
        depth += match c {
            '{' => 1,
            '}' => -1,
            _ => 0,
        };
        (depth == 0).then_some(inner_at + at)
    })?;
    let inner = text[inner_at..close].trim();
    let whole = &text[..=close];
    if inner.starts_with("secret:") {
        return Some((TextPiece::Secret(whole), whole.len()));
    }
    let placeholder = classify(inner, whole)?;
    Some((TextPiece::Placeholder(placeholder), whole.len()))
}

fn classify<'a>(inner: &'a str, text: &'a str) -> Option<Placeholder<'a>> {
    let placeholder = |kind, name| Placeholder {
        kind,
        name,
        default: None,
        text,
    };
    // `${{ secrets.NAME }}`
    if let Some(expression) = inner.strip_prefix('{').and_then(|inner| inner.strip_suffix('}')) {
        let name = expression.trim().rsplit('.').next()?;
        return is_name(name).then(|| placeholder(PlaceholderKind::Variable, name));
    }
    if CLIENT_NAMES.contains(&inner) {
        return Some(placeholder(PlaceholderKind::Client, inner));
    }
    match inner.split_once(':') {
        Some(("input" | "promptString", id)) => return Some(placeholder(PlaceholderKind::Input, id)),
        Some(("env", variable)) => return variable_with_default(variable, PlaceholderKind::Variable, text),
        Some(("workspaceFolder" | "command" | "config" | "file", _)) => {
            return Some(placeholder(PlaceholderKind::Client, inner));
        }
        _ => {}
    }
    variable_with_default(inner, PlaceholderKind::Shell, text)
}

/// `NAME`, `NAME:-default`, and the other forms that shells have.
fn variable_with_default<'a>(
    inner: &'a str,
    kind: PlaceholderKind,
    text: &'a str,
) -> Option<Placeholder<'a>> {
    let end = inner.find(|c: char| !is_name_character(c)).unwrap_or(inner.len());
    let (name, rest) = inner.split_at(end);
    if !is_name(name) {
        return None;
    }
    let default = match rest {
        "" => None,
        _ if rest.starts_with([':', '-', '=']) => {
            let default = rest.strip_prefix(':').unwrap_or(rest);
            match default.strip_prefix(['-', '=']) {
                Some(default) => Some(default),
                None if default.starts_with(['?', '+']) => None,
                None => Some(default),
            }
        }
        _ => return None,
    };
    Some(Placeholder {
        kind,
        name,
        default,
        text,
    })
}

/// Reads `$NAME` in capitals, unless it is a part of a word.
fn bare(text: &str, before: Option<char>) -> Option<(TextPiece<'_>, usize)> {
    let after = &text[1..];
    let is_capital = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    let length = after.find(|c: char| !is_capital(c)).unwrap_or(after.len());
    let (name, rest) = after.split_at(length);
    let is_in_word = |c: char| c.is_alphanumeric();
    let stands_alone = !before.is_some_and(is_in_word) && !rest.starts_with(is_in_word);
    if name.len() < 2 || !name.starts_with(|c: char| c.is_ascii_uppercase()) || !stands_alone {
        return None;
    }
    let placeholder = Placeholder {
        kind: PlaceholderKind::Shell,
        name,
        default: None,
        text: &text[..=length],
    };
    Some((TextPiece::Placeholder(placeholder), length + 1))
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '.')
}

fn is_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') && name.chars().all(is_name_character)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<(PlaceholderKind, &str, Option<&str>)> {
        let pieces = pieces(text).into_iter();
        pieces
            .filter_map(|piece| match piece {
                TextPiece::Placeholder(found) => Some((found.kind, found.name, found.default)),
                _ => None,
            })
            .collect()
    }

    #[test]
    fn each_spelling_is_found() {
        for (text, kind, name, default) in [
            ("a${TOKEN}b", PlaceholderKind::Shell, "TOKEN", None),
            (
                "${URL:-http://h:1/x}",
                PlaceholderKind::Shell,
                "URL",
                Some("http://h:1/x"),
            ),
            ("${A:-${B:-c}}", PlaceholderKind::Shell, "A", Some("${B:-c}")),
            ("Bearer $API_KEY", PlaceholderKind::Shell, "API_KEY", None),
            ("${env:TOKEN}", PlaceholderKind::Variable, "TOKEN", None),
            ("{env:TOKEN}", PlaceholderKind::Variable, "TOKEN", None),
            ("${{ secrets.TOKEN }}", PlaceholderKind::Variable, "TOKEN", None),
            ("Bearer {{TOKEN}}", PlaceholderKind::Variable, "TOKEN", None),
            ("${input:my token}", PlaceholderKind::Input, "my token", None),
            (
                "${workspaceFolder}/x",
                PlaceholderKind::Client,
                "workspaceFolder",
                None,
            ),
            (
                "${workspaceFolder:api}",
                PlaceholderKind::Client,
                "workspaceFolder:api",
                None,
            ),
            ("{file:~/.key}", PlaceholderKind::Client, "file:~/.key", None),
            (
                "COPILOT_MCP_KEY",
                PlaceholderKind::Variable,
                "COPILOT_MCP_KEY",
                None,
            ),
        ] {
            assert_eq!(found(text), [(kind, name, default)], "{text}");
        }
    }

    #[test]
    fn other_text_stays() {
        for text in [
            "costs $5",
            "$$",
            "a$b",
            "pa$WORD",
            "$HOMEdir",
            "{\"a\": 1}",
            "${",
            "${a b}",
            "{id}",
            "{{name}}",
            "$${TOKEN}",
        ] {
            assert_eq!(found(text), [], "{text}");
        }
        assert_eq!(pieces("${secret:a/b}"), [TextPiece::Secret("${secret:a/b}")]);
    }
}

//! Finds the error that explains the end of a server in its standard error output. Pure.

/// Lines searched for an error, counted from the end: a longer stack trace is rare.
pub const SEARCHED_LINES_MAX: usize = 60;
/// Lines quoted where none names an error, and lines of one framed message.
const LAST_LINES_MAX: usize = 4;
/// Words of messages about a variable that is not set. Other messages mention variables, too.
const MISSING: [&str; 7] = [
    "missing",
    "must be set",
    "not defined",
    "not found",
    "not set",
    "please set",
    "required",
];

/// The last line that names an error, or the last lines. `lines` are trimmed and not empty, the oldest first.
pub fn explanation(lines: &[&str]) -> String {
    let framed = lines.iter().rposition(|line| line.starts_with('×'));
    let lines: Vec<&str> = lines.iter().map(|line| without_frame(line)).collect();
    if let Some(at) = lines.iter().rposition(|line| is_exception(line)) {
        return with_cause(&lines[at..]);
    }
    if let Some(at) = lines.iter().rposition(|line| line.contains("panicked at ")) {
        // Rust writes the message on the next line.
        return lines[at..lines.len().min(at + 2)].join(" ");
    }
    if let Some(line) = lines.iter().find_map(|line| npm_error(line)) {
        return line.to_owned();
    }
    if let Some(at) = lines.iter().rposition(|line| begins_with_error(line)) {
        return with_cause(&lines[at..]);
    }
    if let Some(at) = framed {
        // uv and other Rust programs break the message into lines.
        return lines[at..lines.len().min(at + LAST_LINES_MAX)].join(" ");
    }
    lines[lines.len().saturating_sub(LAST_LINES_MAX)..].join(" | ")
}

/// The environment variable that the server lacks, if its output names one. `lines` as for [`explanation`].
pub fn missing_variable(lines: &[&str]) -> Option<String> {
    // Python: os.environ["TOKEN"]. Other missing keys have no frame of the module `os`.
    let is_of_os = |line: &str| line.contains("<frozen os>") || line.contains("os.py\"");
    let reads_variable = lines
        .iter()
        .any(|line| is_of_os(line) && line.ends_with("in __getitem__"));
    let key = lines
        .iter()
        .rev()
        .find_map(|line| line.strip_prefix("KeyError: '")?.strip_suffix('\''));
    let named = lines.iter().rev().filter(|line| {
        let line = line.to_ascii_lowercase();
        let is_about_variable = line.contains("environment variable") || line.contains("env var");
        is_about_variable && MISSING.iter().any(|word| line.contains(word))
    });
    let mut words = named.flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'));
    let variable = if reads_variable { key } else { None };
    variable
        .or_else(|| words.find(|word| is_variable(word)))
        .map(str::to_owned)
}

/// `BRAVE_API_KEY`; words without an underscore, such as `ERROR`, are often no variables.
fn is_variable(word: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_';
    word.starts_with(|first: char| first.is_ascii_uppercase()) && word.contains('_') && word.bytes().all(fits)
}

/// The line without the characters that tools use to draw boxes around errors.
fn without_frame(line: &str) -> &str {
    let text = line.trim_start_matches(|c: char| c.is_whitespace() || "|+×╰─▶│├└".contains(c));
    if text.is_empty() { line } else { text }
}

/// `ImportError: …`, `Error [ERR_MODULE_NOT_FOUND]: …`, `Caused by: java.io.IOException: …`
fn is_exception(line: &str) -> bool {
    line.match_indices(": ").any(|(end, _)| {
        let name = line[..end].split(" [").next().unwrap_or_default();
        let name = name.rsplit([' ', '.']).next().unwrap_or_default();
        name.ends_with("Error") || name.ends_with("Exception")
    })
}

/// The message that npm writes after its error code: `npm error 404 Not Found - GET …`.
fn npm_error(line: &str) -> Option<&str> {
    let text = line
        .strip_prefix("npm error ")
        .or_else(|| line.strip_prefix("npm ERR! "))?;
    let details = ["code ", "errno ", "syscall ", "path "];
    let is_detail = details.iter().any(|detail| text.starts_with(detail));
    (!is_detail).then_some(line)
}

/// The first line with the cause below it: `cause: …`, `Caused by: …`, or a line after `Caused by:`.
fn with_cause(lines: &[&str]) -> String {
    let is_cause = |line: &str| {
        let line = line.to_ascii_lowercase();
        line.starts_with("cause:") || line.starts_with("caused by:")
    };
    match lines {
        [error, heading, cause, ..] if is_cause(heading) && heading.ends_with(':') => {
            format!("{error} | {heading} {cause}")
        }
        [error, cause, ..] if is_cause(cause) => format!("{error} | {cause}"),
        [error, ..] => (*error).to_owned(),
        [] => String::new(),
    }
}

/// `error: …`, `FATAL …`, `panic: …`
fn begins_with_error(line: &str) -> bool {
    let word = line.split(|c: char| !c.is_ascii_alphabetic()).next();
    let word = word.unwrap_or_default().to_ascii_lowercase();
    matches!(word.as_str(), "error" | "fatal" | "panic")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn explanation_of(text: &str) -> String {
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
        explanation(&lines.collect::<Vec<_>>())
    }

    #[test]
    fn the_line_that_names_the_error_is_quoted() {
        let node = r"
node:internal/modules/package_json_reader:255
  throw new ERR_MODULE_NOT_FOUND(packageName, fileURLToPath(base), null);
        ^

Error [ERR_MODULE_NOT_FOUND]: Cannot find package 'zod' imported from /srv/shop/server.mjs
    at Object.getPackageJSONURL (node:internal/modules/package_json_reader:255:9)
    at packageResolve (node:internal/modules/esm/resolve:767:81) {
  code: 'ERR_MODULE_NOT_FOUND'
}

Node.js v20.20.2";
        let python = r#"
Traceback (most recent call last):
  File "/srv/server.py", line 3, in <module>
    raise ValueError("API_KEY: missing")
ValueError: API_KEY: missing"#;
        let group = "
  | ExceptionGroup: unhandled errors in a TaskGroup (1 sub-exception)
  +-+---------------- 1 ----------------
    | KeyError: 'TOKEN'
    +------------------------------------";
        let rust = "
thread 'main' panicked at src/main.rs:7:9:
no configuration file
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace";
        let npm = "
npm error code E404
npm error 404 Not Found - GET https://registry.npmjs.org/nosuch - Not found
npm error 404 Note that you can also install from a tarball.
npm error A complete log of this run can be found in: /home/ada/.npm/_logs/1.log";
        let uv = "
  × No solution found when resolving tool dependencies:
  ╰─▶ Because mcp-server-tme was not found in the package registry and you
      require mcp-server-tme, we can conclude that your requirements are
      unsatisfiable.

      hint: An index URL could not be queried";
        for (text, quoted) in [
            (
                node,
                "Error [ERR_MODULE_NOT_FOUND]: Cannot find package 'zod' imported from /srv/shop/server.mjs",
            ),
            (python, "ValueError: API_KEY: missing"),
            (group, "KeyError: 'TOKEN'"),
            (
                rust,
                "thread 'main' panicked at src/main.rs:7:9: no configuration file",
            ),
            (
                npm,
                "npm error 404 Not Found - GET https://registry.npmjs.org/nosuch - Not found",
            ),
            (
                "starting\nerror: no such option\nusage: x",
                "error: no such option",
            ),
            (
                "error: No solution found\n  cause: Because mcp-server-tme was not found\nhint: x",
                "error: No solution found | cause: Because mcp-server-tme was not found",
            ),
            (
                "Error: cannot start\n\nCaused by:\n    0: no such file\n    1: x",
                "Error: cannot start | Caused by: 0: no such file",
            ),
            (
                uv,
                "No solution found when resolving tool dependencies: Because mcp-server-tme was not found in the \
                 package registry and you require mcp-server-tme, we can conclude that your requirements are \
                 unsatisfiable.",
            ),
        ] {
            assert_eq!(explanation_of(text), quoted);
        }
    }

    #[test]
    fn a_missing_environment_variable_is_found() {
        let variable = |text: &str| missing_variable(&text.lines().map(str::trim).collect::<Vec<_>>());
        let python = r#"
  File "/srv/server.py", line 4, in <module>
    TOKEN = os.environ["TOKEN"]
  File "<frozen os>", line 685, in __getitem__
KeyError: 'TOKEN'"#;
        assert_eq!(variable(python).as_deref(), Some("TOKEN"));
        assert_eq!(variable("KeyError: 'TOKEN'"), None);
        let node = "Error: BRAVE_API_KEY environment variable is required";
        assert_eq!(variable(node).as_deref(), Some("BRAVE_API_KEY"));
        assert_eq!(variable("ERROR: an environment variable is missing"), None);
    }

    #[test]
    fn without_an_error_the_last_lines_are_quoted() {
        assert_eq!(explanation_of("a\nb\nc\nd\ne"), "b | c | d | e");
        assert_eq!(explanation_of(""), "");
    }
}

//! Command lines from files that were written on Windows. Pure.

use troupe_protocol::server::ServerName;

/// Programs that have the same name on all systems.
const PORTABLE_PROGRAMS: [&str; 12] = [
    "bun", "bunx", "deno", "dnx", "docker", "dotnet", "java", "node", "npm", "npx", "uv", "uvx",
];

/// Removes the parts of a command line that only Windows needs. Returns notes on these changes and on the Windows paths that remain.
pub(super) fn adapt(words: &mut Vec<String>, server: &ServerName) -> Vec<String> {
    let mut notes = Vec::new();
    if runs_in_shell(words) {
        words.drain(..2);
        notes.push("`cmd /c` is left out, because it works only on Windows".to_owned());
    }
    if let Some(program) = words.first_mut()
        && let Some(portable) = portable_name(program)
    {
        notes.push(format!("Troupe runs `{portable}` instead of `{program}`"));
        portable.clone_into(program);
    }
    if words.iter().any(|word| is_windows_path(word)) {
        notes.push(format!(
            "the command line contains a Windows path; to use a path of the node, run `troupe server set {server} -- COMMAND ARGUMENTS`"
        ));
    }
    notes
}

fn runs_in_shell(words: &[String]) -> bool {
    let [shell, option, ..] = words else { return false };
    matches!(file_name(shell).as_str(), "cmd" | "cmd.exe") && option.eq_ignore_ascii_case("/c")
}

/// `npx` for `C:\Program Files\nodejs\npx.cmd`. A node under WSL can run `/mnt/c/…/node.exe`, so such paths stay.
fn portable_name(program: &str) -> Option<&'static str> {
    let file = file_name(program);
    let stem = file.strip_suffix(".cmd").or_else(|| file.strip_suffix(".exe"))?;
    let known = PORTABLE_PROGRAMS.into_iter().find(|known| *known == stem);
    if !program.starts_with('/') { known } else { None }
}

/// The last part of a Windows path, in lower case.
fn file_name(path: &str) -> String {
    let name = path.rsplit(['\\', '/']).next().unwrap_or(path);
    name.to_ascii_lowercase()
}

/// Whether a word begins with a drive letter: `C:\Users`, `--root=D:/data`.
fn is_windows_path(word: &str) -> bool {
    let value = word.rsplit('=').next().unwrap_or(word);
    matches!(value.as_bytes(), [drive, b':', b'\\' | b'/', ..] if drive.is_ascii_alphabetic())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn command_lines_are_adapted_and_remaining_paths_are_reported() {
        for (line, adapted, notes_expected) in [
            (r"cmd|/c|npx|-y|notes", "npx|-y|notes", 1),
            (r"C:\Windows\System32\cmd.exe|/C|npx.cmd|notes", "npx|notes", 2),
            (r"C:\Program Files\nodejs\npx.cmd|notes", "npx|notes", 1),
            (
                r"npx|files|--root=C:\Users\ada",
                r"npx|files|--root=C:\Users\ada",
                1,
            ),
            (r"C:\tools\notes.exe", r"C:\tools\notes.exe", 1),
            (
                "/mnt/c/nodejs/node.exe|https://h.example",
                "/mnt/c/nodejs/node.exe|https://h.example",
                0,
            ),
        ] {
            let mut words: Vec<String> = line.split('|').map(str::to_owned).collect();
            let notes = adapt(&mut words, &ServerName::new("x").unwrap());
            assert_eq!(
                (words.join("|").as_str(), notes.len()),
                (adapted, notes_expected),
                "{notes:?}"
            );
        }
    }
}

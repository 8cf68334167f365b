//! The warning codes, and their uses that the compiler cannot check.

use std::path::Path;

use regex::Regex;
use troupe_protocol::api::WarningCode;

use super::Section;

pub fn gather() -> Section {
    WarningCode::TABLE
        .iter()
        .map(|(code, _)| (code.to_string(), "code".to_owned()))
        .collect()
}

/// The first group of each match in the files below `folder`.
fn find_in_folder(folder: &Path, pattern: &Regex) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            found.extend(find_in_folder(&path, pattern));
            continue;
        }
        let bytes = std::fs::read(&path).expect("a file");
        let text = String::from_utf8_lossy(&bytes);
        for groups in pattern.captures_iter(&text) {
            found.extend(groups.get(1).map(|group| group.as_str().to_owned()));
        }
    }
    found
}

/// The first group of `pattern` is a code, or several with `|` between them.
fn assert_codes_exist(folder: &str, pattern: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder);
    let used = find_in_folder(&path, &Regex::new(pattern).expect("a pattern"));
    assert!(!used.is_empty(), "no warning code was found in {folder}");
    let known = gather();
    for code in used.iter().flat_map(|codes| codes.split('|')) {
        assert!(
            known.contains_key(code),
            "{folder} uses the unknown warning code {code}"
        );
    }
}

#[test]
fn alert_rules_and_dashboard_use_warning_codes_that_exist() {
    assert_codes_exist("deploy", r#"troupe_warnings\{[^}]*code[=!~]+\\?"([^"\\]*)"#);
}

#[test]
fn the_web_ui_uses_warning_codes_that_exist() {
    // The first alternative skips checks of a type. The codes of errors and keys begin with a capital.
    assert_codes_exist("web/src", r#"typeof \S+|\bcode [=!]== "([a-z][^"]*)""#);
}

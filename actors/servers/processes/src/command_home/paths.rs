//! Finds paths in the data folder in a word of a command, which may be a list, a URL, JSON or a script.

/// Inserts `/folder` after each mention of `data` that `is_in_home` accepts. It gets the next name of the path, which is empty for the
/// data folder itself.
pub(super) fn followed(text: &str, data: &str, folder: &str, is_in_home: impl Fn(&str) -> bool) -> String {
    let mut result = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(data) {
        let end = start + data.len();
        let rest = &text[end..];
        if text[..start].ends_with(is_in_name) || rest.starts_with(is_in_name) {
            continue;
        }
        let below = rest.strip_prefix('/').unwrap_or_default().trim_start_matches('/');
        if is_in_home(below.split(|c| !is_in_name(c)).next().unwrap_or_default()) {
            result.extend([&text[copied..end], "/", folder]);
            copied = end;
        }
    }
    result + &text[copied..]
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || "._-+@~".contains(c)
}

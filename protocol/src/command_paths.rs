//! Paths in a command line, as the person who wrote it means them.
//!
//! A server gets that person's folder only if its command line refers to it: other nodes may lack the folder, and it may be removed.

use std::path::Path;

/// The word with the home folder for a leading `~`, also after `--option=`.
pub fn with_home(word: &str, home: &str) -> String {
    let value = value_of(word);
    match value
        .strip_prefix('~')
        .filter(|rest| rest.is_empty() || rest.starts_with('/'))
    {
        Some(rest) => format!("{}{home}{rest}", &word[..word.len() - value.len()]),
        None => word.to_owned(),
    }
}

/// The first word of a command line that is a relative path: by its form, or because the person's folder has such a file.
pub fn relative_path(line: &[String], is_in_folder: impl Fn(&str) -> bool) -> Option<&str> {
    let exists = |name: &str| !name.is_empty() && Path::new(name).is_relative() && is_in_folder(name);
    let is_path =
        |(index, word): &(usize, &str)| match index.checked_sub(1).map(|before| line[before].as_str()) {
            _ if is_relative(word) => true,
            // A program without a folder is searched on PATH.
            None => word.contains('/') && exists(word),
            // A module of Python.
            Some("-m") => word
                .split('.')
                .next()
                .is_some_and(|name| exists(name) || exists(&format!("{name}.py"))),
            Some(_) => exists(word),
        };
    line.iter()
        .map(|word| value_of(word))
        .enumerate()
        .find(is_path)
        .map(|(_, word)| word)
}

/// Whether a text begins with `.` or `..` as a folder.
pub fn is_relative(text: &str) -> bool {
    matches!(text.split('/').next(), Some("." | ".."))
}

fn value_of(word: &str) -> &str {
    let option = if word.starts_with('-') {
        word.split_once('=')
    } else {
        None
    };
    option.map_or(word, |(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_words_that_name_files_are_paths() {
        let is_in_folder = |name: &str| ["shop.py", "node"].contains(&name);
        for (line, path) in [
            ("python3 shop.py", Some("shop.py")),
            ("python3 -m shop", Some("shop")),
            ("./start", Some("./start")),
            ("uvx server --db=../new.db", Some("../new.db")),
            ("node /srv/shop.js --prefix=", None),
            ("npx @scope/shop shop", None),
        ] {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            assert_eq!(relative_path(&words, is_in_folder), path, "{line}");
        }
    }

    #[test]
    fn only_a_leading_tilde_is_the_home_folder() {
        let words = ["~", "--db=~/a", "~1.2", "a/~/b"].map(|word| with_home(word, "/h"));
        assert_eq!(words, ["/h", "--db=/h/a", "~1.2", "a/~/b"]);
    }
}

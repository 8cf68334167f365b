//! Things that people write in a form of their own: repositories (`acme/web`), channels (`#releases`), kinds of files
//! ("pdf files").

use super::entities::{Entities, Piece};
use super::text::{clean, has_word, piece, spans, word_before};
use troupe_assistant::words::analysis;

/// Sites whose addresses begin with the owner and the name of a repository.
const CODE_SITES: [&str; 3] = ["github.com", "gitlab.com", "codeberg.org"];
/// They lead to a repository: "the issues *of* acme/web".
const BEFORE_REPOSITORIES: [&str; 9] = ["at", "for", "from", "in", "of", "on", "repo", "repository", "to"];
/// Words of requests that are about repositories.
const ABOUT_REPOSITORIES: [&str; 17] = [
    "branch",
    "branches",
    "bug",
    "bugs",
    "commit",
    "commits",
    "fork",
    "github",
    "gitlab",
    "issue",
    "issues",
    "pr",
    "pull",
    "release",
    "releases",
    "repo",
    "repository",
];
/// Kinds of files that people name by the end of the file's name.
const FILE_KINDS: [&str; 36] = [
    "avi", "c", "cpp", "css", "csv", "doc", "docx", "gif", "go", "html", "ini", "java", "jpeg", "jpg", "js",
    "json", "log", "md", "mp3", "mp4", "pdf", "php", "png", "pptx", "py", "rb", "rs", "sql", "svg", "toml",
    "ts", "txt", "xlsx", "xml", "yaml", "zip",
];

/// A repository, as `owner/name`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Repository {
    pub mention: Piece,
    pub owner: String,
    pub name: String,
}

impl Repository {
    fn read(mention: &Piece, path: &str) -> Option<Self> {
        let (owner, name) = path.split_once('/')?;
        let is_owner = owner.starts_with(char::is_alphanumeric)
            && owner.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        let is_name = !name.is_empty() && !name.contains('/');
        (is_owner && is_name && !is_fraction(path)).then(|| Self {
            mention: mention.clone(),
            owner: owner.to_owned(),
            name: name.to_owned(),
        })
    }
}

/// The repository that a question names. `src/main.rs` may be one, but not if there is another.
pub fn repository(entities: &Entities<'_>) -> Option<Repository> {
    let paths = entities.paths.iter();
    let named = paths.filter_map(|path| Repository::read(path, &path.text));
    let is_doubtful = |repository: &Repository| {
        let before = word_before(entities.text, repository.mention.span.start);
        let is_led_to = BEFORE_REPOSITORIES.contains(&before.as_str());
        (repository.name.contains('.'), !is_led_to)
    };
    let of_address = |url: &Piece| {
        let (_, address) = url.text.split_once("://")?;
        let (site, path) = address.split_once('/')?;
        let mut parts = path.split('/');
        let path = format!("{}/{}", parts.next()?, parts.next()?);
        CODE_SITES.contains(&site).then(|| Repository::read(url, &path))?
    };
    let of_addresses = || entities.urls.iter().find_map(of_address);
    named.min_by_key(is_doubtful).or_else(of_addresses)
}

/// Whether a path in a request is rather the name of a repository.
pub fn is_repository(text: &str, path: &Piece) -> bool {
    let text = text.to_lowercase();
    let is_name = Repository::read(path, &path.text).is_some_and(|repository| !repository.name.contains('.'));
    is_name && ABOUT_REPOSITORIES.iter().any(|word| has_word(&text, word))
}

/// Whether a word that looks like a path is a fraction or a date: 3/4.
fn is_fraction(word: &str) -> bool {
    let is_number = |part: &str| matches!(part.len(), 1 | 2) && part.bytes().all(|c| c.is_ascii_digit());
    word.split_once('/')
        .is_some_and(|(part, whole)| is_number(part) && is_number(whole))
}

/// Whether a path can be the value of a parameter: `index.html` is no repository, but a file in one, and 3/4 is none at all.
pub fn fits(path: &str, parameter: &str) -> bool {
    let name = analysis::spaced(parameter).to_lowercase();
    let takes_repository = ["repo", "repository"].iter().any(|word| has_word(&name, word));
    let ending = path.rsplit_once('.').map(|(_, ending)| ending.to_lowercase());
    let is_file = ending.is_some_and(|ending| FILE_KINDS.contains(&ending.as_str()));
    // A folder may be called so, too: its whole path says that it is meant.
    let is_other = takes_repository && is_file && !path.starts_with(['/', '~']);
    !is_other && !is_fraction(path)
}

/// A channel or a tag: `#releases`. `#42` is a number.
pub fn channel(text: &str) -> Option<Piece> {
    let is_channel = |word: &str| {
        let name = word.strip_prefix('#');
        name.is_some_and(|name| name.starts_with(char::is_alphabetic))
    };
    let mut words = spans(text).into_iter();
    let found = words.find(|span| is_channel(&text[span.clone()]))?;
    Some(piece(text, found))
}

/// The pattern for names of files: `*.log` as it stands, "pdf files", a name without a folder.
pub fn file_pattern(entities: &Entities<'_>, is_free: impl Fn(&Piece) -> bool) -> Option<Piece> {
    let text = entities.text;
    let words = spans(text);
    let written = words.iter().map(|span| piece(text, span.clone()));
    if let Some(written) = written
        .filter(&is_free)
        .find(|piece| piece.text.contains('*') && piece.text.len() > 1)
    {
        return Some(written);
    }
    let is_files = |word: &str| analysis::terms(word).iter().any(|term| term == "file");
    let kind = words.windows(2).find_map(|pair| {
        let kind = clean(&text[pair[0].clone()]);
        let is_kind = FILE_KINDS.contains(&kind.as_str()) && is_files(&text[pair[1].clone()]);
        is_kind.then(|| Piece {
            span: pair[0].clone(),
            text: format!("*.{kind}"),
        })
    });
    let is_name = |path: &&Piece| !path.text.contains(['/', '\\']) && is_free(path);
    kind.or_else(|| entities.paths.iter().find(is_name).cloned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn read(text: &str) -> Entities<'_> {
        Entities::read(text, &"2026-11-22T12:30:00+00:00[UTC]".parse().unwrap())
    }

    #[test]
    fn repositories_are_told_from_files() {
        for (question, found) in [
            ("list the issues of acme/web", Some("acme web")),
            ("show docs/README.md in acme/web", Some("acme web")),
            ("issues of https://github.com/acme/web/issues", Some("acme web")),
            ("fork acme/web.js", Some("acme web.js")),
            ("list /srv/app and ./a/b", None),
            ("show 2/3 of the issues", None),
            ("what is in https://example.org/a/b?", None),
        ] {
            let repository = repository(&read(question));
            let names = repository.map(|repository| format!("{} {}", repository.owner, repository.name));
            assert_eq!(names.as_deref(), found, "{question}");
        }
    }

    #[test]
    fn a_file_is_no_repository() {
        for (path, parameter, is_fitting) in [
            ("prices.html", "repo_path", false),
            ("src/main.rs", "repository", false),
            ("prices.html", "path", true),
            ("/srv/site.js", "repo_path", true),
            ("work/site", "repo_path", true),
            ("2/3", "path", false),
            ("photos/2026", "path", true),
        ] {
            assert_eq!(fits(path, parameter), is_fitting, "{path}: {parameter}");
        }
    }

    #[test]
    fn channels_begin_with_their_sign() {
        let found = |text| channel(text).map(|piece| piece.text);
        assert_eq!(found("post it in #dev-ops."), Some("#dev-ops".to_owned()));
        assert_eq!(found("close issue #42"), None);
    }

    #[test]
    fn files_are_found_by_kind_or_name() {
        for (question, pattern) in [
            ("find all pdf files in /srv/docs", Some("*.pdf")),
            ("find *.log in /var", Some("*.log")),
            ("where is report.md in /srv?", Some("report.md")),
            ("list the files in /srv", None),
        ] {
            let found = file_pattern(&read(question), |_| true);
            assert_eq!(found.map(|piece| piece.text).as_deref(), pattern, "{question}");
        }
    }
}

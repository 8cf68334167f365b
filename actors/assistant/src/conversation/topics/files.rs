//! Files by words: "show me the shopping list", "find my invoices", "is there a recipe for pancakes?"

use std::sync::{Arc, LazyLock};

use regex::Regex;
use serde_json::json;

use super::abilities::{self, Ability, PATH, PATTERN, Toolbox};
use super::question::{ContentWord, Question, has_all};
use super::shown::{is_absolute, is_file};
use super::steps::{self, Step};
use super::{Finding, file_names, file_texts, file_types, guides};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::index::document::ToolDocument;
use crate::router::planner::Arguments;
use troupe_models::pattern::constant;

pub(super) const SUBJECT: &str = "files";
/// Words for what holds a text: the name of a file may do without.
pub(super) const HOLDERS: &[&str] = &[
    "copy",
    "document",
    "documents",
    "file",
    "files",
    "folder",
    "folders",
    "list",
    "note",
    "notes",
    "page",
    "text",
];
/// Most words that the name of a file is searched for.
const WORDS_MAX: usize = 4;
/// Searches for one message in one folder.
const SEARCHES_MAX: usize = 3;
/// Files that are read to see which one has the words of a question.
const READS_MAX: usize = 4;
/// Folders that are searched.
const ROOTS_MAX: usize = 2;
/// Endings of files that are not read as text.
const BINARY: &[&str] = &[
    "avi", "docx", "exe", "gif", "gz", "heic", "jpeg", "jpg", "mov", "mp3", "mp4", "odt", "ods", "pdf",
    "png", "pptx", "tar", "wav", "webp", "xlsx", "zip",
];

/// "find files named pancakes"
static SEARCH: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:find|look|search)(?: (?:for|in|through))?(?: (?:all|my|the))* files? (?:about|called|for|named|with)\s+(.+)$",
    )
});

/// "read *the budget file*"
static READ: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^(?:open|read|show)(?: me)? ((?:my|our|the) [\p{L} ]+ file)$"));

/// "make a folder 'holiday 2027'"
static NEW_FOLDER: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:add|create|make)(?: me)? (?:a|the)(?: new)? (?:directory|folder)(?: (?:called|named))? ["'“‘`]([^"”’`/\\]+)["'”’`]$"#,
    )
});

/// What a message that searches for files, creates a folder or lists one leads to.
pub(super) async fn answer(
    question: &Question<'_>,
    routed: &Routed,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let around = lookup.around;
    if let Some(found) = SEARCH.captures(question.text) {
        let words = Question::read(found.get(1)?.as_str());
        match find(&words, toolbox, lookup).await {
            Finding::Found(routed) => return Some(*routed),
            Finding::Nothing => match file_texts::find(&words, true, toolbox, lookup).await {
                Finding::Found(routed) => return Some(*routed),
                searched => {
                    let place = match searched {
                        Finding::Nothing => "name or text",
                        _ => "name",
                    };
                    let text = format!("I found no file with “{}” in its {place}.", words.text);
                    return Some(Routed::Said(text));
                }
            },
            Finding::Unavailable => {}
        }
    }
    if let Some(found) = file_types::answer(question, toolbox, lookup).await {
        return Some(found);
    }
    if let Some(found) = READ.captures(question.text)
        && let Finding::Found(routed) = find(&Question::read(&found[1]), toolbox, lookup).await
    {
        return Some(*routed);
    }
    if let Some(named) = NEW_FOLDER.captures(question.text) {
        let create = toolbox.first(Ability::CreateFolder)?;
        let path = match only_root(&create.server, toolbox, lookup).await {
            Some((_, root)) => format!("{}/{}", root.trim_end_matches('/'), &named[1]),
            None => named[1].to_owned(),
        };
        let arguments = abilities::arguments(&create, &[(PATH, json!(path))])?;
        return Some(steps::changes(vec![(create, arguments)], SUBJECT, &around));
    }
    // "List the files" is for the folder that the server allows, if there is only one.
    let Routed::Missing { route, names, .. } = routed else {
        return None;
    };
    let ability = toolbox.ability(&route.server, &route.tool)?;
    let is_folder = matches!(
        ability,
        Ability::ListFolder | Ability::ListSizes | Ability::ListTree
    );
    let [name] = names.as_slice() else { return None };
    if !is_folder || !PATH.contains(&name.as_str()) {
        return None;
    }
    let list = toolbox.at(&route.server, ability)?;
    let (mut steps, root) = only_root(&route.server, toolbox, lookup).await?;
    let mut arguments = route.arguments.as_object().cloned().unwrap_or_default();
    arguments.insert(name.clone(), json!(root));
    steps.push((list, arguments));
    Some(steps::calls(steps, SUBJECT, &around))
}

/// The files whose names have the words of a question. The only one is read.
pub(super) async fn find(question: &Question<'_>, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Finding {
    let needed = question.words.iter();
    let needed: Vec<&ContentWord> = needed
        .filter(|word| !HOLDERS.contains(&word.text.as_str()))
        .collect();
    let has_words = (1..=WORDS_MAX).contains(&needed.len());
    if !has_words || file_names::counts_rows(question, toolbox, lookup).await {
        return Finding::Unavailable;
    }
    let mut by_length = needed.clone();
    by_length.sort_by_key(|word| std::cmp::Reverse(word.stem().len()));
    let mut outcome = Finding::Unavailable;
    for search in toolbox.all(Ability::SearchFiles) {
        let Some((listed, roots)) = roots(&search.server, toolbox, lookup).await else {
            continue;
        };
        for root in roots.iter().take(ROOTS_MAX) {
            for word in by_length.iter().take(SEARCHES_MAX) {
                let Some((step, found)) = matches(&search, root, word, lookup).await else {
                    break;
                };
                outcome = Finding::Nothing;
                let named = found.iter().filter(|path| has_all(below(path, root), &needed));
                let mut named: Vec<String> = named.cloned().collect();
                // "The shopping list" is in shopping.txt, not in shop-info.txt.
                if named.len() > 1
                    && names_one(question)
                    && let Some(only) = file_names::alike(&named, &needed, false)
                {
                    named = vec![only];
                }
                let may_answer = match named.as_slice() {
                    [only] => file_texts::may_be_in(question, (&search.server, only), toolbox, lookup).await,
                    _ => true,
                };
                if !may_answer {
                    named.clear();
                }
                let mut steps = listed.clone();
                steps.push(step);
                let counted = match named.as_slice() {
                    [only] => file_names::counted(question, &search.server, only, toolbox, lookup).await,
                    _ => None,
                };
                let shown = match (counted, named.is_empty()) {
                    (Some(counted), _) => Some(counted),
                    (None, false) => shown(steps, &named, toolbox, lookup).await,
                    // The name has one word, and the text the others: "the wifi password" is in wifi.txt.
                    (None, true) => {
                        quoted_from_one(question, (&search.server, &found), &needed, toolbox, lookup).await
                    }
                };
                if let Some(routed) = shown {
                    return Finding::Found(Box::new(routed));
                }
            }
        }
    }
    if let Some((server, path)) = file_names::only_alike(question, toolbox, lookup).await
        && file_texts::may_be_in(question, (&server, &path), toolbox, lookup).await
        && let Some(opened) = file_names::opened(question, &server, &path, toolbox, lookup).await
    {
        return Finding::Found(Box::new(opened));
    }
    outcome
}

/// Whether a question is for a single text: "the shopping list", but not "my invoices".
fn names_one(question: &Question<'_>) -> bool {
    const TEXTS: [&str; 4] = ["document", "file", "list", "note"];
    question
        .words
        .iter()
        .any(|word| TEXTS.contains(&word.text.as_str()))
}

/// Reads the only file or lists the only folder; of several, the search shows them all.
async fn shown(
    mut steps: Vec<Step>,
    paths: &[String],
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let around = lookup.around;
    if let [only] = paths {
        let server = steps.last().map(|(tool, _)| Arc::clone(&tool.server))?;
        steps.extend(opened(&server, only, toolbox));
    } else if paths.iter().any(|path| !is_file(path))
        && let Some((search, arguments)) = steps.last().cloned()
        && let Some(refined) = without_folders(&search, arguments)
        && let Some(text) = lookup.text(&search, &refined).await
    {
        // A folder with the name is no match beside the files in it.
        let files: Vec<&str> = text
            .lines()
            .map(str::trim)
            .filter(|line| is_absolute(line))
            .collect();
        let only = match files.as_slice() {
            [only] => opened(&search.server, only, toolbox),
            _ => None,
        };
        if !files.is_empty() {
            steps.pop();
            steps.push((search, refined));
            steps.extend(only);
        }
    }
    Some(steps::calls(steps, SUBJECT, &around))
}

/// The call that shows a file or a folder; nothing for pictures and the like.
pub(super) fn opened(server: &str, path: &str, toolbox: &Toolbox) -> Option<Step> {
    let ability = match is_file(path) {
        true if is_binary(path) => return None,
        true => Ability::ReadFile,
        false => Ability::ListFolder,
    };
    let tool = toolbox.at(server, ability)?;
    let arguments = abilities::arguments(&tool, &[(PATH, json!(path))])?;
    Some((tool, arguments))
}

/// The lines that answer a question in the only one of a few files that has all words in its name or text.
async fn quoted_from_one(
    question: &Question<'_>,
    (server, paths): (&str, &[String]),
    words: &[&ContentWord],
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    if paths.len() > READS_MAX {
        return None;
    }
    let mut having = Vec::new();
    for path in paths.iter().filter(|path| is_file(path)) {
        let Some((read, arguments)) = opened(server, path, toolbox) else {
            continue;
        };
        let text = lookup.text(&read, &arguments).await;
        let has_all = |text: &String| words.iter().all(|word| word.is_in(path) || word.is_in(text));
        let text = text.filter(|text| has_all(text) && guides::has_event(question, text));
        having.extend(text.map(|text| (path, text)));
    }
    match having.as_slice() {
        [(path, text)] => file_texts::quoted(path, text, words, question),
        _ => None,
    }
}

/// The only file with these words in its path, and the calls that find it.
pub(super) async fn only_named(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<(Vec<Step>, String)> {
    let needed = question.words.iter();
    let needed: Vec<&ContentWord> = needed
        .filter(|word| !HOLDERS.contains(&word.text.as_str()))
        .collect();
    let longest = needed.iter().max_by_key(|word| word.stem().len())?;
    let mut files: Vec<(Vec<Step>, String)> = Vec::new();
    for search in toolbox.all(Ability::SearchFiles) {
        let Some((listed, roots)) = roots(&search.server, toolbox, lookup).await else {
            continue;
        };
        for root in roots.iter().take(ROOTS_MAX) {
            let Some((step, found)) = matches(&search, root, longest, lookup).await else {
                continue;
            };
            let named = found
                .into_iter()
                .filter(|path| is_file(path) && has_all(below(path, root), &needed));
            let steps: Vec<Step> = listed.iter().cloned().chain([step]).collect();
            files.extend(named.map(|path| (steps.clone(), path)));
        }
    }
    match files.len() {
        1 => files.pop(),
        _ => None,
    }
}

/// The folders that a server allows, with the call that lists them. Where no tool lists them, the folder that was listed last.
pub(super) async fn roots(
    server: &str,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<(Vec<Step>, Vec<String>)> {
    let Some(list) = toolbox.at(server, Ability::ListRoots) else {
        let earlier = &lookup.around.context.earlier;
        let path = PATH.iter().find_map(|name| earlier.get(*name)?.as_str())?;
        return (!is_file(path)).then(|| (Vec::new(), vec![path.to_owned()]));
    };
    let text = lookup.text(&list, &Arguments::new()).await?;
    let roots = text.lines().map(str::trim).filter(|line| is_absolute(line));
    let roots: Vec<String> = roots.map(str::to_owned).collect();
    (!roots.is_empty()).then(|| (vec![(list, Arguments::new())], roots))
}

/// The files of a server in all folders, without hidden ones.
pub(super) async fn all(server: &str, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Vec<String>> {
    let search = toolbox.at(server, Ability::SearchFiles)?;
    let pattern = match takes_globs(&search) {
        true => "**/*.*",
        false => ".",
    };
    let (_, roots) = roots(server, toolbox, lookup).await?;
    let mut paths = Vec::new();
    for root in &roots {
        let arguments = abilities::arguments(&search, &[(PATH, json!(root)), (PATTERN, json!(pattern))])?;
        let found = lookup.text(&search, &arguments).await?;
        let is_shown = |line: &&str| is_absolute(line) && is_file(line) && !is_hidden(below(line, root));
        let files = found.lines().map(str::trim).filter(is_shown);
        paths.extend(files.map(str::to_owned));
    }
    paths.sort_unstable();
    paths.dedup();
    Some(paths)
}

/// Whether a file has no text to read.
pub(super) fn is_binary(path: &str) -> bool {
    let ending = path.rsplit('.').next().unwrap_or_default().to_lowercase();
    BINARY.contains(&ending.as_str())
}

/// Whether a path leads through a folder that is not for people.
fn is_hidden(path: &str) -> bool {
    path.split(['/', '\\'])
        .any(|part| part.starts_with('.') || part == "node_modules")
}

pub(super) async fn only_root(
    server: &str,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<(Vec<Step>, String)> {
    let (listed, mut roots) = roots(server, toolbox, lookup).await?;
    let root = roots.pop()?;
    roots.is_empty().then_some((listed, root))
}

/// The search for names with a word, and the paths that it finds.
pub(super) async fn matches(
    search: &Arc<ToolDocument>,
    root: &str,
    word: &ContentWord,
    lookup: &mut Lookup<'_>,
) -> Option<(Step, Vec<String>)> {
    let pattern = match takes_globs(search) {
        true => glob(word.stem()),
        false => word.stem().to_owned(),
    };
    let arguments = abilities::arguments(search, &[(PATH, json!(root)), (PATTERN, json!(pattern))])?;
    let text = lookup.text(search, &arguments).await?;
    let paths = text.lines().map(str::trim).filter(|line| is_absolute(line));
    let paths: Vec<String> = paths.map(str::to_owned).collect();
    Some(((Arc::clone(search), arguments), paths))
}

pub(super) fn takes_globs(search: &ToolDocument) -> bool {
    search.description.to_lowercase().contains("glob") || search.description.contains("*.")
}

/// The pattern for names with a word, in all folders, with a small or a capital letter at the beginning of the word.
fn glob(stem: &str) -> String {
    let mut letters = stem.chars();
    let first = letters.next().unwrap_or('*');
    let first = match first.is_alphabetic() {
        true => format!("[{}{}]", first.to_lowercase(), first.to_uppercase()),
        false => first.to_string(),
    };
    format!("**/*{first}{}*", letters.as_str())
}

/// The same search for names with an ending.
fn without_folders(search: &ToolDocument, mut arguments: Arguments) -> Option<Arguments> {
    let name = abilities::name_of(search, PATTERN)?;
    let pattern = arguments.get(&name)?.as_str()?;
    let pattern = format!("{pattern}.*");
    arguments.insert(name, json!(pattern));
    takes_globs(search).then_some(arguments)
}

/// The part of a path below a folder.
fn below<'a>(path: &'a str, root: &str) -> &'a str {
    path.strip_prefix(root).unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_searched_in_all_folders() {
        assert_eq!(glob("invoic"), "**/*[iI]nvoic*");
        assert_eq!(glob("2027"), "**/*2027*");
        assert_eq!(
            below("/data/recipes/pancakes.md", "/data"),
            "/recipes/pancakes.md"
        );
    }

    #[test]
    fn searches_and_new_folders_are_recognised() {
        assert!(SEARCH.is_match("find files named pancakes") && SEARCH.is_match("search files for invoice"));
        assert!(!SEARCH.is_match("search the web for invoice templates"));
        let named = NEW_FOLDER.captures("make a folder \"holiday 2027\"");
        assert_eq!(
            named.map(|named| named[1].to_owned()).as_deref(),
            Some("holiday 2027")
        );
    }
}

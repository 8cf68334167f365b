//! Changes of lists that are text files: "take the onions off", "add butter and eggs to it", "add stamps to my shopping list". Each item has a line
//! of its own. The rest of the file stays as it is. In a list with [`checkboxes`], an item that is done is ticked. [`told_items`]: items that a message
//! names before it asks for the change; [`had_items`]: items that people say they have.

pub(super) mod checkboxes;
mod had_items;
mod told_items;

use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Value, json};
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, EDITS, PATH, Toolbox};
use super::additions::{self, POINTERS, QUOTES};
use super::paths;
use super::question::{ContentWord, Question};
use super::shown::Shown;
use super::{file_names, files, likeness, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::wording::request;
use checkboxes::Ticked;
use troupe_models::pattern::constant;

/// Longest item of an enumeration, in words: longer texts have an "and" of their own.
const ITEM_WORDS_MAX: usize = 3;
/// Most lines before a removed one that an edit repeats.
const LINES_MAX: usize = 20;
/// Names of lists that task servers keep, if there are any.
const TASK_LISTS: &[&str] = &["task", "tasks", "to do", "to-do", "todo", "todos"];
/// Lists with the item of "the gate is painted, tick it off", which names none.
const TICKED_LISTS: [&str; 2] = ["to do", "shopping"];

/// "add butter and eggs to it"
static ADD: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:add|append|put|write) (.+?) (?:at the (?:bottom|end) of|in|into|on|onto|to) (?:it|there|(?:my|our|that|the|this) (?:(.+) )?(?:file|list|note))$",
    )
});
/// "add butter", after the list was shown
static ADD_HERE: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^(?:add|put) (.+?)(?:,? (?:as well|too))?$"));
/// "take the onions off the list", "actually take the tea off again"
static REMOVE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:actually|and|but|oh|ok(?:ay)?|oops|please|so|sorry|then|well|yes) )*(?:check off|cross|delete|drop|erase|remove|scratch|strike|take|tick) (?:(?:off|out) )?(.+?)(?: (?:off|out))?( (?:from|in|of|off|on) (?:it|there|(?:my|our|that|the|this) (?:(.+) )?(?:file|list|note)|(?:(?:my|our|the) )?([\w-]+\.(?:md|txt))))?(?: (?:after all|again|as well|too))*$",
    )
});
/// "I bought the milk, *take it off the list*"
static BOUGHT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:i|we)(?:['’]ve| have)? (?:(?:actually|already|just|still) )*(?:bought|got|found|have|packed) (?:(?:enough|plenty of) )?(.+?)(?: already| at home| here| left| now)?,? (?:(?:and|so|please|you can) )*(?:cross|delete|remove|scratch|take|tick) (?:it|that|them|those)(?: off| out)?(?: again)?( (?:from|in|of|off|on) (?:it|there|(?:my|our|that|the|this) (?:(.+) )?(?:file|list|note)))?(?: again)?$",
    )
});
/// "the paint is here, *cross that off the list*"
static STATED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(.+?)[,;.:–-]* (?:(?:and|so|then|please|you can|can you|could you) )*(?:check|cross|delete|mark|remove|scratch|strike|take|tick) (?:it|that|them|this|those)(?: off| out| (?:as )?(?:done|finished))?(?: again)?( (?:from|in|of|off|on) (?:it|there|(?:my|our|that|the|this) (?:(.+) )?(?:file|list|note)))?(?: again)?$",
    )
});
/// "the mail is here, check it": without "off", it changes nothing.
static LOOKED_AT: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\b(?:check|mark) (?:it|that|them|this|those)(?: (?:again|from|in|of|on)\b.*)?$")
});
/// "the paint is here, *put it on the other list*": a statement with a request for a change.
static CHANGE_ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)(?:[,;.:–-]| and| so) (?:(?:and|so|then|please|you can|can you|could you) )*(?:add|cancel|change|correct|cross|delete|mark|move|note|put|record|remove|rename|replace|save|scratch|set|strike|switch|take|tick|update|write) (?:her|him|his|it|its|my|our|that|the|their|them|these|this|those)\b",
    )
});
/// What to say if it is unclear what changes.
pub(super) const UNCLEAR: &str = "I can't tell what to change. Name the entry and its list, file or table, for example “take the milk off the shopping list”.";
/// What says where something else belongs: "add a label *to the issue*".
static CONTAINER: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(?:for|from|in|into|on|onto|to) \S"));
/// Between the items of an enumeration.
static JOINT: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i),? and |, | & "));
/// "the butter"
static ARTICLE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)^(?:(?:also|some|the) )+"));

/// What a message does to a list.
#[derive(Debug, PartialEq)]
struct Edit<'a> {
    adds: bool,
    items: Vec<&'a str>,
    /// The words for the list; nothing for the one that was shown last.
    list: Option<&'a str>,
    /// Whether the message says that it is about a list.
    names_list: bool,
    /// Whether the item is a statement about it: "the paint is here".
    is_stated: bool,
    /// Whether people only say that they have the items. They may not speak of the list.
    is_had: bool,
}

impl<'a> Edit<'a> {
    fn read(message: &'a str) -> Option<Self> {
        if let Some(found) = STATED.captures(message)
            && !BOUGHT.is_match(message)
            && !LOOKED_AT.is_match(message)
            && !request::is_request(&found[1])
        {
            return Some(Self {
                adds: false,
                items: vec![found.get(1)?.as_str()],
                list: found.get(3).map(|list| list.as_str()),
                names_list: found.get(2).is_some(),
                is_stated: true,
                is_had: false,
            });
        }
        if let Some((item, list)) = told_items::read(message) {
            return Some(Self {
                adds: true,
                items: items(item),
                list,
                names_list: true,
                is_stated: false,
                is_had: false,
            });
        }
        let mut is_had = false;
        let (adds, names_list, said, list) = if let Some(found) = ADD.captures(message) {
            (true, true, found.get(1)?.as_str(), found.get(2))
        } else if let Some(found) = BOUGHT.captures(message).or_else(|| REMOVE.captures(message)) {
            (
                false,
                found.get(2).is_some(),
                found.get(1)?.as_str(),
                found.get(3).or(found.get(4)),
            )
        } else if let Some(item) = had_items::read(message) {
            is_had = true;
            (false, false, item, None)
        } else {
            let found = ADD_HERE.captures(message)?;
            if CONTAINER.is_match(message) || request::names_new_record(message) {
                return None;
            }
            (true, false, found.get(1)?.as_str(), None)
        };
        let items = items(said);
        let is_item = |item: &&str| {
            let is_named = !item.is_empty() && !POINTERS.contains(&item.to_lowercase().as_str());
            is_named && (is_short(item) || (adds && names_list))
        };
        items.iter().all(is_item).then(|| Self {
            adds,
            items,
            list: list.map(|list| list.as_str()),
            names_list,
            is_stated: false,
            is_had,
        })
    }
}

/// The items of an enumeration, without articles. Quoted and long texts are one item.
pub(super) fn items(said: &str) -> Vec<&str> {
    let said = said.trim();
    let plain = said.trim_matches(QUOTES);
    if plain.len() < said.len() {
        return vec![plain];
    }
    let parts: Vec<&str> = JOINT.split(said).map(without_article).collect();
    match parts.iter().all(|part| is_short(part)) {
        true => parts,
        false => vec![said],
    }
}

fn is_short(item: &str) -> bool {
    item.split_whitespace().count() <= ITEM_WORDS_MAX
}

fn without_article(item: &str) -> &str {
    let end = ARTICLE.find(item).map_or(0, |article| article.end());
    item[end..].trim()
}

/// Whether a message says something and asks for a change because of it.
pub(super) fn asks_for_change(question: &Question<'_>) -> bool {
    !request::is_question(question.text) && CHANGE_ASKED.is_match(question.text)
}

/// Whether a message may change a list.
pub(super) fn is_wished(question: &Question<'_>) -> bool {
    Edit::read(question.text).is_some()
}

/// The text file with a list, and its server: the one that these words name, or the one that was shown last.
pub(super) async fn file(
    list: Option<&str>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<(String, String)> {
    let (server, path) = match list {
        Some(list) => {
            let is_task_list = TASK_LISTS.contains(&list.to_lowercase().as_str());
            if is_task_list && toolbox.first(Ability::CreateTask).is_some() {
                return None;
            }
            let named = list
                .to_lowercase()
                .trim_end_matches(".md")
                .trim_end_matches(".txt")
                .replace("to-do", "todo")
                .replace("to do", "todo");
            let named = format!("the {named} list");
            let (server, path) = file_names::only_alike(&Question::read(&named), toolbox, lookup).await?;
            (server.to_string(), path)
        }
        None => shown.file.clone()?,
    };
    additions::is_text(&path).then_some((server, path))
}

/// The edit of a list that a message asks for; nothing if no such file is known.
pub(super) async fn answer(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let wished = Edit::read(question.text)?;
    if let Some(found) = file(wished.list, shown, toolbox, lookup).await
        && let Some(edit) = edited(question, &wished, found, toolbox, lookup).await
    {
        return Some(edit);
    }
    if wished.adds || wished.list.is_some() || !checkboxes::is_wished(question.text) {
        return None;
    }
    let wished = Edit {
        names_list: false,
        ..wished
    };
    for list in TICKED_LISTS {
        if let Some(found) = file(Some(list), shown, toolbox, lookup).await
            && let Some(edit) = edited(question, &wished, found, toolbox, lookup).await
        {
            return Some(edit);
        }
    }
    None
}

/// The edit of this file; nothing if it has no such item.
async fn edited(
    question: &Question<'_>,
    wished: &Edit<'_>,
    (server, path): (String, String),
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let edit = toolbox.at(&server, Ability::EditFile)?;
    let (read, arguments) = files::opened(&server, &path, toolbox)?;
    let text = lookup.text(&read, &arguments).await?;
    let edits = match wished.adds {
        // "Add butter" is for the file that was shown only if that is a list.
        true if !wished.names_list && file_names::items(&text).is_none() => return None,
        true => additions::added(&text, &wished.items)?,
        false if wished.is_had && !is_plain_list(&text) => return None,
        false => {
            let mut left_out = Vec::new();
            for item in &wished.items {
                let line = line_of(item, &text);
                match line.or_else(|| line_about(item, &text).filter(|_| wished.is_stated)) {
                    Some(line) => left_out.push(line),
                    None if wished.names_list => {
                        let name = paths::file_name(&path);
                        let (item, name) = (escape_markdown(item), escape_markdown(name));
                        return Some(Routed::Said(format!(
                            "I can't tell which line of {name} to remove: “{item}” must occur in exactly one line. Please quote the whole line."
                        )));
                    }
                    None => return None,
                }
            }
            let ticks = wished.is_had || checkboxes::is_wished(question.text);
            let ticked = ticks.then(|| checkboxes::ticked(&text, &left_out));
            match ticked.flatten() {
                Some(Ticked::Edits(edits)) => edits,
                Some(Ticked::Already) => {
                    let name = escape_markdown(paths::file_name(&path));
                    return Some(Routed::Said(format!(
                        "This is already ticked off in {name} (`{path}`)."
                    )));
                }
                None => without(&text, &left_out)?,
            }
        }
    };
    let arguments = abilities::arguments(&edit, &[(PATH, json!(path)), (EDITS, edits)])?;
    Some(steps::changes(
        vec![(edit, arguments)],
        files::SUBJECT,
        &lookup.around,
    ))
}

/// Whether a text is a list of things. The entries of other lists have values, such as "gate code: 5520".
fn is_plain_list(text: &str) -> bool {
    let items = file_names::items(text);
    items.is_some_and(|items| items.iter().all(|item| !item.contains(": ")))
}

/// The edit that ticks an item of the to-do list; nothing if no such file has it with an open checkbox.
pub(super) async fn done(
    item: &str,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let (server, path) = file(Some("to do"), shown, toolbox, lookup).await?;
    let edit = toolbox.at(&server, Ability::EditFile)?;
    let (read, arguments) = files::opened(&server, &path, toolbox)?;
    let text = lookup.text(&read, &arguments).await?;
    let Ticked::Edits(edits) = checkboxes::ticked(&text, &[line_of(item, &text)?])? else {
        return None;
    };
    let arguments = abilities::arguments(&edit, &[(PATH, json!(path)), (EDITS, edits)])?;
    let steps = vec![(edit, arguments)];
    Some(steps::changes(steps, files::SUBJECT, &lookup.around))
}

/// The place of the only line about an item. "Milk" is a line of its own beside "oat milk".
pub(super) fn line_of(item: &str, text: &str) -> Option<usize> {
    let wanted = Question::read(item);
    let words = wanted
        .words
        .iter()
        .filter(|word| !files::HOLDERS.contains(&word.text.as_str()));
    let words: Vec<&ContentWord> = words.collect();
    if words.is_empty() {
        return None;
    }
    for likeness_min in [likeness::SAME, likeness::SLIP] {
        let has_all = |line: &str| {
            words
                .iter()
                .all(|word| likeness::in_text(word, line) >= likeness_min)
        };
        let lines = text.lines().enumerate().filter(|(_, line)| has_all(line));
        let lines: Vec<(usize, &str)> = lines.collect();
        let is_whole = |line: &str| Question::read(line).words.len() == words.len();
        let whole: Vec<&(usize, &str)> = lines.iter().filter(|(_, line)| is_whole(line)).collect();
        match (whole.as_slice(), lines.as_slice()) {
            ([(place, _)], _) | (_, [(place, _)]) => return Some(*place),
            (_, []) => {}
            _ => return None,
        }
    }
    None
}

/// The place of the only line with most words of a statement: "order paint" for "the paint is here".
fn line_about(statement: &str, text: &str) -> Option<usize> {
    let said = Question::read(statement);
    let shared = text.lines().map(|line| {
        let is_in = |word: &&ContentWord| likeness::in_text(word, line) >= likeness::MEANING;
        said.words.iter().filter(is_in).count()
    });
    let shared: Vec<usize> = shared.collect();
    // "Tom's booking is finished" is not about "book the roofer".
    let is_about = |most: &usize| *most * 3 > said.words.len();
    let most = shared.iter().copied().max().filter(is_about)?;
    let mut places = (0..shared.len()).filter(|place| shared[*place] == most);
    let only = places.next()?;
    places.next().is_none().then_some(only)
}

/// The edit that leaves out lines of a text. It repeats the lines beside them, so that it fits only there.
fn without(text: &str, left_out: &[usize]) -> Option<Value> {
    let lines: Vec<&str> = text.lines().collect();
    let (first, last) = (*left_out.iter().min()?, *left_out.iter().max()?);
    let end = (last + 2).min(lines.len());
    let newline = additions::newline_of(text);
    let begins = (0..=first.saturating_sub(1)).rev().take(LINES_MAX);
    let mut edits = begins.filter_map(|begin| {
        let old = lines.get(begin..end)?.join(newline);
        let kept = (begin..end).filter(|place| !left_out.contains(place));
        let kept: Vec<&str> = kept.map(|place| lines[place]).collect();
        let is_clear = text.matches(old.as_str()).count() == 1;
        is_clear.then(|| json!([{"oldText": old, "newText": kept.join(newline)}]))
    });
    edits.next()
}

#[cfg(test)]
mod tests;

//! Words in the texts of files: "which of my notes mentions the plumber?" The server's own search is used if it has one. Otherwise a few files
//! are read.

mod asked_times;
mod neighbours;
mod open_tasks;
mod outcome;

use std::sync::{Arc, LazyLock};

use jiff::Zoned;
use regex::Regex;
use serde_json::{Value, json};

use super::abilities::{self, Ability, HEAD, PATH, TEXT, Toolbox};
use super::guides::steps_in_order;
use super::judged::{self, Judgement, Statement};
use super::lines::{self, Search};
use super::question::{ContentWord, Question, has_all};
use super::quotes::{self, FILES_QUOTED_MAX, LINES_QUOTED_MAX};
use super::shown::Shown;
use super::{Finding, files, paths, settings_files, steps, typing_errors};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::index::document::ToolDocument;
use crate::router::planner::Arguments;
pub(super) use asked_times::may_be_in;
use outcome::Searched;
use troupe_models::pattern::constant;

/// Files that are read for one message. Each takes a call.
const FILES_MAX: usize = 60;
/// Lines that are read of each file, if the tool can read a part.
const LINES_READ_MAX: usize = 2_000;
/// Longest beginning of a text that is searched, in bytes: all words are compared.
const TEXT_BYTES_MAX: usize = 64 * 1024;
/// Most words that are searched for.
const WORDS_MAX: usize = 8;
/// They say that something is in a text, not what.
const VERBS: &[&str] = &[
    "anywhere",
    "contain",
    "contains",
    "down",
    "jot",
    "jotted",
    "mention",
    "mentioned",
    "mentions",
    "phrase",
    "put",
    "save",
    "saved",
    "say",
    "says",
    "text",
    "texts",
    "word",
    "write",
    "wrote",
];

/// First words after "have" that do not begin the name of a thing.
const NO_THINGS: &[&str] = &["been", "i", "no", "to", "we", "you"];

/// Questions for a number, a date or a time.
static VALUE_ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:at what time|how (?:far|high|late|long|many|much|old|tall)|(?:what|which) (?:date|day|time|year)|when)\b|\b(?:code|cost|date|number|phone|pin|price|tel|time)$",
    )
});
/// "which of my notes mentions the plumber"
static HOLDER_FIRST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:what|which)(?: one)?|is there|are there|do|does|find|list|show(?: me)?)(?: (?:all|an?|any|every|one))?(?: of)?(?: (?:my|our|the|these|those))?(?: text)? (?:files?|lists?|notes?)(?: that| which)? (?:contain(?:s|ing)?|ha(?:s|ve)|includ(?:es?|ing)|mention(?:s|ing)?|says?|talks? about|(?:is|are) about)(?: (?:any|some)thing about)?(?: the (?:name|phrase|text|word))? (.+)$",
    )
});
/// "in which file is the plumber mentioned"
static HOLDER_LEADS: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^in (?:what|which)(?: one)?(?: of (?:my|our|the))? (?:files?|lists?|notes?) (?:are|did|do|have|is|was|were) (?:(?:i|we) )?(.+)$",
    )
});
/// "is the plumber mentioned in any file"
static HOLDER_LAST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:are|is) (.+?) (?:mentioned|written down) (?:anywhere|(?:somewhere )?in (?:(?:any|one) of )?(?:any|my|one|our|the)(?: of my)? (?:files?|lists?|notes?))$",
    )
});

/// What a question searches the texts of files for.
fn searched(question: &str) -> Option<&str> {
    let patterns = [&HOLDER_FIRST, &HOLDER_LEADS, &HOLDER_LAST];
    let found = patterns.iter().find_map(|pattern| pattern.captures(question))?;
    let thing = found.get(1)?.as_str();
    // "Which files have I changed" is about no text.
    let first = thing.split_whitespace().next().unwrap_or_default().to_lowercase();
    (!NO_THINGS.contains(&first.as_str())).then_some(thing)
}

/// Whether a question is for a file by its text.
pub(super) fn is_asked(question: &Question<'_>) -> bool {
    searched(question.text).is_some()
}

/// The files whose texts have what a question searches for; nothing if there are none.
pub(super) async fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let about = Question::read(searched(question.text)?);
    match find(&about, true, toolbox, lookup).await {
        Finding::Found(found) => Some(*found),
        Finding::Nothing | Finding::Unavailable => None,
    }
}

/// The lines that have the words of a question. `is_own` tells whether the question is for something of the person's own.
pub(super) async fn find(
    question: &Question<'_>,
    is_own: bool,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Finding {
    let searched = search(question, None, toolbox, lookup).await;
    let answers = searched.answers(is_own);
    match searched.found.filter(|_| answers) {
        Some(found) => Finding::Found(Box::new(found)),
        // "Nothing found" is a fact only if all files were read.
        None if searched.is_complete => Finding::Nothing,
        None => Finding::Unavailable,
    }
}

/// The lines that fit a question best, whether they answer it or not. `shown` is what the question may go on from; without it, only words are
/// searched for, and nothing is judged.
pub(super) async fn search(
    question: &Question<'_>,
    shown: Option<&Shown>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Searched {
    // A server's own search finds only what is spelled as in its texts.
    if !toolbox.all(Ability::SearchText).is_empty() {
        return search_as_typed(question, question.text, shown, toolbox, lookup).await;
    }
    let mut known: Vec<(String, String)> = Vec::new();
    for read in toolbox.all(Ability::ReadFile) {
        let texts = contents(&read, searched_text, toolbox, lookup).await;
        known.extend(texts.into_iter().flat_map(|(texts, _)| texts));
    }
    let said = known
        .iter()
        .flat_map(|(path, text)| [paths::file_name(path), text.as_str()]);
    let whole = question.text;
    match for_setting(whole, &known).or_else(|| typing_errors::corrected(question, said)) {
        Some(reworded) => search_as_typed(&Question::read(&reworded), whole, shown, toolbox, lookup).await,
        None => search_as_typed(question, whole, shown, toolbox, lookup).await,
    }
}

/// Whether a question names a settings file as the place of its answer.
pub(super) fn names_settings_file(question: &Question<'_>) -> bool {
    let name = paths::IN_FILE
        .captures(question.text)
        .and_then(|found| found.get(1));
    name.is_some_and(|name| settings_files::Format::of(name.as_str()).is_some())
}

/// A question for a setting without the name of its file, whose words would match other settings: "mail" in "the port in mail.ini".
fn for_setting(question: &str, texts: &[(String, String)]) -> Option<String> {
    let name = paths::IN_FILE.captures(question)?.get(1)?.as_str();
    settings_files::Format::of(name)?;
    let rest = format!("{}?", paths::IN_FILE.replace(question, ""));
    let exists = texts.iter().any(|(path, _)| paths::ends_with(path, name));
    (exists && !searched_words(&Question::read(&rest)).is_empty()).then_some(rest)
}

/// `whole` is the question as it was asked, which may name a file.
async fn search_as_typed(
    question: &Question<'_>,
    whole: &str,
    shown: Option<&Shown>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Searched {
    let mut searched = Searched {
        found: None,
        share: 0.0,
        is_complete: false,
        closest: None,
        is_near: false,
        verdict: None,
    };
    let needed = searched_words(question);
    let is_judged = shown.is_some();
    // The model reads a question with many words, too.
    let has_few_words = needed.len() <= WORDS_MAX;
    if question.is_long() || needed.is_empty() || !(has_few_words || is_judged) {
        return searched;
    }
    if has_few_words && let Some(found) = by_server(&needed, toolbox, lookup).await {
        return Searched {
            found: Some(found),
            share: 1.0,
            is_complete: true,
            ..searched
        };
    }
    let shown = shown.filter(|_| question.goes_on);
    let before = shown.and_then(|shown| shown.question_before(question));
    let before = before.map(Question::read);
    let context = before.iter().flat_map(searched_words);
    let context: Vec<&ContentWord> = context
        .filter(|word| needed.iter().all(|needed| needed.term != word.term))
        .take(WORDS_MAX)
        .collect();
    let file = shown.and_then(|shown| shown.file.as_ref());
    let search = Search {
        words: &needed,
        context: &context,
        file: file.map(|(_, path)| path.as_str()),
        wants_value: VALUE_ASKED.is_match(question.text),
    };
    let mut all_texts: Vec<(String, String)> = Vec::new();
    for read in toolbox.all(Ability::ReadFile) {
        let Some((mut texts, is_complete)) = contents(&read, searched_text, toolbox, lookup).await else {
            continue;
        };
        keep_named(whole, &mut texts);
        open_tasks::keep(question, &mut texts);
        searched.is_complete |= is_complete;
        if has_few_words
            && let Some(best) = lines::best(&texts, &search)
            && best.share > searched.share
        {
            searched.share = best.share;
            searched.is_near = best.is_near;
            let mut files = asked_times::preferred(question, best.files);
            asked_times::leave_out_incomplete(question, &best.complete, &mut files);
            let files = neighbours::with_lines(question, files, &texts, &Zoned::now());
            searched.closest = Some(quotes::in_words(&quotes::closest(&files, &texts)));
            let first = files
                .first()
                .and_then(|(path, lines)| Some((*path, *lines.first()?)));
            let steps = first.and_then(|first| steps_in_order::whole(question, first, &texts));
            let lines = || quotes::in_words(&quotes::quotations(&files));
            let said = || Routed::Said(steps.unwrap_or_else(lines));
            searched.found = asked_times::may_answer(question, &files).then(said);
        }
        all_texts.extend(texts);
    }
    if is_judged {
        let statements = all_texts
            .iter()
            .flat_map(|(path, text)| judged::of_text(path, text));
        let known: Vec<Statement<'_>> = statements.collect();
        let mut statements = known.clone();
        if let Some(answer) = shown.and_then(|shown| shown.answer.as_deref()) {
            leave_out_told(question, answer, &mut statements);
        }
        asked_times::leave_out_repetitions(question, &mut statements);
        let before = before.as_ref().map(|before| before.text);
        let priced = judged::stated_price(question, &statements);
        let judgement = judged::judge(question, before, statements, lookup.reranker).await;
        // Of a question that goes on from another one, the model may miss what it is about.
        if let Some(judgement) = judgement.filter(|judgement| judgement.answers() || !question.goes_on) {
            let first = judgement.best.first().copied();
            let best = neighbours::with_statements(question, &judgement.best, &known, &Zoned::now());
            searched.judge(&Judgement { best, ..judgement }, question);
            let steps =
                first.and_then(|first| steps_in_order::whole(question, (first.path, first.text), &all_texts));
            searched.widen(steps);
        }
        searched.tell_price(priced);
    }
    searched
}

/// Keeps only the file that a question names as the place of its answer, if there is such a file.
fn keep_named(question: &str, texts: &mut Vec<(String, String)>) {
    let named = paths::IN_FILE
        .captures_iter(question)
        .filter_map(|found| found.get(1));
    let named: Vec<&str> = named.map(|name| name.as_str()).collect();
    let is_named = |(path, _): &(String, String)| named.iter().any(|name| paths::ends_with(path, name));
    if texts.iter().any(is_named) {
        texts.retain(is_named);
    }
}

/// Leaves out what the last answer said if the question names something else that is in another statement: "and how much are the tickets?"
fn leave_out_told(question: &Question<'_>, answer: &str, statements: &mut Vec<Statement<'_>>) {
    let is_elsewhere = |statement: &Statement<'_>| question.is_in(statement.text);
    if question.has_pronoun || !statements.iter().any(is_elsewhere) {
        return;
    }
    let has_word = |text: &str| question.words.iter().any(|word| word.is_in(text));
    statements.retain(|statement| has_word(statement.text) || !answer.contains(statement.text));
}

/// The words of a question that a text may have.
fn searched_words<'a>(question: &'a Question<'_>) -> Vec<&'a ContentWord> {
    let words = question.words.iter().filter(|word| {
        let text = word.text.as_str();
        !files::HOLDERS.contains(&text) && !VERBS.contains(&text)
    });
    words.collect()
}

/// The texts of a server's files by their paths, and whether these are all; nothing if the files cannot be listed.
pub(super) async fn texts(
    read: &Arc<ToolDocument>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<(Vec<(String, String)>, bool)> {
    contents(read, written_text, toolbox, lookup).await
}

/// The text of a file as it is written. A JSON file arrives as a value, without its text.
fn written_text(_: &str, content: Value) -> Option<String> {
    match content {
        Value::String(text) => Some(text),
        _ => None,
    }
}

/// The text of a file, or its settings as lines. An edit cannot refer to these lines.
fn searched_text(path: &str, content: Value) -> Option<String> {
    match content {
        Value::Object(members) => settings_files::object_as_lines(&members),
        Value::String(text) => settings_files::as_lines(path, &text).or(Some(text)),
        _ => None,
    }
}

/// As [`texts`], with the text that `text_of` makes of the content of each file.
async fn contents(
    read: &Arc<ToolDocument>,
    text_of: fn(&str, Value) -> Option<String>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<(Vec<(String, String)>, bool)> {
    let mut paths = files::all(&read.server, toolbox, lookup).await?;
    paths.retain(|path| !files::is_binary(path));
    let is_whole = paths.len() <= FILES_MAX;
    paths.truncate(FILES_MAX);
    let head = abilities::name_of(read, HEAD);
    let arguments = paths.iter().map(|path| {
        let mut arguments = abilities::arguments(read, &[(PATH, json!(path))])?;
        arguments.extend(head.clone().map(|name| (name, json!(LINES_READ_MAX))));
        Some(arguments)
    });
    let arguments: Vec<Arguments> = arguments.collect::<Option<_>>()?;
    let contents = paths.iter().zip(lookup.values(read, &arguments).await);
    let texts: Vec<Option<String>> = contents.map(|(path, content)| text_of(path, content?)).collect();
    let is_read = |text: &Option<String>| text.as_ref().is_some_and(|text| text.len() <= TEXT_BYTES_MAX);
    let is_complete = is_whole && texts.iter().all(is_read);
    let texts = paths
        .into_iter()
        .zip(texts)
        .filter_map(|(path, text)| Some((path, beginning(text?))));
    Some((texts.collect(), is_complete))
}

/// The part of a text that is searched.
fn beginning(mut text: String) -> String {
    let mut ends = (0..=TEXT_BYTES_MAX.min(text.len())).rev();
    let end = ends.find(|end| text.is_char_boundary(*end));
    text.truncate(end.unwrap_or_default());
    text
}

/// The lines of one file that have the words best; nothing if it has none.
pub(super) fn quoted(
    path: &str,
    text: &str,
    words: &[&ContentWord],
    question: &Question<'_>,
) -> Option<Routed> {
    let is_settings = settings_files::Format::of(path).is_some();
    let is_searched = |word: &&ContentWord| !is_settings || !word.is_in(paths::file_name(path));
    let searched: Vec<&ContentWord> = words.iter().copied().filter(is_searched).collect();
    let search = Search {
        words: if searched.is_empty() { words } else { &searched },
        context: &[],
        file: None,
        wants_value: VALUE_ASKED.is_match(question.text),
    };
    let text = settings_files::as_lines(path, text).unwrap_or_else(|| text.to_owned());
    let texts = [(path.to_owned(), text)];
    let files = asked_times::preferred(question, lines::best(&texts, &search)?.files);
    let files = neighbours::with_lines(question, files, &texts, &Zoned::now());
    let said = || Routed::Said(quotes::in_words(&quotes::quotations(&files)));
    asked_times::may_answer(question, &files).then(said)
}

/// What the search of a server finds in texts.
async fn by_server(needed: &[&ContentWord], toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Routed> {
    let longest = needed.iter().max_by_key(|word| word.stem().len())?;
    for search in toolbox.all(Ability::SearchText) {
        let roots = files::roots(&search.server, toolbox, lookup).await;
        let roots = roots.map_or_else(|| vec![".".to_owned()], |(_, roots)| roots);
        for root in &roots {
            let values = [(PATH, json!(root)), (TEXT, json!(longest.stem()))];
            let Some(arguments) = abilities::arguments(&search, &values) else {
                break;
            };
            match lookup.value(&search, &arguments).await {
                Some(Value::String(text)) => {
                    let lines = text.lines().filter(|line| has_all(line, needed));
                    let lines = lines
                        .take(FILES_QUOTED_MAX * LINES_QUOTED_MAX)
                        .map(quotes::quotation);
                    let lines: Vec<String> = lines.collect();
                    if !lines.is_empty() {
                        return Some(Routed::Said(lines.join("\n")));
                    }
                }
                Some(found) if has_all(&found.to_string(), needed) => {
                    let step = (Arc::clone(&search), arguments);
                    return Some(steps::calls(vec![step], files::SUBJECT, &lookup.around));
                }
                _ => {}
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_for_texts_are_recognised() {
        for (message, thing) in [
            ("which of my notes mentions the plumber?", Some("the plumber")),
            ("what file has the boiler number", Some("the boiler number")),
            (
                "find the note that says something about the boiler",
                Some("the boiler"),
            ),
            ("do any of my files mention the plumber", Some("the plumber")),
            (
                "in which file did I write about the plumber",
                Some("write about the plumber"),
            ),
            ("is the plumber mentioned in any of my files", Some("the plumber")),
            ("which file is the biggest", None),
            ("find files named pancakes", None),
            ("which files have I changed today", None),
            ("what has the plumber said", None),
        ] {
            assert_eq!(searched(Question::read(message).text), thing, "{message}");
        }
    }

    #[test]
    fn the_best_lines_are_quoted_with_their_file() {
        let question = Question::read("when does the plumber come?");
        let words: Vec<&ContentWord> = question.words.iter().collect();
        let text = "Boiler: serviced in May\nPlumber: Monday at 8\nGarden gate: green";
        let Some(Routed::Said(said)) = quoted("/data/house.txt", text, &words, &question) else {
            panic!("nothing quoted");
        };
        assert_eq!(
            said,
            "In house.txt (`/data/house.txt`):\n\n> Plumber: Monday at 8"
        );
        for other in ["Garden gate: green", "Plumber: what to ask"] {
            assert!(
                quoted("/data/house.txt", other, &words, &question).is_none(),
                "{other}"
            );
        }
    }

    #[test]
    fn a_setting_is_quoted_with_its_section() {
        let question = Question::read("what is the imap port in mail.ini?");
        let words: Vec<&ContentWord> = question.words.iter().collect();
        let text = "[smtp]\nhost = mail.local\nport = 587\n[imap]\nhost = inbox.local\nport = 993";
        let Some(Routed::Said(said)) = quoted("/mail.ini", text, &words, &question) else {
            panic!("nothing quoted");
        };
        assert!(
            said.contains("imap › port: 993") && !said.contains("587"),
            "{said}"
        );
    }

    #[test]
    fn the_name_of_a_settings_file_is_not_searched_for() {
        let texts = ["/mail.ini", "/mail.txt"].map(|path| (path.to_owned(), String::new()));
        for (question, searched) in [
            ("what is the port in mail.ini", Some("what is the port?")),
            ("what is in mail.ini", None),
            ("what is the port in other.ini", None),
            ("what is the port in mail.txt", None),
        ] {
            assert_eq!(for_setting(question, &texts).as_deref(), searched, "{question}");
        }
    }

    #[test]
    fn only_the_named_file_is_searched() {
        let all = [
            "/app/config.json",
            "/app/deploy/config.json",
            "/myapp/config.json",
        ];
        for (question, kept) in [
            ("what is the port in app/config.json", &all[..1]),
            ("what is the port in the file deploy/Config.json", &all[1..2]),
            ("what is the port in config.json", &all[..]),
            ("what is the port in other.json", &all[..]),
            ("which file mentions app/config.json", &all[..]),
        ] {
            let mut texts = all.map(|path| (path.to_owned(), String::new())).to_vec();
            keep_named(question, &mut texts);
            let paths: Vec<&str> = texts.iter().map(|(path, _)| path.as_str()).collect();
            assert_eq!(paths, kept, "{question}");
        }
    }

    #[test]
    fn the_beginning_of_a_long_text_is_searched() {
        assert_eq!(beginning("short".to_owned()), "short");
        let text = "ä".repeat(TEXT_BYTES_MAX);
        assert_eq!(beginning(format!("a{text}")).len(), TEXT_BYTES_MAX - 1);
    }
    #[test]
    fn a_question_for_something_else_does_not_repeat_the_last_answer() {
        let told = "In fair.txt (`/data/fair.txt`):\n\n> The gates open at 10";
        let left = |message: &str| {
            let texts = ["The gates open at 10", "Parking: 4 euros"];
            let statement = |text| Statement {
                path: "/data/fair.txt",
                name: "fair.txt",
                heading: "",
                text,
                is_row: false,
            };
            let mut statements = texts.map(statement).to_vec();
            leave_out_told(&Question::read(message), told, &mut statements);
            statements.len()
        };
        assert_eq!(left("and how much is the parking?"), 1);
        assert_eq!(left("and which gates?"), 2);
        assert_eq!(left("and the address?"), 2);
    }
}

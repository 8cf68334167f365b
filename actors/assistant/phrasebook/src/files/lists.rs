//! Showing and changing lists, and adding lines to other texts.

use troupe_protocol::text::{counted, escape_markdown};

use super::entries::{self, Entry};
use super::folders::{self, File, Text, name_terms};
use super::request::{Action, LINES_MAX, LISTS, Request, Stop, Tried};
use super::request::{answered, bullets, contains, fits, only, quoted, shown, unchanged};
use crate::asking::{Ability, Outcome, Thing, ThingKind};
use crate::matcher::Sentence;

/// Longest entry of a list without bullets, and longest of several entries in one message.
const ENTRY_WORDS_MAX: usize = 5;

struct List<'a> {
    request: &'a Request<'a>,
    text: &'a Text,
    file: &'a File,
    entries: Vec<Entry<'a>>,
}

pub async fn answer(request: &Request<'_>) -> Tried {
    let recipe = request.found.recipe;
    let items = items(request, "item")?;
    let mut files = candidates(request)?;
    files.retain(File::is_prose);
    let (texts, unread) = folders::texts(request.ask.tools, &Vec::from_iter(&files)).await;
    unread.map_or(Ok(()), Err)?;
    let mut lists = Vec::from_iter(texts.iter().map(|text| List {
        request,
        text,
        file: &text.file,
        entries: entries::entries(text.text(), text.file.stem()),
    }));
    let is_named = ["list", "file", "it"].iter().any(|slot| request.has(slot));
    let suits_any_text = is_named && matches!(recipe.does, Action::Add | Action::Remove | Action::Swap);
    lists.retain(|list| suits_any_text || list.is_list());
    if !is_named && matches!(recipe.does, Action::Remove | Action::Tick | Action::Swap) {
        lists.retain(|list| list.meant(&items).is_ok());
    }
    only(lists.iter().map(|list| list.file).collect())?;
    let list = lists.first().ok_or(Stop::Unfit)?;
    match recipe.does {
        Action::Has => Ok(list.said(Vec::from_iter(items.iter().map(|item| list.has(item))).join(" "))),
        Action::Add => list.add(&items),
        Action::Swap => list.swap(&items),
        Action::Remove | Action::Tick => list.remove(&list.meant(&items)?),
        Action::Clear if !list.entries.is_empty() => list.remove(&Vec::from_iter(&list.entries)),
        _ => Ok(list.show()),
    }
}

fn is_named_like_list(request: &Request<'_>, file: &File) -> bool {
    let name = file.stem().to_lowercase().replace(['-', '_'], " ");
    contains(
        &LISTS,
        "list_word",
        &request.words(&name.replace("list", " list")),
    )
}

/// The files that may be meant.
fn candidates(request: &Request<'_>) -> Tried<Vec<File>> {
    let recipe = request.found.recipe;
    let listing = request.listing;
    let has_tasks = request.ask.tools.first(Ability::ListTasks).is_some();
    fits(!has_tasks || recipe.list.as_deref() != Some("todo"))?;
    let Some(name) = request.found.text("list").or(recipe.list.as_deref()) else {
        if let Some(file) = request.file()?.or_else(|| shown(request.ask)) {
            return Ok(vec![file]);
        }
        let lists = listing.files().filter(|file| is_named_like_list(request, file));
        return fits(!has_tasks).map(|()| lists.cloned().collect());
    };
    let words = request.words(name);
    let others = if LISTS.is("names", &words) {
        LISTS.entry("names", &words, 0)
    } else {
        None
    };
    fits(others.is_some() || !contains(&LISTS, "between", &words))?;
    for name in [name].into_iter().chain(others.unwrap_or_default().0.split(' ')) {
        let mut files = listing.called(name);
        // "Guest wifi.txt" is no guest list.
        files.retain(|file| name_terms(file.stem()) == name_terms(name) || is_named_like_list(request, file));
        if !files.is_empty() {
            return Ok(files.into_iter().cloned().collect());
        }
    }
    Err(Stop::Unfit)
}

/// The entries that a slot names: "jam, honey and the tea".
fn items(request: &Request<'_>, slot: &str) -> Tried<Vec<String>> {
    if !request.has(slot) {
        return Ok(Vec::new());
    }
    let all = request.literal(slot)?;
    let mut parts = Vec::new();
    let mut start = 0;
    for at in 0..all.words.len() {
        if at >= start
            && let Some(end) = LISTS.longest("separator", &all, at)
        {
            parts.push(all.part(start..at));
            start = end;
        }
    }
    parts.push(all.part(start..all.words.len()));
    let is_task = |part: &Sentence| LISTS.entry("verb", part, 0).is_some();
    let is_one = request.does(Action::Swap) || (is_task(&all) && !parts.iter().all(is_task));
    if is_one || parts.iter().any(|part| part.words.len() > ENTRY_WORDS_MAX) {
        parts = vec![all];
    }
    let item = |part: &Sentence| {
        let item = part.written(LISTS.longest("article", part, 0).unwrap_or(0)..part.words.len());
        fits(!LISTS.is("vague", part) && !item.trim().is_empty()).map(|()| item.to_owned())
    };
    parts.iter().map(item).collect()
}

fn enumerated<'t>(texts: impl IntoIterator<Item = &'t str>) -> String {
    let texts = texts.into_iter().take(LINES_MAX);
    match Vec::from_iter(texts.map(quoted)).as_slice() {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        one => one.concat(),
    }
}

fn names(entries: &[&Entry<'_>]) -> String {
    enumerated(entries.iter().map(|entry| entry.words))
}

impl<'a> List<'a> {
    fn is_called_list(&self) -> bool {
        self.request.has("list") || is_named_like_list(self.request, self.file)
    }

    /// A letter is no list, and must not be emptied.
    fn is_list(&self) -> bool {
        let is_prose =
            |words: &str| words.split(' ').count() > ENTRY_WORDS_MAX || words.contains([':', '=', '.']);
        let is_item = |entry: &Entry<'_>| entry.has_bullet() || !is_prose(entry.words);
        self.is_called_list() || self.entries.iter().all(is_item)
    }

    fn said(&self, text: String) -> Outcome {
        answered(text, self.file, &self.text.read)
    }

    /// The entries with just the words of an item, or else those with more words; open ones before ticked ones.
    fn matching(&self, item: &str) -> (Vec<&Entry<'a>>, bool) {
        let terms = name_terms(item);
        let is_same = |entry: &Entry<'_>| !terms.is_empty() && entry.terms.len() == terms.len();
        let found = folders::best(&self.entries, |entry| {
            let has_all = !terms.is_empty() && terms.iter().all(|term| entry.terms.contains(term));
            (has_all || entry.words.eq_ignore_ascii_case(item)).then_some((!is_same(entry), entry.is_done()))
        });
        let are_same = found.first().is_some_and(|entry| is_same(entry));
        (found, are_same)
    }

    /// The entry for each item. A line that names further things is not the entry of one of them.
    fn meant(&self, items: &[String]) -> Tried<Vec<&Entry<'a>>> {
        let is_whole = |entry: &Entry<'_>| {
            let words = self.request.words(entry.words);
            let is_deed = matches!(LISTS.entry("verb", &words, 0), Some(("does", _)));
            self.is_list()
                && !(is_deed && self.request.found.recipe.loose)
                && !contains(&LISTS, "separator", &words)
        };
        let entry = |item: &String| {
            let (found, is_same) = self.matching(item);
            let item = quoted(item);
            let file = self.file;
            let reason = match found.as_slice() {
                [] => format!("{item} is not in {file}"),
                [first, rest @ ..] if is_same || (rest.is_empty() && is_whole(first)) => return Ok(*first),
                _ => format!("{item} is only a part of {} in {file}", names(&found)),
            };
            Err(unchanged(reason))
        };
        match self.matching(&items.join(" ")) {
            (found, true) => Ok(found[..1].to_vec()),
            _ => items.iter().map(entry).collect(),
        }
    }

    fn show(&self) -> Outcome {
        let mut entries = Vec::from_iter(&self.entries);
        entries.retain(|entry| !entry.is_done() || !self.request.has("open"));
        let line =
            |entry: &&Entry<'_>| escape_markdown(entry.words) + if entry.is_done() { " (done)" } else { "" };
        let count = counted(
            entries.len(),
            if self.request.has("open") {
                "open item"
            } else {
                "item"
            },
        );
        let text = format!(
            "{} has {count}.\n{}",
            self.file,
            bullets(entries.iter().map(line))
        );
        let things = entries.iter().take(LINES_MAX).map(|entry| Thing {
            kind: ThingKind::Entry,
            name: entry.words.to_owned(),
            ..self.file.thing()
        });
        self.said(text.trim_end().to_owned()).noting(|memo| {
            memo.things.splice(..0, things);
            memo.amount = Some(entries.len().to_string());
        })
    }

    fn has(&self, item: &str) -> String {
        let terms = name_terms(item);
        let (found, is_same) = self.matching(item);
        let file = self.file;
        let mut near = Vec::from_iter(&self.entries);
        near.retain(|entry| entry.terms.iter().any(|term| terms.contains(term)));
        match found.first() {
            Some(entry) if entry.is_done() => format!("{} is ticked off in {file}.", quoted(entry.words)),
            Some(entry) if is_same => format!("Yes, {} is in {file}.", quoted(entry.words)),
            Some(_) => format!("{file} has {}.", names(&found)),
            None if near.is_empty() => format!("No, {} is not in {file}.", quoted(item)),
            None => format!("{} is not in {file}, but it has {}.", quoted(item), names(&near)),
        }
    }

    fn add(&self, items: &[String]) -> Tried {
        let text = self.text.text();
        let file = self.file;
        let mut new = Vec::from_iter(items.iter().map(String::as_str));
        // Ticked entries may have a section of their own.
        let open = self.entries.iter().rfind(|entry| !entry.is_done());
        let heading = open.and_then(|open| Some(open.line.start + text[open.line.start..].find("\n#")?));
        let mut last = self
            .entries
            .iter()
            .rfind(|entry| heading.is_none_or(|at| entry.line.start < at));
        if self.is_called_list() || last.is_some_and(Entry::has_bullet) {
            new.retain(|item| !matches!(self.matching(item), (found, true) if !found[0].is_done()));
        } else if items.len() == 1 || !self.is_list() {
            new = vec![self.request.dictated("item")?];
            last = None;
        }
        if new.is_empty() {
            let items = enumerated(items.iter().map(String::as_str));
            return Ok(self.said(format!("{file} already has {items}.")));
        }
        let changed = entries::with_added(text, last, &new);
        let told = format!("Added {} to {file}.", enumerated(new));
        self.request.change(self.text, &changed, told)
    }

    fn remove(&self, entries: &[&Entry<'_>]) -> Tried {
        let text = self.text.text();
        let file = self.file;
        let names = names(entries);
        let checkbox = |entry: &&Entry<'_>| entry.mark.find('[').map(|at| entry.line.start + at + 1);
        let boxes: Option<Vec<_>> = entries.iter().map(checkbox).collect();
        let Some(boxes) = boxes.filter(|_| self.request.does(Action::Tick)) else {
            let new = entries::spliced(text, entries.iter().map(|entry| entry.line.clone()), "");
            return self
                .request
                .change(self.text, &new, format!("Removed {names} from {file}."));
        };
        if entries.iter().all(|entry| entry.is_done()) {
            return Ok(self.said(format!("{names} is already ticked off in {file}.")));
        }
        let new = entries::spliced(text, boxes.into_iter().map(|at| at..at + 1), "x");
        self.request
            .change(self.text, &new, format!("Ticked off {names} in {file}."))
    }

    fn swap(&self, old: &[String]) -> Tried {
        let text = self.text.text();
        let file = self.file;
        let new = items(self.request, "new")?.concat();
        let place = match self.meant(old).as_deref() {
            // "2 l milk" keeps its amount.
            Ok([entry]) => {
                let inside = entries::only_place(entry.words, &old.concat()).unwrap_or(0..entry.words.len());
                let start = entry.line.start + entry.mark.len();
                Some(start + inside.start..start + inside.end)
            }
            _ => entries::only_place(text, &old.concat()),
        };
        let old = quoted(&old.concat());
        let place = place.ok_or_else(|| unchanged(format!("{old} is not exactly once in {file}")))?;
        let told = format!("Changed {old} to {} in {file}.", quoted(&new));
        self.request
            .change(self.text, &entries::spliced(text, [place], &new), told)
    }
}

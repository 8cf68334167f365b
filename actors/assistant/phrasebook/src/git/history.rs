//! The last commits, by their author, their day, and the file or the text that they change.

use std::path::Path;

use futures::future::join_all;
use serde_json::json;
use troupe_protocol::text::{counted, escape_markdown};

use super::repository::{FORMS, Found, Repository};
use crate::asking::abilities::{COUNT, REVISION};
use crate::asking::{Ability, Outcome, Unread};
use crate::matcher::{Sentence, values};
use crate::notes::{has_all, listed};

/// Each of them may take a call.
const COMMITS_MAX: usize = 30;
/// Changed lines of a commit that are searched for a text.
const LINES_MAX: usize = 2_000;

/// A field of an entry of the log, which starts with the hash.
fn field<'l>(entry: &'l str, name: &str) -> &'l str {
    let value = entry.lines().find_map(|line| line.strip_prefix(name));
    value.unwrap_or_default().trim()
}

pub async fn answer(repository: &Repository<'_>, found: &Found<'_>) -> Option<Outcome> {
    let ask = repository.ask;
    let file = found.text("file");
    let person = found.text("person");
    let now = &ask.sentence.now;
    ask.tools.at(repository.server, Ability::ShowCommit)?;
    // A file server also knows of changes that are not committed.
    let is_file = file
        .or(found.text("thing"))
        .is_some_and(|name| name.contains('.'));
    let file_server = found.text("me").and(ask.tools.first(Ability::DescribeFile));
    let is_pronoun = found.part("person").is_some_and(|who| FORMS.is("pronoun", &who));
    if (is_file && file_server.is_some()) || is_pronoun {
        return None;
    }
    let [first, last] = match found.text("day") {
        Some(day) => {
            let day = values::moment(day, now)?;
            let days = day.period.unwrap_or([day.nearest(now.date(), true)?; 2]);
            (days[0] <= now.date()).then_some(days)?
        }
        None => [jiff::civil::Date::MIN, jiff::civil::Date::MAX],
    };
    // Without a commit, other sources may know who added something.
    let is_ours = found.text("thing").is_none() && (file.is_none() || found.text("who").is_some());
    let count = [(COUNT, json!(COMMITS_MAX))];
    let log = match repository.read(Ability::ListCommits, &count).await? {
        Ok(log) => log,
        Err(unread) => return is_ours.then(|| unread.into()),
    };
    let mut commits = Vec::new();
    for entry in log.text().split("\nCommit: ").skip(1).take(COMMITS_MAX) {
        let time = field(entry, "Date:").parse::<jiff::Timestamp>().ok();
        commits.extend(time.map(|time| (entry, time.to_zoned_datetime(now.time_zone().clone()).date())));
    }
    let searched = counted(commits.first().and(Some(commits.len()))?, "commit");
    let is_by = |entry| person.is_none_or(|person| has_all(field(entry, "Author:"), person));
    commits.retain(|(entry, day)| is_by(entry) && (first..=last).contains(day));
    let fits = join_all(commits.iter().map(|(entry, _)| fit(repository, found, entry))).await;
    let fits: Vec<u8> = match fits.into_iter().collect() {
        Ok(fits) => fits,
        Err(unread) => return is_ours.then(|| Outcome::from(unread)),
    };
    let best = fits.iter().copied().max();
    let mut fits = fits.into_iter();
    commits.retain(|_| fits.next() == best.max(Some(1)));
    commits.truncate(found.text("latest").map_or(COMMITS_MAX, |_| 1));
    let describe = |(entry, day): &(&str, jiff::civil::Date)| {
        let [author, message] = ["Author:", "Message:"].map(|name| field(entry, name));
        format!("{author}, {}: {message} ({entry:.7})", day.strftime("%-d %B %Y"))
    };
    let lines: Vec<_> = commits.iter().map(describe).collect();
    let searched = format!("the last {searched} in {}", escape_markdown(repository.folder()));
    let text = if lines.is_empty() {
        is_ours.then(|| format!("None of {searched} fits this question."))?
    } else {
        listed(&format!("From {searched}:"), &lines)
    };
    let only = commits.pop().filter(|_| commits.is_empty());
    let outcome = Outcome::said(text).with_sources([log.clone()], 1.0);
    Some(outcome.noting(|memo| memo.date = only.map(|(_, day)| day)))
}

/// Whether a commit adds, removes or changes what is asked for: 0 if not, and 2 if its message says that it adds or removes it.
async fn fit(repository: &Repository<'_>, found: &Found<'_>, entry: &str) -> Result<u8, Unread> {
    let Some(change) = found.value("change") else {
        return Ok(1);
    };
    let has = |text: &str| found.text("thing").is_some_and(|thing| has_all(text, thing));
    let message = Sentence::exact(field(entry, "Message:"), &repository.ask.sentence.now);
    let says = FORMS.entry("change", &message, 0).map(|(says, _)| says);
    if has(&message.text) && (change == "change" || says == Some(change)) {
        return Ok(if change == "change" { 1 } else { 2 });
    }
    let revision = [(REVISION, json!(field(entry, "").trim_matches('\'')))];
    let shown = repository.read(Ability::ShowCommit, &revision).await;
    let shown = shown.transpose()?;
    let side = |sign: &str| {
        let lines = shown.iter().flat_map(|read| read.text().lines());
        let mut lines = lines.filter(|line| line.starts_with(&sign[..1]));
        match found.text("file") {
            Some(file) => lines.any(|line| Path::new(line.strip_prefix(sign).unwrap_or("")).ends_with(file)),
            None => lines.take(LINES_MAX).any(has),
        }
    };
    let sides = (change, side("--- "), side("+++ "));
    let is_done = matches!(sides, ("add", false, true) | ("remove", true, false));
    Ok(u8::from(is_done || (change == "change" && (sides.1 || sides.2))))
}

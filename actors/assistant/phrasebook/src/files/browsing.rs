//! Showing texts and folders, and the sizes and times of files.

use futures::future::join_all;
use jiff::Timestamp;
use troupe_protocol::text::{counted, shortened};
use troupe_router::responder::ReadCall;

use super::folders::{self, File};
use super::named;
use super::request::{Action, LINES_MAX, LISTED, Request, Stop, Tried, answered, bullets, fits, naming};
use crate::asking::{Ability, Outcome};

const SHOWN_CHARS_MAX: usize = 12_000;
const COMPARED_FILES_MAX: usize = 100;

pub async fn show(request: &Request<'_>) -> Tried {
    if let Some(reason) = named::resolve(request.ask, 0..0).await.why_no_file() {
        return Ok(Outcome::declined(reason));
    }
    let file = request.file()?.ok_or(Stop::Unfit)?;
    if file.is_folder {
        return show_folder(request, &file).await;
    }
    let read = folders::read(request.ask.tools, &file).await?.read;
    fits(!read.text().contains('\0'))?;
    let text = shortened(read.text().trim_matches(['\u{feff}', '\n']), SHOWN_CHARS_MAX);
    let longest = text.split(|letter| letter != '`').map(str::len).max();
    let fence = "`".repeat(longest.unwrap_or(0).max(2) + 1);
    let answer = match text.trim() {
        "" => format!("{file} is empty."),
        _ => format!("{file}:\n\n{fence}\n{text}\n{fence}"),
    };
    // "The second one" may follow "the first one".
    Ok(answered(answer, &file, &read).noting(|memo| {
        if request.has("ordinal") {
            memo.things.clone_from(&request.ask.memo.things);
            memo.keep(LISTED, &file.thing());
        }
    }))
}

async fn show_folder(request: &Request<'_>, folder: &File) -> Tried {
    let (entries, read) = folders::entries(request.ask.tools, folder).await?;
    let entries: Vec<_> = entries.iter().collect();
    let outcome = listed(&format!("{folder} has"), &entries).with_sources([read], 1.0);
    Ok(outcome.noting(|memo| memo.keep(LISTED, &folder.thing())))
}

fn listed(start: &str, entries: &[&File]) -> Outcome {
    let count = entries.iter().filter(|entry| !entry.is_folder).count();
    let lines = bullets(entries.iter().map(|entry| entry.shown()));
    let outcome = Outcome::said(format!("{start} {}.\n{lines}", counted(count, "file")).trim_end());
    naming(outcome, entries).noting(|memo| memo.amount = Some(count.to_string()))
}

/// The files in the folder of the message or below it, of the type that it names.
fn below<'a>(request: &Request<'a>) -> Tried<Vec<&'a File>> {
    let mut files: Vec<_> = request.listing.entries.iter().collect();
    files.retain(|file| !file.is_folder || request.does(Action::Tree));
    if let Some(inside) = request.folder()?.map(|folder| folder.child("")) {
        files.retain(|file| file.server == inside.server && file.path.starts_with(&inside.path));
    }
    if let Some((written, known)) = request.found.text("type").zip(request.found.value("type")) {
        let all = format!("{} {known}", written.trim_matches(['*', '.'])).to_lowercase();
        files.retain(|file| all.split_whitespace().any(|one| one == file.extension()));
    }
    Ok(files)
}

pub async fn list(request: &Request<'_>) -> Tried {
    let mut files = below(request)?;
    let is_tree = request.does(Action::Tree);
    let (start, confidence) = if request.listing.is_complete() {
        ("I found", 1.0)
    } else {
        ("I could not look into all folders. In the others, I found", 0.6)
    };
    let outcome = match request.folder()? {
        Some(folder) if !is_tree && !request.has("type") => return show_folder(request, &folder).await,
        _ if is_tree && files.len() <= LINES_MAX && request.listing.is_complete() && !files.is_empty() => {
            files.sort_by(|one, other| one.path.split('/').cmp(other.path.split('/')));
            let depth = |file: &File| file.name.matches('/').count();
            let indent = |file| "  ".repeat(depth(file).saturating_sub(depth(files[0])));
            let lines = files.iter().map(|file| format!("{}- {file}", indent(file)));
            naming(Outcome::said(lines.collect::<Vec<_>>().join("\n")), &files)
        }
        _ => listed(start, &files),
    };
    Ok(outcome.with_sources(request.listing.sources.clone(), confidence))
}

/// The size in bytes or the time of the last change in seconds, from lines such as `size: 1400`.
fn detail(details: &ReadCall, name: &str) -> Option<i64> {
    let mut fields = details.text().lines().filter_map(|line| line.split_once(": "));
    let (_, value) = fields.find(|(known, _)| known.trim().eq_ignore_ascii_case(name))?;
    let value = value.split(" (").next()?.trim().trim_end_matches(" bytes");
    let of_javascript = |_| Timestamp::strptime("%a %b %d %Y %H:%M:%S GMT%z", value);
    let time = value.parse().or_else(of_javascript).map(Timestamp::as_second);
    time.ok().or(value.parse().ok())
}

/// The size or the time of one file, or of the most extreme one.
pub async fn measure(request: &Request<'_>) -> Tried {
    let named = request.file()?;
    let files = named
        .as_ref()
        .map_or_else(|| below(request), |file| Ok(vec![file]))?;
    fits(files.iter().all(|file| !file.is_folder))?;
    if named.is_none() && (files.len() > COMPARED_FILES_MAX || !request.listing.is_complete()) {
        let limit = format!("I can compare at most {COMPARED_FILES_MAX} files, in folders that I can list.");
        return Ok(Outcome::declined(limit + " Name a smaller folder."));
    }
    let extreme = request.found.value("extreme").unwrap_or_default();
    let is_size = request.has("size") || matches!(extreme, "biggest" | "smallest");
    let sign = if matches!(extreme, "biggest" | "newest") {
        -1
    } else {
        1
    };
    let describe = |file| folders::ask(request.ask.tools, Ability::DescribeFile, file);
    let mut all = Vec::new();
    for (file, read) in files
        .iter()
        .zip(join_all(files.iter().copied().map(describe)).await)
    {
        let read = read?;
        let value = detail(&read, if is_size { "size" } else { "modified" });
        all.push((value.ok_or(Stop::Unfit)?, *file, read));
    }
    let best = folders::best(all, |(value, ..)| value.checked_mul(sign));
    let (value, file, read) = best.first().ok_or(Stop::Unfit)?;
    let start = match best.len() {
        _ if named.is_some() => file.shown(),
        1 => format!("{file} is the {extreme}. It"),
        count => format!("{file} is one of the {count} {extreme}. It"),
    };
    if is_size {
        let units = [("GB", 1e9), ("MB", 1e6), ("kB", 1e3)];
        let bytes = format!("{value} bytes");
        let size = match units.into_iter().find(|(_, unit)| *value as f64 >= *unit) {
            Some((name, unit)) => format!("{:.1} {name}", *value as f64 / unit),
            None => bytes.clone(),
        };
        return Ok(
            answered(format!("{start} has {size}."), file, read).noting(|memo| memo.amount = Some(bytes))
        );
    }
    let time = Timestamp::from_second(*value).map_err(|_| Stop::Unfit)?;
    let time = time.to_zoned_datetime(request.ask.sentence.now.time_zone().clone());
    let text = format!("{start} was last changed on {}.", time.strftime("%F %T"));
    Ok(answered(text, file, read).noting(|memo| memo.date = Some(time.date())))
}

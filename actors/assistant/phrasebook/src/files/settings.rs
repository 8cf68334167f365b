//! Reading and changing one value: a setting, or what a line of a text says behind its label.

use troupe_protocol::text::{escape_markdown, shortened};

use super::entries::{lines, spliced};
use super::folders::{self, Text, name_terms};
use super::request::{FILES, Request, Stop, Tried, answered, bullets, fits, quoted, unchanged};
use super::values::{Format, Setting};
use crate::matcher::values::number;

const VALUE_CHARS_MAX: usize = 500;
/// Longer lines of a text are prose, and have no label.
const LINE_BYTES_MAX: usize = 200;

/// How many other words its own key has, if the keys of a setting have all wanted terms.
fn other_words(wanted: &[String], setting: &Setting) -> Option<usize> {
    folders::other_words(wanted, &setting.keys.join(" "), setting.keys.last()?)
}

fn value_of<'t>(text: &'t Text, setting: &Setting) -> &'t str {
    let value = text.text().get(setting.place.clone());
    value.unwrap_or_default().trim_matches(['"', '\''])
}

pub async fn read(request: &Request<'_>) -> Tried {
    let wanted = name_terms(request.literal("key")?.whole());
    let file = request.file()?.ok_or(Stop::Unfit)?;
    let format = Format::of(&file.extension()).ok_or(Stop::Unfit)?;
    let text = folders::read(request.ask.tools, &file).await?;
    let settings = format.settings(text.text()).unwrap_or_default();
    let found = folders::best(settings, |setting| Some(other_words(&wanted, setting)? > 0));
    let field = |one: &Setting| {
        (
            one.keys.join(" "),
            shortened(value_of(&text, one), VALUE_CHARS_MAX),
        )
    };
    let fields: Vec<_> = found.iter().map(field).collect();
    let (_, first) = fields.first().ok_or(Stop::Unfit)?;
    let amount = if fields.len() == 1 { number(first) } else { None };
    let lines = fields.iter().map(|(keys, value)| format!("{keys}: {value}"));
    let answer = format!(
        "{file} has:\n{}",
        bullets(lines.map(|line| escape_markdown(&line)))
    );
    Ok(answered(answer, &file, &text.read).noting(|memo| (memo.amount, memo.fields) = (amount, fields)))
}

/// "Password: green-hill" and "The password is green-hill.", with the name of the file and the heading as their sections.
fn labelled(request: &Request<'_>, text: &Text) -> Vec<Setting> {
    let mut heading = "";
    let mut found = Vec::new();
    for (start, line) in lines(text.text()).filter(|(_, line)| line.len() <= LINE_BYTES_MAX) {
        let line = line.trim_end();
        let by_verb = || {
            let words = request.words(line);
            FILES.longest("copula", &words, words.words.len().checked_sub(2)?)?;
            Some(line.split_at(words.words.last()?.span.start))
        };
        if line.starts_with('#') || line.ends_with(':') {
            heading = line;
        } else if let Some((label, value)) = line.rsplit_once(": ").or_else(by_verb) {
            let value = value.trim_start();
            let ends = [", ", "; ", ". ", " ("]
                .into_iter()
                .filter_map(|mark| value.find(mark));
            let at = start + line.len() - value.len();
            found.push(Setting {
                keys: [text.file.stem(), heading, label].map(str::to_owned).into(),
                place: at..at + ends.min().unwrap_or(value.trim_end_matches('.').len()),
            });
        }
    }
    found
}

pub async fn change(request: &Request<'_>) -> Tried {
    let key = request.literal("key")?;
    let named = request.file()?;
    let wanted = name_terms(key.whole());
    let key = escape_markdown(key.whole());
    let value = request.found.text("value").unwrap_or_default();
    let words = request.words(value);
    let truth = if words.words.len() == 1 {
        FILES.entry("truth", &words, 0)
    } else {
        None
    };
    fits(truth.is_some() || request.dictated("value").is_ok())?;
    let format = named.as_ref().and_then(|file| Format::of(&file.extension()));
    let mut files = Vec::from_iter(&named);
    if named.is_none() {
        files.extend(request.listing.files());
    }
    files.retain(|file| format.is_some() || file.is_prose());
    let (texts, unread) = folders::texts(request.ask.tools, &files).await;
    unread.filter(|_| named.is_some()).map_or(Ok(()), Err)?;
    let settings = |text: &Text| match format {
        Some(format) => format.settings(text.text()).unwrap_or_default(),
        None => labelled(request, text),
    };
    let all = texts
        .iter()
        .flat_map(|text| settings(text).into_iter().map(move |one| (text, one)));
    // "The password" is not the guest password of some file, and the port at the top goes before that of a section.
    let found = folders::best(all, |(text, setting)| {
        let has_others = other_words(&wanted, setting)? > 0;
        let is_clear = !has_others || named.is_some() || wanted.len() > 1;
        let is_old = request
            .found
            .text("old")
            .is_none_or(|old| old == value_of(text, setting));
        (is_clear && is_old).then_some((has_others, setting.keys.len() > 1))
    });
    let [(text, setting)] = found.as_slice() else {
        fits(format.is_some() || !found.is_empty())?;
        return Err(unchanged(format!("{} values fit “{key}”", found.len())));
    };
    let new = match format {
        Some(format) => format.changed(text.text(), setting, value, truth.map(|(truth, _)| truth)),
        None => Some(spliced(text.text(), [setting.place.clone()], value)),
    };
    let old = quoted(value_of(text, setting));
    let value = quoted(value);
    let file = &text.file;
    match new.ok_or_else(|| unchanged(format!("{value} is not of the same type as {old}")))? {
        new if new == text.text() => Ok(answered(format!("{file} already has {value}."), file, &text.read)),
        new => request.change(
            text,
            &new,
            format!("Changed the {key} from {old} to {value} in {file}."),
        ),
    }
}

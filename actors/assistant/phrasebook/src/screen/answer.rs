//! Answers questions about a screen from its context, without a tool or model. Pure.

use std::borrow::Cow;

use troupe_protocol::screen::{ScreenContext, ScreenElement};
use troupe_protocol::time::Timestamp;

use super::question::{Kind, ScreenRegion, Wish, read, words};
use troupe_glazyr::context::truncate;
use troupe_glazyr::context::words::quoted;

/// Elements that an answer names.
const NAMED_MAX: usize = 12;
/// Longest quotation from a page, in characters.
const QUOTED_CHARS_MAX: usize = 600;
/// Length of the quotation before and after the searched words, in characters.
const AROUND_CHARS: usize = 90;

/// The answer to the question, if it can be seen; with where it was seen, and when.
pub fn answer(question: &str, context: &ScreenContext, now: Timestamp) -> Option<String> {
    let wish = read(question)?;
    let is_blank = context.tree.is_empty() && context.text.is_empty();
    let asks_for_name = wish.kind.is_none() && (wish.title || wish.address);
    let unread = if is_blank && !asks_for_name {
        context.unread.as_ref()
    } else {
        None
    };
    let said = match (unread, wish.kind) {
        (Some(reason), _) => format!("The text on the screen cannot be read: {reason}"),
        (None, Some(kind)) => of_elements(kind, &wish, context)?,
        (None, None) if wish.title => {
            if context.title.is_empty() {
                "The page has no title.".to_owned()
            } else {
                format!("The title is {}.", quoted(&context.title))
            }
        }
        (None, None) if wish.address => format!("The address is {}.", context.url.as_ref()?),
        (None, None) if wish.about.is_empty() => overview(context),
        (None, None) => passage(&wish.about, context)?,
    };
    Some(format!("{said}\n\n({})", provenance(context, now)))
}

/// Where a context comes from, and how old it is: `Screen capture 12 from cdp, 0.2 s old`.
pub fn provenance(context: &ScreenContext, now: Timestamp) -> String {
    let age_ms = now.unix_ms().saturating_sub(context.captured_at.unix_ms()).max(0);
    format!(
        "Screen capture {} from {}, {:.1} s old.",
        context.seq,
        context.source,
        age_ms as f64 / 1_000.0
    )
}

fn of_elements(kind: Kind, wish: &Wish, context: &ScreenContext) -> Option<String> {
    let elements = elements(context);
    // In a picture, buttons cannot be distinguished from other text.
    let is_picture = !elements.is_empty() && elements.iter().all(|element| element.role == "text");
    let (word, roles) = if is_picture {
        ("text", &["text"][..])
    } else {
        (kind.word(), kind.roles())
    };
    let mut fitting: Vec<&ScreenElement> = elements
        .iter()
        .filter(|element| roles.contains(&element.role.as_str()))
        .collect();
    if is_picture && !wish.place.is_named() && wish.about.is_empty() {
        return None;
    }
    if !wish.about.is_empty() {
        let shared = |element: &ScreenElement| {
            let name = element.name.to_lowercase();
            wish.about
                .iter()
                .filter(|about| words(&name).any(|known| known == about.as_str()))
                .count()
        };
        let best = fitting.iter().map(|element| shared(element)).max().unwrap_or(0);
        if best == 0 && !wish.place.is_named() {
            return None; // it is about something that cannot be seen
        }
        fitting.retain(|element| shared(element) == best);
    }
    if fitting.is_empty() {
        return Some(format!("There is no {word} on the screen."));
    }
    if wish.is_count || wish.is_plural || (fitting.len() > 1 && !wish.place.is_named()) {
        let names: Vec<String> = fitting
            .iter()
            .take(NAMED_MAX)
            .map(|element| described(element))
            .collect();
        let more = fitting.len().saturating_sub(NAMED_MAX);
        let more = if more > 0 {
            format!(" and {more} more")
        } else {
            String::new()
        };
        let number = match fitting.len() {
            1 => format!("is 1 {word}"),
            count => format!("are {count} {word}s"),
        };
        return Some(format!("There {number}: {}{more}.", names.join(", ")));
    }
    let element = at(wish.place, &fitting)?;
    let place = match (wish.place.down, wish.place.across) {
        (Some(1), Some(-1)) => " at the bottom left",
        (Some(1), Some(1)) => " at the bottom right",
        (Some(-1), Some(-1)) => " at the top left",
        (Some(-1), Some(1)) => " at the top right",
        (Some(1), _) => " at the bottom",
        (Some(-1), _) => " at the top",
        (Some(_), _) => " in the middle",
        (None, Some(-1)) => " on the left",
        (None, Some(_)) => " on the right",
        (None, None) => "",
    };
    let called = match place {
        "" => format!("The {word} {}", quoted(&element.name)),
        place => format!("The {word}{place}, {},", quoted(&element.name)),
    };
    Some(match (&element.value, kind) {
        (Some(value), Kind::Field | Kind::Choice) => format!("{called} has {}.", quoted(value)),
        (None, Kind::Field) => format!("{called} is empty."),
        _ if element.name.is_empty() => format!("The {word}{place} has no text."),
        _ => format!("The {word}{place} says {}.", quoted(&element.name)),
    })
}

/// The elements of a context. For a picture with recognised text, the lines from top to bottom.
fn elements(context: &ScreenContext) -> Cow<'_, [ScreenElement]> {
    let Some(written) = context.ocr.as_ref() else {
        return Cow::Borrowed(&context.tree);
    };
    if !context.tree.is_empty() {
        return Cow::Borrowed(&context.tree);
    }
    let lines = written.lines().map(str::trim).filter(|line| !line.is_empty());
    let line = |(id, line): (usize, &str)| ScreenElement {
        id: id as u32,
        role: "text".to_owned(),
        name: line.to_owned(),
        value: None,
        rect: None,
        actionable: false,
        visible: true,
    };
    lines.enumerate().map(line).collect()
}

fn described(element: &ScreenElement) -> String {
    match &element.value {
        Some(value) => format!("{} ({value})", quoted(&element.name)),
        None => quoted(&element.name),
    }
}

/// The element that is furthest in this direction, or nearest to the middle.
fn at<'a>(place: ScreenRegion, elements: &[&'a ScreenElement]) -> Option<&'a ScreenElement> {
    let middles = |element: &ScreenElement| {
        let rect = element.rect?;
        let middle = |at: i32, size: i32| f64::from(at) + f64::from(size) / 2.0;
        Some((middle(rect.x, rect.width), middle(rect.y, rect.height)))
    };
    let placed: Vec<(&ScreenElement, (f64, f64))> = elements
        .iter()
        .filter_map(|element| Some((*element, middles(element)?)))
        .collect();
    if placed.is_empty() {
        // The elements have no positions, only an order.
        return match (place.down, place.across) {
            (Some(1), _) => elements.last().copied(),
            (None, Some(_)) => None,
            _ => elements.first().copied(),
        };
    }
    let range = |of: fn(&(f64, f64)) -> f64| {
        let all = || placed.iter().map(|(_, middles)| of(middles));
        (
            all().fold(f64::INFINITY, f64::min),
            all().fold(f64::NEG_INFINITY, f64::max),
        )
    };
    let across = range(|middles| middles.0);
    let down = range(|middles| middles.1);
    let distance = |sought: Option<i8>, at: f64, (least, most): (f64, f64)| {
        let share = (at - least) / (most - least).max(1.0);
        sought.map_or(0.0, |sought| {
            (share - f64::midpoint(f64::from(sought), 1.0)).abs()
        })
    };
    let off = |(x, y): (f64, f64)| distance(place.across, x, across) + distance(place.down, y, down);
    let nearest = placed
        .iter()
        .min_by(|(_, one), (_, other)| off(*one).total_cmp(&off(*other)));
    nearest.map(|(element, _)| *element)
}

/// What is on the screen, as people would say it.
fn overview(context: &ScreenContext) -> String {
    let mut text = match (context.title.is_empty(), &context.url) {
        (false, Some(url)) => format!("You are looking at {} ({url}).", quoted(&context.title)),
        (false, None) => format!("You are looking at {}.", quoted(&context.title)),
        (true, _) => String::new(),
    };
    let written = if context.text.is_empty() {
        context.ocr.as_deref().unwrap_or_default()
    } else {
        &context.text
    };
    if !written.is_empty() {
        text.push_str(&format!(" It says: {}", truncate(written, QUOTED_CHARS_MAX)));
    }
    for kind in [Kind::Button, Kind::Field, Kind::Link] {
        let names: Vec<String> = context
            .tree
            .iter()
            .filter(|element| element.visible && kind.roles().contains(&element.role.as_str()))
            .filter(|element| !element.name.is_empty())
            .map(|element| quoted(&element.name))
            .collect();
        if !names.is_empty() {
            let shown = &names[..names.len().min(NAMED_MAX)];
            text.push_str(&format!("\n- {}s: {}", kind.word(), shown.join(", ")));
        }
    }
    match text.trim() {
        "" => "The screen contains no readable text.".to_owned(),
        text => text.to_owned(),
    }
}

/// The place of the text where most of these words stand.
fn passage(about: &[String], context: &ScreenContext) -> Option<String> {
    let texts = [Some(&context.text), context.ocr.as_ref()];
    for text in texts.into_iter().flatten() {
        let chars: Vec<char> = text.chars().collect();
        let lower: String = chars
            .iter()
            .map(|c| c.to_lowercase().next().unwrap_or(*c))
            .collect();
        let found: Vec<usize> = about
            .iter()
            .filter_map(|word| lower.find(word.as_str()).map(|at| lower[..at].chars().count()))
            .collect();
        let Some(first) = found.iter().min() else {
            continue;
        };
        if 2 * found.len() <= about.len() {
            continue;
        }
        let from = first.saturating_sub(AROUND_CHARS);
        let to = (first + 2 * AROUND_CHARS).min(chars.len());
        let piece: String = chars[from..to].iter().collect();
        let before = if from > 0 { "…" } else { "" };
        let after = if to < chars.len() { "…" } else { "" };
        return Some(format!("It says: “{before}{}{after}”", piece.trim()));
    }
    None
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::screen::ScreenRect;

    use super::*;

    fn page() -> ScreenContext {
        let element = |(id, (role, name, x, y)): (usize, (&str, &str, i32, i32))| ScreenElement {
            id: id as u32,
            role: role.to_owned(),
            name: name.to_owned(),
            value: (role == "textbox").then(|| "ada@example.org".to_owned()),
            rect: Some(ScreenRect {
                x,
                y,
                width: 80,
                height: 20,
            }),
            actionable: role != "heading",
            visible: y < 600,
        };
        let elements = [
            ("heading", "Checkout", 10, 10),
            ("button", "Back", 10, 50),
            ("textbox", "E-mail", 10, 100),
            ("button", "Cancel", 10, 900),
            ("button", "Send order", 500, 900),
        ];
        ScreenContext {
            source: "cdp".to_owned(),
            seq: 3,
            captured_at: Timestamp::from_unix_ms(1_000),
            latency_measured_ms: 5,
            url: Some("http://shop.example/checkout".to_owned()),
            title: "Shop".to_owned(),
            frame: None,
            tree: elements.into_iter().enumerate().map(element).collect(),
            text: "Checkout Shipping takes three days. The total is 42 €.".to_owned(),
            ocr: None,
            unread: None,
            summary_text: String::new(),
            truncated: false,
        }
    }

    fn ask(question: &str) -> Option<String> {
        let answered = answer(question, &page(), Timestamp::from_unix_ms(1_200))?;
        let (said, seen) = answered.split_once("\n\n").unwrap();
        assert_eq!(seen, "(Screen capture 3 from cdp, 0.2 s old.)");
        Some(said.to_owned())
    }

    #[test]
    fn elements_are_found_by_kind_place_and_name() {
        let said = |question: &str| ask(question).unwrap_or_default();
        assert_eq!(
            said("what does the button at the bottom right say?"),
            "The button at the bottom right says “Send order”."
        );
        assert_eq!(
            said("What does the top button say?"),
            "The button at the top says “Back”."
        );
        assert_eq!(
            said("how many buttons are on this page?"),
            "There are 3 buttons: “Back”, “Cancel”, “Send order”."
        );
        assert_eq!(
            said("what is in the e-mail field?"),
            "The field “E-mail” has “ada@example.org”."
        );
        assert_eq!(said("which links do you see?"), "There is no link on the screen.");
    }

    #[test]
    fn picture_answers_by_its_lines_or_gives_the_reason() {
        let picture = ScreenContext {
            tree: Vec::new(),
            text: String::new(),
            ocr: Some("Checkout\n\nThe total is 42 €.\nSend order\n".to_owned()),
            ..page()
        };
        let ask = |question: &str, picture: &ScreenContext| {
            let answered = answer(question, picture, Timestamp::from_unix_ms(1_200))?;
            Some(answered.split_once("\n\n").unwrap().0.to_owned())
        };
        let bottom = "what does the button at the bottom of the page say?";
        assert_eq!(
            ask(bottom, &picture).unwrap(),
            "The text at the bottom says “Send order”."
        );
        assert_eq!(ask("what does the button on the right say?", &picture), None);
        assert_eq!(ask("how many buttons are on the page?", &picture), None);
        let unread = ScreenContext {
            ocr: None,
            unread: Some("no model".to_owned()),
            ..picture
        };
        for question in [bottom, "what is on my screen?"] {
            let said = ask(question, &unread).unwrap();
            assert_eq!(said, "The text on the screen cannot be read: no model");
        }
        assert_eq!(
            ask("what is the title of the page?", &unread).unwrap(),
            "The title is “Shop”."
        );
    }

    #[test]
    fn text_is_quoted_where_it_is_about_what_is_asked() {
        let said = |question: &str| ask(question).unwrap_or_default();
        assert!(said("what is the total on my screen?").contains("The total is 42 €."));
        assert!(
            said("what is on my screen?")
                .starts_with("You are looking at “Shop” (http://shop.example/checkout). It says: Checkout")
        );
        assert_eq!(ask("what is the weather on my screen in Oslo like"), None);
        assert_eq!(ask("press the button at the bottom of the page"), None);
    }
}

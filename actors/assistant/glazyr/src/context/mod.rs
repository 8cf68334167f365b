//! From what a source has seen to a context: bounded, in reading order, with a summary in words. Pure.

pub mod words;

use troupe_protocol::screen::{ScreenContext, ScreenElement, ScreenFrame, ScreenRect};
use troupe_protocol::time::Timestamp;

use super::observation::{Observation, ObservedPart};
use super::redaction::collapsed;

/// Longest beginning of a page in words, in characters.
pub const EXCERPT_CHARS_MAX: usize = 1_400;
/// Longest text that was read off a picture, in characters.
pub const OCR_CHARS_MAX: usize = 8_000;
/// Most elements of a context.
pub const ELEMENTS_MAX: usize = 160;
/// Longest name or value of one, in characters.
const NAME_CHARS_MAX: usize = 160;
/// Longest title or address, in characters.
const TITLE_CHARS_MAX: usize = 300;
/// Largest context as JSON, in bytes: a record of the store has room for it and what is around it.
pub const CONTEXT_BYTES_MAX: usize = 40 * 1024;

/// Roles of what something can be done with.
const ACTIONABLE: [&str; 19] = [
    "button",
    "checkbox",
    "combobox",
    "gridcell",
    "link",
    "listbox",
    "menuitem",
    "menuitemcheckbox",
    "menuitemradio",
    "option",
    "radio",
    "searchbox",
    "slider",
    "spinbutton",
    "switch",
    "tab",
    "textbox",
    "treeitem",
    "disclosuretriangle",
];
/// Roles of what tells people where they are.
const TELLING: [&str; 9] = [
    "alert",
    "alertdialog",
    "cell",
    "columnheader",
    "dialog",
    "heading",
    "img",
    "image",
    "status",
];

/// The origin of a context.
#[derive(Debug, Clone, PartialEq)]
pub struct Capture {
    pub source: String,
    pub seq: u64,
    /// When what is in it was on the screen.
    pub captured_at: Timestamp,
    /// How long it took to get, in milliseconds.
    pub latency_measured_ms: u64,
    /// The picture, where it is kept.
    pub frame: Option<ScreenFrame>,
}

/// Whether something can be done with an element of this role.
pub fn is_actionable(role: &str) -> bool {
    ACTIONABLE.contains(&role)
}

/// Whether an element of this role is listed on its own, not only as part of the text.
pub fn is_told(role: &str) -> bool {
    is_actionable(role) || TELLING.contains(&role)
}

/// The context that was seen. Secrets must be out of it already.
pub fn of(seen: Observation, capture: Capture) -> ScreenContext {
    let viewport = seen.viewport;
    let (text, mut truncated) = excerpt(&seen);
    let mut tree: Vec<ScreenElement> = Vec::new();
    // A picture has nothing but lines of text, and these have places.
    let is_all_text = !seen.parts.iter().any(|part| is_told(&part.role));
    for part in seen
        .parts
        .into_iter()
        .filter(|part| is_all_text || is_told(&part.role))
    {
        let element = element(tree.len() as u32, part, viewport);
        if is_all_text && element.rect.is_none() {
            continue;
        }
        if element.name.is_empty() && element.value.is_none() && !element.actionable {
            continue;
        }
        if tree.len() == ELEMENTS_MAX {
            truncated = true;
            break;
        }
        tree.push(element);
    }
    let ocr = seen.ocr.map(|text| {
        let kept = truncate(text.trim(), OCR_CHARS_MAX);
        truncated |= kept.len() < text.trim().len();
        kept
    });
    let mut context = ScreenContext {
        source: capture.source,
        seq: capture.seq,
        captured_at: capture.captured_at,
        latency_measured_ms: capture.latency_measured_ms,
        url: seen.url.map(|url| truncate(&url, TITLE_CHARS_MAX)),
        title: truncate(&collapsed(&seen.title), TITLE_CHARS_MAX),
        frame: capture.frame,
        tree,
        text,
        ocr,
        unread: seen
            .unread
            .map(|error| truncate(&error.to_string(), TITLE_CHARS_MAX)),
        summary_text: String::new(),
        truncated,
    };
    context.summary_text = words::summary(&context, viewport);
    fit(&mut context);
    context
}

/// Shortens a context to the size of a record: drops elements from the end, first those without an action.
fn fit(context: &mut ScreenContext) {
    let bytes = |context: &ScreenContext| serde_json::to_vec(context).map_or(0, |json| json.len());
    let mut is_all_to_go = false;
    while bytes(context) > CONTEXT_BYTES_MAX && !(is_all_to_go && context.tree.is_empty()) {
        context.truncated = true;
        let surplus = context.tree.len().div_ceil(4);
        for _ in 0..surplus {
            match context
                .tree
                .iter()
                .rposition(|element| is_all_to_go || !element.actionable)
            {
                Some(last) => drop(context.tree.remove(last)),
                None => break,
            }
        }
        is_all_to_go |= context.tree.iter().all(|element| element.actionable);
    }
    if bytes(context) > CONTEXT_BYTES_MAX
        && let Some(ocr) = &mut context.ocr
    {
        *ocr = truncate(ocr, OCR_CHARS_MAX / 3);
    }
}

fn element(id: u32, part: ObservedPart, viewport: Option<(i32, i32)>) -> ScreenElement {
    let name = truncate(&collapsed(&part.name), NAME_CHARS_MAX);
    let value = part
        .value
        .map(|value| truncate(&collapsed(&value), NAME_CHARS_MAX));
    ScreenElement {
        id,
        actionable: is_actionable(&part.role),
        visible: is_visible(part.rect, viewport),
        role: part.role,
        name,
        value: value.filter(|value| !value.is_empty()),
        rect: part.rect,
    }
}

fn is_visible(rect: Option<ScreenRect>, viewport: Option<(i32, i32)>) -> bool {
    let (Some(rect), Some((width, height))) = (rect, viewport) else {
        return true; // without a position, the element counts as visible
    };
    let right = rect.x.saturating_add(rect.width);
    let below = rect.y.saturating_add(rect.height);
    right > 0 && below > 0 && rect.x < width && rect.y < height
}

/// What the page says, from the top of what can be seen; whether there is more.
fn excerpt(seen: &Observation) -> (String, bool) {
    let texts = || seen.parts.iter().filter(|part| part.role == "text");
    let visible = texts().filter(|part| is_visible(part.rect, seen.viewport) && part.rect.is_some());
    let rest = texts().filter(|part| !is_visible(part.rect, seen.viewport) || part.rect.is_none());
    let mut text = String::new();
    let mut chars = 0;
    let mut is_cut = false;
    for part in visible.chain(rest) {
        let piece = collapsed(&part.name);
        if piece.is_empty() {
            continue;
        }
        let room = EXCERPT_CHARS_MAX.saturating_sub(chars + 1);
        let length = piece.chars().count();
        if !text.is_empty() {
            text.push(' ');
            chars += 1;
        }
        if length > room {
            text.push_str(&truncate(&piece, room));
            is_cut = true;
            break;
        }
        text.push_str(&piece);
        chars += length;
    }
    (text.trim_end().to_owned(), is_cut)
}

/// At most so many characters, with an ellipsis for what is missing.
pub fn truncate(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        None => text.to_owned(),
        Some(_) => {
            let kept = text.chars().take(chars_max.saturating_sub(1));
            kept.chain((chars_max > 0).then_some('…')).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn capture() -> Capture {
        Capture {
            source: "cdp".to_owned(),
            seq: 7,
            captured_at: Timestamp::from_unix_ms(0),
            latency_measured_ms: 12,
            frame: None,
        }
    }

    fn part(role: &str, name: &str, y: i32) -> ObservedPart {
        let rect = ScreenRect {
            x: 10,
            y,
            width: 100,
            height: 20,
        };
        ObservedPart {
            role: role.to_owned(),
            name: name.to_owned(),
            value: None,
            rect: Some(rect),
        }
    }

    #[test]
    fn text_is_no_element_and_comes_in_the_order_in_which_it_is_seen() {
        let seen = Observation {
            parts: vec![
                part("text", "above", -500),
                part("heading", "Checkout", 0),
                part("text", "Checkout", 0),
                part("generic", "nothing", 0),
                part("button", "Send order", 900),
            ],
            viewport: Some((800, 600)),
            ..Observation::default()
        };
        let context = of(seen, capture());
        assert_eq!(context.text, "Checkout above");
        let told: Vec<_> = context
            .tree
            .iter()
            .map(|element| (element.id, element.role.as_str(), element.visible))
            .collect();
        assert_eq!(told, [(0, "heading", true), (1, "button", false)]);
    }

    #[test]
    fn everything_is_bounded_whatever_a_page_says() {
        let long = "出".repeat(9_000);
        let mut parts: Vec<ObservedPart> = (0..500).map(|n| part("button", &long, n)).collect();
        parts.extend((0..100).map(|n| part("text", &long, n)));
        let seen = Observation {
            url: Some(long.clone()),
            title: long.clone(),
            parts,
            viewport: Some((800, 600)),
            ocr: Some(long.clone()),
            unread: Some(Box::new(crate::observation::RecognitionError {
                runtime: None,
                models: troupe_multimodal::vision::VisionError::Unreadable(long.clone()),
            })),
            picture: None,
        };
        let context = of(seen, capture());
        assert!(context.truncated);
        assert!(context.text.chars().count() <= EXCERPT_CHARS_MAX);
        assert!(context.ocr.as_ref().unwrap().chars().count() <= OCR_CHARS_MAX);
        assert!(context.tree.len() <= ELEMENTS_MAX);
        let bytes = serde_json::to_vec(&context).unwrap().len();
        assert!(bytes <= CONTEXT_BYTES_MAX, "{bytes}");
    }
}

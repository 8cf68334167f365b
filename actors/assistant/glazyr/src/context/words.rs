//! A context in a few words: what is on the screen, what can be used, and where. Pure.

use std::fmt::Write;

use troupe_protocol::screen::{ScreenContext, ScreenElement, ScreenRect};

use super::truncate;

/// Longest summary, in characters.
pub const SUMMARY_CHARS_MAX: usize = 4_000;
/// Longest quotation of a picture's text in the summary, in characters.
const OCR_CHARS_MAX: usize = 2_000;
/// Elements that the summary names.
const ELEMENTS_MAX: usize = 60;

/// The summary of a context.
pub fn summary(context: &ScreenContext, viewport: Option<(i32, i32)>) -> String {
    let mut text = match (context.title.is_empty(), &context.url) {
        (false, Some(url)) => format!("Page {} at {url}.", quoted(&context.title)),
        (false, None) => format!("Window {}.", quoted(&context.title)),
        (true, Some(url)) => format!("Page at {url}."),
        (true, None) => "A screen.".to_owned(),
    };
    let append = |title: &str, text: &mut String, elements: &mut dyn Iterator<Item = &ScreenElement>| {
        let mut elements = elements.peekable();
        if elements.peek().is_some() {
            let _ = write!(text, "\n{title}:");
        }
        for element in elements {
            let _ = write!(text, "\n- {}", line(element, viewport));
        }
    };
    let named = || context.tree.iter().take(ELEMENTS_MAX);
    if !context.text.is_empty() {
        let _ = write!(text, "\nIt says: {}", context.text);
    }
    append(
        "Can be used",
        &mut text,
        &mut named().filter(|element| element.actionable && element.visible),
    );
    append(
        "Can be used after scrolling",
        &mut text,
        &mut named().filter(|element| element.actionable && !element.visible),
    );
    append(
        "Also there",
        &mut text,
        &mut named().filter(|element| !element.actionable),
    );
    if let Some(ocr) = context.ocr.as_ref().filter(|ocr| !ocr.is_empty()) {
        let _ = write!(text, "\nText in the image: {}", truncate(ocr, OCR_CHARS_MAX));
    }
    if let Some(reason) = &context.unread {
        let _ = write!(text, "\nThe text in the image cannot be read: {reason}");
    }
    truncate(&text, SUMMARY_CHARS_MAX)
}

/// An element in a line: `button "Send order" (bottom middle)`.
fn line(element: &ScreenElement, viewport: Option<(i32, i32)>) -> String {
    let mut text = format!("{} {}", called(&element.role), quoted(&element.name));
    if let Some(value) = &element.value {
        let _ = write!(text, " = {}", quoted(value));
    }
    if let (Some(rect), Some(viewport), true) = (element.rect, viewport, element.visible) {
        let _ = write!(text, " ({})", place(rect, viewport));
    }
    text
}

/// What people call a role.
pub fn called(role: &str) -> &str {
    match role {
        "textbox" | "searchbox" | "spinbutton" => "field",
        "combobox" | "listbox" => "selection",
        "img" => "image",
        "menuitem" | "menuitemcheckbox" | "menuitemradio" => "menu item",
        "columnheader" => "column",
        "alertdialog" => "dialog",
        other => other,
    }
}

/// Where something is, by thirds.
fn place(rect: ScreenRect, (width, height): (i32, i32)) -> &'static str {
    let third = |at: i32, size: i32, whole: i32| {
        let middle = i64::from(at) + i64::from(size) / 2;
        (3 * middle / i64::from(whole.max(1))).clamp(0, 2)
    };
    match (
        third(rect.y, rect.height, height),
        third(rect.x, rect.width, width),
    ) {
        (0, 0) => "top left",
        (0, 1) => "top",
        (0, _) => "top right",
        (1, 0) => "left",
        (1, 1) => "middle",
        (1, _) => "right",
        (_, 0) => "bottom left",
        (_, 1) => "bottom",
        (_, _) => "bottom right",
    }
}

/// In quotation marks that what is said can neither end nor hide.
pub fn quoted(text: &str) -> String {
    format!("“{}”", text.replace(['“', '”'], "\""))
}

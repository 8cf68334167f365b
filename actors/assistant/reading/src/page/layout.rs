//! How a browser shows an element, by its name and its style. Pure.

use markup5ever_rcdom::Handle;

use super::css::{self, Style};
use super::{attribute, tag_of};
use crate::flow::BULLET;
use crate::seen::Font;

/// A smaller margin separates nothing.
pub const GAP_PIXELS_MIN: f32 = 2.0;

/// How an element stands between its neighbours.
#[derive(Clone, Copy, Default, PartialEq)]
pub enum Display {
    #[default]
    Inline,
    /// Within the line, and apart from the words around it.
    Box,
    Block,
}

/// What an element passes on to the elements within.
#[derive(Clone, Copy, Default)]
pub struct Inherited {
    pub font: Font,
    /// By `display: none`, which no element within can undo.
    pub is_removed: bool,
    pub heading: usize,
    pub is_code: bool,
    pub keeps_lines: bool,
    /// The format of list items for `numbering::written`, [`BULLET`], or empty.
    pub marker: &'static str,
}

/// What holds within an element.
pub fn inherit(mut inherited: Inherited, node: &Handle, style: &Style) -> Inherited {
    let tag = tag_of(node);
    let value = |property: &str| style.get(property).map(String::as_str);
    // Pages that hide all their content show it by a script.
    if matches!(tag, "html" | "body") {
        return inherited;
    }
    inherited.is_removed |= match value("display") {
        Some(display) => display == "none",
        None if tag == "dialog" => attribute(node, "open").is_none(),
        None => attribute(node, "hidden").is_some_and(|hidden| hidden != "until-found"),
    };
    let look = &mut inherited.font.look;
    look.is_hidden = inherited.is_removed
        || value("visibility").map_or(look.is_hidden, |visibility| {
            matches!(visibility, "hidden" | "collapse")
        });
    look.is_struck |= value("text-decoration").map_or(matches!(tag, "s" | "del" | "strike"), |lines| {
        lines.contains("line-through")
    });
    let alignment = if display(tag, style) != Display::Block {
        value("vertical-align")
    } else {
        None
    };
    look.is_raised |= tag == "sup" || alignment == Some("super");
    inherited.font.is_lowered |= tag == "sub" || alignment == Some("sub");
    inherited.is_code |= tag == "pre";
    inherited.keeps_lines = value("white-space").map_or(
        inherited.keeps_lines || matches!(tag, "pre" | "textarea"),
        |space| space.starts_with("pre"),
    );
    if let Some(level) = tag.strip_prefix('h').and_then(|level| level.parse().ok()) {
        inherited.heading = level;
    }
    let kind = if matches!(tag, "ol" | "li") {
        attribute(node, "type")
    } else {
        None
    };
    let usual = match tag {
        "ol" => "1",
        "ul" | "menu" => BULLET,
        _ => inherited.marker,
    };
    let mut named = value("list-style")
        .into_iter()
        .flat_map(str::split_whitespace)
        .chain(kind.as_deref());
    inherited.marker = named.find_map(marker).unwrap_or(usual);
    inherited
}

/// The format of list items, by a value of `list-style-type` or of the attribute `type`.
fn marker(name: &str) -> Option<&'static str> {
    Some(match name {
        "decimal" | "1" => "1",
        "decimal-leading-zero" => "01",
        "lower-alpha" | "lower-latin" | "a" => "ab",
        "upper-alpha" | "upper-latin" | "A" => "AB",
        "lower-roman" | "i" => "i",
        "upper-roman" | "I" => "I",
        "none" => "",
        "disc" | "circle" | "square" => BULLET,
        _ => return None,
    })
}

pub fn display(tag: &str, style: &Style) -> Display {
    let value = |property: &str| style.get(property).map_or("", String::as_str);
    let usual = match tag {
        "table" | "tr" | "td" | "th" => return Display::Block,
        "address" | "article" | "aside" | "blockquote" | "caption" | "center" | "dd" | "details"
        | "dialog" | "div" | "dl" | "dt" | "fieldset" | "figcaption" | "figure" | "footer" | "form"
        | "h1" | "h2" | "h3" | "h4" | "h5" | "h6" | "header" | "hr" | "legend" | "li" | "main" | "menu"
        | "ol" | "p" | "pre" | "section" | "summary" | "ul" | "tbody" | "thead" | "tfoot" => Display::Block,
        "button" | "iframe" | "img" | "input" | "math" | "object" | "select" | "svg" | "text"
        | "textarea" => Display::Box,
        _ => Display::Inline,
    };
    let display = match value("display") {
        "inline" | "contents" if usual == Display::Block => Display::Inline,
        "block" | "flex" | "grid" | "list-item" | "flow-root" | "table" | "table-row" => Display::Block,
        display if display.starts_with("inline-") || display == "table-cell" => Display::Box,
        _ => usual,
    };
    let is_moved = matches!(value("float"), "left" | "right")
        || matches!(value("position"), "absolute" | "fixed")
        || matches!(value("vertical-align"), "top" | "text-top")
        || css::pixels(value("vertical-align")).is_some_and(|lift| lift >= GAP_PIXELS_MIN);
    if display == Display::Inline && is_moved {
        Display::Box
    } else {
        display
    }
}

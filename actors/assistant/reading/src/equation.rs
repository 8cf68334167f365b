//! Equations as one line of text: `F=(a+b)/2×L²`. Pure.
//!
//! Reads the elements of MathML (web pages, OpenDocument) and of Office Math (Word, RTF), whose names differ.

use std::mem::take;

use crate::seen::{is_raised, lowered, raised};

/// Deeper elements only add their text.
const DEPTH_MAX: usize = 64;

/// An equation that is being read.
#[derive(Default)]
pub struct Equation {
    open: Vec<Element>,
    too_deep: usize,
}

#[derive(Default)]
struct Element {
    name: String,
    text: String,
    /// The elements within, by name and text.
    parts: Vec<(String, String)>,
}

impl Equation {
    /// Whether an element has begun and not ended.
    pub fn is_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// Begins an element, whose name is without its prefix.
    pub fn start(&mut self, name: &str) {
        if self.open.len() < DEPTH_MAX {
            self.open.push(Element {
                name: name.to_owned(),
                ..Element::default()
            })
        } else {
            self.too_deep += 1
        }
    }

    /// Adds text, or the value of a property of Office Math.
    pub fn text(&mut self, text: &str) {
        // MathML has invisible operators.
        let letters = text
            .chars()
            .filter(|letter| !('\u{2061}'..='\u{2064}').contains(letter));
        if let Some(element) = self.open.last_mut() {
            element.text.extend(letters);
        }
    }

    /// Ends an element. Gives the equation when its outermost element ends.
    pub fn end(&mut self) -> Option<String> {
        if self.too_deep > 0 {
            self.too_deep -= 1;
            return None;
        }
        let mut element = self.open.pop()?;
        let Some(outer) = self.open.last_mut() else {
            return Some(element.written().trim().to_owned());
        };
        if element.name.ends_with("Pr") {
            // The properties that are seen
            element
                .parts
                .retain(|(name, _)| name.ends_with("Chr") || name == "chr");
            outer.parts.append(&mut element.parts);
        } else {
            let text = element.written();
            outer.parts.push((take(&mut element.name), text));
        }
        None
    }
}

impl Element {
    fn written(&self) -> String {
        let at = |place: usize| self.parts.get(place).map_or("", |(_, text)| text.as_str());
        let named = |wanted: &str| {
            self.parts
                .iter()
                .find(|(name, _)| name == wanted)
                .map(|(_, text)| text.as_str())
        };
        let part = |name: &str| named(name).unwrap_or_default();
        let joined = |between: &str| {
            let parts = self.parts.iter().filter(|(name, _)| !name.ends_with("Chr"));
            parts
                .map(|(_, text)| text.as_str())
                .collect::<Vec<_>>()
                .join(between)
        };
        match self.name.as_str() {
            "annotation" | "annotation-xml" | "mphantom" => String::new(),
            "mfrac" => format!("{}/{}", grouped(at(0)), grouped(at(1))),
            "f" => format!("{}/{}", grouped(part("num")), grouped(part("den"))),
            "msup" => scripted(&grouped(at(0)), "", at(1)),
            "mover" if !at(1).contains(char::is_alphanumeric) => joined(""),
            "mover" => scripted(at(0), "", at(1)),
            "msub" | "munder" | "msubsup" | "munderover" => scripted(at(0), at(1), at(2)),
            "sSup" | "sSub" | "sSubSup" => scripted(&grouped(part("e")), part("sub"), part("sup")),
            "sPre" => scripted("", part("sub"), part("sup")) + part("e"),
            "limLow" => scripted(part("e"), part("lim"), ""),
            "limUpp" => scripted(part("e"), "", part("lim")),
            "nary" => format!(
                "{} {}",
                scripted(named("chr").unwrap_or("∫"), part("sub"), part("sup")),
                part("e")
            ),
            "acc" | "groupChr" => part("e").to_owned() + part("chr"),
            "msqrt" => format!("√{}", grouped(&self.row())),
            "mroot" => format!("{}√{}", raised(at(1)), grouped(at(0))),
            "rad" => format!("{}√{}", raised(part("deg")), grouped(part("e"))),
            "d" | "mfenced" => {
                let between = named("sepChr").unwrap_or(if self.name == "d" { "|" } else { ", " });
                [
                    named("begChr").unwrap_or("("),
                    &joined(between),
                    named("endChr").unwrap_or(")"),
                ]
                .concat()
            }
            "mtable" | "m" | "eqArr" | "oMathPara" => joined("; "),
            "mtr" | "func" => joined(" "),
            "mr" if named("e").is_some() => joined(" "),
            "mspace" => " ".to_owned(),
            "mtext" | "t" | "r" => self.text.clone() + &self.row(),
            _ => self.text.trim().to_owned() + &self.row(),
        }
    }

    /// The parts side by side. Two numbers stay two, and nothing joins a denominator or an index.
    fn row(&self) -> String {
        let mut row = String::new();
        let mut before = "";
        for (name, text) in self.parts.iter().filter(|(_, text)| !text.is_empty()) {
            let is_run = |name: &str| matches!(name, "r" | "t" | "");
            let are_numbers = row.ends_with(char::is_numeric)
                && text.starts_with(char::is_numeric)
                && !(is_run(before) && is_run(name));
            let is_token = |name: &str| is_run(name) || matches!(name, "mi" | "mn" | "mo");
            let would_join =
                !is_token(before) && row.ends_with(|last: char| last.is_alphanumeric() && !is_raised(last));
            if are_numbers || (would_join && text.starts_with(char::is_alphanumeric)) {
                row.push(' ');
            }
            row.push_str(text);
            before = name;
        }
        row
    }
}

/// A term in brackets, unless it is a single number or name, or has its own.
fn grouped(term: &str) -> String {
    let is_number = term
        .chars()
        .all(|letter| letter.is_ascii_digit() || matches!(letter, '.' | ','));
    let is_name = term
        .chars()
        .all(|letter| letter.is_alphanumeric() && !letter.is_ascii_digit());
    let inner = term.strip_prefix('(').and_then(|term| term.strip_suffix(')'));
    if is_number || is_name || term.chars().count() == 1 || inner.is_some_and(|inner| !inner.contains(')')) {
        term.to_owned()
    } else {
        format!("({term})")
    }
}

/// A term with its index and its exponent: `x₁²`, `x_i^(n+1)`.
fn scripted(base: &str, below: &str, above: &str) -> String {
    let below = if below.chars().all(|letter| letter.is_ascii_digit()) {
        lowered(below)
    } else {
        format!("_{}", grouped(below))
    };
    let above = if raised(above).chars().all(is_raised) {
        raised(above)
    } else {
        format!("^{}", grouped(above))
    };
    format!("{base}{below}{above}")
}

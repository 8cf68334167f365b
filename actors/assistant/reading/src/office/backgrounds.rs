//! Layouts and masters of PowerPoint: the texts that slides show from them, such as the name of a company, and the styles that slides
//! inherit. Placeholders there only say what to fill in.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use super::element::Element;
use super::package::{Package, related};
use super::slides::placeholder;
use crate::archive::Relations;

/// Longest text that each slide repeats, in bytes. A longer one stands on the first slide that shows it, so that searches find the slides' own text.
const REPEATED_BYTES_MAX: usize = 200;
/// Layouts and masters that are kept for later slides.
const KNOWN_MAX: usize = 64;

/// The long texts that an earlier slide has shown.
#[derive(Debug, Default)]
pub struct ShownTexts(HashSet<String>);

impl ShownTexts {
    /// Whether a text is to stand on the next slide that shows it.
    pub fn repeats(&mut self, text: &str) -> bool {
        text.len() <= REPEATED_BYTES_MAX || self.0.insert(text.to_owned())
    }
}

/// A layout or a master.
pub(super) struct Background {
    pub root: Element,
    pub relations: Relations,
}

impl Background {
    fn shapes(&self) -> impl Iterator<Item = &Element> {
        self.root
            .at(&["cSld", "spTree"])
            .into_iter()
            .flat_map(|tree| &tree.children)
    }

    /// The styles of lists that a placeholder inherits from here, the nearest first.
    pub fn styles(&self, place: &Element) -> Vec<&Element> {
        fn role(place: &Element) -> &str {
            match place.attribute("type") {
                Some("title" | "ctrTitle") => "title",
                Some(margin @ ("dt" | "ftr" | "hdr" | "sldNum")) => margin,
                _ => "body",
            }
        }
        let of_master = self.root.child("txStyles");
        let is_same = |other: &Element| {
            role(other) == role(place)
                && (of_master.is_some() || other.attribute("idx") == place.attribute("idx"))
        };
        let same = self
            .shapes()
            .find(|shape| placeholder(shape).is_some_and(is_same));
        let general = of_master.and_then(|styles| styles.child(&format!("{}Style", role(place))));
        same.and_then(|shape| shape.at(&["txBody", "lstStyle"]))
            .into_iter()
            .chain(general)
            .collect()
    }
}

pub(super) struct Backgrounds {
    /// Width and height of a slide.
    size: Option<(i64, i64)>,
    /// By their paths.
    known: HashMap<String, Rc<Background>>,
}

impl Backgrounds {
    pub fn new(presentation: &Element) -> Self {
        Self {
            size: pair(presentation.child("sldSz"), "cx", "cy"),
            known: HashMap::new(),
        }
    }

    /// The layout of a slide, and its master.
    pub fn behind(&mut self, package: &mut Package, slide: &Relations) -> Vec<Rc<Background>> {
        if self.known.len() > KNOWN_MAX {
            self.known.clear();
        }
        let mut read = |relations: &Relations, kind: &str| {
            let path = related(relations, kind).pop_first()?;
            let known = self.known.entry(path.to_owned()).or_insert_with(|| {
                Rc::new(Background {
                    root: package.tree(path),
                    relations: package.relations(path),
                })
            });
            Some(Rc::clone(known))
        };
        let layout = read(slide, "slideLayout");
        let master = layout
            .as_ref()
            .and_then(|layout| read(&layout.relations, "slideMaster"));
        layout.into_iter().chain(master).collect()
    }

    /// The shapes that slides show: no placeholders, and none beside the slide, where notes for authors stand.
    pub fn shapes<'a>(&'a self, background: &'a Background) -> impl Iterator<Item = &'a Element> {
        let is_beside = |shape: &Element| {
            let frame = shape.find("xfrm")?;
            let slide = self.size?;
            let (left, top) = pair(frame.child("off"), "x", "y")?;
            let (width, height) = pair(frame.child("ext"), "cx", "cy")?;
            Some(
                left >= slide.0
                    || top >= slide.1
                    || left.saturating_add(width) < 0
                    || top.saturating_add(height) < 0,
            )
        };
        background
            .shapes()
            .filter(move |shape| placeholder(shape).is_none() && is_beside(shape) != Some(true))
    }
}

/// Two attributes with lengths.
fn pair(element: Option<&Element>, first: &str, second: &str) -> Option<(i64, i64)> {
    element?.number(first).zip(element?.number(second))
}

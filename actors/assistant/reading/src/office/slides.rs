//! Slides of PowerPoint (PPTX): their shapes, the texts of their layouts, speaker notes and comments.

use super::backgrounds::{Background, Backgrounds, ShownTexts};
use super::element::{self, Element};
use super::package::{Package, related};
use super::{notes, symbols};
use crate::archive::Relations;
use crate::blocks::{self, Block, link};
use crate::numbering::written;
use crate::seen::{Font, Look};
use crate::{Part, ReadError, Sink, announce, comments};

const LEVELS: usize = 9;

pub fn read(mut package: Package, path: &str, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let presentation = element::tree(&package.archive, path)?;
    let relations = package.archive.relations(path)?;
    let authors = comments::authors(&mut package.archive, &relations);
    let slides = presentation.all("sldIdLst").flat_map(|list| list.all("sldId"));
    let slides = Vec::from_iter(slides.filter_map(|slide| slide.target(&["id"], &relations)));
    announce(slides.len(), "slides", sink)?;
    let first = i64::from(presentation.number::<i32>("firstSlideNum").unwrap_or(1));
    let mut backgrounds = Backgrounds::new(&presentation);
    let mut shown = ShownTexts::default();
    for (page, path) in (1..).zip(slides) {
        let slide = package.tree(path);
        let relations = package.relations(path);
        let behind = backgrounds.behind(&mut package, &relations);
        let mut shapes = Shapes {
            package: &mut package,
            relations: &relations,
            behind: &behind,
            number: (first + page - 1).to_string(),
            is_background: false,
        };
        let mut blocks = shapes.of(&slide);
        // The title comes first, wherever the file has it.
        blocks.sort_by_key(|block| !matches!(block, Block::Heading(..)));
        let mark = if slide.flag("show") == Some(false) {
            " (hidden)"
        } else {
            ""
        };
        blocks.insert(0, Block::Heading(2, format!("Slide {page}{mark}")));
        shapes.is_background = true;
        let mut front = &slide;
        for background in &behind {
            if front.flag("showMasterSp") == Some(false) {
                break;
            }
            front = &background.root;
            shapes.relations = &background.relations;
            let mut own = Vec::new();
            backgrounds
                .shapes(background)
                .for_each(|shape| shapes.shape(shape, &mut own));
            let text = blocks::markdown(own);
            if shown.repeats(&text) {
                blocks.push(Block::Markdown(text));
            }
        }
        for path in related(&relations, "notesSlide") {
            let page = package.tree(path);
            let relations = package.relations(path);
            let mut shapes = Shapes {
                package: &mut package,
                relations: &relations,
                behind: &[],
                number: String::new(),
                is_background: false,
            };
            blocks.extend(notes(shapes.of(&page)));
        }
        let found = related(&relations, "comments").into_iter();
        let mut found =
            Vec::from_iter(found.flat_map(|path| comments::read(&mut package.archive, path, &authors)));
        found
            .iter_mut()
            .for_each(|comment| comment.place = format!("slide {page}"));
        blocks.push(Block::Markdown(comments::list(&found)));
        package.send(blocks::markdown(blocks), sink)?;
        sink(Part::PageEnd)?;
    }
    Ok(())
}

/// Reads the shapes of a slide, a layout or a page of notes.
struct Shapes<'a> {
    package: &'a mut Package,
    relations: &'a Relations,
    /// The layout and the master.
    behind: &'a [std::rc::Rc<Background>],
    /// As the slide shows it.
    number: String,
    /// Of layouts and masters, only text is read.
    is_background: bool,
}

/// What says that a shape fills a place of its layout.
pub fn placeholder(shape: &Element) -> Option<&Element> {
    shape.children.first()?.at(&["nvPr", "ph"])
}

impl Shapes<'_> {
    fn of(&mut self, slide: &Element) -> Vec<Block> {
        let mut blocks = Vec::new();
        slide
            .all("cSld")
            .for_each(|content| self.shape(content, &mut blocks));
        blocks
    }

    fn shape(&mut self, shape: &Element, blocks: &mut Vec<Block>) {
        let settings = shape.children.first().and_then(|first| first.child("cNvPr"));
        match shape.name.as_str() {
            _ if settings.is_some_and(|settings| settings.flag("hidden") == Some(true)) => {
                self.package.hide(&shape.words())
            }
            "tbl" => {
                let rows = shape
                    .all("tr")
                    .map(|row| row.all("tc").map(|cell| self.cell(cell)).collect());
                blocks.push(Block::Table(rows.collect()));
            }
            "oleObj" if !self.is_background => {
                let preview = shape
                    .find("blip")
                    .and_then(|image| image.target(&["embed"], self.relations));
                let preview = preview.map(str::to_owned).or_else(|| self.older_preview(shape));
                blocks.extend(self.package.object(shape, preview.as_deref(), self.relations));
            }
            "extLst" | "txBody" => {}
            _ if !self.is_background && self.package.take(shape, self.relations, blocks) => {}
            _ => {
                blocks.extend(self.text(shape));
                shape.children.iter().for_each(|child| self.shape(child, blocks));
            }
        }
    }

    /// PowerPoint 2007 keeps the preview of an object in a drawing of its own.
    fn older_preview(&mut self, object: &Element) -> Option<String> {
        let id = object.attribute("spid")?;
        let path = related(self.relations, "vmlDrawing").pop_first()?;
        let drawing = element::tree(&self.package.archive, path).ok()?;
        let shape = drawing
            .all("shape")
            .find(|shape| [shape.attribute("id"), shape.attribute("spid")].contains(&Some(id)))?;
        let relations = self.package.relations(path);
        shape
            .child("imagedata")?
            .target(&["relid", "id"], &relations)
            .map(str::to_owned)
    }

    fn cell(&mut self, cell: &Element) -> Vec<Block> {
        if [cell.flag("hMerge"), cell.flag("vMerge")].contains(&Some(true)) {
            self.package.hide(&cell.words());
            return Vec::from_iter((cell.flag("vMerge") == Some(true)).then_some(Block::Above));
        }
        self.text(cell)
    }

    /// The paragraphs of a shape or a cell.
    fn text(&mut self, shape: &Element) -> Vec<Block> {
        let Some(body) = shape.child("txBody") else {
            return Vec::new();
        };
        let place = placeholder(shape);
        let behind = self.behind;
        let inherited = place
            .into_iter()
            .flat_map(|place| behind.iter().flat_map(move |behind| behind.styles(place)));
        let styles = Vec::from_iter(body.child("lstStyle").into_iter().chain(inherited));
        let mut blocks = Vec::new();
        let mut counts = [None; LEVELS];
        for paragraph in body.all("p") {
            let own = paragraph.child("pPr");
            let level = own
                .and_then(|own| own.number::<usize>("lvl"))
                .unwrap_or_default()
                .min(LEVELS - 1);
            let name = format!("lvl{}pPr", level + 1);
            let settings = Vec::from_iter(
                own.into_iter()
                    .chain(styles.iter().filter_map(|style| style.child(&name))),
            );
            let text = self.runs(paragraph, &settings);
            if text.trim().is_empty() {
                continue;
            }
            let is_bullet = |child: &&Element| {
                matches!(child.name.as_str(), "buNone" | "buAutoNum" | "buChar" | "buBlip")
            };
            let bullet = settings
                .iter()
                .flat_map(|settings| &settings.children)
                .find(is_bullet);
            let before = counts[level];
            counts[level..].fill(None);
            blocks.push(match bullet {
                Some(bullet) if bullet.name == "buAutoNum" => {
                    // A list goes on while its form and its start stay the same.
                    let list = (
                        bullet.attribute("type").unwrap_or_default(),
                        bullet.number::<i32>("startAt").unwrap_or(1),
                    );
                    let number = match before {
                        Some((same, number)) if same == list => number + 1,
                        _ => i64::from(list.1),
                    };
                    counts[level] = Some((list, number));
                    Block::Paragraph(format!("{} {}", label(number, list.0), text.trim_start()))
                }
                Some(bullet) if bullet.name != "buNone" => Block::Item(level, text),
                _ => Block::Paragraph(text),
            });
        }
        match place.and_then(|place| place.attribute("type")) {
            Some("title" | "ctrTitle") => vec![Block::Heading(1, blocks::in_line(blocks, &mut Vec::new()))],
            _ => blocks,
        }
    }

    /// `settings`: those of the paragraph, then those that it inherits.
    fn runs(&mut self, paragraph: &Element, settings: &[&Element]) -> String {
        let mut text = String::new();
        let mut linked = (0, None);
        for run in &paragraph.children {
            let own = run.child("rPr");
            let words = match run.name.as_str() {
                "br" => "\n".to_owned(),
                "m" => run.children.first().unwrap_or(run).equation(),
                "fld" if run.attribute("type") == Some("slidenum") => self.number.clone(),
                "r" | "fld" => {
                    let font = |name: &str| own?.child(name)?.attribute("typeface");
                    let words = run.words();
                    // The font for symbols only sets those without a place in Unicode.
                    let font = |letter: char| {
                        font(if letter >= '\u{F000}' { "sym" } else { "latin" }).unwrap_or_default()
                    };
                    words
                        .chars()
                        .map(|letter| symbols::shown(letter.encode_utf8(&mut [0; 4]), font(letter)))
                        .collect()
                }
                _ => continue,
            };
            let address = own.and_then(|own| own.child("hlinkClick")?.target(&["id"], self.relations));
            if address != linked.1 {
                link(&mut text, linked.0, linked.1.unwrap_or_default());
                linked = (text.len(), address);
            }
            let inherited = settings.iter().filter_map(|settings| settings.child("defRPr"));
            let setting = |name: &str| {
                own.into_iter()
                    .chain(inherited.clone())
                    .find_map(|run| run.attribute(name))
            };
            let baseline = setting("baseline")
                .and_then(|share| share.trim_end_matches('%').parse().ok())
                .unwrap_or(0.0_f32);
            let look = Look {
                is_raised: baseline > 0.0,
                is_struck: setting("strike").is_some_and(|strike| strike != "noStrike"),
                is_hidden: false,
            };
            let is_lowered = baseline < 0.0;
            Font { look, is_lowered }.push(&mut text, &words);
        }
        link(&mut text, linked.0, linked.1.unwrap_or_default());
        text
    }
}

/// The number of an item in a form such as `alphaLcParenBoth`: `(a)`.
fn label(number: i64, form: &str) -> String {
    let ones = [
        ("alphaLc", "a"),
        ("alphaUc", "A"),
        ("romanLc", "i"),
        ("romanUc", "I"),
    ];
    let one = ones.into_iter().find(|(name, _)| form.starts_with(name));
    let number = written(number, one.map_or("1", |(_, one)| one));
    match form {
        _ if form.ends_with("ParenBoth") => format!("({number})"),
        _ if form.ends_with("ParenR") => format!("{number})"),
        _ if form.ends_with("Plain") => number,
        _ => format!("{number}."),
    }
}

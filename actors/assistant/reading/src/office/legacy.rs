//! Texts and slides of Office 97 and earlier (DOC, PPT), which a library reads.

use undoc::model::{Document, Paragraph, RevisionType, Section, Table};
use undoc::{ErrorKind, FormatType};

use super::notes;
use super::word::Label;
use super::word::binary::{Extras, Setting, push_run};
use crate::blocks::{self, Block, link};
use crate::seen::{Font, Look};
use crate::{PICTURES_MAX, Part, ReadError, Sink, announce, picture};

pub fn read(file: &[u8], sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let Document {
        format,
        sections,
        mut resources,
        ..
    } = undoc::parse_bytes(file).map_err(|error| match error.kind() {
        ErrorKind::Encrypted => ReadError::Locked,
        _ => ReadError::Damaged(error.to_string()),
    })?;
    let has_slides = format == FormatType::Ppt;
    if has_slides {
        announce(sections.len(), "slides", sink)?;
    }
    let mut reader = Reader {
        extras: Extras::read(file).unwrap_or_default(),
        ..Reader::default()
    };
    let mut pictures_left = PICTURES_MAX;
    for section in &sections {
        let mut blocks = reader.section(section);
        if has_slides {
            blocks.insert(0, Block::Heading(2, format!("Slide {}", section.index + 1)));
        }
        sink(Part::Text(blocks::markdown(blocks)))?;
        let pictures = reader.pictures.drain(..).filter_map(|id| resources.remove(id));
        for found in pictures.filter(|found| picture::is_readable(&found.data)) {
            sink(match pictures_left {
                0 => Part::Unread(format!("images after the first {PICTURES_MAX}")),
                _ => Part::Picture(found.data),
            })?;
            pictures_left = pictures_left.saturating_sub(1);
        }
        if has_slides {
            sink(Part::PageEnd)?;
        }
    }
    reader
        .extras
        .unread()
        .into_iter()
        .try_for_each(|what| sink(Part::Unread(what.to_owned())))
}

#[derive(Default)]
struct Reader<'a> {
    /// The ids of the images of the section in hand.
    pictures: Vec<&'a str>,
    extras: Extras,
    is_in_body: bool,
    is_in_cell: bool,
}

impl<'a> Reader<'a> {
    fn section(&mut self, section: &'a Section) -> Vec<Block> {
        let mut blocks = self.paragraphs(section.header.iter().flatten());
        for block in &section.content {
            self.is_in_body = !matches!(block, undoc::Block::Note { .. });
            if !self.is_in_body {
                blocks.extend(self.extras.boxes.drain(..).map(Block::Paragraph));
            }
            match block {
                undoc::Block::Paragraph(paragraph) => blocks.push(self.paragraph(paragraph)),
                undoc::Block::Table(table) => blocks.push(self.table(table)),
                undoc::Block::Note { label, content } => {
                    let text = blocks::in_line(self.paragraphs(content), &mut blocks);
                    blocks.push(blocks::note(label, &text));
                }
                undoc::Block::Image { resource_id, .. } => self.pictures.push(resource_id),
                _ => {}
            }
        }
        self.is_in_body = false;
        blocks.extend(self.extras.boxes.drain(..).map(Block::Paragraph));
        blocks.extend(self.paragraphs(section.footer.iter().flatten()));
        blocks.extend(notes(self.paragraphs(section.notes.iter().flatten())));
        blocks
    }

    fn table(&mut self, table: &'a Table) -> Block {
        self.is_in_cell = true;
        let rows = table.rows.iter().map(|row| {
            row.cells
                .iter()
                .map(|cell| self.paragraphs(&cell.content))
                .collect()
        });
        let table = Block::Table(rows.collect());
        self.is_in_cell = false;
        table
    }

    fn paragraphs(&mut self, paragraphs: impl IntoIterator<Item = &'a Paragraph>) -> Vec<Block> {
        paragraphs
            .into_iter()
            .map(|paragraph| self.paragraph(paragraph))
            .collect()
    }

    fn paragraph(&mut self, paragraph: &'a Paragraph) -> Block {
        self.pictures
            .extend(paragraph.images.iter().map(|image| image.resource_id.as_str()));
        let runs = paragraph
            .runs
            .iter()
            .filter(|run| self.is_in_body && run.note.is_none());
        let words = String::from_iter(runs.map(|run| run.text.as_str()));
        let Setting { label, fonts } = self.extras.setting(&words).unwrap_or_default();
        let mut text = String::new();
        let mut fonts = fonts.into_iter();
        for runs in paragraph
            .runs
            .chunk_by(|first, next| first.hyperlink == next.hyperlink)
        {
            let start = text.len();
            for run in runs {
                let look = Look {
                    is_raised: run.style.superscript,
                    is_struck: run.style.strikethrough || run.revision == RevisionType::Deleted,
                    is_hidden: false,
                };
                let font = Font {
                    look,
                    is_lowered: run.style.subscript,
                };
                match &run.note {
                    Some(label) if self.is_in_cell => text.push_str(&format!("[^{label}]")),
                    Some(label) => blocks::push_mark(&mut text, label),
                    None => push_run(&mut text, &run.text, font, &mut fonts),
                }
                text.extend((run.line_break || run.page_break).then_some('\n'));
            }
            link(&mut text, start, runs[0].hyperlink.as_deref().unwrap_or_default());
        }
        if let Some(Label::Number(number)) = &label {
            text = format!("{} {}", number.trim(), text.trim_start());
        }
        match (paragraph.heading.level(), label) {
            (0, Some(Label::Bullet(level))) => Block::Item(level, text),
            (0, _) => Block::Paragraph(text),
            (level, _) => Block::Heading(level.into(), text),
        }
    }
}

//! What happens at the ends of paragraphs, rows, notes, shapes and slides. Pure.

use super::{End, Inherited, Text};
use crate::blocks::Block;
use crate::comments::Annotation;
use crate::flow::{self, Cell};
use crate::seen::Font;

impl Text {
    pub(super) fn end(&mut self, end: End, inherited: Inherited) {
        match end {
            End::Nothing => {}
            End::Paragraph => {
                self.flow.end_paragraph(inherited.heading);
                self.flow.end_item();
                self.flow
                    .add(self.anchored.take().into_iter().map(Block::Comment));
            }
            End::List => self.lists.end_list(),
            End::Slide(name, shared) => self.end_slide(name, &shared),
            End::Table => {
                let rows = self.tables.pop().unwrap_or_default();
                let table = (!rows.is_empty()).then(|| self.flow.table(rows));
                self.flow.add(table);
            }
            End::Row(equal) => {
                let Some(rows) = self.tables.last_mut() else {
                    return;
                };
                let row = rows
                    .last()
                    .filter(|row| equal > 1 && row.iter().any(|cell| !cell.blocks.is_empty()))
                    .cloned();
                if let Some(row) = row {
                    let bytes = row
                        .iter()
                        .map(|cell| flow::line(&cell.blocks).len() + size_of::<Cell>())
                        .sum();
                    rows.extend(
                        (1..equal)
                            .take_while(|_| self.flow.may_copy(bytes))
                            .map(|_| row.clone()),
                    );
                }
            }
            end => self.end_story(end, inherited),
        }
    }

    fn end_story(&mut self, end: End, inherited: Inherited) {
        let blocks = self.flow.close();
        self.lists.resume();
        match (end, blocks.as_slice()) {
            (End::Shape { is_in_line: true }, [Block::Paragraph(words)]) if self.inherited().is_text => {
                self.flow.gap();
                self.flow.push(words, Font::default());
                self.flow.gap();
            }
            (End::Note, _) if inherited.is_removed => {}
            (End::Note, _) => self.flow.note(&self.citation, blocks, inherited.is_in_cell),
            (End::Header, _) => self.flow.headers.extend(blocks),
            (End::Footer, _) => self.flow.footers.extend(blocks),
            (End::Shared(name), _) => drop(self.shared.insert(name, blocks)),
            (End::Cell { rows, columns, equal }, _) => {
                let Some(row) = self.tables.last_mut().and_then(|rows| rows.last_mut()) else {
                    return;
                };
                let bytes = if equal > 1 { flow::line(&blocks).len() } else { 0 };
                let cell = Cell {
                    blocks,
                    rows,
                    columns,
                };
                row.extend(
                    (1..equal)
                        .take_while(|_| self.flow.may_copy(bytes))
                        .map(|_| cell.clone()),
                );
                row.push(cell);
            }
            _ => self.flow.add(blocks),
        }
    }

    fn end_slide(&mut self, name: String, shared: &[String]) {
        let mut blocks = self.flow.take_blocks();
        match blocks
            .iter()
            .position(|block| matches!(block, Block::Heading(..)))
        {
            Some(title) => blocks[..=title].rotate_right(1),
            // Slides without a name of their own are called "page1" and so on.
            None if name.is_empty() || name == format!("page{}", self.slides + 1) => {}
            None => blocks.insert(0, Block::Heading(2, name)),
        }
        let shared = shared.iter().filter_map(|name| self.shared.get(name));
        blocks.extend(
            shared
                .filter(|blocks| self.shown.repeats(&flow::line(blocks)))
                .flatten()
                .cloned(),
        );
        self.flow.add(blocks);
        self.slides += 1;
    }

    pub(super) fn end_comment(&mut self, name: String, comment: Annotation) {
        let is_on_slide = self.inherited().is_on_slide;
        let place = if is_on_slide {
            format!("slide {}", self.slides + 1)
        } else {
            String::new()
        };
        match comment.finish(place) {
            Some(comment) if self.inherited().is_in_cell => self.flow.add([Block::Comment(comment)]),
            Some(comment) if is_on_slide => self.comments.push(comment),
            Some(comment) => self.anchored.begin(name, comment),
            None => {}
        }
    }
}

//! A text with the images and objects to which it refers.

use std::mem::take;

use super::text::Text;
use crate::archive::Node;
use crate::blocks::Block;
use crate::office::package::Package;
use crate::{ReadError, Sink, comments, flow};

const NESTED_ELEMENTS_MAX: usize = 1_000;

pub struct Content<'a> {
    text: Text,
    package: &'a mut Package,
}

impl<'a> Content<'a> {
    pub fn new(package: &'a mut Package) -> Self {
        Self {
            text: Text::default(),
            package,
        }
    }

    pub fn take(&mut self, node: Node<'_>) -> Result<(), ReadError> {
        take_within_limits(&mut self.text, node)?;
        let Some((element, address)) = self.text.referred.take() else {
            return Ok(());
        };
        let path = address.trim_start_matches("./").trim_end_matches('/');
        let block = match element.as_str() {
            // The content follows.
            "image" | "object" if path.is_empty() => None,
            _ if !self.package.known.insert(path.to_owned()) => None,
            "image" => self.package.image(path),
            _ => self.object(path)?,
        };
        self.text.flow.add(block);
        Ok(())
    }

    /// A formula, a chart or a document in a folder of its own, or the file of another program.
    fn object(&mut self, path: &str) -> Result<Option<Block>, ReadError> {
        let mut object = Text::default();
        let mut is_folder = false;
        let content = format!("{path}/content.xml");
        let read = self.package.archive.visit(&content, |node| {
            is_folder = true;
            take_within_limits(&mut object, node)
        });
        self.package.spare(&content, read);
        self.text.flow.unread.append(&mut object.flow.unread);
        let body = object.flow.take_blocks();
        let block = match body.as_slice() {
            _ if !is_folder => self.package.object_text(path).map(Block::Object),
            [Block::Paragraph(formula)] => Some(Block::Paragraph(formula.clone())),
            _ => Some(Block::Object(object.flow.page(body)?)),
        };
        match &block {
            None => self.package.leave_out(flow::OBJECT),
            Some(Block::Object(text)) if text.trim().is_empty() => {}
            // The preview that follows would repeat the text.
            Some(_) => drop(self.package.known.insert(format!("ObjectReplacements/{path}"))),
        }
        Ok(block)
    }

    /// Hands on a slide, or the whole text.
    pub fn send(&mut self, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        let flow = &mut self.text.flow;
        let mut body = flow.take_blocks();
        body.push(Block::Paragraph(comments::list(&take(&mut self.text.comments))));
        take(&mut flow.unread)
            .iter()
            .for_each(|what| self.package.leave_out(what));
        self.package.send(flow.page(body)?, sink)
    }
}

fn take_within_limits(text: &mut Text, node: Node<'_>) -> Result<(), ReadError> {
    text.take(node);
    if text.depth() > NESTED_ELEMENTS_MAX {
        Err(ReadError::TooLarge(format!(
            "{NESTED_ELEMENTS_MAX} nested elements"
        )))
    } else {
        Ok(())
    }
}

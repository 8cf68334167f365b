//! Texts and slides of OpenDocument (ODT, ODP) as LibreOffice shows them.

mod anchored;
mod content;
mod lists;
mod styles;
mod text;

use crate::archive::{Archive, Node};
use crate::office::package::Package;
use crate::{Part, ReadError, Sink, announce};
use content::Content;

/// `depth` says how deep the document itself is embedded.
pub fn read(file: Vec<u8>, depth: usize, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut archive = Archive::open(file)?;
    archive.visit("META-INF/manifest.xml", |node| match node {
        Node::Start("encryption-data", _) => Err(ReadError::Locked),
        _ => Ok(()),
    })?;
    let slides = slides_in(&mut archive);
    if slides > 0 {
        announce(slides, "slides", sink)?;
    }
    let mut package = Package::new(archive.clone(), depth);
    let mut content = Content::new(&mut package);
    for path in ["styles.xml", "content.xml"] {
        archive.visit(path, |node| {
            let ends_slide = matches!(node, Node::End("page")) && path == "content.xml";
            content.take(node)?;
            if ends_slide && slides > 0 {
                content.send(sink)?;
                sink(Part::PageEnd)?;
            }
            Ok(())
        })?;
    }
    if slides == 0 { content.send(sink) } else { Ok(()) }
}

fn slides_in(archive: &mut Archive) -> usize {
    let mut slides = 0;
    // A fault shows when the content is read.
    let _ = archive.visit("content.xml", |node| {
        slides += usize::from(matches!(node, Node::End("page")));
        match node {
            Node::Start("text", tag) if tag.name().as_ref() == "office:text" => Err(ReadError::Stopped),
            _ => Ok(()),
        }
    });
    slides
}

#[cfg(test)]
mod tests;

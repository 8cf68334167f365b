//! Commands for questions, documents, the screen and language models.

pub mod screen;
pub mod offer;
pub mod language_model;
pub mod document;
pub mod ask;


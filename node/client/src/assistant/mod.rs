//! Commands for questions, documents, the screen and language models.

pub mod ask;
pub mod document;
pub mod language_model;
pub mod offer;
pub mod screen;

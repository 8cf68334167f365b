//! What the reader of a page could not decide about a table. The doubt stands in the text, as a paragraph directly before the table, so
//! that it reaches whoever reads the table.

/// A doubt about a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unsure {
    /// A figure may stand below the wrong name.
    Names,
    /// The table may be a part of a larger one.
    Extent,
}

impl Unsure {
    /// The paragraph that states the doubt.
    pub fn sentence(self) -> &'static str {
        match self {
            Self::Names => "[The names of this table's columns are uncertain.]",
            Self::Extent => "[This table may be a part of a larger one.]",
        }
    }
}

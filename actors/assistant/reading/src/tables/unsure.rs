//! What the reader of a page could not decide about a table. The doubt stands in the text, as a paragraph directly before the table, so
//! that it reaches every reader of the table.

/// A doubt about a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unsure {
    /// A figure may stand below the wrong name.
    Names,
    /// The table may be a part of a larger one.
    Extent,
}

impl Unsure {
    const ALL: [Self; 2] = [Self::Names, Self::Extent];

    /// The doubt that a line states.
    pub fn of(line: &str) -> Option<Self> {
        let line = line.trim();
        Self::ALL.into_iter().find(|unsure| unsure.sentence() == line)
    }

    /// Whether a text states any doubt.
    pub fn is_in(text: &str) -> bool {
        Self::ALL.iter().any(|unsure| text.contains(unsure.sentence()))
    }

    /// The doubt as answers and notes repeat it.
    pub fn describe(self, page: Option<u32>) -> String {
        let words = self.sentence().trim_matches(['[', '.', ']']);
        match page {
            Some(page) => format!("{words} (page {page})."),
            None => format!("{words}."),
        }
    }

    /// The paragraph that states the doubt.
    pub fn sentence(self) -> &'static str {
        match self {
            Self::Names => "[The names of this table's columns are uncertain.]",
            Self::Extent => "[This table may be a part of a larger one.]",
        }
    }
}

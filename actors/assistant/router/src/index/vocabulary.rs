//! Terms as numbers: a term is kept once, however many documents have it.

use std::collections::HashMap;
use std::sync::Arc;

/// A term's number. Those of one vocabulary have no gaps.
pub type TermNumber = u32;

/// All terms that were ever met. Cheap to clone as an [`Arc`]; grows only.
#[derive(Debug, Clone, Default)]
pub struct Vocabulary {
    numbers: HashMap<Arc<str>, TermNumber>,
}

impl Vocabulary {
    /// A term's number, a new one if it is new.
    pub fn number_or_add(&mut self, term: &str) -> TermNumber {
        if let Some(number) = self.numbers.get(term) {
            return *number;
        }
        let number = self.numbers.len() as TermNumber;
        self.numbers.insert(term.into(), number);
        number
    }

    /// A term's number, if it was ever met.
    pub fn number(&self, term: &str) -> Option<TermNumber> {
        self.numbers.get(term).copied()
    }

    /// How many terms there are.
    pub fn len(&self) -> usize {
        self.numbers.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.numbers.is_empty()
    }
}

//! The forms of `sentences/databases.toml`.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::matcher::Forms;

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/databases.toml")));

#[derive(Deserialize)]
pub struct Recipe {
    pub does: Action,
    /// Whether the form with a question mark is no request.
    #[serde(default)]
    pub is_statement: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    Tables,
    Columns,
    Add,
    Book,
    Set,
    Mark,
    Delete,
}

//! The forms of follow-up messages.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::matcher::Forms;

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/follow_ups.toml")));

#[derive(Deserialize, PartialEq, Eq)]
#[serde(tag = "recipe", rename_all = "snake_case")]
pub enum Recipe {
    Time,
    Weekday,
    Days,
    Field,
    Correction,
    Other,
    /// Any message; it counts only if it is a day or a place.
    Bare,
}

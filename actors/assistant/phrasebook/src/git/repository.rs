//! The forms of this subject, and a repository with the tools of its server.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_router::responder::{PlannedCall, ReadCall};

use crate::asking::abilities::{self, REPOSITORY};
use crate::asking::{Ability, Ask, Unread, call};
use crate::matcher::{self, Forms};

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/git.toml")));
pub type Found<'a> = matcher::Found<'a, Recipe>;

#[derive(Deserialize)]
pub struct Recipe {
    pub does: Action,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
pub enum Action {
    Name,
    Status,
    Compare,
    Branch,
    Switch,
    Commit,
    History,
}

pub struct Repository<'a> {
    pub ask: &'a Ask<'a>,
    pub server: &'a str,
    pub path: String,
}

impl Repository<'_> {
    pub fn folder(&self) -> &str {
        crate::files::folders::own_name(&self.path)
    }

    pub fn call(&self, ability: Ability, values: &[(&[&str], Value)]) -> Option<PlannedCall> {
        let values = [&[(REPOSITORY, json!(self.path))], values].concat();
        let tool = self.ask.tools.at(self.server, ability)?;
        Some(call(tool, abilities::arguments(tool, &values)?, "a repository"))
    }

    /// Nothing if the server has no such tool.
    pub async fn read(
        &self,
        ability: Ability,
        values: &[(&[&str], Value)],
    ) -> Option<Result<ReadCall, Unread>> {
        let values = [&[(REPOSITORY, json!(self.path))], values].concat();
        let tools = self.ask.tools;
        Some(tools.read(tools.at(self.server, ability)?, &values).await)
    }
}

//! Edits one entry of a configuration file; other entries, comments and layout stay.

use std::fmt;

use serde_json::Value;

use super::{json::JsonDocument, toml::TomlDocument};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigSyntax {
    /// JSON; comments and trailing commas are allowed.
    Json,
    Toml,
}

/// The content of a configuration file. A path is a list of member names. Errors say what is wrong with the file.
pub trait ConfigDocument: fmt::Display {
    /// The value at this path.
    fn get(&self, path: &[&str]) -> Result<Option<Value>, String>;

    /// Sets the value at this path and creates missing parents.
    fn set(&mut self, path: &[&str], value: &Value) -> Result<(), String>;

    /// Removes the value at this path, if it exists.
    fn remove(&mut self, path: &[&str]) -> Result<(), String>;
}

pub fn parse(syntax: ConfigSyntax, text: &str) -> Result<Box<dyn ConfigDocument>, String> {
    Ok(match syntax {
        ConfigSyntax::Json => Box::new(JsonDocument::parse(text)?),
        ConfigSyntax::Toml => Box::new(TomlDocument::parse(text)?),
    })
}

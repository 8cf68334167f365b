//! TOML, edited in place.

use std::fmt;

use serde_json::Value;
use toml_edit::{Array, DocumentMut, InlineTable, Item, Table};

use super::document::ConfigDocument;

pub struct TomlDocument {
    document: DocumentMut,
    /// The library writes `\n` only.
    has_crlf: bool,
}

impl TomlDocument {
    pub fn parse(text: &str) -> Result<Self, String> {
        let document = text.parse::<DocumentMut>().map_err(|error| {
            let start = error.span().map_or(0, |span| span.start);
            let line = 1 + text.bytes().take(start).filter(|byte| *byte == b'\n').count();
            format!("{} on line {line}", error.message().replace('\n', ", "))
        })?;
        Ok(Self {
            document,
            has_crlf: text.contains("\r\n"),
        })
    }
}

impl ConfigDocument for TomlDocument {
    fn get(&self, path: &[&str]) -> Result<Option<Value>, String> {
        let mut item = self.document.as_item();
        for (depth, name) in path.iter().enumerate() {
            let table = item.as_table_like().ok_or_else(|| no_table(&path[..depth]))?;
            match table.get(name) {
                Some(found) => item = found,
                None => return Ok(None),
            }
        }
        Ok(Some(json(item)))
    }

    fn set(&mut self, path: &[&str], value: &Value) -> Result<(), String> {
        let Some((last, parents)) = path.split_last() else {
            return Ok(());
        };
        let mut item = self.document.as_item_mut();
        for (depth, name) in parents.iter().enumerate() {
            let is_block = item.is_table();
            let table = item.as_table_like_mut().ok_or_else(|| no_table(&path[..depth]))?;
            if !table.contains_key(name) {
                table.insert(name, empty(is_block));
            }
            item = table.get_mut(name).ok_or_else(|| no_table(&path[..=depth]))?;
        }
        let is_block = item.is_table();
        let table = item.as_table_like_mut().ok_or_else(|| no_table(parents))?;
        let new = match value {
            Value::Object(members) if is_block => {
                let mut block = Table::new();
                for (name, value) in members {
                    block.insert(name, Item::Value(inline(value)));
                }
                Item::Table(block)
            }
            value => Item::Value(inline(value)),
        };
        table.insert(last, new);
        Ok(())
    }

    fn remove(&mut self, path: &[&str]) -> Result<(), String> {
        let Some((last, parents)) = path.split_last() else {
            return Ok(());
        };
        let mut item = self.document.as_item_mut();
        for name in parents {
            match item.as_table_like_mut().and_then(|table| table.get_mut(name)) {
                Some(found) => item = found,
                None => return Ok(()),
            }
        }
        if let Some(table) = item.as_table_like_mut() {
            table.remove(last);
        }
        Ok(())
    }
}

impl fmt::Display for TomlDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.document.to_string();
        if self.has_crlf {
            return f.write_str(&text.replace("\r\n", "\n").replace('\n', "\r\n"));
        }
        f.write_str(&text)
    }
}

fn no_table(path: &[&str]) -> String {
    format!("{:?} must be a table", path.join("."))
}

/// An empty table, written as `[name]` or `{}`.
fn empty(is_block: bool) -> Item {
    if !is_block {
        return Item::Value(InlineTable::new().into());
    }
    let mut block = Table::new();
    block.set_implicit(true); // no heading without members
    Item::Table(block)
}

fn inline(value: &Value) -> toml_edit::Value {
    match value {
        Value::Bool(value) => (*value).into(),
        Value::Number(value) => value.as_i64().unwrap_or_default().into(),
        Value::String(value) => value.as_str().into(),
        Value::Array(values) => values.iter().map(inline).collect::<Array>().into(),
        Value::Object(members) => {
            let members = members.iter().map(|(name, value)| (name.as_str(), inline(value)));
            members.collect::<InlineTable>().into()
        }
        Value::Null => "".into(), // not in TOML; entries have none
    }
}

/// Texts, lists and tables as JSON. Other values do not matter for recognising an entry.
fn json(item: &Item) -> Value {
    if let Some(text) = item.as_str() {
        return text.into();
    }
    if let Some(values) = item.as_array() {
        let values = values.iter().map(|value| json(&Item::Value(value.clone())));
        return values.collect();
    }
    match item.as_table_like() {
        Some(table) => table
            .iter()
            .map(|(name, item)| (name.to_owned(), json(item)))
            .collect(),
        None => Value::Null,
    }
}

//! The content of `examples.toml`, which explains the fields.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};
use troupe_client::error::CliError;

use super::failed;

/// Values by the names of their columns or arguments.
pub type Fields = Map<String, Value>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Examples {
    pub questions: Vec<String>,
    pub servers: Vec<Server>,
    pub traffic: Vec<Call>,
    pub approval: Call,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Server {
    pub name: String,
    pub description: String,
    pub latency_ms: u64,
    pub failure: Option<Failure>,
    columns: Vec<String>,
    rows: Vec<Vec<Value>>,
    pub tools: Vec<Tool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Failure {
    pub one_in: u32,
    pub text: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tool {
    pub name: String,
    pub description: String,
    /// Descriptions by the names of the arguments.
    #[serde(default)]
    pub required: BTreeMap<String, String>,
    #[serde(default)]
    pub optional: BTreeMap<String, String>,
    #[serde(default)]
    pub sets: Fields,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Call {
    pub caller: String,
    pub server: String,
    pub tool: String,
    arguments: Option<Fields>,
    pub pause_ms: u64,
}

impl Examples {
    pub fn read() -> Result<Self, CliError> {
        toml::from_str(include_str!("examples.toml")).map_err(failed("cannot read the examples of the demo"))
    }

    pub fn server(&self, name: &str) -> Option<&Server> {
        self.servers.iter().find(|server| server.name == name)
    }

    /// The arguments of one call.
    pub fn arguments(&self, call: &Call) -> Fields {
        let of_random_row = || {
            let server = self.server(&call.server)?;
            let tool = server.tool(&call.tool)?;
            let mut row = fastrand::choice(server.table())?;
            row.retain(|column, _| tool.required.contains_key(column));
            Some(row)
        };
        call.arguments.clone().or_else(of_random_row).unwrap_or_default()
    }
}

impl Server {
    pub fn tool(&self, name: &str) -> Option<&Tool> {
        self.tools.iter().find(|tool| tool.name == name)
    }

    pub fn table(&self) -> Vec<Fields> {
        let with_columns = |row: &Vec<Value>| self.columns.iter().cloned().zip(row.clone()).collect();
        self.rows.iter().map(with_columns).collect()
    }
}

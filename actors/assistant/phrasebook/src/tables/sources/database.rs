//! SQLite servers: their tables, columns and keys.

use futures::future::BoxFuture;
use serde_json::{Value, json};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::text::{escape_markdown, shortened};
use troupe_tools::ToolDocument;

use super::words::{plays, singular, split};
use crate::asking::abilities::SQL;
use crate::asking::{Ability, Tools, Unread, only};
use crate::tables::schema::{Rows, Source, plain};

const SERVERS_MAX: usize = 4;
const ERROR_CHARS_MAX: usize = 200;
/// The first 2,000 columns of all tables, with one call.
const CATALOGUE: &str = r#"SELECT t.name AS t, c.name, upper(c.type) AS type, c.pk, c."notnull", c.dflt_value,
min(k."table") AS parent, k."to" FROM sqlite_master t JOIN pragma_table_info(t.name) c
LEFT JOIN pragma_foreign_key_list(t.name) k ON k."from" = c.name
WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite_%' AND c.type NOT LIKE '%blob%' GROUP BY t.rowid, c.cid LIMIT 2000"#;

#[derive(Clone, Copy)]
pub struct Server<'a> {
    tools: &'a Tools<'a>,
    pub tool: &'a ToolDocument,
}

#[derive(Clone)]
pub struct Relation<'a> {
    pub server: Server<'a>,
    pub name: String,
    pub fields: Vec<Field>,
}

#[derive(Clone)]
pub struct Field {
    pub name: String,
    /// Its type, in capitals.
    pub declared: String,
    pub is_key: bool,
    pub is_required: bool,
    pub has_default: bool,
    /// The number of the table to whose key it refers.
    pub parent: Option<usize>,
}

impl Source for Server<'_> {
    fn select<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<Rows, Unread>> {
        Box::pin(async move {
            let read = self.tools.read(self.tool, &[(SQL, json!(sql))]).await?;
            // Servers report the errors of statements as ordinary text.
            let Some(Value::Array(rows)) = read.value() else {
                let detail = escape_markdown(&shortened(read.text(), ERROR_CHARS_MAX));
                return Err(Unread {
                    source: format!("the database {}", self.tool.server),
                    problem: Problem::new(Code::UpstreamError, detail).into(),
                    is_of_tool: true,
                });
            };
            let rows = rows.iter().filter_map(Value::as_object);
            let rows = rows.map(|row| row.values().cloned().collect()).collect();
            let is_cut = false;
            let read = Some(read);
            Ok(Rows { rows, is_cut, read })
        })
    }
}

/// The tables of each database, or why it has not answered. A server that refuses the dialect is left out.
pub async fn all<'a>(tools: &'a Tools<'a>) -> Vec<Result<Vec<Relation<'a>>, Unread>> {
    let mut databases = Vec::new();
    for lister in tools.all(Ability::ListTables).into_iter().take(SERVERS_MAX) {
        if let Some(tool) = tools.at(&lister.server, Ability::SelectRows) {
            let server = Server { tools, tool };
            match server.select(CATALOGUE).await {
                Err(unread) if unread.is_of_tool => {}
                result => databases.push(result.map(|result| relations(server, result.rows))),
            }
        }
    }
    databases
}

fn relations(server: Server<'_>, mut columns: Vec<Vec<Value>>) -> Vec<Relation<'_>> {
    columns.retain(|column| column.len() == 8);
    let field = |column: &Vec<Value>| Field {
        name: plain(&column[1]),
        declared: plain(&column[2]),
        is_key: column[3] != 0,
        is_required: column[4] != 0,
        has_default: !column[5].is_null(),
        parent: None,
    };
    let groups = columns.chunk_by(|one, next| one[0] == next[0]);
    let mut tables = Vec::new();
    for columns in groups.clone() {
        let name = plain(&columns[0][0]);
        let fields = columns.iter().map(field).collect();
        tables.push(Relation { server, name, fields });
    }
    for (own, columns) in groups.enumerate() {
        for (at, column) in columns.iter().enumerate() {
            // Only a key is a target: other joins could repeat rows.
            let is_parent = |table: &Relation<'_>| match (column[6].as_str(), table.key()) {
                (_, None) => false,
                (_, Some(key)) if column[7].as_str().is_some_and(|to| !to.eq_ignore_ascii_case(key)) => false,
                (Some(declared), _) => table.name.eq_ignore_ascii_case(declared),
                (None, _) => column[0] != table.name && singular(&plain(&column[1])) == table.id(),
            };
            tables[own].fields[at].parent = tables.iter().position(is_parent);
        }
    }
    tables
}

impl Relation<'_> {
    /// The one column that identifies a row.
    pub fn key(&self) -> Option<&str> {
        let keys = self.fields.iter().filter(|field| field.is_key);
        let is_id = |field: &&Field| ["id".to_owned(), self.id()].contains(&singular(&field.name));
        Some(&only(keys).or(only(self.fields.iter().filter(is_id)))?.name)
    }

    /// The usual name of a reference to it.
    fn id(&self) -> String {
        singular(&self.name) + " id"
    }

    /// The columns that name a row: one, or the first and the last name.
    pub fn label(&self) -> Vec<&Field> {
        let own = singular(&self.name);
        let called = |role: &str| {
            let has_role = |field: &&Field| match singular(&field.name).replace(&own, "").replace(' ', "") {
                rest if rest.is_empty() => role == "thing",
                rest => plays(&rest, role) || role == "thing" && rest.ends_with("name"),
            };
            self.fields.iter().filter(|field| field.is_text()).find(has_role)
        };
        match (called("forename"), called("surname")) {
            (Some(forename), Some(surname)) => vec![forename, surname],
            _ => Vec::from_iter(called("name").or(called("thing"))),
        }
    }
}

impl Field {
    pub fn is_number(&self) -> bool {
        let marks = ["INT", "REAL", "FLOA", "DOUB", "NUM", "DEC", "BOOL"];
        marks.iter().any(|mark| self.declared.contains(mark))
    }

    pub fn is_text(&self) -> bool {
        !self.is_number() && self.parent.is_none()
    }

    /// Its name in words: "customer" for a reference `customer_id`.
    pub fn role(&self) -> String {
        let name = split(&self.name).join(" ");
        let end = if self.parent.is_some() { " id" } else { "" };
        name.strip_suffix(end).unwrap_or(&name).to_owned()
    }
}

//! Tables from the result of `query_tables`.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;
use troupe_protocol::document::cited_address;

use super::{Column, Kind, Source, Table, literal, quoted};

/// The column with the number of each row.
pub const ROW: &str = "_row";
/// The column that marks hidden rows.
const HIDDEN: &str = "_hidden";
/// The column with the title of each part of a table.
const PART: &str = "Table title";
/// Parts of one table; SQLite allows 500 in a statement.
const PARTS_MAX: usize = 400;

#[derive(Deserialize)]
struct Listed {
    table: String,
    name: String,
    #[serde(default)]
    document_id: String,
    heading: Option<String>,
    #[serde(default)]
    hidden: bool,
    sheet: Option<String>,
    page: Option<u32>,
    last_page: Option<u32>,
    columns: Vec<ListedColumn>,
    doubts: Vec<String>,
    #[serde(default)]
    unsure: Vec<String>,
    totals: Vec<Vec<Value>>,
    #[serde(default)]
    subtotals: Vec<String>,
    address: Option<String>,
}

#[derive(Deserialize)]
struct ListedColumn {
    name: String,
    kind: Kind,
    unit: String,
    misfits: Option<String>,
    flaw: Option<String>,
}

impl Listed {
    /// The columns of the document, without those that hold misfits or mark hidden rows.
    fn own(&self) -> impl Iterator<Item = &ListedColumn> {
        let all = move || self.columns.iter();
        let holds_misfits = move |name: &str| all().any(|other| other.misfits.as_deref() == Some(name));
        all().filter(move |column| !holds_misfits(&column.name) && column.name != HIDDEN)
    }

    fn continues(&self, other: &Self) -> bool {
        let shape = |column: &ListedColumn| (column.name.clone(), column.kind, column.unit.clone());
        (&self.document_id, &self.name, self.hidden) == (&other.document_id, &other.name, other.hidden)
            && self.own().map(shape).eq(other.own().map(shape))
    }
}

/// The tables in the structured content of a listing. Those of one document with the same columns are one table.
pub fn listed<'a>(listing: &Value, source: &Arc<dyn Source + 'a>) -> Vec<Table<'a>> {
    let listing = listing.get("structuredContent").unwrap_or(listing);
    let mut wholes: Vec<Vec<Listed>> = Vec::new();
    for listed in Vec::<Listed>::deserialize(&listing["tables"]).unwrap_or_default() {
        match wholes.iter_mut().find(|parts| parts[0].continues(&listed)) {
            Some(parts) => parts.push(listed),
            None => wholes.push(vec![listed]),
        }
    }
    wholes.retain(|parts| parts.len() <= PARTS_MAX);
    wholes
        .iter()
        .map(|parts| whole(parts, Arc::clone(source)))
        .collect()
}

fn whole<'a>(parts: &[Listed], source: Arc<dyn Source + 'a>) -> Table<'a> {
    let first = &parts[0];
    let column = |listed: &ListedColumn| Column {
        unit: listed.unit.clone(),
        is_hidden: listed.name == ROW,
        misfits: if parts.len() == 1 {
            listed.misfits.clone()
        } else {
            None
        },
        flaw: listed.flaw.clone(),
        ..Column::new(&listed.name, listed.kind)
    };
    let mut table = Table::new(
        source,
        quoted(&first.table),
        first.name.clone(),
        first
            .address
            .as_deref()
            .map_or(first.name.as_str(), cited_address)
            .to_owned(),
        first.own().map(column).collect(),
    );
    let doubts: BTreeSet<&String> = parts.iter().flat_map(|part| &part.doubts).collect();
    table.notes = doubts.into_iter().cloned().collect();
    let unsure: BTreeSet<&String> = parts.iter().flat_map(|part| &part.unsure).collect();
    table.unsure = unsure.into_iter().cloned().collect();
    table.subtotals = parts.iter().flat_map(|part| part.subtotals.clone()).collect();
    table.document.clone_from(&first.document_id);
    if parts.len() == 1 {
        table.totals.clone_from(&first.totals);
        table.title += &format!(" {}", first.heading.as_deref().unwrap_or_default());
        table.origin += &match (&first.sheet, first.page, first.last_page) {
            (Some(sheet), ..) => format!(", sheet {sheet}"),
            (None, Some(page), Some(last)) => format!(", pages {page} to {last}"),
            (None, Some(page), None) => format!(", page {page}"),
            (None, None, _) => String::new(),
        };
        return table;
    }
    let names = table
        .columns
        .iter()
        .map(Column::sql)
        .collect::<Vec<_>>()
        .join(", ");
    let select = |part: &Listed| {
        let title = literal(part.heading.as_deref().unwrap_or_default());
        format!(
            "SELECT {names}, {title} AS {} FROM {}",
            quoted(PART),
            quoted(&part.table)
        )
    };
    table.from = format!(
        "({})",
        parts.iter().map(select).collect::<Vec<_>>().join(" UNION ALL ")
    );
    table.parts = parts.len();
    table.columns.push(Column::new(PART, Kind::Text));
    table
}

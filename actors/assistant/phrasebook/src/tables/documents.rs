//! The tables of documents, through `query_tables`.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::{Value, json};
use troupe_tools::ToolDocument;

use super::schema::{Rows, Source, Table, listed, names};
use crate::asking::{Ask, Tools, Unread};

/// Documents that are read for one question, and the passages by which they are chosen among many.
const DOCUMENTS_MAX: usize = 16;
const PASSAGES: usize = 20;
/// Where a result has the list of tables.
const LISTING: &str = "troupe/listing";

struct Document<'a> {
    tools: &'a Tools<'a>,
    tool: Arc<ToolDocument>,
    id: Value,
    /// Each table with the passage in which it begins.
    passages: Vec<(String, Value)>,
}

impl Source for Document<'_> {
    fn select<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<Rows, Unread>> {
        Box::pin(async move {
            let mut read = self
                .tools
                .read(
                    &self.tool,
                    &[(&["sql"], json!(sql)), (&["documents"], json!([self.id]))],
                )
                .await?;
            let rows = Rows::of(&read.result);
            // Clients open the source of an answer by the passages of its calls.
            let table = &read.result["structuredContent"]["sources"][0]["table"];
            if let Some((_, passage)) = self.passages.iter().find(|(name, _)| table == name) {
                Arc::make_mut(&mut read.result)["structuredContent"]["passages"] = json!([passage]);
            }
            Ok(Rows {
                read: Some(read),
                ..rows
            })
        })
    }
}

/// The tables of these documents. Without any, those of all documents, or of the ones that a search finds if there are many.
pub async fn tables<'a>(ask: &Ask<'a>, ids: &[String], tables_max: usize) -> Result<Vec<Table<'a>>, Unread> {
    let Some(tool) = ask.tools.built_in("query_tables") else {
        return Ok(Vec::new());
    };
    if ids.is_empty() && !ask.tools.node.has_document(None) {
        return Ok(Vec::new());
    }
    let mut ids = ids.to_vec();
    if ids.is_empty() {
        let all = ask.tools.read(&tool, &[]).await?;
        let tables = of_listing(ask, &tool, &all.result);
        let is_all = all.result["_meta"][LISTING]["truncated"] != true && tables.len() <= tables_max;
        if is_all {
            return Ok(tables);
        }
        let Some(search) = ask.tools.built_in("search_documents") else {
            return Ok(tables);
        };
        let found = ask
            .tools
            .read(
                &search,
                &[
                    (&["query"], json!(ask.sentence.whole())),
                    (&["limit"], json!(PASSAGES)),
                ],
            )
            .await?;
        for passage in found.result["structuredContent"]["passages"]
            .as_array()
            .into_iter()
            .flatten()
        {
            let has_table = passage["text"]
                .as_str()
                .is_some_and(|text| text.contains("| ---"));
            let id = passage["document_id"].as_str().map(str::to_owned);
            ids.extend(id.filter(|id| has_table && !ids.contains(id)));
        }
    }
    let mut tables = Vec::new();
    for id in ids.iter().take(DOCUMENTS_MAX) {
        let listing = ask.tools.read(&tool, &[(&["documents"], json!([id]))]).await?;
        tables.extend(of_listing(ask, &tool, &listing.result));
    }
    Ok(tables)
}

/// A hidden sheet counts only if the question names it.
fn of_listing<'a>(ask: &Ask<'a>, tool: &Arc<ToolDocument>, result: &Value) -> Vec<Table<'a>> {
    let all = result["_meta"][LISTING]["tables"].as_array();
    let mut all = all.cloned().unwrap_or_default();
    let is_named = |sheet: &str| names::has(ask.sentence.whole(), sheet);
    all.retain(|table| table["hidden"] != true || table["heading"].as_str().is_some_and(is_named));
    let passage = |table: &Value| {
        let mut passage = table["passage"].as_object()?.clone();
        passage.extend([
            ("name".to_owned(), table["name"].clone()),
            (
                "address".to_owned(),
                json!(table["address"].as_str().unwrap_or_default()),
            ),
            ("score".to_owned(), json!(1.0)),
        ]);
        Some((table["table"].as_str()?.to_owned(), Value::Object(passage)))
    };
    let of_document = |tables: &[Value]| {
        let id = tables[0]["document_id"].clone();
        let passages = tables.iter().filter_map(passage).collect();
        let source: Arc<dyn Source + 'a> = Arc::new(Document {
            tools: ask.tools,
            tool: Arc::clone(tool),
            id,
            passages,
        });
        listed(&json!({ "tables": tables }), &source)
    };
    all.chunk_by(|one, other| one["document_id"] == other["document_id"])
        .flat_map(of_document)
        .collect()
}

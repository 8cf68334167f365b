//! Which queries of `troupe bench routing` the chat answers with a call. A good rank is not enough: the arguments count too.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use serde_json::Value;
use troupe_multimodal::embedding::Vector;
use troupe_phrasebook::routing;
use troupe_router::bench::{BenchError, Embed, QueryLine, RoutingReport};
use troupe_router::index::dense::QuantizedVector;
use troupe_router::index::meaning::QuestionTexts;
use troupe_router::index::{TextVectors, ToolCatalog, ToolQuery};
use troupe_router::selection;
use troupe_tools::document::{ServerDocument, ToolDocument, ToolHints};

/// Tools that are ranked for a query, as in the chat.
const RANKED_MAX: usize = 20;

/// A model that remembers its vectors, so that the catalog is embedded once.
pub struct CachingEmbedder {
    pub model: Box<dyn Embed>,
    pub vectors: HashMap<String, Vector>,
}

impl Embed for CachingEmbedder {
    fn embed(&mut self, texts: &[String]) -> Result<Vec<Vector>, String> {
        let vectors = self.model.embed(texts)?;
        self.vectors
            .extend(texts.iter().cloned().zip(vectors.iter().cloned()));
        Ok(vectors)
    }

    fn knows_languages(&self) -> bool {
        self.model.knows_languages()
    }
}

/// Sets the figures of a report that are about calls.
pub fn measure(
    report: &mut RoutingReport,
    lines: &[Value],
    queries: &[QueryLine],
    mut model: Option<CachingEmbedder>,
) -> Result<(), BenchError> {
    let mut catalog = ToolCatalog::default();
    for server in servers(lines).into_values() {
        catalog.upsert(server)?;
    }
    let texts = catalog.texts_to_embed(&TextVectors::new()).into_iter();
    let vectors = texts
        .filter_map(|(hash, text)| Some((hash, QuantizedVector::of(model.as_ref()?.vectors.get(&text)?))));
    let index = catalog.build(&vectors.collect());
    let mut called = 0;
    let mut right = 0;
    let mut refused = 0;
    for line in queries {
        let tool = routing::called(&line.query, &|word| index.knows(word), |text| {
            let mut query = ToolQuery::new(text, None);
            if let Some(CachingEmbedder { model, .. }) = &mut model {
                let texts = QuestionTexts::of(text);
                let vectors = model.embed(texts.distinct()).map_err(BenchError::Model)?;
                query = ToolQuery::new(text, texts.vectors(&vectors))
                    .by_who_knows_languages(model.knows_languages());
            }
            Ok::<_, BenchError>(selection::rank(&index, &query, RANKED_MAX, |_| true))
        })?;
        let is_right = |tool: &Arc<ToolDocument>| {
            line.tool.as_ref().is_none_or(|right| *right == tool.name)
                && (line.servers.is_empty() || line.servers.iter().any(|server| **server == *tool.server))
        };
        called += usize::from(tool.is_some());
        right += usize::from(tool.as_ref().is_some_and(is_right));
        refused += usize::from(tool.is_none() && !index.tools().any(is_right));
    }
    let share = |part: usize, whole: usize| part as f64 / whole.max(1) as f64;
    report.called = share(called, queries.len());
    report.called_right = share(right, called);
    report.confidence.refused = share(refused, report.confidence.unanswerable);
    Ok(())
}

/// The servers of a catalog file. A line is a tool, a server with its `tools`, or a server that stands for its tools.
fn servers(lines: &[Value]) -> BTreeMap<String, ServerDocument> {
    let text = |line: &Value, fields: &[&str]| {
        fields
            .iter()
            .find_map(|field| line[field].as_str())
            .map(str::to_owned)
    };
    let mut servers = BTreeMap::new();
    for line in lines {
        let name = text(line, &["server"]).unwrap_or_default();
        let server = servers.entry(name.clone()).or_insert_with(|| ServerDocument {
            name: name.as_str().into(),
            description: String::new(),
            prior: 0.0,
            tools: Vec::new(),
        });
        let listed = line["tools"].as_array().filter(|tools| !tools.is_empty());
        if server.description.is_empty() {
            let own = listed.and_then(|_| text(line, &["description"]));
            server.description = text(line, &["server_description"]).or(own).unwrap_or_default();
        }
        for tool in listed.map_or(std::slice::from_ref(line), Vec::as_slice) {
            let own_name = text(tool, &[if listed.is_some() { "name" } else { "tool" }]);
            let of_server = if own_name.is_none() {
                text(tool, &["server_description"])
            } else {
                None
            };
            let tool = ToolDocument {
                server: Arc::clone(&server.name),
                name: own_name.unwrap_or_else(|| name.clone()),
                title: text(tool, &["title"]),
                description: text(tool, &["description"]).or(of_server).unwrap_or_default(),
                input_schema: tool
                    .get("inputSchema")
                    .unwrap_or(&tool["input_schema"])
                    .clone()
                    .into(),
                hints: ToolHints::default(),
            };
            if server.tools.iter().all(|known| known.name != tool.name) {
                server.tools.push(Arc::new(tool));
            }
        }
    }
    servers
}

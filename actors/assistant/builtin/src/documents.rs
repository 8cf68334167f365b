//! The tools that find, list and compare documents. They see what the caller may see.

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_documents::retain_folder;
use troupe_outbound::BuiltinError;
use troupe_outbound::ResultUse;
use troupe_protocol::access::Principal;
use troupe_protocol::document::cited_address;
use troupe_protocol::document::{CollectionName, Document, DocumentId, FoundPassage, SimilarPicture};
use troupe_protocol::text::escape_markdown;
use troupe_reading::tables::unsure::Unsure;
use troupe_runtime::Deadline;

use crate::reply::{empty_list, failed, failure, read, said, structured, with_notices};
use crate::services::BuiltinServices;
use crate::truncation;
use troupe_documents::{
    CHECK_THE_PAGE, DocumentError, DocumentsHandle, SearchRequest, SearchResult, quoting,
};
use troupe_tools::results::{CONFIDENCE, SHORT_ANSWER};
use troupe_words::analysis;

/// Passages that are found when no limit is named.
const PASSAGES_DEFAULT: u32 = 5;
/// Documents that are listed at once.
const LISTED_MAX: usize = 200;
/// The confidence in the beginning of a document as the answer to a question about all of it.
const BEGINNING_CONFIDENCE: f32 = 0.9;
/// From here on two pictures are the same, or nearly: one was cropped a little, mirrored, or is darker.
const SAME_LIKENESS_MIN: f32 = 0.85;

#[derive(Deserialize)]
struct SearchDocuments {
    query: String,
    #[serde(default)]
    documents: Vec<String>,
    #[serde(default)]
    collection: Option<CollectionName>,
    #[serde(default)]
    limit: Option<u32>,
    #[serde(default)]
    folder: Option<String>,
}

#[derive(Deserialize)]
struct ListDocuments {
    #[serde(default)]
    collection: Option<CollectionName>,
    #[serde(default)]
    folder: Option<String>,
    #[serde(default)]
    offset: usize,
}

#[derive(Deserialize)]
struct FindSimilarPictures {
    picture: String,
}

pub async fn search(
    services: &BuiltinServices,
    arguments: Value,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, BuiltinError> {
    let documents = &services.documents;
    let SearchDocuments {
        query,
        documents: wanted,
        collection,
        folder,
        limit,
    } = read(arguments)?;
    let wanted = match documents.find_all(&wanted, principal).await {
        Ok(ids) => ids,
        Err(error) => return Ok(failure(&error)),
    };
    let search = SearchRequest {
        text: query,
        folder,
        collection,
        documents: wanted,
        limit: Some(limit.unwrap_or(PASSAGES_DEFAULT)),
    };
    let found = async {
        // What was attached a moment ago may still be being read.
        let read = documents.ready(&search.documents, principal, deadline).await?;
        if let Some(problem) = read
            .iter()
            .find_map(|document| Some((&document.name, document.problem.as_ref()?)))
        {
            let (name, problem) = problem;
            return Ok(Err(format!("{name} cannot be read: {}", problem.detail)));
        }
        if !read.is_empty() && read.iter().all(|document| document.passages == 0) {
            let names: Vec<&str> = read.iter().map(|document| document.name.as_str()).collect();
            return Ok(Err(format!("no text was found in {}", names.join(", "))));
        }
        if !read.is_empty() && search.collection.is_none() && analysis::index_terms(&search.text).is_empty() {
            let (passages, answer) = beginnings(documents, &search, principal).await?;
            let notices = documents.stale_notices(&search.documents, principal);
            return Ok(Ok(search_result(
                &passages,
                &answer,
                BEGINNING_CONFIDENCE,
                notices,
            )));
        }
        let SearchResult {
            passages,
            quoted,
            stale_collections,
            is_incomplete,
        } = documents.searcher().search(&search, principal).await?;
        let (answer, confidence) = match figure(services, &search.text, &passages, principal, deadline).await
        {
            Some(figure) => figure,
            None => quoting::answer(&passages, quoted.as_ref()),
        };
        let mut notices = Vec::new();
        for found in &passages {
            let notice = found.stale.map(|reason| reason.describe(found.cited_name()));
            if let Some(notice) = notice
                && !notices.contains(&notice)
            {
                notices.push(notice);
            }
        }
        notices.extend(stale_collections.iter().map(ToString::to_string));
        notices.extend(is_incomplete.then(|| troupe_protocol::document::INCOMPLETE_SEARCH.to_owned()));
        Ok::<_, DocumentError>(Ok(search_result(&passages, &answer, confidence, notices)))
    };
    Ok(match found.await {
        Ok(Ok(result)) => result,
        Ok(Err(unreadable)) => failed(&unreadable),
        Err(error) => failure(&error),
    })
}

fn search_result(passages: &[FoundPassage], answer: &str, confidence: f32, notices: Vec<String>) -> Value {
    let mut result = structured(Value::String(describe(passages)), json!({ "passages": passages }));
    // The short answer is shown in place of the whole result.
    let mut paragraphs: Vec<String> = notices.iter().map(|notice| escape_markdown(notice)).collect();
    paragraphs.push(answer.to_owned());
    // In hundredths: 0.81 rather than 0.8100000023841858
    let confidence = f64::from((100.0 * confidence).round()) / 100.0;
    result["_meta"] = json!({ SHORT_ANSWER: paragraphs.join("\n\n"), CONFIDENCE: confidence });
    if passages.is_empty() {
        result = empty_list(result);
    }
    with_notices(result, notices)
}

/// The answer to a query of stop words, such as "what is this?": the first passages of the named documents.
async fn beginnings(
    documents: &DocumentsHandle,
    search: &SearchRequest,
    principal: &Principal,
) -> Result<(Vec<FoundPassage>, String), DocumentError> {
    let each = search.limit.unwrap_or(PASSAGES_DEFAULT) / search.documents.len().max(1) as u32;
    let mut passages = Vec::new();
    let mut answers = Vec::new();
    for id in &search.documents {
        let found = documents.searcher().beginning(*id, each, principal).await?;
        answers.extend(
            found
                .first()
                .map(|first| quoting::beginning(passages.len() + 1, first)),
        );
        passages.extend(found);
    }
    Ok((passages, answers.join("\n\n")))
}

/// What the phrasebook computes from the tables among these passages, and its confidence.
async fn figure(
    services: &BuiltinServices,
    question: &str,
    passages: &[FoundPassage],
    principal: &Principal,
    deadline: Deadline,
) -> Option<(String, f32)> {
    let tables = passages
        .iter()
        .filter(|found| found.passage.text.contains("| ---"));
    let mut documents = Vec::new();
    for id in tables.map(|found| found.passage.document_id) {
        documents.extend((!documents.contains(&id)).then_some(id));
    }
    let conversations = (services.conversations)()?;
    if documents.is_empty() {
        return None;
    }
    conversations
        .figure(question, &documents, principal, deadline)
        .await
}

/// The passages with their sources. A computed figure is left out: a language model would trust it more than its own query.
fn describe(passages: &[FoundPassage]) -> String {
    if passages.is_empty() {
        return quoting::NOTHING_FOUND.to_owned();
    }
    let whole = |(number, found): (usize, &FoundPassage)| {
        let source = quoting::source(found, found.passage.heading.as_slice());
        format!("[{number}] {source}\n{}", found.passage.text)
    };
    let mut text = (1..).zip(passages).map(whole).collect::<Vec<_>>().join("\n\n");
    let can_be_checked =
        |found: &FoundPassage| found.passage.page.is_some() && Unsure::is_in(&found.passage.text);
    if passages.iter().any(can_be_checked) {
        text = format!("{}\n\n{CHECK_THE_PAGE}", text.trim_end());
    }
    let has_rows = |text: &str| text.starts_with('|') || Unsure::is_in(text);
    if passages.iter().any(|found| has_rows(&found.passage.text)) {
        format!(
            "{}\n\nPassages show only some rows of a table. To filter, count or add up all rows, use query_tables.",
            text.trim_end()
        )
    } else {
        text
    }
}

pub fn list(
    documents: &DocumentsHandle,
    arguments: Value,
    principal: &Principal,
    result_use: ResultUse,
) -> Result<Value, BuiltinError> {
    let ListDocuments {
        collection,
        folder,
        offset,
    } = read(arguments)?;
    let mut listed = documents.list(collection.as_ref(), principal);
    if let Some(name) = &collection
        && listed.is_empty()
        && !name.is_personal()
        && !documents.is_collection_empty(name, principal)
    {
        return Ok(failure(&DocumentError::NoCollection(name.to_string())));
    }
    if let Err(error) = retain_folder(&mut listed, folder.as_deref(), |document| {
        document.address.clone()
    }) {
        return Ok(failure(&error));
    }
    let names = listed.iter().map(|document| &document.collection);
    let stale_collections = documents.stale_collections(names.chain(&collection), principal);
    let notices: Vec<String> = stale_collections.iter().map(ToString::to_string).collect();
    if listed.is_empty() {
        return Ok(with_notices(empty_list(said("There are no documents.")), notices));
    }
    let shown = |document: &Document| {
        let mut row = json!({
            "id": document.id,
            "name": document.path.as_ref().unwrap_or(&document.name),
            "collection": document.collection,
            "address": document.address,
            "status": document.status,
            "pages": document.pages,
        });
        if let Some(reason) = document.stale {
            row["stale"] = json!(reason);
        }
        row
    };
    let count = if result_use == ResultUse::Reading {
        LISTED_MAX
    } else {
        listed.len()
    };
    let shown: Vec<Value> = listed.iter().skip(offset).take(count).map(shown).collect();
    let mut result = structured(
        Value::Array(shown.clone()),
        json!({ "documents": shown, "total": listed.len() }),
    );
    let end = offset.saturating_add(count);
    if end < listed.len() {
        result["structuredContent"]["next_offset"] = end.into();
        let more = format!(
            "These are documents {} to {end} of {}. For more, call list_documents with the offset {end}.",
            offset + 1,
            listed.len()
        );
        if let Some(blocks) = result["content"].as_array_mut() {
            blocks.push(json!({ "type": "text", "text": more }));
        }
        truncation::mark(
            &mut result,
            "list the documents within a script, which gets all of them",
        );
    }
    Ok(with_notices(result, notices))
}

pub async fn similar(
    documents: &DocumentsHandle,
    arguments: Value,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, BuiltinError> {
    let FindSimilarPictures { picture } = read(arguments)?;
    let found = async {
        let id = documents.find(&picture, principal).await?;
        documents.ready(&[id], principal, deadline).await?;
        documents.searcher().similar(id, principal).await
    };
    Ok(match found.await {
        Ok(pictures) => {
            let result = structured(
                Value::String(describe_similar(&pictures)),
                json!({ "pictures": pictures }),
            );
            if pictures.is_empty() {
                return Ok(empty_list(result));
            }
            let ids: Vec<DocumentId> = pictures.iter().map(|picture| picture.document.id).collect();
            with_notices(result, documents.stale_notices(&ids, principal))
        }
        Err(error) => failure(&error),
    })
}

fn describe_similar(pictures: &[SimilarPicture]) -> String {
    if pictures.is_empty() {
        return "No similar image found.".to_owned();
    }
    let line = |picture: &SimilarPicture| {
        let how = if picture.likeness >= SAME_LIKENESS_MIN {
            "identical or nearly identical"
        } else {
            "somewhat similar"
        };
        let name = cited_address(&picture.document.address);
        format!("- {name}: {how} ({:.2})", picture.likeness)
    };
    let lines: Vec<String> = pictures.iter().map(line).collect();
    format!("Similar images:\n\n{}", lines.join("\n"))
}

//! The tools that find, list and compare documents. They see what the caller may see.

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_protocol::access::Principal;
use troupe_protocol::document::{CollectionName, Document, FoundPassage, SimilarPicture};

use super::server::{failed, failure, read, said, structured};
use crate::conversation::answer::{CONFIDENCE, SHORT_ANSWER};
use crate::documents::{DocumentError, DocumentsHandle, Figures, Search, SearchResult, cited};
use troupe_gateway::upstream::BuiltinError;
use troupe_runtime::Deadline;

/// Passages that are found when no limit is named.
const PASSAGES_DEFAULT: u32 = 5;
/// Documents that are listed at once.
const LISTED_MAX: usize = 200;
/// The confidence in the beginning of a document as the answer to a question about all of it.
const OVERVIEW_CONFIDENCE: f32 = 0.9;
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
}

#[derive(Deserialize)]
struct ListDocuments {
    #[serde(default)]
    collection: Option<CollectionName>,
}

#[derive(Deserialize)]
struct FindSimilarPictures {
    picture: String,
}

pub async fn search(
    documents: &DocumentsHandle,
    arguments: Value,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, BuiltinError> {
    let SearchDocuments {
        query,
        documents: wanted,
        collection,
        limit,
    } = read(arguments)?;
    let wanted = match documents.find_all(&wanted, principal).await {
        Ok(ids) => ids,
        Err(error) => return Ok(failure(&error)),
    };
    let search = Search {
        text: cited::in_english(&query).into_owned(),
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
        let (search, note) = documents.with_known_names(search, principal).await;
        if let [only] = search.documents.as_slice()
            && search.collection.is_none()
            && cited::asks_for_overview(&search.text)
        {
            let limit = search.limit.unwrap_or(PASSAGES_DEFAULT);
            let passages = documents.beginning(*only, limit, principal).await?;
            if let Some(answer) = passages.first().map(cited::beginning) {
                return Ok(Ok((passages, answer, OVERVIEW_CONFIDENCE)));
            }
        }
        let SearchResult {
            mut passages,
            judgements,
        } = documents.search(&search, principal).await?;
        let computed = documents.computed(&search, &passages, principal).await?;
        let computed = computed.filter(|found| !cited::lacks_asked_in_rows(&search.text, &found.text));
        let Some(found) = computed else {
            // The header of a long email is in its first passage.
            if cited::asks_about_header(&search.text)
                && let Some(best) = passages.first()
                && best.passage.number > 0
                && best.name.to_lowercase().ends_with(".eml")
            {
                let (id, score) = (best.passage.document_id, best.score);
                passages.retain(|found| found.passage.document_id != id || found.passage.number > 0);
                for mut header in documents.beginning(id, 1, principal).await? {
                    header.score = score;
                    passages.insert(0, header);
                }
            }
            let confidence = cited::confidence(&search.text, &passages, &judgements);
            let answer = cited::answer(&search.text, &passages, &judgements);
            let answer = cited::with_note(cited::hedged(answer, confidence), note.as_deref());
            return Ok(Ok((passages, answer, confidence)));
        };
        let Figures {
            text: figures,
            first,
            confidence,
            other,
            is_refusal,
        } = found;
        let answer = cited::computed(&figures, other.as_deref(), &first);
        let answer = match is_refusal {
            true => answer,
            false => cited::hedged(answer, confidence),
        };
        let answer = cited::with_note(answer, note.as_deref());
        let place = |found: &FoundPassage| (found.passage.document_id, found.passage.number);
        passages.retain(|found| place(found) != place(&first));
        passages.insert(0, first);
        Ok::<_, DocumentError>(Ok((passages, answer, confidence)))
    };
    Ok(match found.await {
        Ok(Ok((passages, answer, confidence))) => {
            let mut result = structured(
                Value::String(in_words(&passages)),
                json!({ "passages": passages }),
            );
            // In hundredths: 0.81 rather than 0.8100000023841858
            let confidence = f64::from((100.0 * confidence).round()) / 100.0;
            result["_meta"] = json!({ SHORT_ANSWER: answer, CONFIDENCE: confidence });
            result
        }
        Ok(Err(unreadable)) => failed(&unreadable),
        Err(error) => failure(&error),
    })
}

/// The passages with their sources. What the table rules computed is left out: they guess, and a reader could not tell.
fn in_words(passages: &[FoundPassage]) -> String {
    let text = cited::whole(passages);
    match passages.iter().any(|found| found.passage.text.starts_with('|')) {
        true => format!(
            "{}\n\nPassages show only some rows of a table. To filter, count or add up all rows, use query_tables.",
            text.trim_end()
        ),
        false => text,
    }
}

pub fn list(
    documents: &DocumentsHandle,
    arguments: Value,
    principal: &Principal,
) -> Result<Value, BuiltinError> {
    let ListDocuments { collection } = read(arguments)?;
    let listed = documents.list(collection.as_ref(), principal);
    if listed.is_empty() {
        return Ok(said("There are no documents."));
    }
    let shown = |document: &Document| {
        json!({
            "id": document.id,
            "name": document.name,
            "collection": document.collection,
            "status": document.status,
            "pages": document.pages,
        })
    };
    let shown: Vec<Value> = listed.iter().take(LISTED_MAX).map(shown).collect();
    Ok(structured(
        Value::Array(shown.clone()),
        json!({ "documents": shown, "total": listed.len() }),
    ))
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
        documents.similar(id, principal).await
    };
    Ok(match found.await {
        Ok(pictures) => structured(
            Value::String(similar_in_words(&pictures)),
            json!({ "pictures": pictures }),
        ),
        Err(error) => failure(&error),
    })
}

fn similar_in_words(pictures: &[SimilarPicture]) -> String {
    if pictures.is_empty() {
        return "No similar image found.".to_owned();
    }
    let line = |picture: &SimilarPicture| {
        let how = if picture.likeness >= SAME_LIKENESS_MIN {
            "identical or nearly identical"
        } else {
            "somewhat similar"
        };
        format!("- {}: {how} ({:.2})", picture.document.name, picture.likeness)
    };
    let lines: Vec<String> = pictures.iter().map(line).collect();
    format!("Similar images:\n\n{}", lines.join("\n"))
}

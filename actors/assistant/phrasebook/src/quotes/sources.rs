//! The statements of documents, files and notes.

use serde::Deserialize;
use serde_json::json;
use troupe_documents::quoting;
use troupe_documents::quoting::{QuestionTerm, Statement, StatementShape, Stems};
use troupe_protocol::document::FoundPassage;
use troupe_protocol::text::{counted, escape_markdown};
use troupe_router::responder::ReadCall;

use super::question::begins;
use crate::asking::{Ask, Thing, Unread};
use crate::files::folders::{self, File};
use crate::notes;

pub const PASSAGES_MAX: usize = 12;
/// What is read of one file.
const FILE_BYTES_MAX: usize = 32 * 1024;
const TITLE_BYTES_MAX: usize = 60;

#[derive(Default)]
pub struct Sources {
    /// The name of each text, the call that has read it, and its file. The first are the `passages`.
    pub all: Vec<(String, ReadCall, Option<Thing>)>,
    pub passages: Vec<FoundPassage>,
    pub statements: Vec<Statement>,
    pub unread: Option<Unread>,
    /// What any answer from these sources has to say: that files were skipped, or that a collection is out of date.
    pub remarks: Vec<String>,
}

impl Sources {
    /// Searches these documents, or all.
    pub async fn search(ask: &Ask<'_>, query: &str, documents: &[String]) -> Self {
        let mut sources = Self::default();
        let may_find = !documents.is_empty() || ask.tools.node.has_document(None);
        if !may_find {
            return sources;
        }
        let Some(tool) = ask.tools.built_in("search_documents") else {
            return sources;
        };
        let names: [&[&str]; 3] = [&["query"], &["documents"], &["limit"]];
        let values = [json!(query), json!(documents), json!(PASSAGES_MAX)];
        let values: Vec<_> = names.into_iter().zip(values).collect();
        match ask.tools.read(&tool, &values).await {
            Ok(read) => {
                let passages = Vec::deserialize(&read.result["structuredContent"]["passages"]);
                sources.passages = passages.unwrap_or_default();
                let mut notices = read.notices();
                for found in sources.passages.clone() {
                    // The notice about a document is said only with a quotation from it.
                    let own = found.stale.map(|reason| reason.describe(found.cited_name()));
                    notices.retain(|notice| Some(*notice) != own.as_deref());
                    let said = quoting::statements_of(std::slice::from_ref(&found));
                    sources.add(said, (found.name, read.clone(), None));
                }
                sources.remarks.extend(notices.into_iter().map(escape_markdown));
            }
            Err(unread) => sources.unread = Some(unread),
        }
        sources
    }

    /// Adds the files with these paths. Without any, all texts, first those with the terms in their names, and notes.
    pub async fn add_others(&mut self, ask: &Ask<'_>, terms: &[QuestionTerm], paths: &[String]) {
        let listing = folders::list(ask.tools).await;
        let mut files: Vec<&File> = listing.files().collect();
        let reads_all = paths.is_empty() && ask.attachments().is_empty();
        files.retain(|file| reads_all || paths.contains(&file.path));
        let count = files.len();
        files.retain(|file| !paths.is_empty() || file.is_text());
        let lacked = |name: Stems| terms.iter().filter(|term| term.place_in(&name) <= 0.0).count();
        files.sort_by_cached_key(|file| lacked(Stems::of(&file.name)));
        let (mut texts, unread) = folders::texts(ask.tools, &files).await;
        texts.retain(|text| !text.text().contains('\0'));
        let whole = texts.iter().filter(|text| text.text().len() <= FILE_BYTES_MAX);
        let skipped = count - whole.count();
        let remark = format!("I skipped {}, in whole or in part.", counted(skipped, "file"));
        self.remarks.extend((skipped > 0).then_some(remark));
        // A single file may be no text after all.
        let unread = unread.filter(|unread| !unread.is_of_tool);
        self.unread = self.unread.take().or(listing.unread.clone()).or(unread);
        for folders::Text { file, read } in texts {
            let text = &read.text()[..read.text().floor_char_boundary(FILE_BYTES_MAX)];
            let said = match file.extension().as_str() {
                "csv" | "tsv" => quoting::rows(0, &file.name, text),
                _ => quoting::statements(0, &file.name, None, text),
            };
            self.add(said, (file.name.clone(), read, Some(file.thing())));
        }
        if !paths.is_empty() {
            return;
        } else if !listing.is_complete() {
            self.remarks.push("I could not look into all folders.".to_owned());
        }
        let (notes, unread) = notes::texts(ask).await;
        self.unread = self.unread.take().or(unread);
        for notes::Text { text, thing, read } in notes {
            let said = quoting::statements(0, "", None, &format!("- {text}"));
            self.add(said, (read.server.clone(), read, thing));
        }
    }

    fn add(&mut self, mut said: Vec<Statement>, source: (String, ReadCall, Option<Thing>)) {
        // A short first line that stands alone says what the text is about.
        let first = said
            .first()
            .filter(|first| first.shape == StatementShape::Sentence);
        let alone = first.filter(|first| said.get(1).is_some_and(|next| next.block != first.block));
        let title = alone.map(|first| first.text.clone());
        let title = title.filter(|text| text.len() <= TITLE_BYTES_MAX && !text.ends_with(['.', ',']));
        let date = said.iter().take(5).find(|line| begins("date_line", &line.text));
        let context = [title, date.map(|line| line.text.clone())].map(Option::unwrap_or_default);
        for statement in &mut said {
            statement.source = self.all.len();
            statement.context = format!("{} {}", statement.context, context.join(" "));
        }
        self.statements.extend(said);
        self.all.push(source);
    }
}

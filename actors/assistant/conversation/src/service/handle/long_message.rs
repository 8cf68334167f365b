//! A message that is too long for a step, such as a pasted log. It becomes an attached file, and its main question is asked about that.

use troupe_documents::attachments::ProducedFile;
use troupe_protocol::access::Principal;
use troupe_protocol::document::Attachment;
use troupe_protocol::id::ConversationId;
use troupe_protocol::openai::context::main_question;
use troupe_tools::form::FormSubmission;

use super::{ConversationsHandle, TEXT_BYTES_MAX, check_length};
use crate::error::ConversationError;

const FILE_NAME: &str = "message.txt";
/// Short, because a model reads this part again in the file.
const QUESTION_BYTES_MAX: usize = 2_000;

/// The text of the turn that a message begins.
///
/// # Errors
/// When the message is empty, or is too long and has a form, which must not run without the rest.
pub(crate) fn question_in(message: &str) -> Result<&str, ConversationError> {
    let message = message.trim();
    if message.len() > TEXT_BYTES_MAX {
        let question = main_question(message, QUESTION_BYTES_MAX);
        let is_form = |text| FormSubmission::read(text, |_, _| false).is_some();
        if !is_form(message) && !is_form(question) {
            return Ok(question);
        }
    }
    check_length("text", message, TEXT_BYTES_MAX)?;
    Ok(message)
}

/// The file's text. A search in it would find the question as its own best answer. Any other first line may be a table's header.
fn without_question(message: &str) -> &str {
    let question = main_question(message, QUESTION_BYTES_MAX);
    if !question.ends_with('?') {
        return message;
    }
    let trimmed = message.trim();
    let rest = trimmed
        .strip_suffix(question)
        .or_else(|| trimmed.strip_prefix(question));
    rest.map_or(message, |rest| rest.trim_matches(['\r', '\n']))
}

impl ConversationsHandle {
    /// Stores a long message as a file, for as long as its conversation exists. Nothing for a message that is short enough.
    pub(super) async fn attach_long_message(
        &self,
        id: ConversationId,
        message: &str,
        principal: &Principal,
    ) -> Result<Option<Attachment>, ConversationError> {
        let Err(too_long) = check_length("text", message.trim(), TEXT_BYTES_MAX) else {
            return Ok(None);
        };
        let files = self.shared.services.files.as_deref().ok_or(too_long)?;
        // The files of an unknown conversation are deleted.
        self.shared.trees.ensure_stored(id).await?;
        let file = ProducedFile {
            name: FILE_NAME.to_owned(),
            other_name: FILE_NAME.to_owned(),
            media_type: "text/plain".to_owned(),
            bytes: without_question(message).to_owned().into(),
        };
        let stored = files.keep(file, id, principal).await;
        stored
            .map(Some)
            .map_err(|problem| ConversationError::LongMessage(Box::new(problem)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_lacks_a_question_but_keeps_a_header() {
        let rows = "1,Ada\n".repeat(1_000);
        let table = format!("id,name\n{}", rows.trim_end());
        for message in [
            format!("{table}\n\nWho is first?"),
            format!("Who is first?\n\n{table}"),
            table.clone(),
        ] {
            assert_eq!(without_question(&message), table);
        }
    }
}

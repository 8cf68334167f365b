//! Why a file has given no text.

use std::fmt;

use troupe_multimodal::vision::VisionError;
use troupe_protocol::error::{Code, Coded, Problem, ProblemReason};

/// What is known about a file that has given no text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NoText {
    /// Whether an image was read, and nothing was recognised in it.
    pub has_blank_image: bool,
    /// Why an image was not read.
    pub image_error: Option<VisionError>,
    /// The parts of the file that were not read, in words.
    pub unread_parts: Option<String>,
}

impl NoText {
    pub fn problem_reason(&self) -> Option<ProblemReason> {
        match &self.image_error {
            Some(error) => error.problem_reason(),
            None => self.unread_parts.is_none().then_some(ProblemReason::NoText),
        }
    }
}

impl fmt::Display for NoText {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("the file contains no text")?;
        if let Some(error) = &self.image_error {
            return write!(formatter, ", and its images could not be read ({error})");
        }
        if self.has_blank_image {
            formatter.write_str(", and nothing was recognised in its images")?;
        }
        match &self.unread_parts {
            Some(parts) => write!(formatter, ". Not read: {parts}"),
            None => Ok(()),
        }
    }
}

/// The reason of a problem that release 0.6 or an earlier one has stored. Those records have only the sentence, so
/// these texts must stay as they are when the wording above changes.
pub fn reason_in_earlier_record(problem: &Problem) -> Option<ProblemReason> {
    if problem.code != Code::DocumentUnreadable.to_string() {
        return None;
    }
    match problem.detail.strip_prefix("the file contains no text")? {
        "" | ", and nothing was recognised in its images" => Some(ProblemReason::NoText),
        rest => rest
            .contains("(the model that reads text in images is not installed")
            .then_some(ProblemReason::ImageModelMissing),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_was_read_whole_has_no_text() {
        let blank = NoText {
            has_blank_image: true,
            ..NoText::default()
        };
        let partly_read = NoText {
            unread_parts: Some("attachments".to_owned()),
            ..blank.clone()
        };
        let damaged_image = NoText {
            image_error: Some(VisionError::Unreadable("no header".to_owned())),
            ..blank.clone()
        };
        assert_eq!(NoText::default().problem_reason(), Some(ProblemReason::NoText));
        assert_eq!(blank.problem_reason(), Some(ProblemReason::NoText));
        assert_eq!(partly_read.problem_reason(), None);
        assert_eq!(damaged_image.problem_reason(), None);
    }

    #[test]
    fn problems_of_earlier_releases_get_their_reason() {
        for (ending, expected) in [
            ("", Some(ProblemReason::NoText)),
            (
                ", and nothing was recognised in its images",
                Some(ProblemReason::NoText),
            ),
            (". Not read: attachments", None),
            (
                ", and its images could not be read (cannot read the image: no header)",
                None,
            ),
            (
                ", and its images could not be read (the model that reads text in images is not installed; an \
                 administrator can install it)",
                Some(ProblemReason::ImageModelMissing),
            ),
        ] {
            let problem = Problem::new(
                Code::DocumentUnreadable,
                format!("the file contains no text{ending}"),
            );
            assert_eq!(reason_in_earlier_record(&problem), expected, "{ending}");
        }
    }
}

//! Comments on the words of a text, which stand behind the paragraph in which the words begin. Pure.

use crate::archive::one_line;
use crate::comments::{self, Comment};

/// A comment with the words that it is attached to.
struct Attached {
    /// The name by which the file marks the end of the words. Some programs name comments at a point, too, and mark no end.
    name: String,
    words: String,
    has_ended: bool,
    comment: Comment,
}

impl Attached {
    fn into_comment(self) -> Comment {
        let words = if self.has_ended {
            one_line(&self.words)
        } else {
            String::new()
        };
        let mut comment = self.comment;
        comment.place = comments::quoted(&words);
        comment
    }
}

/// The comments in the paragraph in hand.
#[derive(Default)]
pub struct Anchored(Vec<Attached>);

impl Anchored {
    /// Adds a comment whose words follow.
    pub fn begin(&mut self, name: String, comment: Comment) {
        self.0.push(Attached {
            name,
            words: String::new(),
            has_ended: false,
            comment,
        });
    }

    pub fn push_words(&mut self, words: &str) {
        for attached in self.0.iter_mut().filter(|attached| !attached.has_ended) {
            attached.words.push_str(words);
        }
    }

    /// Ends the words of the comment with this name.
    pub fn end(&mut self, name: &str) {
        for attached in self.0.iter_mut().filter(|attached| attached.name == name) {
            attached.has_ended = true;
        }
    }

    /// The comments, of which the paragraph has ended.
    pub fn take(&mut self) -> Vec<Comment> {
        let attached = std::mem::take(&mut self.0).into_iter();
        attached.map(Attached::into_comment).collect()
    }
}

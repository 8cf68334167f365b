//! The next response: requested by the client, or due for recorded speech once it is transcribed. Pure.

use std::collections::VecDeque;

use troupe_protocol::openai::realtime::ResponseOptions;

/// The next answer.
#[derive(Debug, Default)]
pub struct PendingAnswer {
    wanted: Option<ResponseOptions>,
    /// For each recording without a transcript, in order: whether it requires a response.
    not_understood: VecDeque<bool>,
}

impl PendingAnswer {
    /// The client requests a response.
    pub fn ask(&mut self, options: ResponseOptions) {
        self.wanted = Some(options);
    }

    /// A recording waits for its transcript.
    pub fn heard(&mut self, wants_answer: bool) {
        self.not_understood.push_back(wants_answer);
    }

    /// The first recording is transcribed. A recording without words was a noise.
    pub fn understood(&mut self, has_words: bool) {
        let wants_answer = self.not_understood.pop_front().unwrap_or_default();
        if wants_answer && has_words {
            self.wanted.get_or_insert_default();
        }
    }

    /// The parameters of the response, once it can start: all earlier recordings are transcribed.
    pub fn take(&mut self) -> Option<ResponseOptions> {
        self.wanted.take_if(|_| self.not_understood.is_empty())
    }

    /// Cancels the next response. Returns whether one was expected.
    pub fn cancel(&mut self) -> bool {
        let was_due = self.not_understood.contains(&true);
        self.not_understood
            .iter_mut()
            .for_each(|wants_answer| *wants_answer = false);
        self.wanted.take().is_some() || was_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_waits_for_all_transcripts() {
        let mut pending = PendingAnswer::default();
        pending.heard(true);
        pending.heard(false);
        pending.understood(true);
        assert_eq!(pending.take(), None);
        pending.understood(true);
        assert_eq!(pending.take(), Some(ResponseOptions::default()));
        assert_eq!(pending.take(), None, "it is given once");
        pending.heard(true);
        pending.understood(false);
        assert_eq!(pending.take(), None, "a noise is not answered");
    }

    #[test]
    fn cancelled_recordings_get_no_response() {
        let mut pending = PendingAnswer::default();
        assert!(!pending.cancel(), "there is nothing to cancel");
        pending.heard(false);
        assert!(!pending.cancel(), "no response was expected");
        pending.heard(true);
        assert!(pending.cancel());
        pending.heard(true);
        pending.understood(true);
        pending.understood(true);
        pending.understood(true);
        assert!(pending.take().is_some(), "later speech gets a response");

        pending.heard(true);
        pending.ask(ResponseOptions::default());
        assert!(pending.cancel());
        pending.understood(true);
        assert_eq!(pending.take(), None);
    }
}

//! What Troupe understands without a language model. The phrasebook stands in for one in the loop of a conversation: it is a
//! [`Responder`], and has no actor, store or I/O.
//!
//! **It is right, or it declines.** A subject answers only if every word of the message has a place in its pattern, statement or call.
//! Free wording is the job of a language model, so a sentence that is declined is no reason for another pattern.
//!
//! # Measured
//! Each question of these public sets began a new conversation on a node with the standard local models, and each request for approval
//! got "yes". Forms and closest passages count as declined.
//!
//! | Set | Source of the answers | Asked | Right | Declined | Wrong |
//! | --- | --- | --- | --- | --- | --- |
//! | CLINC150: time, dates, sums, units, lists, reminders | File, memory and time servers | 165 | 79 | 85 | 1 |
//! | CLINC150: out of scope | The same | 35 | – | 35 | 0 |
//! | WikiTableQuestions | The table as an attached CSV file | 100 | 20 | 79 | 1 |
//! | Spider | The SQLite server | 100 | 25 | 73 | 2 |
//! | BFCL v4, live simple | The question's one tool | 100 | 14 | 85 | 1 |
//!
//! The official answers decide, and a row that contains the answer counts as right; the CLINC150 answers are model-labelled. These
//! samples were used to mend faults, so others may have more wrong answers: before that, 3 % of the answers to CLINC150, 7 % of those to
//! WikiTableQuestions and 13 % of those to Spider were wrong.
//!
//! # Layout
//! - `../sentences/`: patterns and recipes; `matcher`: reads them; `english`: dates, spelling and requests in running text
//! - `asking`: what a subject gets and returns; `answering`: the order of subjects, follow-ups, and declining
//! - `talk`, `sums`, `dates`, `files`, `notes`, `git`, `databases`, `screen`: subjects with fixed forms
//! - `tables`: the one translator to SQL; `quotes`: the best sentence of documents, files and notes
//! - [`routing`]: any other tool, with arguments by its schema
//! - `results`: results in words; `overwriting`: calls that replace the text of a file

mod answering;
mod asking;
mod databases;
mod dates;
mod english;
mod files;
mod git;
mod matcher;
mod notes;
mod overwriting;
mod quotes;
mod results;
pub mod routing;
mod screen;
mod sums;
mod tables;
mod talk;

use futures::future::BoxFuture;
use jiff::ZonedDateTime;
use serde::Deserialize;
use troupe_protocol::conversation::ReplacedText;
use troupe_protocol::document::DocumentId;
use troupe_protocol::routing::Route;
use troupe_router::responder::{Responder, ResponderRequest, Response, Toolbox, TurnEnding, TurnStep};

use asking::{Ask, Memo, Tools};
use matcher::Sentence;

pub struct Phrasebook;

impl Phrasebook {
    async fn step(&self, request: ResponderRequest<'_>) -> TurnStep {
        let before = request
            .memo
            .and_then(|memo| Memo::deserialize(memo).ok())
            .unwrap_or_default();
        let Some(turn) = request.turns.last() else {
            return Response::Silent { said: String::new() }.into();
        };
        let tools = Tools::new(request.tools);
        let text = english::spelling::corrected(&turn.question, |word| request.tools.knows(word));
        let ask = Ask {
            sentence: Sentence::read(&text, request.now),
            tools: &tools,
            memo: &before,
            turns: request.turns,
        };
        let outcome = if request.may_call {
            match screen::answer(&ask, request.has_looked) {
                Some(outcome) => outcome,
                None => answering::answer(&ask, request).await,
            }
        } else {
            results::of_calls(&ask)
        };
        let mut memo = outcome.memo.unwrap_or_else(|| before.clone());
        memo.lasting = before.lasting.into_iter().chain(memo.lasting).collect();
        TurnStep {
            response: outcome.response,
            memo: serde_json::to_value(memo).ok(),
        }
    }
}

/// Runs `work` for a text outside a conversation.
async fn alone<T>(
    text: &str,
    tools: &dyn Toolbox,
    work: impl for<'a> FnOnce(&'a Ask<'a>) -> BoxFuture<'a, T>,
) -> T {
    let tools = Tools::new(tools);
    let memo = Memo::default();
    let ask = Ask {
        sentence: Sentence::read(text, &ZonedDateTime::now()),
        tools: &tools,
        memo: &memo,
        turns: &[],
    };
    work(&ask).await
}

impl Responder for Phrasebook {
    fn respond<'a>(&'a self, request: ResponderRequest<'a>) -> BoxFuture<'a, TurnStep> {
        Box::pin(self.step(request))
    }

    fn judge<'a>(&'a self, message: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(async { Response::Judged(routing::consent(message)) })
    }

    fn replaced<'a>(
        &'a self,
        call: &'a Route,
        request: &'a str,
        tools: &'a dyn Toolbox,
    ) -> BoxFuture<'a, Option<ReplacedText>> {
        Box::pin(async move { overwriting::replaced(call, request, &Tools::new(tools)).await })
    }

    fn suggestions<'a>(&'a self, asked: &'a [String], tools: &'a dyn Toolbox) -> BoxFuture<'a, Vec<String>> {
        let asked = asked.to_vec();
        Box::pin(alone("", tools, |ask| {
            Box::pin(async move { talk::suggestions(ask, &asked).await })
        }))
    }

    fn figure<'a>(
        &'a self,
        question: &'a str,
        documents: &'a [DocumentId],
        tools: &'a dyn Toolbox,
    ) -> BoxFuture<'a, Option<TurnEnding>> {
        let documents = documents.to_vec();
        Box::pin(alone(question, tools, |ask| {
            Box::pin(async move { tables::in_documents(ask, &documents).await?.ending().cloned() })
        }))
    }
}

#[cfg(test)]
mod tests;

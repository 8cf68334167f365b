//! Replies in words to what Troupe has asked: yes and no, which of the forms, and missing arguments.

use jiff::ZonedDateTime;
use serde_json::Value;
use troupe_protocol::conversation::{ToolOffer, Turn};
use troupe_protocol::routing::Decision;
use troupe_router::guesses;
use troupe_tools::{ToolDocument, schema};

use super::arguments::{FORMS, Known, Question, Reading, Role, Slot, ValueSource, WORDS, is_changing};
use super::offers;
use crate::asking::{Ask, Outcome};
use crate::matcher::Sentence;

/// Longest reply that is a name, or that is asked for again if it is no value, in words.
const SHORT_WORDS_MAX: usize = 4;

/// Whether a message approves or denies; nothing if it is about something else, or says both.
pub fn consent(message: &str) -> Option<bool> {
    let sentence = Sentence::exact(message, &ZonedDateTime::default());
    let mut said = None;
    let mut at = 0;
    while at < sentence.words.len() {
        let rules = [("yes", Some(true)), ("no", Some(false)), ("beside_consent", None)];
        let ends = rules
            .into_iter()
            .filter_map(|(rule, says)| Some((FORMS.longest(rule, &sentence, at)?, says)));
        let (end, says) = ends.max_by_key(|(end, _)| *end)?;
        if said.zip(says).is_some_and(|(said, says)| said != says) {
            return None;
        }
        said = says.or(said);
        at = end;
    }
    said.filter(|_| !message.trim_end().ends_with('?'))
}

/// A reply to the forms of the turn before. Nothing if the message is a new request.
pub fn reply(ask: &Ask<'_>) -> Option<Outcome> {
    let turn = ask.previous().filter(|turn| !turn.offers.is_empty())?;
    let is_choice = turn
        .route
        .as_ref()
        .is_some_and(|route| route.decision != Decision::Call);
    let asked = turn
        .offers
        .first()
        .filter(|offer| !is_choice && !offer.missing.is_empty());
    let offer = match (asked, consent(&ask.sentence.text)) {
        (Some(offer), _) => offer,
        (None, Some(false)) => return Some(dismissed()),
        (None, Some(true)) if is_choice && turn.offers[0].may_change => {
            let question = "A yes does not choose a tool that may change data. Which tool do you mean?";
            return Some(guesses::ask_which(question, turn.offers.clone(), turn.route.clone()).into());
        }
        (None, Some(true)) => turn.offers.first()?,
        (None, None) => chosen(&ask.sentence, turn)?,
    };
    let tool = ask.tools.node.tool(&offer.server, &offer.tool)?;
    let arguments = offer.arguments.as_object().cloned().unwrap_or_default();
    let mut reading = Reading {
        sources: arguments
            .keys()
            .map(|name| (name.clone(), ValueSource::Conversation))
            .collect(),
        missing: offer.missing.clone(),
        arguments,
        ..Reading::default()
    };
    let mut why = "You selected this tool.";
    if asked.is_some() {
        why = "You supplied the missing arguments.";
        match supplied(&ask.sentence, &tool, &reading) {
            Some(supplied) => reading = supplied,
            None if consent(&ask.sentence.text) == Some(false) => return Some(dismissed()),
            None => return None,
        }
    }
    let route = offers::route(&tool, &reading, why.to_owned(), offer.confidence);
    if !reading.is_complete() {
        return Some(offers::form(&tool, &reading, route));
    }
    // The answer is worded for the request, not for the reply.
    let question = format!("{} {}", turn.question, ask.sentence.text);
    Some(offers::calls(&tool, &reading, route).noting(|memo| memo.keep(crate::results::SUBJECT, &question)))
}

fn dismissed() -> Outcome {
    Outcome::aside("All right. Ask me in other words, if you like.")
}

/// The form that a reply names by its place in the list or by its tool.
fn chosen<'a>(reply: &Sentence, turn: &'a Turn) -> Option<&'a ToolOffer> {
    match FORMS
        .matching(reply)
        .first()
        .and_then(|found| found.value("place"))
    {
        Some("last") => turn.offers.last(),
        Some(place) => turn.offers.get(place.parse::<usize>().ok()?.checked_sub(1)?),
        None => turn.offers.iter().find(|offer| {
            let names = [offer.tool.clone(), format!("{}/{}", offer.server, offer.tool)];
            names.iter().any(|name| name.eq_ignore_ascii_case(reply.whole()))
        }),
    }
}

/// The form with the values of a reply. A short reply that is no value stays without a place, so that the question is asked again.
fn supplied(reply: &Sentence, tool: &ToolDocument, form: &Reading) -> Option<Reading> {
    let reply = &reply.part(FORMS.longest("before_value", reply, 0).unwrap_or(0)..reply.words.len());
    let question = Question::read(reply)?;
    let input_schema = tool.input_schema.read();
    let mut given = form.arguments.clone();
    given.retain(|name, _| !form.missing.contains(name));
    let slots = Slot::all(&input_schema, tool);
    let slot = slots
        .iter()
        .find(|slot| form.missing.iter().any(|name| name == slot.parameter.name))?;
    let agrees = consent(&reply.text);
    let is_short = question.count() <= SHORT_WORDS_MAX;
    let is_message = slot.role == Role::Prose && slot.follows("saying");
    let is_request = ((question.asks || reply.text.trim_end().ends_with('?')) && !is_message)
        || (question.count() > 1 && WORDS.requesting.has(question.word(0)))
        || (question.count() > 1
            && slot.role != Role::Prose
            && (is_changing(question.verb) || WORDS.looking.has(question.verb)));
    if is_request || (agrees == Some(false) && slot.role != Role::Flag) {
        return None;
    }
    let known = Known {
        given,
        asked: form.missing.clone(),
        ..Known::default()
    };
    let mut reading = Reading::of(&question, tool, &known);
    let has_values = reading.missing.len() < form.missing.len();
    let is_text = matches!(slot.role, Role::Prose | Role::Text | Role::Place);
    let is_divided = reading
        .sources
        .iter()
        .any(|(name, source)| source.is_said() && name != slot.parameter.name);
    if has_values
        && (if is_text {
            is_divided || question.count() == 1
        } else {
            reading.unplaced.is_empty()
        })
    {
        return Some(reading);
    }
    let text = reply.written(0..question.count());
    let value: Option<Value> = match slot.role {
        Role::Flag => agrees.map(Value::from),
        _ if is_message => Some(
            if question.count() == 1 {
                text
            } else {
                reply.text.trim()
            }
            .into(),
        ),
        _ if agrees.is_some() => None,
        Role::Prose | Role::Sql | Role::DateInWords => Some(text.into()),
        Role::Text | Role::Place if is_short => Some(text.into()),
        Role::Code | Role::Path | Role::Channel | Role::Owner | Role::Repository if question.count() == 1 => {
            Some(text.into())
        }
        _ => None,
    };
    let name = slot.parameter.name.to_owned();
    let items = |text: &str| text.split(',').map(str::trim).collect::<Value>();
    reading = Reading {
        arguments: known.given,
        ..form.clone()
    };
    reading
        .arguments
        .extend(value.map(|value| (name.clone(), if slot.is_list() { items(text) } else { value })));
    if reading.arguments.contains_key(&name)
        && !schema::faulty_arguments(&input_schema, &reading.arguments).contains(&name)
    {
        reading.missing.retain(|missing| *missing != name);
        reading.sources.push((name, ValueSource::Said(text.to_owned())));
        return Some(reading);
    }
    is_short.then(|| Reading {
        unplaced: vec![text.to_owned()],
        ..form.clone()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consent_is_clear_or_none() {
        for (reply, is_approved) in [
            ("yeah sure", Some(true)),
            ("Yes, please go ahead!", Some(true)),
            ("OK.", Some(true)),
            ("nah, leave it", Some(false)),
            ("No.", Some(false)),
            ("please don't do it", Some(false)),
            ("not sure", None),
            ("sure?", None),
            ("yes and no", None),
            ("yes, but at 10", None),
            ("thanks", None),
        ] {
            assert_eq!(consent(reply), is_approved, "{reply}");
        }
    }
}

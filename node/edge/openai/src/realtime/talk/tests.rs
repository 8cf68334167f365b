#![allow(clippy::unwrap_used)]
use serde_json::{Value, json};

use super::items::PART_BYTES;
use super::*;

fn on(talk: &mut VoiceSession, event: Value) -> HandlerResult<Vec<EventBody>> {
    talk.on(serde_json::from_value(event).unwrap())
}

fn message(role: &str, text: &str) -> Value {
    let content = [json!({"type": "input_text", "text": text})];
    json!({"type": "conversation.item.create", "item": {"type": "message", "id": text, "role": role, "content": content}})
}

/// The question of the next response; nothing for a remark.
fn respond(talk: &mut VoiceSession, instructions: Option<&str>) -> Option<ChatQuestion> {
    let options = ResponseOptions {
        instructions: instructions.map(str::to_owned),
        ..ResponseOptions::default()
    };
    match talk.begin_response(&options).unwrap() {
        ResponseInput::NewQuestion(said) | ResponseInput::RepeatedQuestion(said) => Some(said),
        ResponseInput::Remark(_) => None,
    }
}

fn asked(talk: &mut VoiceSession) -> Option<String> {
    respond(talk, None).map(|said| said.question)
}

fn delete(talk: &mut VoiceSession, id: &str) {
    on(talk, json!({"type": "conversation.item.delete", "item_id": id})).unwrap();
}

#[test]
fn the_last_message_of_the_person_is_the_question() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    assert_eq!(asked(&mut talk), None);
    for (role, text) in [
        ("system", "brief"),
        ("user", "a"),
        ("assistant", "b"),
        ("user", "c"),
    ] {
        on(&mut talk, message(role, text)).unwrap();
    }
    let said = respond(&mut talk, Some("in French")).unwrap();
    assert_eq!(said.question, "c");
    assert_eq!(said.instructions, "brief\n\nin French");
    let before = [
        (Speaker::User, "a".to_owned()),
        (Speaker::Assistant, "b".to_owned()),
    ];
    assert_eq!(said.before, before);
    delete(&mut talk, "c");
    assert_eq!(asked(&mut talk), None, "the message before it has its answer");
    assert_eq!(talk.last_id().as_deref(), Some("b"));
}

#[test]
fn a_noise_does_not_repeat_the_question() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    on(&mut talk, message("user", "cancel order 3")).unwrap();
    talk.add_sound("cough".to_owned()).unwrap();
    talk.understood("cough", "");
    let question = Some("cancel order 3".to_owned());
    assert_eq!(asked(&mut talk), question, "it was not asked yet");
    talk.answered.note_end_without_calls();
    assert_eq!(asked(&mut talk), None);
    talk.add_sound("not understood".to_owned()).unwrap();
    assert_eq!(asked(&mut talk), None);
}

#[test]
fn a_message_is_answered_again_only_if_nothing_was_called_or_said_since() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    on(&mut talk, message("user", "order 4")).unwrap();
    for _ in 0..2 {
        assert_eq!(asked(&mut talk).as_deref(), Some("order 4"));
        talk.answered.note_end_without_calls();
    }
    assert_eq!(respond(&mut talk, Some("Ask whether they are there.")), None);
    assert_eq!(asked(&mut talk), None);

    on(&mut talk, message("user", "yes")).unwrap();
    assert_eq!(asked(&mut talk).as_deref(), Some("yes"));
    assert_eq!(asked(&mut talk), None, "its response has made a call");
    delete(&mut talk, "yes");
    on(&mut talk, message("user", "yes")).unwrap();
    assert_eq!(asked(&mut talk), None, "it is the same item");
}

#[test]
fn the_history_of_a_new_connection_has_no_new_message() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    for (role, text) in [("user", "yes"), ("assistant", "Deleted. The next page, too?")] {
        on(&mut talk, message(role, text)).unwrap();
    }
    assert_eq!(asked(&mut talk), None);
}

#[test]
fn all_parts_of_messages_count_against_the_limit() {
    let long = "x".repeat(MESSAGES_BYTES_MAX / 4);
    let part = json!({"type": "input_text"});
    let fillings = [
        json!({"id": long, "content": []}),
        json!({"content": [{"type": "input_text", "text": "a", "transcript": long}]}),
        json!({"content": vec![part; MESSAGES_BYTES_MAX / PART_BYTES / 4]}),
    ];
    for mut item in fillings {
        let mut talk = VoiceSession::new("troupe".to_owned(), None);
        item["type"] = json!("message");
        item["role"] = json!("user");
        let mut add = |place: usize| {
            if let Some(id) = item["id"].as_str() {
                item["id"] = json!(format!("{place}{}", &id[1..]));
            }
            let event = json!({"type": "conversation.item.create", "item": item});
            on(&mut talk, event).map_err(|refusal| refusal.body().error.troupe_code)
        };
        let added = (0..5).take_while(|place| add(*place).is_ok()).count();
        assert!((3..5).contains(&added), "{added}");
        assert_eq!(add(9), Err(Code::BodyTooLarge.to_string()));
        for id in talk
            .items
            .iter()
            .map(|item| item.id().to_owned())
            .collect::<Vec<_>>()
        {
            on(
                &mut talk,
                json!({"type": "conversation.item.delete", "item_id": id}),
            )
            .unwrap();
        }
        assert_eq!(talk.held_bytes, 0);
    }
}

#[test]
fn invalid_events_name_the_member_and_change_nothing() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    on(&mut talk, message("user", "a")).unwrap();
    let before = talk.session.clone();
    let image = json!([{"type": "input_image", "image_url": "data:"}]);
    let cases = [
        (
            json!({"type": "session.update", "session": {"instructions": "x", "model": "gpt"}}),
            "session.model",
        ),
        (
            json!({"type": "session.update", "session": {"output_modalities": ["text", "audio"]}}),
            "session.output_modalities",
        ),
        (
            json!({"type": "session.update", "session": {"audio": {"input": {"format": {"type": "audio/pcmu"}}}}}),
            "session.audio.input.format",
        ),
        (
            json!({"type": "session.update", "session": {"audio": {"output": {"speed": 9}}}}),
            "session.audio.output.speed",
        ),
        (message("user", "a"), "item.id"),
        (message("human", "b"), "item.role"),
        (
            json!({"type": "conversation.item.create", "item": {"type": "message", "role": "user", "content": image}}),
            "item.content[0]",
        ),
        (
            json!({"type": "conversation.item.delete", "item_id": "z"}),
            "item_id",
        ),
    ];
    for (event, param) in cases {
        let error = on(&mut talk, event).unwrap_err().body().error;
        assert_eq!(error.param.as_deref(), Some(param), "{}", error.message);
    }
    assert_eq!(talk.session, before);
}

#[test]
fn changes_keep_other_settings() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    let quiet = json!({"type": "session.update", "session": {"type": "realtime", "audio": {"input": {"turn_detection": null}}}});
    on(&mut talk, quiet).unwrap();
    assert_eq!(talk.session.audio.input.turn_detection, None);
    on(
        &mut talk,
        json!({"type": "session.update", "session": {"instructions": "brief"}}),
    )
    .unwrap();
    assert_eq!(talk.session.audio.input.turn_detection, None);
    assert_eq!(talk.session.instructions, "brief");
}

#[test]
fn unknown_voices_become_the_default_voice() {
    let mut talk = VoiceSession::new("troupe".to_owned(), None);
    for (wanted, speaks) in [("am_michael", "am_michael"), ("marin", "heart")] {
        let change = json!({"type": "session.update", "session": {"audio": {"output": {"voice": wanted}}}});
        on(&mut talk, change).unwrap();
        assert_eq!(talk.session.audio.output.voice, speaks);
    }
}

//! Models and voices of speech: the usual voice, which is fast, and those of Kokoro.

use serde_json::Value;
use strum::VariantNames;
use troupe_multimodal::speech::kokoro::Voice;
use troupe_protocol::routing::ModelState;

use crate::error::{HandlerResult, OpenAiRefusal};
use crate::state::OpenAiState;

/// OpenAI's names, which many programs send unless they are configured otherwise.
const ALIASES: [&str; 3] = ["tts-1", BETTER_ALIAS, "gpt-4o-mini-tts"];
const BETTER_ALIAS: &str = "tts-1-hd";

/// Whether this is one of OpenAI's names for a speech model.
pub fn is_alias(model: &str) -> bool {
    ALIASES.contains(&model)
}

/// Whether Kokoro's voices are installed.
pub fn has_kokoro(state: &OpenAiState) -> bool {
    state.speech.has_voices().state == ModelState::Ready
}

/// The voice for this model; nothing means the usual one. Every client of the API sends some voice, so unknown names mean
/// the usual one unless the client asks for Kokoro.
pub fn of(model: &str, voice: Option<&Value>, has_kokoro: bool) -> HandlerResult<Option<Voice>> {
    match model {
        SPEECH => Ok(None),
        BETTER_SPEECH => match voice {
            None => Ok(Some(Voice::default())),
            Some(stated) => known(stated).map(Some).ok_or_else(|| {
                let reason = format!("must be one of {}, not {stated}", Voice::VARIANTS.join(", "));
                OpenAiRefusal::at("voice", reason)
            }),
        },
        alias if is_alias(alias) => {
            let usual = (alias == BETTER_ALIAS).then(Voice::default);
            Ok(if has_kokoro {
                voice.and_then(known).or(usual)
            } else {
                None
            })
        }
        _ => {
            let reason = format!("must be \"{SPEECH}\" or \"{BETTER_SPEECH}\", not {model:?}");
            Err(OpenAiRefusal::at("model", reason))
        }
    }
}

/// The voice of Kokoro that is stated, as a name or as an object with an `id`.
pub fn known(stated: &Value) -> Option<Voice> {
    let name = stated.as_str().or_else(|| stated["id"].as_str());
    name?.parse().ok()
}

/// The model for speech output.
pub const SPEECH: &str = "hibari";

/// The better and slower model for speech output.
pub const BETTER_SPEECH: &str = "kokoro";

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn each_model_has_its_voices() {
        let alloy = json!("alloy");
        let emma = json!({"id": "bf_emma"});
        for (model, voice, has_kokoro, expected) in [
            ("hibari", Some(&alloy), true, None),
            ("kokoro", None, true, Some(Voice::AfHeart)),
            ("kokoro", Some(&emma), true, Some(Voice::BfEmma)),
            ("tts-1", Some(&alloy), true, None),
            ("tts-1", Some(&emma), true, Some(Voice::BfEmma)),
            ("tts-1", Some(&emma), false, None),
            ("tts-1-hd", Some(&alloy), true, Some(Voice::AfHeart)),
            ("tts-1-hd", Some(&alloy), false, None),
        ] {
            let found = of(model, voice, has_kokoro).unwrap();
            assert_eq!(found, expected, "{model} {voice:?} {has_kokoro}");
        }
        for (model, param, named) in [
            ("kokoro", "voice", "af_heart, af_bella"),
            ("tts-9", "model", "kokoro"),
        ] {
            let error = of(model, Some(&alloy), true).unwrap_err().body().error;
            assert_eq!(error.param.as_deref(), Some(param));
            assert!(error.message.contains(named), "{}", error.message);
        }
    }
}

//! Searches a part of a call for [sensitive data](troupe_secrets::sensitive), and masks, refuses or notes it.

use serde_json::value::RawValue;
use troupe_protocol::error::Code;
use troupe_protocol::guard::{Guard, GuardAction, GuardPlace};
use troupe_runtime::blocking;
use troupe_secrets::sensitive::{MASK_PREFIX, MaskFindings, MaskPurpose, Masker};

use super::checked_part::{CheckOutcome, CheckedPart};
use super::error::GuardRefusal;
use super::screen::HANDLES;
use super::storage::GuardsView;

/// Larger arguments and results are not checked. They are refused, or noted as too large.
const CHECKED_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Larger texts are checked on a thread for long work.
const CHECKED_AT_ONCE_BYTES_MAX: usize = 64 * 1024;

/// Searches a text for sensitive data with all guards that find data.
pub(super) async fn find(
    view: &GuardsView,
    part: &CheckedPart<'_>,
    text: &RawValue,
    checked: &mut CheckOutcome,
) -> Result<(), GuardRefusal> {
    let guards = part
        .guards(view)
        .filter(|guard| !guard.definition.find.is_empty());
    for guard in guards {
        let action = match guard.definition.action.at(part.place) {
            // A masked address or beginning of a word would ask for something else.
            GuardAction::Mask if part.place == GuardPlace::Arguments && !part.has_arguments() => {
                GuardAction::Refuse
            }
            action => action,
        };
        let seen = checked.changed.as_deref().unwrap_or(text).get();
        let refused = |what: &str| GuardRefusal {
            code: Code::GuardRefused,
            reason: format!(
                "guard {:?} found sensitive data ({what}) in the {}{}",
                guard.name,
                part.place,
                match part.place {
                    GuardPlace::Arguments => "; remove the data and repeat the call",
                    GuardPlace::Results | GuardPlace::Approvals => "",
                }
            ),
            notes: vec![format!("{}: refused {what} in {}", guard.name, part.place)],
            decider: part.decider(guard, &format!("found {what} in")),
        };
        if let Some(mask) = returned_mask(guard, part, text) {
            let reason = format!(
                "guard {:?} found its mask {mask} in the arguments, and the tool would use that in place of the data; leave the \
                 masked part out, and repeat the call",
                guard.name
            );
            return Err(GuardRefusal {
                reason,
                ..refused("a mask")
            });
        }
        let Some(found) = look_through(seen, guard, part).await else {
            match action {
                GuardAction::Note => checked.notes.push(format!(
                    "{}: skipped {} of more than {CHECKED_BYTES_MAX} bytes",
                    guard.name, part.place
                )),
                GuardAction::MaskResults | GuardAction::Mask | GuardAction::Refuse => {
                    let reason = format!(
                        "the {} exceed the {CHECKED_BYTES_MAX} bytes that guard {:?} can check; send or request less data",
                        part.place, guard.name
                    );
                    return Err(GuardRefusal {
                        reason,
                        ..refused("too much text to check")
                    });
                }
            }
            continue;
        };
        let MaskFindings { data, masked } = found;
        let Some(masked) = masked else { continue };
        let data: Vec<String> = data.iter().map(ToString::to_string).collect();
        let data = data.join(", ");
        match action {
            GuardAction::Refuse => return Err(refused(&data)),
            GuardAction::Note => checked
                .notes
                .push(format!("{}: found {data} in {}", guard.name, part.place)),
            GuardAction::MaskResults | GuardAction::Mask => {
                checked
                    .notes
                    .push(format!("{}: masked {data} in {}", guard.name, part.place));
                checked
                    .changes
                    .push(format!("guard {:?} masked {data}", guard.name));
                let masked = RawValue::from_string(masked);
                checked.changed = Some(masked.map_err(|_| refused(&data))?);
            }
        }
    }
    Ok(())
}

/// A mask of this guard in the arguments. A caller that reads a file and writes it back would replace the data with it.
fn returned_mask(guard: &Guard, part: &CheckedPart<'_>, text: &RawValue) -> Option<String> {
    let is_checked = guard.definition.action == GuardAction::MaskResults
        && part.place == GuardPlace::Arguments
        && part.request.is_tool_call();
    if !is_checked {
        return None;
    }
    let mut masks = guard
        .definition
        .find
        .iter()
        .map(|data| format!("{MASK_PREFIX}{data}]"));
    masks.find(|mask| text.get().contains(mask))
}

/// Nothing if the text is too large.
async fn look_through(text: &str, guard: &Guard, part: &CheckedPart<'_>) -> Option<MaskFindings> {
    if text.len() > CHECKED_BYTES_MAX {
        return None;
    }
    let wanted = guard.definition.find.clone();
    let uri_key = part.uri_key;
    let place = part.place;
    let look = move |text: &str| {
        let masker = Masker {
            wanted: &wanted,
            purpose: MaskPurpose::Guard(&uri_key),
            spared: if place == GuardPlace::Results {
                &HANDLES
            } else {
                &[]
            },
        };
        masker.json(text)
    };
    if text.len() <= CHECKED_AT_ONCE_BYTES_MAX {
        return Some(look(text));
    }
    let text = text.to_owned();
    blocking(move || look(&text)).await.ok()
}

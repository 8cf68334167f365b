//! The tool that shows the caller's own screen. The sources of screens decide who sees which, as for the API.

use std::time::Duration;

use serde_json::{Value, json};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;

use crate::reply::{failure, refused, shown, stopping};
use crate::services::BuiltinServices;
use troupe_glazyr::WantedParts;
use troupe_providers::Picture;
use troupe_runtime::Deadline;

/// Member of the result's `_meta` with the capture.
pub const SCREEN: &str = "troupe/screen";
/// Age up to which a capture counts as current.
const AGE_MAX: Duration = Duration::from_secs(1);
const CAPTURE_TIMEOUT: Duration = Duration::from_secs(10);

pub async fn look(services: &BuiltinServices, principal: &Principal, deadline: Deadline) -> Value {
    // An open node offers its tools without a key, but no screen.
    if principal.identity() == Principal::anonymous().identity() {
        return refused(Code::Forbidden, "reading a screen requires a key or a sign-in");
    }
    let Some(screens) = (services.screens)() else {
        return stopping();
    };
    let within = || deadline.earlier(Deadline::within(CAPTURE_TIMEOUT));
    let with_frame = WantedParts {
        frame: true,
        ..WantedParts::WORDS
    };
    let looked = match screens.look(principal, with_frame, AGE_MAX, within()).await {
        // A source may fail at the picture, and still have the text.
        Err(_) => {
            screens
                .look(principal, WantedParts::WORDS, AGE_MAX, within())
                .await
        }
        looked => looked,
    };
    let context = match looked {
        Ok(context) => context,
        Err(error) => return failure(&error),
    };
    let mut picture = None;
    if let Some(frame) = &context.frame
        && let Some(file) = screens.content_of(frame, principal, within()).await
    {
        picture = Picture::of(file).await;
    }
    let mut result = shown(&context.summary_text, picture);
    result["_meta"] = json!({ SCREEN: context });
    result
}

//! What a submitted form comes to. Pure.

use serde_json::Value;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::routing::{ArgumentSource, Route};

use troupe_router::responder::{PlannedCall, Response, Toolbox, TurnEnding};
use troupe_tools::form;
use troupe_tools::form::FormSubmission;
use troupe_tools::schema;

/// The call, or the form again if a value is invalid. Without such a tool, the message is an ordinary one.
pub(crate) fn response(submitted: &FormSubmission, tools: &dyn Toolbox) -> Response {
    let FormSubmission {
        server,
        tool,
        arguments,
        ..
    } = submitted;
    let Some(known) = tools.tool(server, tool) else {
        return Response::Judged(None);
    };
    let source = |(argument, value): (&String, &Value)| ArgumentSource {
        argument: argument.clone(),
        found: format!("your reply: {value}"),
    };
    let why = "You selected this tool.".to_owned();
    let route = Route {
        sources: arguments.iter().map(source).collect(),
        ..Route::call(server, tool, Value::Object(arguments.clone()), why)
    };
    let input_schema = known.input_schema.read();
    let faults = schema::faults(&input_schema, arguments);
    if faults.is_empty() {
        return Response::Calls {
            said: String::new(),
            planned: vec![PlannedCall::new(route, &known)],
            refused: Vec::new(),
        };
    }
    let offer = form::of(&known, arguments, 1.0);
    let text = format!("Please correct the invalid values ({}).", faults.join("; "));
    Response::Ended(Box::new(TurnEnding {
        route: Some(route),
        missing: [
            schema::faulty_arguments(&input_schema, arguments),
            offer.missing.clone(),
        ]
        .concat(),
        offers: vec![offer],
        ..TurnEnding::new(TurnStatus::ArgumentNeeded, text)
    }))
}

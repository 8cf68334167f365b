//! How a command changes an object: it shows the consequences first, and undoes no change that another request has made.

use std::time::Duration;

use clap::Args;
use http::{HeaderValue, Method, header};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use troupe_protocol::consequence::{Consequences, MissingName, PlannedRequest};
use troupe_protocol::difference::{FieldChange, field_changes};
use troupe_protocol::error::Code;
use troupe_protocol::text::escaped;

use crate::client::{Client, OUTCOME_UNKNOWN};
use crate::error::CliError;
use crate::output::Output;
use crate::prompt::{ask_yes, has_terminal};

/// A withdrawal goes ahead without its consequences after this time.
const PREVIEW_TIMEOUT: Duration = Duration::from_secs(3);
/// Each conflict means that another change has succeeded.
const ATTEMPTS_MAX: u32 = 64;

/// Options of the commands whose changes can have consequences.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct ChangeArgs {
    /// Show the consequences, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask before a change with consequences. Without a terminal, the command never asks.
    #[arg(long, short)]
    pub yes: bool,
}

impl ChangeArgs {
    /// Prints the consequences, and asks a person if they are not harmless.
    pub(crate) fn confirm(self, consequences: &Consequences, output: Output) -> Result<(), CliError> {
        if consequences.needs_confirmation && !self.yes && has_terminal() {
            return ask_yes(&format!("{}\nContinue?", describe(consequences)));
        }
        if !consequences.items.is_empty() {
            output.note(&describe(consequences));
        }
        Ok(())
    }
}

fn describe(consequences: &Consequences) -> String {
    Vec::from_iter(consequences.items.iter().map(|item| escaped(&item.text))).join("\n")
}

/// A request that changes an object.
pub(crate) struct Change<'a> {
    client: &'a Client,
    method: Method,
    path: &'a [&'a str],
    query: Vec<(&'a str, String)>,
    timeout: Option<Duration>,
    /// The `ETag` of the object as the person has seen it.
    seen: Option<HeaderValue>,
    /// `None` for a change that has no consequences to show.
    preview: Option<(ChangeArgs, Output)>,
}

impl Client {
    pub(crate) fn change<'a>(&'a self, method: Method, path: &'a [&'a str]) -> Change<'a> {
        Change {
            client: self,
            method,
            path,
            query: Vec::new(),
            timeout: None,
            seen: None,
            preview: None,
        }
    }

    /// Removes an object after showing the consequences, and prints this text.
    pub(crate) async fn remove(
        &self,
        path: &[&str],
        args: ChangeArgs,
        output: Output,
        done: &str,
    ) -> Result<(), CliError> {
        let removal = self.change(Method::DELETE, path).previewed(args, output);
        match removal.send(&Value::Null).await? {
            Some(answer) => output.show(answer, |_: Value| done.to_owned()),
            None => Ok(()),
        }
    }
}

impl<'a> Change<'a> {
    pub fn previewed(self, args: ChangeArgs, output: Output) -> Self {
        let preview = Some((args, output));
        Self { preview, ..self }
    }

    pub fn within(self, query: Vec<(&'a str, String)>, timeout: Duration) -> Self {
        let timeout = Some(timeout);
        Self {
            query,
            timeout,
            ..self
        }
    }

    /// Has [`Self::send`] fail if the object changes from now on.
    pub async fn unless_changed(self) -> Result<Self, CliError> {
        let (_, seen) = self.read(self.path).await?;
        Ok(Self { seen, ..self })
    }

    /// Sends a body that names only what is to change. Returns the answer, or `None` after a dry run.
    pub async fn send(&self, body: &impl Serialize) -> Result<Option<Value>, CliError> {
        let body = json!(body);
        if !self.is_confirmed(&body).await? {
            return Ok(None);
        }
        let condition = self.seen.clone().map(|tag| (header::IF_MATCH, tag));
        self.write(&body, condition).await.map(Some)
    }

    /// Sends what `edit` makes of the present object, which is `None` if it does not exist, and begins again if another request
    /// changes the object meanwhile. Returns that object with the answer, or `None` after a dry run.
    pub async fn merge<T: DeserializeOwned, B: Serialize>(
        &self,
        object: &[&str],
        edit: impl AsyncFn(Option<&T>) -> Result<B, CliError>,
    ) -> Result<Option<(Option<T>, Value)>, CliError> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let (present, tag) = self.read(object).await?;
            let present: Option<T> = present
                .map(serde_json::from_value)
                .transpose()
                .map_err(|error| CliError::unknown_format(&error))?;
            let body = json!(edit(present.as_ref()).await?);
            if attempts == 1 && !self.is_confirmed(&body).await? {
                return Ok(None);
            }
            let condition = match &present {
                Some(_) => tag.map(|tag| (header::IF_MATCH, tag)),
                None => Some((header::IF_NONE_MATCH, HeaderValue::from_static("*"))),
            };
            match self.write(&body, condition).await {
                Err(error) if error.has_code(Code::PreconditionFailed) && attempts < ATTEMPTS_MAX => {}
                written => return Ok(Some((present, written?))),
            }
        }
    }

    async fn read(&self, object: &[&str]) -> Result<(Option<Value>, Option<HeaderValue>), CliError> {
        let request = self.client.request(Method::GET, object, &[]);
        match self.client.tagged_answer_to(request, OUTCOME_UNKNOWN).await {
            Ok((present, tag)) => Ok((Some(present), tag)),
            Err(CliError::Problem(problem)) if problem.status == 404 => Ok((None, None)),
            Err(error) => Err(error),
        }
    }

    async fn write(
        &self,
        body: &Value,
        condition: Option<(header::HeaderName, HeaderValue)>,
    ) -> Result<Value, CliError> {
        let mut request = self.client.request(self.method.clone(), self.path, &self.query);
        if !body.is_null() {
            request = request.json(body);
        }
        if let Some((name, value)) = condition {
            request = request.header(name, value);
        }
        if let Some(timeout) = self.timeout {
            request = request.timeout(timeout);
        }
        Ok(self.client.tagged_answer_to(request, OUTCOME_UNKNOWN).await?.0)
    }

    /// What the node expects of the change.
    async fn consequences(&self, body: &Value, timeout: Option<Duration>) -> Result<Consequences, CliError> {
        let segments = self
            .path
            .iter()
            .map(|segment| utf8_percent_encode(segment, NON_ALPHANUMERIC).to_string());
        let planned = PlannedRequest {
            method: self.method.to_string(),
            path: format!("/api/v1/{}", Vec::from_iter(segments).join("/")),
            body: body.clone(),
        };
        let answer = match timeout {
            Some(timeout) => self.client.post_within(&["previews"], &planned, timeout).await?,
            None => self.client.post(&["previews"], &planned).await?,
        };
        serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
    }

    /// Shows the consequences. Returns whether the change is to be sent.
    pub async fn is_confirmed(&self, body: &Value) -> Result<bool, CliError> {
        let Some((args, output)) = self.preview else {
            return Ok(true);
        };
        if args.dry_run {
            if matches!(self.method, Method::DELETE | Method::PATCH)
                && let Err(CliError::Problem(problem)) = self.client.get(self.path, &[]).await
                && problem.status == 404
            {
                return Err(CliError::Problem(problem));
            }
            let consequences = self.consequences(body, None).await?;
            output.note("dry run, nothing is changed:");
            output.show(json!(consequences), |consequences: Consequences| {
                match describe(&consequences) {
                    text if text.is_empty() => "no consequences are known".to_owned(),
                    text => text,
                }
            })?;
            return Ok(false);
        }
        match self.consequences(body, Some(PREVIEW_TIMEOUT)).await {
            Ok(consequences) => args.confirm(&consequences, output)?,
            // The change itself reports a mistake, or that there is no node.
            Err(CliError::Problem(problem)) if problem.status < 500 => {}
            Err(CliError::NoNode(_) | CliError::NoKey(_)) => {}
            Err(error) => output.note(&format!(
                "warning: the consequences of this change are not known ({error})"
            )),
        }
        Ok(true)
    }
}

/// Prints what a command has replaced in an object.
pub(crate) fn note_replaced(name: &str, before: &impl Serialize, after: &impl Serialize, output: Output) {
    let changes = field_changes(Some(&json!(before)), Some(&json!(after)), &|_, value: &Value| {
        value.to_string()
    });
    if !changes.is_empty() {
        output.note(&format!("changed in {name}:\n{}", describe_fields(&changes)));
    }
}

pub(crate) fn describe_fields(changes: &[FieldChange]) -> String {
    let line = |FieldChange { field, from, to }: &FieldChange| {
        let [from, to] = [from, to].map(|value| value.as_deref().unwrap_or("none"));
        escaped(&format!("  {field}: {from} -> {to}"))
    };
    Vec::from_iter(changes.iter().map(line)).join("\n")
}

/// Marks the objects of a list that name something that does not exist. A caller who may not know that gets no marks.
pub(crate) async fn note_missing_names(client: &Client, table: &str, output: Output) {
    if output.json {
        return;
    }
    let missing = client.get(&["missing-names"], &[]).await.unwrap_or_default();
    let missing: Vec<MissingName> = serde_json::from_value(missing).unwrap_or_default();
    for found in missing.iter().filter(|found| found.table == table) {
        output.note(&format!(
            "warning: {} names {}, which does not exist",
            found.object, found.name
        ));
    }
}

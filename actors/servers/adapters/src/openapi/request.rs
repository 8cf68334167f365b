//! A call as an HTTP request. Pure, except that the client makes it.
//!
//! Slashes in a path argument are encoded unless the document allows them, and the segments `.` and `..` are refused. A
//! null argument is sent where the schema allows it, and in a merge patch; otherwise it is an error in a PATCH, and
//! means "not given" elsewhere.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{ACCEPT, COOKIE, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, RequestBuilder};
use secrecy::ExposeSecret;
use serde_json::{Map, Value};
use troupe_protocol::mcp::arguments::DROP_ADVICE;
use url::Url;

use super::payload::with_body;
use super::security::Credential;
use super::style::ParameterLocation;
use super::tool::{Operation, Parameter};

/// What the answer may be; JSON where the service can choose.
const ACCEPTED: HeaderValue = HeaderValue::from_static("application/json, text/*;q=0.9, */*;q=0.8");

/// What a request is made from.
pub(super) struct RequestInput<'a> {
    pub client: &'a Client,
    pub base_url: &'a Url,
    /// The headers of every request.
    pub headers: &'a HeaderMap,
    pub operation: &'a Operation,
    pub credentials: &'a [&'a Credential],
}

impl RequestInput<'_> {
    /// The request. `Err` describes the invalid argument.
    pub fn request(&self, arguments: &Map<String, Value>) -> Result<RequestBuilder, String> {
        let operation = self.operation;
        let is_parameter = |name: &str| {
            let mut parameters = operation.parameters.iter();
            parameters.any(|parameter| parameter.argument == name)
                || operation
                    .body
                    .as_ref()
                    .is_some_and(|body| body.chooses_media_type(name))
        };
        let is_known =
            |name: &str| is_parameter(name) || operation.body.as_ref().is_some_and(|body| body.takes(name));
        if let Some(unknown) = arguments.keys().find(|name| !is_known(name)) {
            return Err(format!("the argument `{unknown}` does not exist; {DROP_ADVICE}"));
        }
        let body = match &operation.body {
            Some(body) => body.value(arguments, is_parameter)?.map(|value| (body, value)),
            None => None,
        };
        let given = given(&operation.parameters, arguments)?;
        for (parameter, value) in &given {
            self.check_members(parameter, value)?;
        }
        let url = self.url(&given)?;
        let mut headers = self.headers.clone();
        headers.entry(ACCEPT).or_insert(ACCEPTED);
        let mut cookies = Vec::new();
        for (parameter, value) in &given {
            match parameter.place {
                // What the server's entry says is not the caller's to change.
                ParameterLocation::Header if self.headers.contains_key(&parameter.name) => {}
                ParameterLocation::Header => {
                    let value = parameter.style.in_header(value);
                    insert(&mut headers, &parameter.name, &value).map_err(|why| {
                        format!(
                            "the argument `{}` cannot be sent, because {why}",
                            parameter.argument
                        )
                    })?;
                }
                ParameterLocation::Cookie => cookies.extend(parameter.style.pairs(&parameter.name, value)),
                ParameterLocation::Path | ParameterLocation::Query => {}
            }
        }
        // After what the caller gave: a parameter must not stand in for a credential.
        for credential in self.credentials {
            let value = credential.value.expose_secret();
            match credential.place {
                ParameterLocation::Header => insert(&mut headers, &credential.name, value)?,
                ParameterLocation::Cookie => cookies.push((credential.name.clone(), encoded(value))),
                ParameterLocation::Path | ParameterLocation::Query => {}
            }
        }
        if !cookies.is_empty() {
            let of_entry = self.headers.get(COOKIE).and_then(|cookies| cookies.to_str().ok());
            let cookies: Vec<String> = cookies
                .iter()
                .map(|(name, value)| format!("{name}={value}"))
                .chain(of_entry.map(str::to_owned))
                .collect();
            insert(&mut headers, COOKIE.as_str(), &cookies.join("; "))?;
        }
        let request = self
            .client
            .request(operation.method.clone(), url)
            .headers(headers);
        match body {
            Some((body, value)) => with_body(request, body, body.media_type(arguments, &value)?, &value),
            None => Ok(request),
        }
    }

    /// An object whose members are written as parameters must not write another one, or a credential.
    fn check_members(&self, parameter: &Parameter, value: &Value) -> Result<(), String> {
        let Some(members) = value.as_object() else {
            return Ok(());
        };
        if !parameter.style.spreads_members() {
            return Ok(());
        }
        let others = self.operation.parameters.iter();
        let others = others.filter(|other| other.place == parameter.place && other.name != parameter.name);
        let credentials = self.credentials.iter();
        let credentials = credentials.filter(|credential| credential.place == parameter.place);
        let mut taken = others
            .map(|other| &other.name)
            .chain(credentials.map(|credential| &credential.name));
        match taken.find(|name| members.contains_key(*name)) {
            Some(name) => Err(format!(
                "the argument `{}` must not have the member `{name}`, which is a separate argument",
                parameter.argument
            )),
            None => Ok(()),
        }
    }

    fn url(&self, given: &[(&Parameter, &Value)]) -> Result<Url, String> {
        // Encoded or not, these would lead to another path than the document names.
        let is_step = |segment: &str| matches!(segment.replace("%2E", ".").as_str(), "." | "..");
        let mut path = self.operation.path.clone();
        for (parameter, value) in given
            .iter()
            .filter(|(parameter, _)| parameter.place == ParameterLocation::Path)
        {
            let written = parameter.style.in_path(&parameter.name, value);
            if written.trim_matches('/').is_empty() {
                return Err(format!("the argument `{}` must not be empty", parameter.argument));
            }
            if is_step(&written) {
                return Err(format!(
                    "the argument `{}` must not be `.` or `..`",
                    parameter.argument
                ));
            }
            path = path.replace(&format!("{{{}}}", parameter.name), &written);
        }
        // Several arguments can make one part.
        if path.split('/').any(is_step) {
            return Err("the arguments must not form the path segment `.` or `..`".to_owned());
        }
        let base = self.base_url.as_str().trim_end_matches('/');
        let mut url = Url::parse(&format!("{base}/{}", path.trim_start_matches('/')))
            .map_err(|error| format!("the arguments do not form a valid URL: {error}"))?;
        if url.origin() != self.base_url.origin() {
            return Err("the arguments must not change the host of the URL".to_owned());
        }
        let mut query: Vec<String> = url.query().map(str::to_owned).into_iter().collect();
        for (parameter, value) in given
            .iter()
            .filter(|(parameter, _)| parameter.place == ParameterLocation::Query)
        {
            let pairs = parameter.style.pairs(&parameter.name, value);
            query.extend(pairs.into_iter().map(|(name, value)| format!("{name}={value}")));
        }
        let keys = self
            .credentials
            .iter()
            .filter(|credential| credential.place == ParameterLocation::Query);
        query
            .extend(keys.map(|key| format!("{}={}", encoded(&key.name), encoded(key.value.expose_secret()))));
        url.set_query((!query.is_empty()).then(|| query.join("&")).as_deref());
        Ok(url)
    }
}

/// The parameters that have a value.
fn given<'a>(
    parameters: &'a [Parameter],
    arguments: &'a Map<String, Value>,
) -> Result<Vec<(&'a Parameter, &'a Value)>, String> {
    let mut given = Vec::new();
    for parameter in parameters {
        match arguments.get(&parameter.argument) {
            Some(value) if !value.is_null() => given.push((parameter, value)),
            _ if !parameter.required => {}
            _ => match &parameter.default {
                Some(default) => given.push((parameter, default)),
                None => return Err(format!("the argument `{}` is missing", parameter.argument)),
            },
        }
    }
    Ok(given)
}

pub(super) fn encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

fn insert(headers: &mut HeaderMap, name: &str, value: &str) -> Result<(), String> {
    let invalid = || format!("the header {name} contains characters that HTTP does not allow");
    let header = HeaderName::from_bytes(name.as_bytes()).map_err(|_| invalid())?;
    let mut value = HeaderValue::from_str(value).map_err(|_| invalid())?;
    value.set_sensitive(true);
    headers.insert(header, value);
    Ok(())
}

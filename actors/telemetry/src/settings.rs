//! Where telemetry goes: `[telemetry]`, and the standard `OTEL_*` variables for what it leaves open.
//!
//! A wrong variable is a warning and not an error: it may be set for all programs of the machine.

use std::collections::HashMap;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;
use url::Url;

use crate::sampler::Sampler;

const TIMEOUT_DEFAULT_MS: u64 = 10_000;
const METRIC_INTERVAL_DEFAULT_MS: u64 = 60_000;
const METRIC_INTERVAL_MS_MIN: u64 = 100;

/// What is exported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Signal {
    Traces,
    Metrics,
    Logs,
}

/// What `[telemetry]` says.
#[derive(Debug, Default)]
pub struct TelemetryChoice {
    /// The collector's base URL.
    pub endpoint: Option<Url>,
    /// Headers of requests: `NAME=VALUE`, separated by commas or line ends.
    pub headers: Option<SecretString>,
    pub signals: Vec<Signal>,
    /// The part of the traces that begin here; nothing if the variables decide.
    pub sample_ratio: Option<f64>,
}

/// Where telemetry goes, and how.
#[derive(Debug, Clone)]
pub struct TelemetrySettings {
    pub traces: Option<Url>,
    pub metrics: Option<Url>,
    pub logs: Option<Url>,
    /// The signals whose requests are compressed with gzip.
    pub compressed: Vec<Signal>,
    /// The headers of each exported signal. Their values do not show in logs.
    pub headers: HashMap<Signal, HeaderMap>,
    pub sampler: Sampler,
    /// For one request.
    pub timeout: Duration,
    pub metric_interval: Duration,
    /// What describes the node, besides [`NodeIdentity`].
    pub resource: Vec<(String, String)>,
}

/// The node as the collector sees it.
#[derive(Debug, Clone)]
pub struct NodeIdentity {
    pub id: NodeId,
    pub name: String,
}

/// What settings and variables say together.
#[derive(Debug, Default)]
pub struct ResolvedSettings {
    /// Nothing if nothing is exported.
    pub settings: Option<TelemetrySettings>,
    /// What is wrong with the variables, for the log.
    pub warnings: Vec<String>,
}

impl Signal {
    fn path(self) -> &'static str {
        match self {
            Self::Traces => "v1/traces",
            Self::Metrics => "v1/metrics",
            Self::Logs => "v1/logs",
        }
    }

    fn in_variables(self) -> &'static str {
        match self {
            Self::Traces => "TRACES",
            Self::Metrics => "METRICS",
            Self::Logs => "LOGS",
        }
    }
}

/// Brings together what `[telemetry]` and the variables say.
pub fn resolve(choice: &TelemetryChoice, variable: impl Fn(&str) -> Option<String>) -> ResolvedSettings {
    let mut variables = Variables {
        read: &|name| {
            let value = variable(name)?;
            Some(value.trim().to_owned()).filter(|value| !value.is_empty())
        },
        warnings: Vec::new(),
    };
    if (variables.read)("OTEL_SDK_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return ResolvedSettings::default();
    }
    let mut url_of = |signal: Signal| {
        let is_chosen = choice.signals.contains(&signal);
        is_chosen.then(|| variables.url(choice, signal)).flatten()
    };
    let [traces, metrics, logs] = [Signal::Traces, Signal::Metrics, Signal::Logs].map(&mut url_of);
    if traces.is_none() && metrics.is_none() && logs.is_none() {
        return ResolvedSettings {
            settings: None,
            warnings: variables.warnings,
        };
    }
    let exported = [
        (Signal::Traces, &traces),
        (Signal::Metrics, &metrics),
        (Signal::Logs, &logs),
    ];
    let mut compressed = Vec::new();
    let mut headers = HashMap::new();
    for (signal, _) in exported.into_iter().filter(|(_, url)| url.is_some()) {
        if variables.is_compressed(signal) {
            compressed.push(signal);
        }
        headers.insert(signal, variables.headers(choice, signal));
    }
    let settings = TelemetrySettings {
        compressed,
        traces,
        metrics,
        logs,
        headers,
        sampler: variables.sampler(choice),
        timeout: variables.millis("OTEL_EXPORTER_OTLP_TIMEOUT", TIMEOUT_DEFAULT_MS, 1),
        metric_interval: variables.millis(
            "OTEL_METRIC_EXPORT_INTERVAL",
            METRIC_INTERVAL_DEFAULT_MS,
            METRIC_INTERVAL_MS_MIN,
        ),
        resource: variables.resource(),
    };
    ResolvedSettings {
        settings: Some(settings),
        warnings: variables.warnings,
    }
}

struct Variables<'a> {
    /// The value of a variable that is set and not empty.
    read: &'a dyn Fn(&str) -> Option<String>,
    warnings: Vec<String>,
}

impl Variables<'_> {
    fn ignore(&mut self, name: &str, why: &str) {
        let warning = format!("{name} is ignored: {why}");
        // One variable can apply to several signals.
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    fn url(&mut self, choice: &TelemetryChoice, signal: Signal) -> Option<Url> {
        let kind = signal.in_variables();
        let exporter = (self.read)(&format!("OTEL_{kind}_EXPORTER"));
        if exporter.is_some_and(|exporter| !exporter.split(',').any(|exporter| exporter.trim() == "otlp")) {
            return None;
        }
        let below = |base: &str| format!("{}/{}", base.trim_end_matches('/'), signal.path());
        if let Some(base) = &choice.endpoint {
            return below(base.as_str()).parse().ok();
        }
        let own_name = format!("OTEL_EXPORTER_OTLP_{kind}_ENDPOINT");
        let (name, text) = match (self.read)(&own_name) {
            Some(url) => (own_name, url),
            None => {
                let name = "OTEL_EXPORTER_OTLP_ENDPOINT";
                (name.to_owned(), below(&(self.read)(name)?))
            }
        };
        let protocol_names = [
            format!("OTEL_EXPORTER_OTLP_{kind}_PROTOCOL"),
            "OTEL_EXPORTER_OTLP_PROTOCOL".to_owned(),
        ];
        let protocol = protocol_names.iter().find_map(|name| (self.read)(name));
        if let Some(protocol) = protocol.filter(|protocol| protocol != "http/protobuf") {
            let why = format!(
                "the protocol `{protocol}` is not supported; set telemetry.endpoint to the address of the \
                 collector for OTLP over HTTP, usually port 4318"
            );
            self.ignore(&name, &why);
            return None;
        }
        let url = text.parse::<Url>().ok();
        let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
        if url.is_none() {
            self.ignore(&name, "the URL must start with http:// or https://");
        }
        url
    }

    /// Whether requests of this signal are compressed with gzip.
    fn is_compressed(&mut self, signal: Signal) -> bool {
        let own_name = format!("OTEL_EXPORTER_OTLP_{}_COMPRESSION", signal.in_variables());
        let names = [&*own_name, "OTEL_EXPORTER_OTLP_COMPRESSION"];
        let Some((name, value)) = names.iter().find_map(|name| Some((name, (self.read)(name)?))) else {
            return false;
        };
        if !matches!(&*value, "gzip" | "none") {
            self.ignore(name, "the value is not supported; use gzip or none");
        }
        value == "gzip"
    }

    /// A signal's own variable replaces the general one, whose key may be meant for another collector.
    fn headers(&mut self, choice: &TelemetryChoice, signal: Signal) -> HeaderMap {
        let own_name = format!("OTEL_EXPORTER_OTLP_{}_HEADERS", signal.in_variables());
        let names = [&*own_name, "OTEL_EXPORTER_OTLP_HEADERS"];
        let (from, text) = match &choice.headers {
            Some(headers) => (
                "a header in telemetry.headers_file",
                headers.expose_secret().to_owned(),
            ),
            None => names
                .into_iter()
                .find_map(|name| Some((name, (self.read)(name)?)))
                .unwrap_or_default(),
        };
        let mut headers = HeaderMap::new();
        for (name, value) in pairs(&text) {
            let value = HeaderValue::from_str(&value);
            match (name.parse::<HeaderName>(), value) {
                (Ok(name), Ok(mut value)) => {
                    value.set_sensitive(true);
                    headers.insert(name, value);
                }
                // The text may be a secret.
                _ => self.ignore(from, "use NAME=VALUE with a valid header name and value"),
            }
        }
        headers
    }

    fn sampler(&mut self, choice: &TelemetryChoice) -> Sampler {
        if let Some(ratio) = choice.sample_ratio {
            return Sampler {
                ratio,
                ..Sampler::ALL
            };
        }
        const NAME: &str = "OTEL_TRACES_SAMPLER";
        let Some(name) = (self.read)(NAME) else {
            return Sampler::ALL;
        };
        const ARGUMENT: &str = "OTEL_TRACES_SAMPLER_ARG";
        let text = if name.ends_with("traceidratio") {
            (self.read)(ARGUMENT)
        } else {
            None
        };
        let argument = text.as_ref().and_then(|text| text.parse().ok());
        let argument = argument.filter(|ratio| (0.0..=1.0).contains(ratio));
        if text.is_some() && argument.is_none() {
            self.ignore(ARGUMENT, "the value must be a number from 0 to 1");
        }
        Sampler::by_name(&name, argument).unwrap_or_else(|| {
            self.ignore(
                NAME,
                "the value is not supported; use always_on, always_off or traceidratio, each with or without \
                 the prefix parentbased_",
            );
            Sampler::ALL
        })
    }

    fn millis(&mut self, name: &str, default: u64, min: u64) -> Duration {
        let Some(text) = (self.read)(name) else {
            return Duration::from_millis(default);
        };
        let millis = text.parse().ok().filter(|millis| *millis >= min);
        if millis.is_none() {
            self.ignore(
                name,
                &format!("the value must be a whole number of milliseconds, at least {min}"),
            );
        }
        Duration::from_millis(millis.unwrap_or(default))
    }

    fn resource(&self) -> Vec<(String, String)> {
        let mut resource = pairs(&(self.read)("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default());
        if let Some(service) = (self.read)("OTEL_SERVICE_NAME") {
            resource.retain(|(name, _)| name != "service.name");
            resource.push(("service.name".to_owned(), service));
        }
        resource
    }
}

/// `name=value` pairs between commas or line ends; values may be percent-encoded, as W3C Baggage has them.
fn pairs(text: &str) -> Vec<(String, String)> {
    let pairs = text
        .split([',', '\n'])
        .map(str::trim)
        .filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let value = percent_decode_str(value.trim()).decode_utf8_lossy().into_owned();
        (name.trim().to_owned(), value)
    });
    pairs.collect()
}

#[cfg(test)]
mod tests;

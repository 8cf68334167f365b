//! `[telemetry]`: export of traces, metrics and logs.

use serde::{Deserialize, Deserializer, Serialize, de};
use troupe_telemetry::{ResolvedSettings, Signal, TelemetryChoice};

use crate::{ConfigError, HttpUrl, read_key_file};

/// `[telemetry]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TelemetryConfig {
    /// Base URL of a collector for OTLP over HTTP; empty: `OTEL_EXPORTER_OTLP_ENDPOINT`.
    pub endpoint: HttpUrl,
    /// File with headers for the collector; empty: `OTEL_EXPORTER_OTLP_HEADERS`.
    pub headers_file: String,
    /// Signals to export: traces, metrics and logs.
    pub signals: Vec<Signal>,
    /// Share of the traces to export; with 1, `OTEL_TRACES_SAMPLER` can lower the share.
    pub sample_ratio: Ratio,
}

impl TelemetryConfig {
    /// The exporter's settings, from this section and the standard variables of this process.
    ///
    /// # Errors
    /// When the file with headers cannot be read.
    pub fn resolve(&self) -> Result<ResolvedSettings, ConfigError> {
        let choice = TelemetryChoice {
            endpoint: self.endpoint.get(),
            headers: read_key_file("telemetry.headers_file", &self.headers_file)?,
            signals: self.signals.clone(),
            sample_ratio: Some(self.sample_ratio.0).filter(|ratio| *ratio < 1.0),
        };
        Ok(troupe_telemetry::resolve(&choice, |name| {
            std::env::var(name).ok()
        }))
    }
}

impl Default for TelemetryConfig {
    fn default() -> Self {
        Self {
            endpoint: HttpUrl::default(),
            headers_file: String::new(),
            signals: vec![Signal::Traces, Signal::Metrics, Signal::Logs],
            sample_ratio: Ratio(1.0),
        }
    }
}

/// A ratio from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(transparent)]
pub struct Ratio(f64);

impl<'de> Deserialize<'de> for Ratio {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let ratio = f64::deserialize(deserializer)?;
        if (0.0..=1.0).contains(&ratio) {
            Ok(Self(ratio))
        } else {
            Err(de::Error::custom("must be a number from 0 to 1"))
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_ratio_is_between_zero_and_one() {
        let parse = |text: &str| toml::from_str::<TelemetryConfig>(text);
        assert_eq!(parse("sample_ratio = 0.5").unwrap().sample_ratio, Ratio(0.5));
        let refused = parse("sample_ratio = 5.0").unwrap_err().to_string();
        assert!(refused.contains("must be a number from 0 to 1"), "{refused}");
        let unknown = parse("signals = [\"spans\"]").unwrap_err().to_string();
        assert!(unknown.contains("`traces`, `metrics`, `logs`"), "{unknown}");
    }
}

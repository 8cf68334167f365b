#![allow(clippy::unwrap_used)]

use super::*;

const ALL: [Signal; 3] = [Signal::Traces, Signal::Metrics, Signal::Logs];

fn choice(endpoint: &str) -> TelemetryChoice {
    TelemetryChoice {
        endpoint: endpoint.parse().ok(),
        signals: ALL.to_vec(),
        ..TelemetryChoice::default()
    }
}

fn resolved(choice: &TelemetryChoice, variables: &[(&str, &str)]) -> ResolvedSettings {
    resolve(choice, |name| {
        let found = variables.iter().find(|(known, _)| *known == name);
        found.map(|(_, value)| (*value).to_owned())
    })
}

fn urls(settings: &TelemetrySettings) -> [Option<&str>; 3] {
    [&settings.traces, &settings.metrics, &settings.logs].map(|url| url.as_ref().map(Url::as_str))
}

#[test]
fn nothing_is_exported_unless_an_endpoint_is_set() {
    for variables in [
        &[][..],
        &[
            ("OTEL_SERVICE_NAME", "gateway"),
            ("OTEL_TRACES_SAMPLER", "always_on"),
        ],
        &[("OTEL_EXPORTER_OTLP_ENDPOINT", " ")],
    ] {
        let resolved = resolved(&choice(""), variables);
        assert!(
            resolved.settings.is_none() && resolved.warnings.is_empty(),
            "{variables:?}"
        );
    }
    let disabled = resolved(&choice("http://collector:4318"), &[("OTEL_SDK_DISABLED", "True")]);
    assert!(disabled.settings.is_none());
}

#[test]
fn endpoints_come_from_the_settings_or_the_standard_variables() {
    let of_settings = resolved(
        &choice("http://collector:4318/otlp/"),
        &[
            ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://other"),
            ("OTEL_LOGS_EXPORTER", "none"),
        ],
    );
    assert_eq!(
        urls(&of_settings.settings.unwrap()),
        [
            Some("http://collector:4318/otlp/v1/traces"),
            Some("http://collector:4318/otlp/v1/metrics"),
            None
        ]
    );
    let of_variables = resolved(
        &choice(""),
        &[
            ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4318"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "https://traces/in"),
            (
                "OTEL_EXPORTER_OTLP_HEADERS",
                "authorization=Bearer%20abc,x-team=a",
            ),
            ("OTEL_EXPORTER_OTLP_TIMEOUT", "500"),
            ("OTEL_TRACES_SAMPLER", "parentbased_traceidratio"),
            ("OTEL_TRACES_SAMPLER_ARG", "0.25"),
            (
                "OTEL_RESOURCE_ATTRIBUTES",
                "service.name=a,deployment.environment.name=test",
            ),
            ("OTEL_SERVICE_NAME", "gateway"),
        ],
    );
    assert_eq!(of_variables.warnings, [""; 0]);
    let settings = of_variables.settings.unwrap();
    assert_eq!(
        urls(&settings),
        [
            Some("https://traces/in"),
            Some("http://collector:4318/v1/metrics"),
            Some("http://collector:4318/v1/logs")
        ]
    );
    assert_eq!(settings.headers[&Signal::Traces]["authorization"], "Bearer abc");
    assert!(!format!("{settings:?}").contains("abc"), "secrets are not shown");
    assert_eq!(settings.timeout, Duration::from_millis(500));
    assert_eq!(
        (settings.sampler.follows_parent, settings.sampler.ratio),
        (true, 0.25)
    );
    let resource: Vec<_> = settings
        .resource
        .iter()
        .map(|(_, value)| value.as_str())
        .collect();
    assert_eq!(resource, ["test", "gateway"]);
}

#[test]
fn the_headers_of_a_signal_replace_the_general_ones() {
    let variables = [
        ("OTEL_EXPORTER_OTLP_HEADERS", "authorization=general"),
        ("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "x-key=traces"),
    ];
    let settings = resolved(&choice("http://collector:4318"), &variables).settings;
    let headers = settings.unwrap().headers;
    assert_eq!(headers[&Signal::Traces]["x-key"], "traces");
    assert_eq!(headers[&Signal::Traces].len(), 1);
    assert_eq!(headers[&Signal::Logs]["authorization"], "general");
}

#[test]
fn compression_is_set_for_all_signals_or_one() {
    let compressed = |variables: &[(&str, &str)]| {
        let resolved = resolved(&choice("http://collector:4318"), variables);
        (resolved.settings.unwrap().compressed, resolved.warnings)
    };
    let all = "OTEL_EXPORTER_OTLP_COMPRESSION";
    let of_logs = "OTEL_EXPORTER_OTLP_LOGS_COMPRESSION";
    assert_eq!(compressed(&[]), (vec![], vec![]));
    assert_eq!(compressed(&[(all, "gzip")]), (ALL.to_vec(), vec![]));
    assert_eq!(compressed(&[(of_logs, "gzip")]), (vec![Signal::Logs], vec![]));
    assert_eq!(
        compressed(&[(all, "gzip"), (of_logs, "none")]),
        (vec![Signal::Traces, Signal::Metrics], vec![])
    );
    let warning = format!("{all} is ignored: the value is not supported; use gzip or none");
    assert_eq!(compressed(&[(all, "zstd")]), (vec![], vec![warning]));
}

#[test]
fn wrong_variables_are_warnings() {
    let endpoint = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4317");
    let grpc = resolved(&choice(""), &[endpoint, ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")]);
    assert!(grpc.settings.is_none());
    assert!(grpc.warnings[0].contains("port 4318"), "{:?}", grpc.warnings);
    let wrong = resolved(
        &choice(""),
        &[
            endpoint,
            ("OTEL_EXPORTER_OTLP_HEADERS", "a b=c"),
            ("OTEL_TRACES_SAMPLER", "xray"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "1m"),
        ],
    );
    assert_eq!(wrong.warnings.len(), 3, "{:?}", wrong.warnings);
    assert_eq!(wrong.settings.unwrap().metric_interval, Duration::from_secs(60));
    let sampler = [
        endpoint,
        ("OTEL_TRACES_SAMPLER", "traceidratio"),
        ("OTEL_TRACES_SAMPLER_ARG", "10%"),
    ];
    let warnings = resolved(&choice(""), &sampler).warnings;
    assert_eq!(
        warnings,
        ["OTEL_TRACES_SAMPLER_ARG is ignored: the value must be a number from 0 to 1"]
    );
}

//! Which traces are exported.

use troupe_protocol::id::CorrelationId;

/// Decides by the trace's ID, so that all nodes with the same settings decide alike; or as the caller did.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sampler {
    /// Whether the decision of a caller counts.
    pub follows_parent: bool,
    /// The part of all traces, 0 to 1.
    pub ratio: f64,
}

impl Sampler {
    /// All traces but those that their callers do not export.
    pub const ALL: Self = Self {
        follows_parent: true,
        ratio: 1.0,
    };

    /// The sampler of this name in the standard variable `OTEL_TRACES_SAMPLER`, with its argument.
    pub fn by_name(name: &str, argument: Option<f64>) -> Option<Self> {
        let (follows_parent, kind) = match name.strip_prefix("parentbased_") {
            Some(kind) => (true, kind),
            None => (false, name),
        };
        let ratio = match kind {
            "always_on" => 1.0,
            "always_off" => 0.0,
            "traceidratio" => argument.unwrap_or(1.0),
            _ => return None,
        };
        Some(Self {
            follows_parent,
            ratio,
        })
    }

    pub fn samples(self, trace: CorrelationId, parent: Option<bool>) -> bool {
        if self.follows_parent
            && let Some(decided) = parent
        {
            return decided;
        }
        // As the SDKs of OpenTelemetry do: 63 random bits of the ID.
        const RANGE: f64 = (1_u64 << 63) as f64;
        let random = (trace.0 as u64) >> 1;
        self.ratio >= 1.0 || (random as f64) < self.ratio * RANGE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ratio_of_all_traces_is_exported() {
        let traces = (0..10_000_u128).map(|number| CorrelationId(number * (u128::from(u64::MAX) / 10_000)));
        let tenth = Sampler::by_name("traceidratio", Some(0.1));
        let sampled = |sampler: Option<Sampler>| {
            let sampler = sampler.into_iter().cycle();
            let decided = traces.clone().zip(sampler);
            decided
                .filter(|(trace, sampler)| sampler.samples(*trace, Some(true)))
                .count()
        };
        assert!((990..=1_010).contains(&sampled(tenth)), "{}", sampled(tenth));
        assert_eq!(sampled(Sampler::by_name("always_off", None)), 0);
        assert_eq!(sampled(Sampler::by_name("parentbased_always_off", None)), 10_000);
        assert_eq!(Sampler::by_name("jaeger_remote", None), None);
    }

    #[test]
    fn a_caller_decides_for_its_traces() {
        for decided in [true, false] {
            assert_eq!(Sampler::ALL.samples(CorrelationId(7), Some(decided)), decided);
        }
        assert!(Sampler::ALL.samples(CorrelationId(u128::MAX), None));
    }
}

//! Percentiles and medians.

/// The value below which `per_mille` of the samples lie; `None` without samples. Sorts the samples.
pub fn percentile<T: Ord + Copy>(samples: &mut [T], per_mille: usize) -> Option<T> {
    samples.sort_unstable();
    let index = (samples.len() * per_mille / 1_000).min(samples.len().saturating_sub(1));
    samples.get(index).copied()
}

/// The middle value, or the mean of the two middle values; NaN without values.
pub fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    let low = values.len().saturating_sub(1) / 2;
    let high = values.len() / 2;
    match (values.get(low), values.get(high)) {
        (Some(low), Some(high)) => f64::midpoint(*low, *high),
        _ => f64::NAN,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_of_unsorted_samples() {
        let mut samples: Vec<u32> = (1..=2_000).rev().collect();
        let percentiles = [500, 990, 999, 1_000].map(|per_mille| percentile(&mut samples, per_mille));
        assert_eq!(percentiles, [1_001, 1_981, 1_999, 2_000].map(Some));
        assert_eq!(percentile::<u32>(&mut [], 500), None);
    }

    #[test]
    fn median_of_odd_even_and_no_values() {
        assert!((median([3.0, 1.0, 2.0]) - 2.0).abs() < 1e-9);
        assert!((median([4.0, 1.0]) - 2.5).abs() < 1e-9);
        assert!(median([]).is_nan());
    }
}

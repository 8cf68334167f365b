//! Where to cut a long sound: at pauses, into parts that a model can listen to at once. Pure.

use std::ops::Range;

use super::activity::FRAME_SAMPLES;
use super::sound::HEARD_HZ;

/// From which probability on a frame is speech, and below which it is no more.
const SPEECH: (f32, f32) = (0.5, 0.35);
/// Longest part: the model becomes unsure of longer ones.
const PART_FRAMES_MAX: usize = frames_of_ms(15_000);
/// A part that is as long as this ends at the next pause: of shorter ones the model misses what words belong to.
const PART_FRAMES_ENOUGH: usize = frames_of_ms(8_000);
/// Silence between two words is shorter than this.
const PAUSE_FRAMES: usize = frames_of_ms(320);
/// What belongs to speech before and after it.
const MARGIN_FRAMES: usize = frames_of_ms(320);
/// Speech that is shorter than this is a noise.
const SPEECH_FRAMES_MIN: usize = frames_of_ms(100);

const fn frames_of_ms(ms: usize) -> usize {
    ms * HEARD_HZ as usize / 1_000 / FRAME_SAMPLES
}

/// The parts with speech in them, in samples, given how likely each frame is speech.
pub fn parts(probabilities: &[f32], samples: usize) -> Vec<Range<usize>> {
    let mut parts: Vec<Range<usize>> = Vec::new();
    for speech in speeches(probabilities) {
        match parts.last_mut() {
            Some(part) if part.len() < PART_FRAMES_ENOUGH && speech.end - part.start <= PART_FRAMES_MAX => {
                part.end = speech.end;
            }
            _ => parts.push(speech),
        }
    }
    let short = parts.into_iter().flat_map(|part| shortened(part, probabilities));
    let in_samples = |part: Range<usize>| part.start * FRAME_SAMPLES..samples.min(part.end * FRAME_SAMPLES);
    short.map(in_samples).filter(|part| !part.is_empty()).collect()
}

/// The parts with speech and their margins, in frames.
fn speeches(probabilities: &[f32]) -> Vec<Range<usize>> {
    let mut speeches: Vec<Range<usize>> = Vec::new();
    let mut began = None;
    let mut last = 0;
    let ends = probabilities.iter().copied().chain([0.0; PAUSE_FRAMES + 1]);
    for (frame, probability) in ends.enumerate() {
        match began {
            None if probability >= SPEECH.0 => (began, last) = (Some(frame), frame),
            Some(_) if probability >= SPEECH.1 => last = frame,
            Some(start) if frame - last > PAUSE_FRAMES => {
                began = None;
                if last + 1 - start >= SPEECH_FRAMES_MIN {
                    let free_from = speeches.last().map_or(0, |before| before.end);
                    let end = (last + 1 + MARGIN_FRAMES).min(probabilities.len());
                    speeches.push(start.saturating_sub(MARGIN_FRAMES).max(free_from)..end);
                }
            }
            _ => {}
        }
    }
    speeches
}

/// Cuts what has no pause where it is quietest, in its second half.
fn shortened(mut part: Range<usize>, probabilities: &[f32]) -> Vec<Range<usize>> {
    let mut short = Vec::new();
    while part.len() > PART_FRAMES_MAX {
        let looked_at = part.start + PART_FRAMES_MAX / 2..part.start + PART_FRAMES_MAX;
        let quietest = looked_at.min_by(|a, b| probabilities[*a].total_cmp(&probabilities[*b]));
        let cut = quietest.unwrap_or(part.start + PART_FRAMES_MAX);
        short.push(part.start..cut);
        part.start = cut;
    }
    short.push(part);
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Frames of speech and silence in turn, in milliseconds.
    fn sound(turns: &[usize]) -> Vec<f32> {
        let turn =
            |(place, ms): (usize, &usize)| vec![if place % 2 == 0 { 0.9 } else { 0.1 }; frames_of_ms(*ms)];
        turns.iter().enumerate().flat_map(turn).collect()
    }

    fn seconds(probabilities: &[f32]) -> Vec<(usize, usize)> {
        let rounded = |sample: usize| (sample + HEARD_HZ as usize / 2) / HEARD_HZ as usize;
        let parts = parts(probabilities, probabilities.len() * FRAME_SAMPLES);
        parts
            .iter()
            .map(|part| (rounded(part.start), rounded(part.end)))
            .collect()
    }

    #[test]
    fn a_sound_is_cut_at_its_pauses_into_parts_of_a_good_length() {
        assert_eq!(seconds(&sound(&[0, 5_000])), []);
        assert_eq!(seconds(&sound(&[2_000, 100, 2_000])), [(0, 4)]);
        assert_eq!(
            seconds(&sound(&[4_000, 1_000, 4_000, 1_000, 4_000])),
            [(0, 9), (10, 14)]
        );
        assert_eq!(seconds(&sound(&[0, 10_000, 2_000, 30_000])), [(10, 12)]);
    }

    #[test]
    fn speech_without_a_pause_is_cut_where_it_is_quietest_and_nothing_is_left_out() {
        let mut long = sound(&[40_000]);
        long[frames_of_ms(12_000)] = 0.4;
        let parts = parts(&long, long.len() * FRAME_SAMPLES);
        assert_eq!(parts[0], 0..frames_of_ms(12_000) * FRAME_SAMPLES);
        assert!(parts.windows(2).all(|pair| pair[0].end == pair[1].start));
        assert!(
            parts
                .iter()
                .all(|part| part.len() <= PART_FRAMES_MAX * FRAME_SAMPLES)
        );
        assert_eq!(
            parts.last().map(|part| part.end),
            Some(long.len() * FRAME_SAMPLES)
        );
    }
}

//! Frames and hellos: what is put is read again, and foreign bytes do no harm.

#![allow(clippy::unwrap_used)]
use super::*;
use proptest::prelude::*;

fn trace() -> TraceContext {
    TraceContext {
        correlation_id: CorrelationId(7 << 100),
        span: SpanId(9),
    }
}

fn every_kind<'a>(number: u64, payload: &'a [u8], detail: &'a str) -> Vec<Frame<'a>> {
    let ask = |wants_parts, trace| Frame::Ask {
        number,
        wants_parts,
        service: 3,
        deadline_ms: 1_500,
        trace,
        payload,
    };
    let tell = |trace| Frame::Tell {
        service: 2,
        trace,
        payload,
    };
    vec![
        ask(false, None),
        ask(true, Some(trace())),
        Frame::Answer { number, payload },
        Frame::Refusal {
            number,
            code: 8004,
            detail,
        },
        Frame::Part { number, payload },
        tell(None),
        tell(Some(trace())),
        Frame::Cancel { number },
        Frame::Credit { number, bytes: 5 },
        Frame::Ping { sent_us: number },
        Frame::Pong {
            sent_us: number,
            clock_us: -4,
        },
        Frame::Begin {
            total_bytes: 70_000,
            piece: payload,
        },
        Frame::More { piece: payload },
    ]
}

proptest! {
    #[test]
    fn written_values_are_read_back(number: u64, payload: Vec<u8>, detail: String) {
        let frames = every_kind(number, &payload, &detail);
        let head = BatchHead { key: number, small_bytes_taken: 1, bulk_bytes_taken: u32::MAX };
        let mut batch = Vec::new();
        head.put(&mut batch);
        prop_assert!(batch.len() <= BATCH_HEAD_BYTES_MAX);
        for frame in &frames {
            let before = batch.len();
            frame.put(&mut batch);
            prop_assert_eq!(batch.len() - before, frame.bytes());
            prop_assert!(frame.bytes() <= FRAME_OVERHEAD_BYTES_MAX + payload.len().max(detail.len()));
        }
        let (read_head, read) = BatchHead::split(&batch).unwrap();
        prop_assert_eq!(read_head, head);
        prop_assert_eq!(read.collect::<Result<Vec<_>, _>>().unwrap(), frames);
    }

    #[test]
    fn foreign_bytes_never_panic(bytes: Vec<u8>) {
        if let Ok((_, frames)) = BatchHead::split(&bytes) {
            let _ = frames.collect::<Vec<_>>();
        }
    }
}

#[test]
fn a_cut_batch_is_refused() {
    let mut batch = Vec::new();
    Frame::Cancel { number: 1 }.put(&mut batch);
    assert_eq!(Frame::split(&batch[..batch.len() - 1]), Err(FrameError::Cut));
}

#[test]
fn a_number_that_is_too_large_is_refused() {
    let too_long = [&[CANCEL, 11][..], &[0xff; 10], &[1]].concat();
    assert_eq!(Frame::split(&too_long), Err(FrameError::Number));
    let mut too_wide = vec![BEGIN, 5];
    varint::put(u64::from(u32::MAX) + 1, &mut too_wide);
    assert_eq!(Frame::split(&too_wide), Err(FrameError::Number));
}

#[test]
fn idle_nodes_send_short_messages() {
    let ask = Frame::Ask {
        number: 5_000,
        wants_parts: false,
        service: 1,
        deadline_ms: 900,
        trace: None,
        payload: &[0; 4],
    };
    assert_eq!(ask.bytes(), 1 + 1 + 2 + 1 + 2 + 4);
}

#[test]
fn two_ranges_agree_on_the_newest_version_both_have() {
    assert_eq!(common_version((1, 3), (2, 5)), Some(3));
    assert_eq!(common_version((1, 1), (1, 2)), Some(1));
    assert_eq!(common_version((1, 1), (2, 3)), None);
    assert_eq!(common_version((4, 5), (2, 3)), None);
}

/// Nodes of earlier releases read and write these bytes.
#[test]
fn the_bytes_of_a_batch_are_pinned() {
    let mut head = Vec::new();
    BatchHead {
        key: 300,
        small_bytes_taken: 1,
        bulk_bytes_taken: u32::MAX,
    }
    .put(&mut head);
    assert_eq!(hex::encode(head), "2c0100000000000001ffffffff0f");

    let trace = "000000000000000000000000700000000900000000000000";
    let frames = every_kind(300, b"abc", "no").into_iter().map(|frame| {
        let mut bytes = Vec::new();
        frame.put(&mut bytes);
        hex::encode(bytes)
    });
    assert_eq!(
        frames.collect::<Vec<_>>(),
        [
            "0108ac0203dc0b616263".to_owned(),
            format!("8220ac0203dc0b{trace}616263"),
            "0305ac02616263".to_owned(),
            "0406ac02441f6e6f".to_owned(),
            "0505ac02616263".to_owned(),
            "060402616263".to_owned(),
            format!("861c02{trace}616263"),
            "0702ac02".to_owned(),
            "0803ac0205".to_owned(),
            "0902ac02".to_owned(),
            "0a0aac02fcffffffffffffff".to_owned(),
            "0b06f0a204616263".to_owned(),
            "0c03616263".to_owned(),
        ]
    );
}

/// Hellos are what the nodes of any two releases must understand of each other: a later one may say more.
#[test]
fn hellos_are_pinned() {
    let hello = Hello {
        wire_min: 1,
        wire_max: 2,
        node: "01ARZ3NDEKTSV4RRFFQ69G5FAV".parse().unwrap(),
        generation: Generation(3),
        instance: 4,
        dispatcher: 5,
        key: 6,
        timing: Some(ClusterTiming {
            lease_ms: 900,
            election_timeout_ms: 300,
            stall_tolerance_ms: None,
        }),
        version: None,
    };
    let text = "{\"wire_min\":1,\"wire_max\":2,\"node\":\"01ARZ3NDEKTSV4RRFFQ69G5FAV\",\"generation\":3,\
                \"instance\":4,\"dispatcher\":5,\"key\":6,\
                \"timing\":{\"lease_ms\":900,\"election_timeout_ms\":300}}";
    assert_eq!(serde_json::to_string(&hello).unwrap(), text);
    let refused = HelloAnswer::Refused {
        code: "T8012".to_owned(),
        detail: "no".to_owned(),
    };
    for (answer, text) in [
        (
            HelloAnswer::Welcome(hello.clone()),
            format!("{{\"welcome\":{text}}}"),
        ),
        (
            refused,
            "{\"refused\":{\"code\":\"T8012\",\"detail\":\"no\"}}".to_owned(),
        ),
    ] {
        assert_eq!(serde_json::to_string(&answer).unwrap(), text);
    }
    let later = text.replace("\"key\"", "\"new\":[1],\"key\"");
    assert_eq!(serde_json::from_str::<Hello>(&later).unwrap(), hello);
    let named = text.replace("\"key\"", "\"version\":\"0.5.0\",\"key\"");
    let named: Hello = serde_json::from_str(&named).unwrap();
    assert_eq!(named.version.as_deref(), Some("0.5.0"));
}

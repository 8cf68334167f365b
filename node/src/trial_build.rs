//! The notice of a program that was built without optimisation, as `cargo run` does.

/// What such a program tells a person when it starts a node or a benchmark. An optimised program has no notice.
pub const NOTICE: Option<&str> = if cfg!(debug_assertions) {
    Some(
        "This unoptimised build is for trying Troupe. For production and benchmarks, use `cargo run --release`.",
    )
} else {
    None
};

//! A vision transformer, put together of Google's weights: a picture is read like a text, whose words are squares of it.
//!
//! Source: Dosovitskiy et al., "An Image is Worth 16x16 Words" (2021); the weights have the names of Transformers.

use std::io::{Error, Result};

use serde::Deserialize;

use crate::network::GraphBuilder;
use crate::network::format::{Attribute, DataType};
use crate::network::layers::AttentionHeads;

/// What `config.json` says of a checkpoint.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Config {
    hidden_size: usize,
    num_attention_heads: usize,
    num_hidden_layers: usize,
    layer_norm_eps: f32,
    /// Sides of a picture, in pixels.
    pub image_size: usize,
    patch_size: usize,
}

/// `picture` (`[1, 3, side, side]`: red, green, blue from −1 to 1) → what it looks like (`[1, 1, hidden_size]`), and how much it shows
/// of each of so many kinds of things (`[1, 1, kinds]`, logits).
pub fn network(network: &mut GraphBuilder<'_>, config: Config, kinds: usize) -> Result<()> {
    let known = network.shape("classifier.bias").unwrap_or_default();
    if known != [kinds] {
        return Err(Error::other(format!(
            "the model has {known:?} classes, not {kinds}"
        )));
    }
    let side = config.image_size as i64;
    let picture = network.input("picture", DataType::Float, &[1, 3, side, side]);
    let weight = network.weight("vit.embeddings.patch_embeddings.projection.weight")?;
    let bias = network.weight("vit.embeddings.patch_embeddings.projection.bias")?;
    let squares = [config.patch_size as i64; 2];
    let squares = network.add(
        "Conv",
        [&picture, &weight, &bias],
        [Attribute::ints("strides", &squares)],
    );
    let numbers = config.hidden_size as i64;
    let shape = network.places([1, numbers, -1]);
    let squares = network.add("Reshape", [&squares, &shape], []);
    let order = Attribute::ints("perm", &[0, 2, 1]);
    let squares = network.add("Transpose", [&squares], [order]);
    let whole = network.weight("vit.embeddings.cls_token")?;
    let all = network.add("Concat", [&whole, &squares], [Attribute::int("axis", 1)]);
    let places = network.weight("vit.embeddings.position_embeddings")?;
    let mut value = network.add("Add", [&all, &places], []);
    let heads = AttentionHeads::of(config.num_attention_heads, config.hidden_size);
    for layer in 0..config.num_hidden_layers {
        let name = |part: &str| format!("vit.encoder.layer.{layer}.{part}");
        let normal = network.norm(&value, &name("layernorm_before"), config.layer_norm_eps)?;
        let weights = [
            "attention.query",
            "attention.key",
            "attention.value",
            "output.dense",
        ];
        let weights = weights.map(|part| name(&format!("attention.{part}")));
        let found = network.attend_to_itself(&normal, &weights, None, heads)?;
        value = network.add("Add", [&value, &found], []);
        let normal = network.norm(&value, &name("layernorm_after"), config.layer_norm_eps)?;
        let thought = network.feed_forward(&normal, [&name("intermediate.dense"), &name("output.dense")])?;
        value = network.add("Add", [&value, &thought], []);
    }
    let whole = network.first(&value);
    let look = network.norm(&whole, "vit.layernorm", config.layer_norm_eps)?;
    network.output("look", &look, &[1, 1, numbers]);
    let shown = network.linear(&look, "classifier")?;
    network.output("kinds", &shown, &[1, 1, kinds as i64]);
    Ok(())
}

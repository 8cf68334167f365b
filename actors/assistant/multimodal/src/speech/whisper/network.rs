//! Whisper's encoder and decoder, put together of OpenAI's weights.

use std::io::{Error, Result};

use serde::Deserialize;

use crate::network::format::{Attribute, DataType};
use crate::network::layers::AttentionHeads;
use crate::network::{ANY, GraphBuilder, Value};

const EPSILON: f32 = 1e-5;

/// What `config.json` says of a size.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Config {
    d_model: usize,
    encoder_layers: usize,
    encoder_attention_heads: usize,
    decoder_layers: usize,
    decoder_attention_heads: usize,
    /// Bands of frequencies that are heard.
    pub num_mel_bins: usize,
}

/// Keys and values that are kept from step to step.
#[derive(Debug, Clone, Copy)]
pub enum KeyValueCache {
    /// Those of the sound.
    Heard,
    /// Those of the tokens before this step …
    Before,
    After,
}

impl Config {
    /// How the decoder's attention is split.
    pub fn decoder_heads(self) -> AttentionHeads {
        AttentionHeads::of(self.decoder_attention_heads, self.d_model)
    }

    /// Their names: keys and values of one layer, then those of the next.
    pub fn cache(self, cache: KeyValueCache) -> impl Iterator<Item = String> {
        let of_layer = move |layer| ["key", "value"].map(|part| format!("{cache:?}.{layer}.{part}"));
        (0..self.decoder_layers).flat_map(of_layer)
    }
}

/// `sound` (`[1, bands, frames]`) → what the decoder's layers are to know of it.
pub fn encoder(network: &mut GraphBuilder<'_>, config: Config) -> Result<()> {
    let heard = network.shape("model.encoder.conv1.weight");
    if heard.is_some_and(|shape| shape.get(1) != Some(&config.num_mel_bins)) {
        return Err(Error::other("the weights do not match config.json"));
    }
    let sound = network.input("sound", DataType::Float, &[1, config.num_mel_bins as i64, ANY]);
    let sound = convolution(network, &sound, "model.encoder.conv1", 1)?;
    let sound = convolution(network, &sound, "model.encoder.conv2", 2)?;
    let order = Attribute::ints("perm", &[0, 2, 1]);
    let sound = network.add("Transpose", [&sound], [order]);
    let places = first_places(network, &sound)?;
    let mut value = network.add("Add", [&sound, &places], []);
    let heads = AttentionHeads::of(config.encoder_attention_heads, config.d_model);
    for layer in 0..config.encoder_layers {
        let name = |part: &str| format!("model.encoder.layers.{layer}.{part}");
        let normal = network.norm(&value, &name("self_attn_layer_norm"), EPSILON)?;
        let weights = ["q", "k", "v", "out"].map(|part| name(&format!("self_attn.{part}_proj")));
        let found = network.attend_to_itself(&normal, &weights, None, heads)?;
        value = network.add("Add", [&value, &found], []);
        value = thought(network, &value, &name(""))?;
    }
    let heard = network.norm(&value, "model.encoder.layer_norm", EPSILON)?;
    let heads = config.decoder_heads();
    let parts = (0..config.decoder_layers).flat_map(|layer| ["k", "v"].map(|part| (layer, part)));
    for ((layer, part), name) in parts.zip(config.cache(KeyValueCache::Heard)) {
        let weights = format!("model.decoder.layers.{layer}.encoder_attn.{part}_proj");
        let value = network.split(&heard, &weights, heads)?;
        network.output(&name, &value, &cache_shape(heads));
    }
    Ok(())
}

/// `token` and its `place`, and what is kept → `scores` of all tokens that may come next, and what is to be kept.
pub fn decoder(network: &mut GraphBuilder<'_>, config: Config) -> Result<()> {
    let heads = config.decoder_heads();
    let [token, place] = ["token", "place"].map(|name| network.input(name, DataType::Int64, &[1, 1]));
    let token = network.rows(&token, "model.decoder.embed_tokens.weight")?;
    let place = network.rows(&place, "model.decoder.embed_positions.weight")?;
    let mut value = network.add("Add", [&token, &place], []);
    let mut given = |cache: KeyValueCache| -> Vec<Value> {
        let names = config.cache(cache);
        let input = |name: String| network.input(&name, DataType::Float, &cache_shape(heads));
        names.map(input).collect()
    };
    let heard = given(KeyValueCache::Heard);
    let before = given(KeyValueCache::Before);
    let after: Vec<String> = config.cache(KeyValueCache::After).collect();
    let of_layers = heard
        .as_chunks::<2>()
        .0
        .iter()
        .zip(before.as_chunks::<2>().0)
        .zip(after.as_chunks::<2>().0);
    for (layer, ((heard, before), after)) in of_layers.enumerate() {
        let kept = KeyValueNames { heard, before, after };
        value = decoder_layer(network, &value, layer, heads, kept)?;
    }
    let value = network.norm(&value, "model.decoder.layer_norm", EPSILON)?;
    // A token is as likely as the value is like it.
    let scores = network.linear(&value, "model.decoder.embed_tokens")?;
    network.output("scores", &scores, &[1, 1, ANY]);
    Ok(())
}

/// Keys and values of one layer, and the names of those that it is to keep.
struct KeyValueNames<'k> {
    heard: &'k [Value],
    before: &'k [Value],
    after: &'k [String],
}

fn decoder_layer(
    network: &mut GraphBuilder<'_>,
    value: &Value,
    layer: usize,
    heads: AttentionHeads,
    kept: KeyValueNames<'_>,
) -> Result<Value> {
    let name = |part: &str| format!("model.decoder.layers.{layer}.{part}");
    let normal = network.norm(value, &name("self_attn_layer_norm"), EPSILON)?;
    let queries = network.split(&normal, &name("self_attn.q_proj"), heads)?;
    let mut written = Vec::new();
    for ((part, before), after) in ["k", "v"].into_iter().zip(kept.before).zip(kept.after) {
        let new = network.split(&normal, &name(&format!("self_attn.{part}_proj")), heads)?;
        let all = network.add("Concat", [before, &new], [Attribute::int("axis", 2)]);
        network.output(after, &all, &cache_shape(heads));
        written.push(all);
    }
    let found = network.attend([&queries, &written[0], &written[1]], None, heads);
    let found = network.linear(&found, &name("self_attn.out_proj"))?;
    let value = network.add("Add", [value, &found], []);

    let normal = network.norm(&value, &name("encoder_attn_layer_norm"), EPSILON)?;
    let queries = network.split(&normal, &name("encoder_attn.q_proj"), heads)?;
    let found = network.attend([&queries, &kept.heard[0], &kept.heard[1]], None, heads);
    let found = network.linear(&found, &name("encoder_attn.out_proj"))?;
    let value = network.add("Add", [&value, &found], []);
    thought(network, &value, &name(""))
}

fn cache_shape(heads: AttentionHeads) -> [i64; 4] {
    [1, heads.count as i64, ANY, heads.numbers as i64]
}

/// Three frames at a time, with a bend after it.
fn convolution(network: &mut GraphBuilder<'_>, value: &Value, name: &str, stride: i64) -> Result<Value> {
    let weight = network.weight(&format!("{name}.weight"))?;
    let bias = network.weight(&format!("{name}.bias"))?;
    let attributes = [
        Attribute::ints("kernel_shape", &[3]),
        Attribute::ints("pads", &[1, 1]),
        Attribute::ints("strides", &[stride]),
    ];
    let heard = network.add("Conv", [value, &weight, &bias], attributes);
    Ok(network.add("Gelu", [&heard], []))
}

/// As many of the encoder's places as this value has: `[1, frames, numbers]`.
fn first_places(network: &mut GraphBuilder<'_>, value: &Value) -> Result<Value> {
    let places = network.weight("model.encoder.embed_positions.weight")?;
    let [from, second] = [network.places([0]), network.places([1])];
    let shape = network.add("Shape", [value], []);
    let length = network.add("Gather", [&shape, &second], []);
    Ok(network.add("Slice", [&places, &from, &length], []))
}

fn thought(network: &mut GraphBuilder<'_>, value: &Value, layer: &str) -> Result<Value> {
    let normal = network.norm(value, &format!("{layer}final_layer_norm"), EPSILON)?;
    let thought = network.feed_forward(&normal, [&format!("{layer}fc1"), &format!("{layer}fc2")])?;
    Ok(network.add("Add", [value, &thought], []))
}

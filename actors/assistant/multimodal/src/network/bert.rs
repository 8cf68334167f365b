//! BERT (Devlin et al. 2018): an encoder of texts, with the names that its checkpoints have for the weights.

use std::io::Result;

use serde::Deserialize;

use super::format::DataType;
use super::layers::AttentionHeads;
use super::{ANY, GraphBuilder, Value};

/// Added to how well a token fits that is none, only filling.
const FILLING: f32 = -10_000.0;
/// What is given: tokens, 1 where there is one, and of which text each is.
const INPUTS: [&str; 3] = ["input_ids", "attention_mask", "token_type_ids"];

/// What `config.json` says of a checkpoint.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct BertConfig {
    hidden_size: usize,
    num_attention_heads: usize,
    num_hidden_layers: usize,
    layer_norm_eps: f32,
}

impl GraphBuilder<'_> {
    /// What each token means where it stands: `[batch, sequence, hidden_size]`. Publishers put `bert.` before the names of
    /// weights, or nothing.
    pub fn bert(&mut self, config: BertConfig) -> Result<Value> {
        let [tokens, mask, kinds] = INPUTS.map(|name| self.input(name, DataType::Int64, &[ANY, ANY]));
        let mut value = self.bert_embeddings(&tokens, &kinds, config)?;
        let mask = self.float(&mask);
        let bias = self.filling_bias(&mask);
        for layer in 0..config.num_hidden_layers {
            value = self.bert_layer(&value, &bias, layer, config)?;
        }
        Ok(value)
    }

    fn bert_name(&self, part: &str) -> String {
        let has_prefix = self.has("bert.embeddings.LayerNorm.weight");
        format!("{}{part}", if has_prefix { "bert." } else { "" })
    }

    fn bert_embeddings(&mut self, tokens: &Value, kinds: &Value, config: BertConfig) -> Result<Value> {
        let [words, types, places] = ["word", "token_type", "position"]
            .map(|kind| self.bert_name(&format!("embeddings.{kind}_embeddings.weight")));
        let words = self.rows(tokens, &words)?;
        let types = self.rows(kinds, &types)?;
        let places = self.weight(&places)?;
        let [from, second] = [self.places([0]), self.places([1])];
        let shape = self.add("Shape", [tokens], []);
        let length = self.add("Gather", [&shape, &second], []);
        let places = self.add("Slice", [&places, &from, &length], []);
        let sum = self.add("Add", [&words, &types], []);
        let sum = self.add("Add", [&sum, &places], []);
        let name = self.bert_name("embeddings.LayerNorm");
        self.norm(&sum, &name, config.layer_norm_eps)
    }

    fn filling_bias(&mut self, mask: &Value) -> Value {
        let [one, filling] = [self.number(1.0), self.number(FILLING)];
        let missing = self.add("Sub", [&one, mask], []);
        let bias = self.add("Mul", [&missing, &filling], []);
        let axes = self.places([1, 2]);
        self.add("Unsqueeze", [&bias, &axes], [])
    }

    fn bert_layer(&mut self, value: &Value, bias: &Value, layer: usize, config: BertConfig) -> Result<Value> {
        let heads = AttentionHeads::of(config.num_attention_heads, config.hidden_size);
        let prefix = self.bert_name(&format!("encoder.layer.{layer}."));
        let name = |part: &str| format!("{prefix}{part}");
        let weights = ["self.query", "self.key", "self.value", "output.dense"];
        let weights = weights.map(|part| name(&format!("attention.{part}")));
        let found = self.attend_to_itself(value, &weights, Some(bias), heads)?;
        let sum = self.add("Add", [&found, value], []);
        let value = self.norm(&sum, &name("attention.output.LayerNorm"), config.layer_norm_eps)?;
        let thought = self.feed_forward(&value, [&name("intermediate.dense"), &name("output.dense")])?;
        let sum = self.add("Add", [&thought, &value], []);
        self.norm(&sum, &name("output.LayerNorm"), config.layer_norm_eps)
    }
}

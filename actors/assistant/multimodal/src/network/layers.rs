//! What transformers are made of (Vaswani et al., "Attention Is All You Need", 2017).

use std::io::Result;

use super::format::Attribute;
use super::{GraphBuilder, Value};

/// How attention is split.
#[derive(Debug, Clone, Copy)]
pub struct AttentionHeads {
    /// How many there are.
    pub count: usize,
    /// How many numbers each has.
    pub numbers: usize,
}

impl AttentionHeads {
    /// So many, for values of this many numbers.
    pub fn of(count: usize, numbers: usize) -> Self {
        let numbers = numbers / count.max(1);
        Self { count, numbers }
    }
}

impl GraphBuilder<'_> {
    /// Layer normalisation with a publisher's weights.
    pub fn norm(&mut self, value: &Value, name: &str, epsilon: f32) -> Result<Value> {
        let scale = self.weight(&format!("{name}.weight"))?;
        let bias = self.weight(&format!("{name}.bias"))?;
        let attributes = [Attribute::int("axis", -1), Attribute::float("epsilon", epsilon)];
        Ok(self.add("LayerNormalization", [value, &scale, &bias], attributes))
    }

    /// Two linear layers with a bend between them.
    pub fn feed_forward(&mut self, value: &Value, [wide, narrow]: [&str; 2]) -> Result<Value> {
        let widened = self.linear(value, wide)?;
        let bent = self.add("Gelu", [&widened], []);
        self.linear(&bent, narrow)
    }

    /// A linear layer's value, `[batch, sequence, numbers]`, as `[batch, heads, sequence, numbers of a head]`.
    pub fn split(&mut self, value: &Value, name: &str, heads: AttentionHeads) -> Result<Value> {
        let projected = self.linear(value, name)?;
        let shape = self.places([0, 0, heads.count as i64, heads.numbers as i64]);
        let split = self.add("Reshape", [&projected, &shape], []);
        Ok(self.transpose(&split, [0, 2, 1, 3]))
    }

    /// What a value, `[batch, sequence, numbers]`, finds in itself, by a publisher's weights: for queries, keys, values, and what is
    /// found.
    pub fn attend_to_itself(
        &mut self,
        value: &Value,
        weights: &[String; 4],
        bias: Option<&Value>,
        heads: AttentionHeads,
    ) -> Result<Value> {
        let [queries, keys, values, found] = weights;
        let [queries, keys, values] = [queries, keys, values].map(|name| self.split(value, name, heads));
        let value = self.attend([&queries?, &keys?, &values?], bias, heads);
        self.linear(&value, found)
    }

    /// What queries find at keys, all of them split: `[batch, sequence, numbers]`. The bias is added to how well they fit.
    pub fn attend(
        &mut self,
        [queries, keys, values]: [&Value; 3],
        bias: Option<&Value>,
        heads: AttentionHeads,
    ) -> Value {
        let keys = self.transpose(keys, [0, 1, 3, 2]);
        let scale = self.number((heads.numbers as f32).powf(-0.5));
        let fits = self.add("MatMul", [queries, &keys], []);
        let mut fits = self.add("Mul", [&fits, &scale], []);
        if let Some(bias) = bias {
            fits = self.add("Add", [&fits, bias], []);
        }
        let shares = self.add("Softmax", [&fits], [Attribute::int("axis", -1)]);
        let found = self.add("MatMul", [&shares, values], []);
        let found = self.transpose(&found, [0, 2, 1, 3]);
        let shape = self.places([0, 0, (heads.count * heads.numbers) as i64]);
        self.add("Reshape", [&found, &shape], [])
    }

    /// What stands first in a sequence, which means all of it where a network was taught that: `[batch, 1, numbers]`.
    pub fn first(&mut self, value: &Value) -> Value {
        let [from, to] = [self.places([0]), self.places([1])];
        self.add("Slice", [value, &from, &to, &to], [])
    }

    fn transpose(&mut self, value: &Value, order: [i64; 4]) -> Value {
        self.add("Transpose", [value], [Attribute::ints("perm", &order)])
    }
}

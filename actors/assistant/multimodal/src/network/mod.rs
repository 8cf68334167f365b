//! Networks that are assembled here from published weights (safetensors), so that models are fetched from their publishers, in any
//! size, without a conversion. Blocking.
//!
//! The result is an ONNX file in memory, for fastembed or ONNX Runtime. Matrices are kept and multiplied in eight bits, which takes a quarter of
//! the memory and less than half of the time; one number for each column says what they stand for.
//!
//! # Layout
//! - here: [`GraphBuilder`], to which nodes and weights are added; [`layers`]: what transformers are made of
//! - [`bert`]: an encoder of texts; [`format`]: the file that a network becomes
//! - [`published`]: the files that all of it comes from; [`weights`]: the largest of them

pub mod bert;
pub mod format;
pub mod layers;
pub mod published;
pub mod weights;

use std::collections::HashMap;
use std::io::{Error, Result};

use format::{Attribute, DataType, Graph, Node, Tensor, ValueInfo};
use weights::Weights;

/// The largest number of eight bits that is used. Processors without VNNI add two products in sixteen bits: of larger ones they would
/// lose a part.
const LARGEST: f32 = 64.0;
/// A length that differs from run to run, in a shape.
pub const ANY: i64 = -1;

/// What a node gives, or a weight.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Value(String);

/// A value in eight bits, and what one of these stands for.
#[derive(Clone)]
struct QuantizedValue {
    numbers: Value,
    unit: Value,
    zero: Value,
}

/// A network in the making.
pub struct GraphBuilder<'w> {
    weights: &'w Weights,
    graph: Graph,
    names: usize,
    /// Values that are there in eight bits already: several matrices are multiplied with the same.
    small: HashMap<Value, QuantizedValue>,
}

impl<'w> GraphBuilder<'w> {
    /// One without nodes.
    pub fn new(weights: &'w Weights) -> Self {
        Self {
            weights,
            graph: Graph::default(),
            names: 0,
            small: HashMap::new(),
        }
    }

    /// What is given to it.
    pub fn input(&mut self, name: &str, kind: DataType, shape: &[i64]) -> Value {
        self.graph.inputs.push(ValueInfo::new(name, kind, shape));
        Value(name.to_owned())
    }

    /// What it gives, as numbers of 32 bits.
    pub fn output(&mut self, name: &str, value: &Value, shape: &[i64]) {
        self.graph
            .outputs
            .push(ValueInfo::new(name, DataType::Float, shape));
        self.node("Identity", &[value], &[&Value(name.to_owned())], Vec::new());
    }

    /// What an operator makes of these values.
    pub fn add<const INPUTS: usize, const ATTRIBUTES: usize>(
        &mut self,
        operator: &str,
        inputs: [&Value; INPUTS],
        attributes: [Attribute; ATTRIBUTES],
    ) -> Value {
        let output = self.name();
        self.node(operator, &inputs, &[&output], attributes.into());
        output
    }

    fn node(&mut self, operator: &str, inputs: &[&Value], outputs: &[&Value], attributes: Vec<Attribute>) {
        let names = |values: &[&Value]| values.iter().map(|value| value.0.clone()).collect();
        self.graph.nodes.push(Node {
            inputs: names(inputs),
            outputs: names(outputs),
            operator: operator.to_owned(),
            attributes,
        });
    }

    fn name(&mut self) -> Value {
        self.names += 1;
        Value(format!("value_{}", self.names))
    }

    fn constant(&mut self, kind: DataType, shape: &[usize], data: Vec<u8>) -> Value {
        let name = self.name();
        self.graph.constants.push(Tensor {
            shape: shape.iter().map(|length| *length as i64).collect(),
            data_type: kind as i32,
            name: name.0.clone(),
            data,
        });
        name
    }

    fn floats(&mut self, shape: &[usize], numbers: &[f32]) -> Value {
        let data = numbers.iter().flat_map(|number| number.to_le_bytes());
        self.constant(DataType::Float, shape, data.collect())
    }

    fn matrix(&mut self, shape: [usize; 2], numbers: Vec<i8>) -> Value {
        let data = numbers.into_iter().map(i8::cast_unsigned);
        self.constant(DataType::Int8, &shape, data.collect())
    }

    /// Whole numbers in a row: a shape, places, axes.
    pub fn places<const COUNT: usize>(&mut self, numbers: [i64; COUNT]) -> Value {
        self.constant(DataType::Int64, &[COUNT], numbers.map(i64::to_le_bytes).concat())
    }

    pub fn number(&mut self, number: f32) -> Value {
        self.floats(&[], &[number])
    }

    /// Whether the publisher's file has this weight.
    pub fn has(&self, name: &str) -> bool {
        self.shape(name).is_some()
    }

    /// The shape of one of the publisher's weights, if it is there.
    pub fn shape(&self, name: &str) -> Option<&'w [usize]> {
        self.weights.shape(name)
    }

    /// One of the publisher's weights, as it stands.
    pub fn weight(&mut self, name: &str) -> Result<Value> {
        let mut numbers = self.weights.numbers(name)?;
        let shape = self.shape(name).unwrap_or_default();
        let numbers = numbers.next(shape.iter().product())?;
        Ok(self.floats(shape, &numbers))
    }

    /// A matrix with eight bits a number: how many rows and columns it has, these rows, and what 1 stands for in each.
    fn small_matrix(&self, name: &str) -> Result<([usize; 2], Vec<i8>, Vec<f32>)> {
        let mut numbers = self.weights.numbers(name)?;
        let Some(&[rows, columns]) = self.shape(name) else {
            return Err(Error::other(format!("the weight `{name}` is not a matrix")));
        };
        let mut small = Vec::new();
        let mut units = Vec::new();
        for _ in 0..rows {
            let row = numbers.next(columns)?;
            units.push(in_eight_bits(&row, &mut small));
        }
        Ok(([rows, columns], small, units))
    }

    /// A matrix of the publisher, `[outputs, inputs]`, times this value, plus its bias if it has one.
    pub fn linear(&mut self, value: &Value, name: &str) -> Result<Value> {
        let ([outputs, inputs], rows, units) = self.small_matrix(&format!("{name}.weight"))?;
        let matrix = self.matrix([inputs, outputs], transposed(&rows, inputs));
        let units = self.floats(&[outputs], &units);
        let small = self.small(value);
        let product = self.add("MatMulInteger", [&small.numbers, &matrix, &small.zero], []);
        let product = self.float(&product);
        let unit = self.add("Mul", [&small.unit, &units], []);
        let product = self.add("Mul", [&product, &unit], []);
        let bias = format!("{name}.bias");
        if !self.has(&bias) {
            return Ok(product);
        }
        let bias = self.weight(&bias)?;
        Ok(self.add("Add", [&product, &bias], []))
    }

    /// The rows of a matrix of the publisher that have these numbers.
    pub fn rows(&mut self, numbers: &Value, name: &str) -> Result<Value> {
        let ([count, columns], rows, units) = self.small_matrix(name)?;
        let [rows, units] = [
            self.matrix([count, columns], rows),
            self.floats(&[count, 1], &units),
        ];
        let rows = self.add("Gather", [&rows, numbers], []);
        let units = self.add("Gather", [&units, numbers], []);
        let rows = self.float(&rows);
        Ok(self.add("Mul", [&rows, &units], []))
    }

    /// Whole numbers as such of 32 bits with a point.
    pub fn float(&mut self, value: &Value) -> Value {
        self.add("Cast", [value], [Attribute::int("to", DataType::Float as i64)])
    }

    fn small(&mut self, value: &Value) -> QuantizedValue {
        if let Some(small) = self.small.get(value) {
            return small.clone();
        }
        let [numbers, unit, zero] = std::array::from_fn(|_| self.name());
        self.node(
            "DynamicQuantizeLinear",
            &[value],
            &[&numbers, &unit, &zero],
            Vec::new(),
        );
        let small = QuantizedValue { numbers, unit, zero };
        self.small.insert(value.clone(), small.clone());
        small
    }

    /// The network as an ONNX file.
    pub fn into_file(self) -> Vec<u8> {
        self.graph.into_file()
    }
}

/// Adds a row to a matrix with eight bits a number. Gives what 1 stands for in it.
fn in_eight_bits(row: &[f32], matrix: &mut Vec<i8>) -> f32 {
    let largest = row
        .iter()
        .fold(0.0_f32, |largest, number| largest.max(number.abs()));
    let unit = if largest > 0.0 { largest / LARGEST } else { 1.0 };
    matrix.extend(row.iter().map(|number| (number / unit).round() as i8));
    unit
}

fn transposed(numbers: &[i8], columns: usize) -> Vec<i8> {
    let column = |number: usize| numbers.iter().skip(number).step_by(columns.max(1)).copied();
    (0..columns).flat_map(column).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_row_has_its_unit_and_becomes_a_column() {
        let mut rows = Vec::new();
        let units = [[1.0, -2.0], [0.0, 0.5], [0.0, 0.25]].map(|row| in_eight_bits(&row, &mut rows));
        assert_eq!(rows, [32, -64, 0, 64, 0, 64]);
        assert_eq!(units, [2.0 / LARGEST, 0.5 / LARGEST, 0.25 / LARGEST]);
        assert_eq!(transposed(&rows, 2), [32, 0, 0, -64, 64, 64]);
        assert_eq!(in_eight_bits(&[0.0], &mut rows), 1.0);
    }
}

//! The ONNX file format, as far as networks need it. Source: `onnx.proto`, IR version 9.

use prost::Message;

const IR_VERSION: i64 = 9;
/// The version of the operators: the first with `Gelu`.
const OPSET: i64 = 20;

/// The type of a tensor's numbers.
#[derive(Debug, Clone, Copy)]
pub enum DataType {
    Float = 1,
    Int8 = 3,
    Int64 = 7,
}

#[derive(Message)]
struct Model {
    #[prost(int64, tag = "1")]
    ir_version: i64,
    #[prost(message, required, tag = "7")]
    graph: Graph,
    #[prost(message, required, tag = "8")]
    opset_import: OperatorSet,
}

#[derive(Message)]
struct OperatorSet {
    #[prost(int64, tag = "2")]
    version: i64,
}

#[derive(Message)]
pub(super) struct Graph {
    #[prost(message, repeated, tag = "1")]
    pub nodes: Vec<Node>,
    #[prost(message, repeated, tag = "5")]
    pub constants: Vec<Tensor>,
    #[prost(message, repeated, tag = "11")]
    pub inputs: Vec<ValueInfo>,
    #[prost(message, repeated, tag = "12")]
    pub outputs: Vec<ValueInfo>,
}

impl Graph {
    pub fn into_file(self) -> Vec<u8> {
        let model = Model {
            ir_version: IR_VERSION,
            graph: self,
            opset_import: OperatorSet { version: OPSET },
        };
        model.encode_to_vec()
    }
}

#[derive(Message)]
pub(super) struct Node {
    #[prost(string, repeated, tag = "1")]
    pub inputs: Vec<String>,
    #[prost(string, repeated, tag = "2")]
    pub outputs: Vec<String>,
    #[prost(string, tag = "4")]
    pub operator: String,
    #[prost(message, repeated, tag = "5")]
    pub attributes: Vec<Attribute>,
}

/// A parameter of an operator.
#[derive(Message)]
pub struct Attribute {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(float, optional, tag = "2")]
    float_value: Option<f32>,
    #[prost(int64, optional, tag = "3")]
    int_value: Option<i64>,
    #[prost(int64, repeated, tag = "8")]
    int_values: Vec<i64>,
    /// Which of the three fields is set.
    #[prost(int32, tag = "20")]
    kind: i32,
}

impl Attribute {
    pub fn float(name: &str, value: f32) -> Self {
        Self {
            name: name.to_owned(),
            float_value: Some(value),
            kind: 1,
            ..Self::default()
        }
    }

    pub fn int(name: &str, value: i64) -> Self {
        Self {
            name: name.to_owned(),
            int_value: Some(value),
            kind: 2,
            ..Self::default()
        }
    }

    pub fn ints(name: &str, values: &[i64]) -> Self {
        Self {
            name: name.to_owned(),
            int_values: values.to_vec(),
            kind: 7,
            ..Self::default()
        }
    }
}

#[derive(Message)]
pub(super) struct Tensor {
    #[prost(int64, repeated, tag = "1")]
    pub shape: Vec<i64>,
    #[prost(int32, tag = "2")]
    pub data_type: i32,
    #[prost(string, tag = "8")]
    pub name: String,
    /// Little-endian.
    #[prost(bytes = "vec", tag = "9")]
    pub data: Vec<u8>,
}

/// An input or output.
#[derive(Message)]
pub(super) struct ValueInfo {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(message, required, tag = "2")]
    kind: Type,
}

impl ValueInfo {
    /// A negative length in `shape` differs from run to run.
    pub fn new(name: &str, data_type: DataType, shape: &[i64]) -> Self {
        let dimension = |length: &i64| Dimension {
            length: (*length >= 0).then_some(*length),
        };
        let dimensions = shape.iter().map(dimension).collect();
        let tensor = TensorType {
            data_type: data_type as i32,
            shape: Shape { dimensions },
        };
        Self {
            name: name.to_owned(),
            kind: Type { tensor },
        }
    }
}

#[derive(Message)]
struct Type {
    #[prost(message, required, tag = "1")]
    tensor: TensorType,
}

#[derive(Message)]
struct TensorType {
    #[prost(int32, tag = "1")]
    data_type: i32,
    #[prost(message, required, tag = "2")]
    shape: Shape,
}

#[derive(Message)]
struct Shape {
    #[prost(message, repeated, tag = "1")]
    dimensions: Vec<Dimension>,
}

#[derive(Message)]
struct Dimension {
    #[prost(int64, optional, tag = "1")]
    length: Option<i64>,
}

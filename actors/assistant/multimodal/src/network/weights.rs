//! Weights as their publisher has them, in a file of safetensors. Only what is needed is read, piece by piece: all at once would take
//! as much memory as the file is long, for a moment.

use std::fs::File;
use std::io::{BufReader, Error, ErrorKind, Read, Result, Seek, SeekFrom};
use std::path::Path;

use safetensors::Dtype;
use safetensors::tensor::Metadata;

/// A header is no longer; that of a large model has 100 kB.
const HEADER_BYTES_MAX: u64 = 16 << 20;
/// What is read at a time.
const PIECE_BYTES: usize = 64 << 10;

/// The file, and where in it everything is.
pub struct Weights {
    file: File,
    places: Metadata,
    begin: u64,
}

impl Weights {
    /// Reads what there is.
    pub fn open(path: &Path) -> Result<Self> {
        let mut file = File::open(path)?;
        let mut length = [0; size_of::<u64>()];
        file.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        if length > HEADER_BYTES_MAX {
            return Err(invalid("the file is not in the safetensors format"));
        }
        let mut header = Vec::new();
        (&file).take(length).read_to_end(&mut header)?;
        Ok(Self {
            places: serde_json::from_slice(&header)?,
            begin: size_of::<u64>() as u64 + length,
            file,
        })
    }

    /// The shape of one of them, if it is there.
    pub fn shape(&self, name: &str) -> Option<&[usize]> {
        Some(&self.places.info(name)?.shape)
    }

    /// The numbers of one of them, row by row.
    pub fn numbers(&self, name: &str) -> Result<WeightReader<'_>> {
        let place = self
            .places
            .info(name)
            .ok_or_else(|| invalid(&format!("the weight `{name}` is missing")))?;
        if place.dtype != Dtype::F32 {
            return Err(invalid(&format!(
                "the weight `{name}` has the type {:?} instead of F32",
                place.dtype
            )));
        }
        let mut file = &self.file;
        file.seek(SeekFrom::Start(self.begin + place.data_offsets.0 as u64))?;
        Ok(WeightReader(BufReader::with_capacity(PIECE_BYTES, file)))
    }
}

/// Numbers that are being read.
pub struct WeightReader<'w>(BufReader<&'w File>);

impl WeightReader<'_> {
    /// The next so many.
    pub fn next(&mut self, count: usize) -> Result<Vec<f32>> {
        let mut bytes = Vec::new();
        let length = count * size_of::<f32>();
        (&mut self.0).take(length as u64).read_to_end(&mut bytes)?;
        if bytes.len() != length {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        let (numbers, _) = bytes.as_chunks();
        Ok(numbers.iter().map(|bytes| f32::from_le_bytes(*bytes)).collect())
    }
}

fn invalid(reason: &str) -> Error {
    Error::new(ErrorKind::InvalidData, reason)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use safetensors::tensor::{TensorView, serialize_to_file};

    use super::*;

    #[test]
    fn what_is_needed_is_read_and_what_is_wrong_is_said() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("model.safetensors");
        let bytes: Vec<u8> = [0.5_f32, 1.0, -2.0, 4.0]
            .iter()
            .flat_map(|number| number.to_le_bytes())
            .collect();
        let view = |kind| TensorView::new(kind, vec![2, 2], &bytes).unwrap();
        let whole = TensorView::new(Dtype::I64, vec![2], &bytes).unwrap();
        let tensors = [
            ("first", view(Dtype::F32)),
            ("second", view(Dtype::F32)),
            ("whole", whole),
        ];
        serialize_to_file(tensors, None, &path).unwrap();
        let weights = Weights::open(&path).unwrap();
        assert_eq!(weights.shape("second"), Some(&[2, 2][..]));
        assert_eq!(weights.shape("third"), None);
        let mut numbers = weights.numbers("second").unwrap();
        assert_eq!(numbers.next(2).unwrap(), [0.5, 1.0]);
        assert_eq!(numbers.next(2).unwrap(), [-2.0, 4.0]);
        let wrong = |name| weights.numbers(name).err().unwrap().to_string();
        assert!(wrong("third").contains("`third` is missing"));
        assert!(wrong("whole").contains("I64 instead of F32"));
        assert!(weights.numbers("first").unwrap().next(100).is_err());
        std::fs::write(&path, b"no weights at all").unwrap();
        assert!(Weights::open(&path).is_err());
    }
}

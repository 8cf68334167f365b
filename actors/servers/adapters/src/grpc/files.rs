//! Files of descriptors, completed with the files that they import. Pure.
//!
//! The files stay bytes: the types of `prost_types` drop options that other files define, such as `google.api.http`.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, FileDescriptor};

use super::error::DescriptorsError;
use crate::openapi::DOCUMENT_BYTES_MAX;

/// A `google.protobuf.FileDescriptorSet` with files as bytes.
#[derive(Clone, PartialEq, Message)]
struct DescriptorSet {
    #[prost(bytes = "vec", repeated, tag = "1")]
    files: Vec<Vec<u8>>,
}

/// Files of descriptors by name.
#[derive(Debug, Default)]
pub(super) struct DescriptorFiles {
    files: BTreeMap<String, Vec<u8>>,
    imports: BTreeSet<String>,
    bytes: usize,
}

impl DescriptorFiles {
    /// The files of a descriptor set in Base64.
    ///
    /// # Errors
    /// [`DescriptorsError`], also when imported files are missing.
    pub fn of_text(text: &str) -> Result<Self, DescriptorsError> {
        if text.len() > DOCUMENT_BYTES_MAX {
            return Err(DescriptorsError::TooLarge(text.len()));
        }
        let text: String = text.split_ascii_whitespace().collect();
        let set = STANDARD
            .decode(text)
            .map_err(|error| DescriptorsError::Encoding(error.to_string()))?;
        let set = DescriptorSet::decode(set.as_slice()).map_err(invalid)?;
        let mut files = Self::default();
        for file in set.files {
            files.add(file)?;
        }
        match files.missing().first() {
            Some(name) => Err(DescriptorsError::Invalid(format!(
                "the imported file {name} is missing"
            ))),
            None => Ok(files),
        }
    }

    /// Adds a file, unless there is one of this name.
    ///
    /// # Errors
    /// [`DescriptorsError`].
    pub fn add(&mut self, file: Vec<u8>) -> Result<(), DescriptorsError> {
        self.bytes += file.len();
        if self.bytes > DOCUMENT_BYTES_MAX {
            return Err(DescriptorsError::TooLarge(self.bytes));
        }
        let read = FileDescriptorProto::decode(file.as_slice()).map_err(invalid)?;
        self.imports.extend(read.dependency.iter().cloned());
        self.files.entry(read.name().to_owned()).or_insert(file);
        Ok(())
    }

    /// Adds an empty file in place of one that cannot be had. It does no harm if only options were taken from it.
    pub fn add_empty(&mut self, name: &str) {
        let file = FileDescriptorProto {
            name: Some(name.to_owned()),
            ..FileDescriptorProto::default()
        };
        let file = file.encode_to_vec();
        self.files.entry(name.to_owned()).or_insert(file);
    }

    /// The names of imported files that are missing. Files that belong to Protocol Buffers are added.
    pub fn missing(&mut self) -> Vec<String> {
        loop {
            let absent = self.imports.iter().filter(|name| !self.files.contains_key(*name));
            let absent: Vec<String> = absent.cloned().collect();
            let known: Vec<FileDescriptor> = absent.iter().filter_map(|name| well_known(name)).collect();
            if known.is_empty() {
                return absent;
            }
            for file in known {
                let imports = file.file_descriptor_proto().dependency.iter().cloned();
                self.imports.extend(imports);
                self.files.insert(file.name().to_owned(), file.encode_to_vec());
            }
        }
    }

    /// The descriptors of all files.
    ///
    /// # Errors
    /// [`DescriptorsError::Invalid`].
    pub fn pool(self) -> Result<DescriptorPool, DescriptorsError> {
        let set = DescriptorSet {
            files: self.files.into_values().collect(),
        };
        DescriptorPool::decode(set.encode_to_vec().as_slice()).map_err(invalid)
    }
}

fn well_known(name: &str) -> Option<FileDescriptor> {
    let is_own = name.starts_with("google/protobuf/");
    is_own
        .then(|| DescriptorPool::global().get_file_by_name(name))
        .flatten()
}

fn invalid(error: impl std::fmt::Display) -> DescriptorsError {
    DescriptorsError::Invalid(error.to_string())
}

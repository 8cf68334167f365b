//! The file types of documents.

const EXTENSIONS: [&str; 29] = [
    "pdf", "docx", "docm", "doc", "xlsx", "xlsm", "xls", "pptx", "pptm", "ppt", "odt", "ods", "odp", "rtf",
    "html", "htm", "xhtml", "md", "markdown", "txt", "text", "rst", "adoc", "csv", "tsv", "tab", "eml",
    "mht", "mhtml",
];
const PICTURE_EXTENSIONS: [&str; 8] = ["png", "jpg", "jpeg", "webp", "gif", "bmp", "tif", "tiff"];

/// Whether a name ends like that of a file in a format that nodes read.
pub fn has_document_extension(name: &str) -> bool {
    has_extension(name, &EXTENSIONS) || has_picture_extension(name)
}

/// Whether a name ends like that of a picture that nodes read.
pub fn has_picture_extension(name: &str) -> bool {
    has_extension(name, &PICTURE_EXTENSIONS)
}

fn has_extension(name: &str, extensions: &[&str]) -> bool {
    name.rsplit_once('.')
        .is_some_and(|(_, extension)| extensions.contains(&extension.to_lowercase().as_str()))
}

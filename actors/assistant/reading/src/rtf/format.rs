//! The control words of RTF that set a format or stand for a character. Pure.

use super::code_pages::{of_character_set, of_code_page};
use super::{Reader, Role, Target};

impl Reader {
    pub(super) fn format(&mut self, word: &str, number: Option<i32>) {
        let is_on = number != Some(0);
        let value = number.unwrap_or_default();
        let group = &mut self.group;
        match word {
            "ansicpg" => self.encoding = of_code_page(value),
            "mac" => self.encoding = of_code_page(10_000),
            "pc" => self.encoding = of_code_page(437),
            "pca" => self.encoding = of_code_page(850),
            "deff" => self.usual_face = value,
            "f" => group.face = number,
            "fcharset" => self.encodings.extend(group.face.zip(of_character_set(value))),
            "cpg" => self.encodings.extend(group.face.zip(of_code_page(value))),
            "uc" => group.fallbacks = usize::try_from(value).ok(),
            "u" => self.unicode(value),
            "plain" => (group.font, group.is_deleted, group.face) = Default::default(),
            "v" => group.font.look.is_hidden = is_on,
            "strike" | "striked" => group.font.look.is_struck = is_on,
            "deleted" => group.is_deleted = is_on,
            "super" | "up" => group.font.look.is_raised = is_on,
            "sub" | "dn" => group.font.is_lowered = is_on,
            "nosupersub" => (group.font.look.is_raised, group.font.is_lowered) = (false, false),
            "pard" => (group.is_in_cell, group.heading, group.list_depth) = Default::default(),
            "s" => {
                (group.style, group.heading) = (value, self.headings.get(&value).copied().unwrap_or_default())
            }
            "outlinelevel" => {
                group.heading = if (0..9).contains(&value) {
                    value as usize + 1
                } else {
                    0
                }
            }
            "ilvl" => group.list_depth = usize::try_from(value).unwrap_or_default(),
            "intbl" => group.is_in_cell = true,
            "ftnstart" => self.notes[0] = i64::from(value) - 1,
            "aftnstart" => self.notes[1] = i64::from(value) - 1,
            "aftnnar" => self.has_decimal_endnotes = true,
            "chftn" if !group.is_in_note => self.is_note_numbered = true,
            "ftnalt" if group.role == Some(Role::Footnote) => group.role = Some(Role::Endnote),
            "tab" | "pmartabql" | "pmartabqc" | "pmartabqr" | "pindtabql" | "pindtabqc" | "pindtabqr"
            | "emspace" => self.push(crate::seen::GAP),
            "enspace" | "qmspace" => self.push(" "),
            "~" => self.push("\u{a0}"),
            "_" => self.push("-"),
            "emdash" => self.push("—"),
            "endash" => self.push("–"),
            "bullet" => self.push("•"),
            "lquote" => self.push("‘"),
            "rquote" => self.push("’"),
            "ldblquote" => self.push("“"),
            "rdblquote" => self.push("”"),
            _ if group.target != Target::Page => {}
            "line" if !group.font.look.is_hidden => self.flow.push_written("\n"),
            "par" | "sect" | "page" | "column" => self.end_paragraph(),
            "nestcell" => self.flow.end_paragraph(0),
            "trowd" => self.story.define_row(),
            "clvmrg" => self.story.continues_above = true,
            "cellx" => self.story.define_cell(value),
            "cell" => self.story.end_cell(&mut self.flow),
            "row" => {
                group.is_in_cell = false;
                self.story.end_row();
            }
            _ => {}
        }
    }

    /// A character in Unicode, as a signed number of 16 bits. What stands for it elsewhere follows.
    fn unicode(&mut self, number: i32) {
        let unit = number as u16;
        let units = self.surrogate.take().into_iter().chain([unit]);
        match char::decode_utf16(units).last() {
            Some(Ok(letter)) => self.push(letter.encode_utf8(&mut [0; 4])),
            _ => self.surrogate = Some(unit),
        }
        self.to_skip = self.group.fallbacks.unwrap_or(1);
    }
}

//! Emails: header, text and attachments.

use std::borrow::Cow;

use mail_parser::{AddressList, Mailbox, MessageParser, MessagePart, PartKind, PartRole};

use super::omissions::Omissions;
use super::{DEPTH_MAX, Kind, KindError, Part, ReadError, Sink, charset, page, read_within};

/// Attachments that are read.
const ATTACHMENTS_MAX: usize = 64;

pub fn read(file: &[u8], depth: usize, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mail = MessageParser::default()
        .parse(file)
        .ok_or_else(|| ReadError::Damaged("no email headers found".to_owned()))?;
    let subject = mail.subject().filter(|subject| !subject.is_empty());
    let mut text = format!("# {}\n\n", subject.unwrap_or("Mail without a subject"));
    if let Some(subject) = subject {
        text.push_str(&format!("Subject: {subject}\n"));
    }
    for (what, who) in [("From", mail.from()), ("To", mail.to()), ("Cc", mail.cc())] {
        if let Some(who) = who {
            text.push_str(&format!("{what}: {}\n", people(who)));
        }
    }
    if let Some(date) = mail.date() {
        text.push_str(&format!("Date: {}\n", sent(&date.to_rfc3339())));
    }
    text.push('\n');
    for body in mail.text_body() {
        match body.kind() {
            PartKind::Text => text.push_str(&decoded(body, sink)?),
            PartKind::Html => page::read(&decoded(body, sink)?, &mut |part| match part {
                Part::Text(words) => {
                    text.push_str(words.trim_end());
                    Ok(())
                }
                part => sink(part),
            })?,
            _ => {}
        }
        text.push_str("\n\n");
    }
    sink(Part::Text(text))?;
    for (number, attached) in mail.root().parts().filter(is_attached).enumerate() {
        let name = attached.attachment_name().unwrap_or("without a name");
        sink(Part::Text(format!("\n\n## Attachment: {name}\n\n")))?;
        let read = if number >= ATTACHMENTS_MAX {
            Err(ReadError::TooMuch(format!(
                "only the first {ATTACHMENTS_MAX} attachments are read"
            )))
        } else if depth >= DEPTH_MAX {
            Err(ReadError::TooMuch(format!(
                "it is nested in more than {DEPTH_MAX} files"
            )))
        } else {
            read_attached(attached, name, depth + 1, sink)
        };
        match read {
            Ok(()) => {}
            Err(ReadError::Stopped) => return read,
            // An attachment costs only itself. A receiver that has failed fails again here.
            Err(reason) => {
                sink(Part::Text(format!("({reason})\n")))?;
                sink(Part::Unread(format!("the attachment {name} ({reason})")))?;
            }
        }
    }
    Ok(())
}

/// Whether a part is read as an attachment. The parser's own list lacks pictures that stand between the texts.
fn is_attached(part: &MessagePart<'_>) -> bool {
    part.is_attachment() || matches!(part.role(), PartRole::MediaBody | PartRole::Dropped)
}

fn read_attached(
    attached: MessagePart<'_>,
    name: &str,
    depth: usize,
    sink: &mut Sink<'_>,
) -> Result<(), ReadError> {
    let (file, kind) = match attached.kind() {
        PartKind::Message(mail) => (mail.raw().to_vec(), Kind::Mail),
        _ => {
            let file = attached.decoded().into_owned();
            let kind = Kind::of(name, None, &file).map_err(|error| {
                let (KindError::Unknown { is, .. } | KindError::Mismatch { is, .. }) = error;
                ReadError::Unclear(format!("the file is {is}"))
            })?;
            (file, kind)
        }
    };
    let encoding = declared(attached).and_then(|label| charset::credible(&file, label));
    let mut omissions = Omissions::default();
    read_within(kind, encoding, file, depth, &mut |part| {
        omissions.follow(&part);
        match part {
            // The pages of attachments do not count as pages of the email.
            Part::Pages(_) | Part::PageEnd | Part::Unread(_) => Ok(()),
            Part::Remark(remark) => sink(Part::Remark(format!("Attachment {name}: {remark}"))),
            part => sink(part),
        }
    })?;
    for what in omissions.phrases() {
        sink(Part::Unread(format!("{what} in the attachment {name}")))?;
    }
    Ok(())
}

/// The encoding that a part declares.
fn declared(part: MessagePart<'_>) -> Option<&str> {
    part.content_type()?.attribute("charset")
}

/// The text of a part. An encoding that is not declared is detected.
fn decoded<'a>(part: MessagePart<'a>, sink: &mut Sink<'_>) -> Result<Cow<'a, str>, ReadError> {
    let said = part.text().unwrap_or_default();
    if said.is_ascii() || (declared(part).is_some() && !said.contains(char::REPLACEMENT_CHARACTER)) {
        return Ok(said);
    }
    let bytes = part.decoded();
    let encoding = declared(part).and_then(|label| charset::credible(&bytes, label));
    charset::reported(&bytes, encoding, sink).map(Cow::Owned)
}

/// `2026-12-14T09:12:00+01:00` as `2026-12-14 09:12 (UTC+01:00)`.
fn sent(date: &str) -> String {
    match (date.get(..10), date.get(11..16), date.get(19..)) {
        (Some(day), Some(time), Some("Z")) => format!("{day} {time} (UTC)"),
        (Some(day), Some(time), Some(zone)) => format!("{day} {time} (UTC{zone})"),
        _ => date.to_owned(),
    }
}

fn people(who: AddressList<'_>) -> String {
    let person = |person: Mailbox<'_>| match (person.name(), person.address()) {
        (Some(name), Some(address)) => format!("{name} <{address}>"),
        (name, address) => name.or(address).unwrap_or_default().to_owned(),
    };
    who.mailboxes().map(person).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use base64::prelude::{BASE64_STANDARD, Engine};

    use super::*;

    fn text(mail: &[u8]) -> String {
        let mut found = String::new();
        read(mail, 0, &mut |part| {
            if let Part::Text(text) = part {
                found.push_str(&text);
            }
            Ok(())
        })
        .unwrap();
        found
    }

    #[test]
    fn mails_are_read_in_their_encodings() {
        let declared = b"Subject: a\r\nContent-Type: text/plain; charset=gb2312\r\n\r\n\xc2\xeb\xcd\xb7\xcd\xa3\xb2\xb4\xb7\xd1\r\n";
        assert!(text(declared).contains("码头停泊费"), "{}", text(declared));
        let silent = b"Subject: a\r\n\r\nJos\xe9 M\xfcller zahlt im Caf\xe9.\r\n";
        assert!(
            text(silent).contains("José Müller zahlt im Café."),
            "{}",
            text(silent)
        );
    }

    /// A mail with these attachments.
    fn with(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut mail = "Subject: a\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n".to_owned();
        for (name, file) in files {
            mail.push_str(&format!(
                "--x\r\nContent-Type: application/octet-stream\r\nContent-Disposition: attachment; filename={name}\r\n\
                 Content-Transfer-Encoding: base64\r\n\r\n{}\r\n",
                BASE64_STANDARD.encode(file)
            ));
        }
        (mail + "--x--\r\n").into_bytes()
    }

    #[test]
    fn whatever_is_skipped_is_named() {
        let unread = |mail: &[u8]| crate::flow::collected(|sink| read(mail, 0, sink)).1;
        let locked = include_bytes!("../samples/locked.pdf");
        assert_eq!(
            unread(&with(&[
                ("pay.pdf", locked),
                ("a.html", b"<p hidden>Sold"),
                ("a.gz", b"\x1F\x8B\0\0")
            ])),
            [
                &format!("the attachment pay.pdf ({})", ReadError::Locked),
                "hidden text in the attachment a.html",
                "the attachment a.gz (the file is an archive: unpack it and add its files)"
            ]
        );
        assert_eq!(
            unread(&with(&[("a.txt", b"Hello".as_slice()); ATTACHMENTS_MAX + 1])),
            ["the attachment a.txt (only the first 64 attachments are read)"]
        );
        let forwarded = (0..=DEPTH_MAX).fold(with(&[]), |mail, _| with(&[("a.eml", &mail)]));
        let notes = unread(&forwarded);
        assert!(
            notes[0].contains("a.eml (it is nested in more than 3 files)"),
            "{notes:?}"
        );
    }

    #[test]
    fn header_says_subject_sender_and_date() {
        let mail = b"Subject: Rent\r\nFrom: Ada <ada@example.com>\r\nDate: Mon, 14 Dec 2026 09:12:00 +0100\r\n\r\nHello\r\n";
        let header = "Subject: Rent\nFrom: Ada <ada@example.com>\nDate: 2026-12-14 09:12 (UTC+01:00)\n";
        assert!(text(mail).contains(header), "{}", text(mail));
        assert_eq!(sent("2026-12-14T09:12:00Z"), "2026-12-14 09:12 (UTC)");
    }

    #[test]
    fn an_empty_subject_is_none() {
        let text = text(b"Subject:\r\nFrom: ada@example.com\r\n\r\nHello\r\n");
        assert!(text.starts_with("# Mail without a subject\n\nFrom: "), "{text}");
    }

    #[test]
    fn a_picture_between_the_texts_is_an_attachment() {
        let mail =
            b"Subject: a\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n\r\nSee there.\r\n\
            --x\r\nContent-Type: image/heic\r\nContent-Disposition: inline; filename=b.heic\r\n\
            Content-Transfer-Encoding: base64\r\n\r\nAAAAGGZ0eXBoZWljAAAAAG1pZjFoZWlj\r\n--x--\r\n";
        assert!(text(mail).contains("## Attachment: b.heic"), "{}", text(mail));
    }

    #[test]
    fn attachments_keep_their_bytes_and_unreadable_ones_say_why() {
        let mail = b"Subject: a\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n\r\nSee there.\r\n\
            --x\r\nContent-Type: text/plain; name=a.txt\r\nContent-Disposition: attachment; filename=a.txt\r\n\
            Content-Transfer-Encoding: quoted-printable\r\n\r\nJos=E9 M=FCller zahlt im Caf=E9.\r\n\
            --x\r\nContent-Type: image/heic; name=b.heic\r\nContent-Disposition: attachment; filename=b.heic\r\n\
            Content-Transfer-Encoding: base64\r\n\r\nAAAAGGZ0eXBoZWljAAAAAG1pZjFoZWlj\r\n--x--\r\n";
        let text = text(mail);
        assert!(
            text.contains("José Müller zahlt im Café.") && text.contains("save it as JPEG"),
            "{text}"
        );
    }
}

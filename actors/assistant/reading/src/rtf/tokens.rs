//! The syntax of RTF. Pure.

pub enum Token<'a> {
    Open,
    Close,
    /// A control word, with its number. Control symbols such as `\~` are words as well.
    Word(&'a str, Option<i32>),
    /// A byte of the text.
    Byte(u8),
}

pub struct Tokens<'a>(pub &'a [u8]);

impl<'a> Tokens<'a> {
    /// Takes so many bytes. Empty unless they are UTF-8.
    fn cut(&mut self, bytes: usize) -> &'a str {
        let (taken, rest) = self.0.split_at(bytes.min(self.0.len()));
        self.0 = rest;
        std::str::from_utf8(taken).unwrap_or_default()
    }

    /// What follows a backslash.
    fn control(&mut self) -> Token<'a> {
        let letters = self
            .0
            .iter()
            .take_while(|byte| byte.is_ascii_alphabetic())
            .count();
        if letters == 0 {
            return match self.cut(1) {
                "'" => u8::from_str_radix(self.cut(2), 16).map_or(Token::Word("", None), Token::Byte),
                sign @ ("\\" | "{" | "}") => Token::Byte(sign.as_bytes()[0]),
                "\r" | "\n" => Token::Word("par", None),
                symbol => Token::Word(symbol, None),
            };
        }
        let word = self.cut(letters);
        let sign = usize::from(self.0.starts_with(b"-"));
        let digits = self.0[sign..]
            .iter()
            .take_while(|byte| byte.is_ascii_digit())
            .count();
        let number = self
            .cut(if digits > 0 { sign + digits } else { 0 })
            .parse::<i32>()
            .ok();
        self.0 = self.0.strip_prefix(b" ").unwrap_or(self.0);
        if word == "bin" {
            self.cut(usize::try_from(number.unwrap_or_default()).unwrap_or_default());
        }
        Token::Word(word, number)
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        loop {
            let (first, rest) = self.0.split_first()?;
            self.0 = rest;
            return Some(match first {
                b'{' => Token::Open,
                b'}' => Token::Close,
                b'\\' => self.control(),
                b'\r' | b'\n' | 0 => continue,
                byte => Token::Byte(*byte),
            });
        }
    }
}

//! The parts of a type's name in a string, as `regtype` and `regprocedure` read it: `"pg_catalog" . numeric(5,2) ARRAY`.

/// A type as it is written.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct WrittenTypeName {
    /// The database and schema, as far as they are given.
    pub qualifiers: Vec<String>,
    /// The content of the quotes, or else the words in lower case with single spaces.
    pub name: String,
    pub is_quoted: bool,
    /// The text in parentheses.
    pub modifiers: String,
    pub is_array: bool,
}

impl WrittenTypeName {
    /// `None` if the text is no name of a type.
    pub fn parse(text: &str) -> Option<WrittenTypeName> {
        let (mut spelling, mut rest) = (WrittenTypeName::default(), text.trim());
        while !rest.is_empty() {
            rest = spelling.read(rest)?.trim_start();
        }
        (!spelling.name.is_empty()).then_some(spelling)
    }

    /// Takes in the first token of `text`, and returns the rest.
    fn read<'t>(&mut self, text: &'t str) -> Option<&'t str> {
        let (has_name, after) = (!self.name.is_empty(), text.get(1..).unwrap_or_default());
        match text.chars().next()? {
            '[' if has_name => {
                let (bound, rest) = after.split_once(']')?;
                self.is_array = true;
                bound.trim().bytes().all(|byte| byte.is_ascii_digit()).then_some(rest)
            }
            _ if self.is_array => None,
            '(' if has_name => {
                let (modifiers, rest) = after.split_once(')')?;
                modifiers.trim().clone_into(&mut self.modifiers);
                Some(rest)
            }
            '.' if has_name => {
                self.qualifiers.push(std::mem::take(&mut self.name));
                self.is_quoted = false;
                Some(after)
            }
            '"' if !has_name => {
                let (end, _) = unquoted_chars(text).next().unwrap_or((text.len(), ' '));
                (self.name, self.is_quoted) = (text[1..end].strip_suffix('"')?.replace("\"\"", "\""), true);
                Some(&text[end..])
            }
            _ => {
                let (word, rest) =
                    text.split_at(text.find(|c: char| c.is_whitespace() || ".\"([".contains(c)).unwrap_or(text.len()));
                self.add_word(&word.to_lowercase()).map(|()| rest)
            }
        }
    }

    fn add_word(&mut self, word: &str) -> Option<()> {
        match word {
            "array" if !self.name.is_empty() => self.is_array = true,
            _ if word.is_empty() || self.is_quoted => return None,
            _ if self.name.is_empty() => word.clone_into(&mut self.name),
            _ => self.name.extend([" ", word]),
        }
        Some(())
    }
}

/// The name and the types of `f(integer, numeric(5,2))`.
pub fn split_signature(text: &str) -> Option<(&str, Vec<&str>)> {
    let text = text.trim().strip_suffix(')')?;
    let (open, _) = unquoted_chars(text).find(|(_, c)| *c == '(')?;
    let (mut types, mut start, mut depth) = (Vec::new(), open + 1, 0_isize);
    for (at, c) in unquoted_chars(text) {
        depth += isize::from(c == '(') - isize::from(c == ')');
        if c == ',' && depth == 1 && at >= start {
            types.push(&text[start..at]);
            start = at + 1;
        }
    }
    let last = &text[start..];
    types.extend((!types.is_empty() || !last.trim().is_empty()).then_some(last));
    Some((text[..open].trim_end(), types))
}

/// The characters that are not part of a quoted name, with their offsets.
fn unquoted_chars(text: &str) -> impl Iterator<Item = (usize, char)> {
    let mut is_inside = false;
    text.char_indices().filter(move |(_, c)| {
        is_inside ^= *c == '"';
        !is_inside && *c != '"'
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_hide_punctuation() {
        let spelling = WrittenTypeName::parse(r#" App . "a""(b" (5, 2) ARRAY [3]"#).unwrap();
        assert_eq!((spelling.qualifiers.join("."), spelling.name.as_str()), ("app".to_owned(), "a\"(b"));
        assert_eq!((spelling.modifiers.as_str(), spelling.is_array), ("5, 2", true));
        assert_eq!(
            split_signature(r#""f(" (numeric(5,2),"a,b")"#),
            Some((r#""f(""#, vec!["numeric(5,2)", r#""a,b""#]))
        );
    }

    #[test]
    fn malformed_names_are_none() {
        for text in ["", "\"", "\"\"", "\"a", "a.", ".a", "a[", "a[x]", "a[] b", "a(", "\"a\" b", "a\"b\"", "(é"] {
            assert_eq!(WrittenTypeName::parse(text), None, "{text}");
        }
    }
}

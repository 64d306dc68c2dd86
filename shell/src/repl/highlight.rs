//! Syntax highlighting at the prompt.

use super::complete::is_keyword;
use super::lex::{TokenKind, tokenize};
use super::split::is_meta;
use nu_ansi_term::{Color, Style};
use reedline::{Highlighter, StyledText};

/// Colours keywords, strings, numbers and comments. Unterminated ones are red.
pub(super) struct SqlHighlighter {
    pub(super) enabled: bool,
}

impl Highlighter for SqlHighlighter {
    fn highlight(&self, line: &str, _: usize) -> StyledText {
        let mut styled = StyledText::new();
        if !self.enabled || is_meta(line.trim_start()) {
            styled.push((Style::new(), line.to_owned()));
            return styled;
        }
        for piece in tokenize(line) {
            let text = piece.text(line);
            styled.push((style(piece.token, text), text.to_owned()));
        }
        styled
    }
}

fn style(token: TokenKind, text: &str) -> Style {
    match token {
        TokenKind::Word if is_keyword(text) => Style::new().bold().fg(Color::Blue),
        TokenKind::Text => Style::new().fg(Color::Green),
        TokenKind::Number => Style::new().fg(Color::Cyan),
        TokenKind::Comment => Style::new().dimmed(),
        TokenKind::Open => Style::new().fg(Color::Red),
        _ => Style::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keywords_are_found_in_any_case() {
        assert!(is_keyword("select") && is_keyword("Where") && !is_keyword("accounts"));
    }

    #[test]
    fn painting_changes_no_text() {
        let line = "select 'a' || \"b\" -- c\n from t where x = 'open";
        let styled = SqlHighlighter { enabled: true }.highlight(line, 0);
        assert_eq!(styled.buffer.iter().map(|(_, text)| text.as_str()).collect::<String>(), line);
        assert_eq!(styled.buffer.last().map(|(style, _)| *style), Some(Style::new().fg(Color::Red)));
    }
}

//! The statements that run SQL: embedded ones with their INTO, PERFORM, EXECUTE, CALL, and those of cursors.

use super::code::{AssignmentTarget, EmbeddedSqlId, EmbeddedSqlKind, Op, RowSource, RowUsage};
use super::reader::{BodyParser, syntax_error};
use crate::FetchDirection;
use quorate_types::error::{Error, Result};

impl BodyParser<'_> {
    pub(super) fn parse_query_statement(&mut self) -> Result<()> {
        let word = self.text(0).to_ascii_lowercase();
        self.place.1 = match word.as_str() {
            "perform" => "at PERFORM",
            "execute" => "at EXECUTE",
            "call" => "at CALL",
            "do" => "at DO",
            "open" => "at OPEN",
            "fetch" => "at FETCH",
            "move" => "at MOVE",
            "close" => "at CLOSE",
            "commit" => "at COMMIT",
            "rollback" => "at ROLLBACK",
            _ => "at SQL statement",
        };
        let op = match word.as_str() {
            "perform" => {
                let text = &self.take_text_until(&[";"])?[word.len()..];
                Op::Run(
                    RowSource::Static(self.add_sql(format!("SELECT{text}"), EmbeddedSqlKind::Statement)),
                    RowUsage::Discard,
                )
            }
            "execute" => self.execute()?,
            "call" => self.parse_call()?,
            "open" => self.parse_open_cursor()?,
            "fetch" | "move" => self.parse_fetch()?,
            "close" => self.expect("close").and_then(|()| self.parse_cursor_variable()).map(Op::Close)?,
            "commit" | "rollback" => {
                self.at += 1;
                if self.eat("and chain") {
                    return Err(Error::unsupported("AND CHAIN is not supported in a routine", "Leave it out."));
                }
                self.eat("and no chain");
                Op::EndTransaction(word == "commit")
            }
            _ => self.parse_embedded_sql()?,
        };
        self.emit(op);
        Ok(())
    }

    /// A statement of SQL. Its INTO may stand anywhere outside of parentheses, but for that of INSERT and MERGE.
    fn parse_embedded_sql(&mut self) -> Result<Op> {
        let (mut text, mut usage) = (String::new(), RowUsage::Nothing);
        loop {
            let first = self.at;
            self.take_text_until(&[";", "into"])?;
            while self.is_word_at(0, "into")
                && ["insert", "merge"]
                    .iter()
                    .any(|verb| self.text_since(self.at.saturating_sub(1)).eq_ignore_ascii_case(verb))
            {
                self.at += 1;
                self.take_text_until(&[";", "into"])?;
            }
            text = format!("{text} {}", self.text_since(first));
            if !self.is_word_at(0, "into") {
                return Ok(Op::Run(
                    RowSource::Static(self.add_sql(text.trim().to_owned(), EmbeddedSqlKind::Statement)),
                    usage,
                ));
            }
            if matches!(usage, RowUsage::Into { .. }) {
                return Err(self.error_at_next_token("INTO specified more than once"));
            }
            usage = self.parse_into_clause()?;
        }
    }

    /// `INTO [STRICT] target, ...`
    fn parse_into_clause(&mut self) -> Result<RowUsage> {
        self.expect("into")?;
        Ok(RowUsage::Into { strict: self.eat("strict"), targets: self.parse_assignment_targets()? })
    }

    fn execute(&mut self) -> Result<Op> {
        const ENDS: [&str; 3] = [";", "into", "using"];
        self.expect("execute")?;
        let (text, mut usage, mut parameters) = (self.parse_expression(&ENDS)?, RowUsage::Discard, Vec::new());
        loop {
            if self.is_word_at(0, "into") && matches!(usage, RowUsage::Discard) {
                usage = self.parse_into_clause()?;
            } else if parameters.is_empty() && self.eat("using") {
                parameters = self.parse_expression_list(&ENDS)?;
            } else {
                return Ok(Op::Run(RowSource::Dynamic(text, parameters), usage));
            }
        }
    }

    /// A query or an EXECUTE, before one of `ends`.
    pub(super) fn parse_row_source(&mut self, ends: &[&str]) -> Result<RowSource> {
        if !self.eat("execute") {
            return self.parse_sql_until(ends).map(RowSource::Static);
        }
        let text = self.parse_expression(&[ends, &["using"]].concat())?;
        Ok(RowSource::Dynamic(text, if self.eat("using") { self.parse_expression_list(ends)? } else { Vec::new() }))
    }

    /// Like [`BodyParser::parse_row_source`], for rows that are fetched later.
    pub(super) fn parse_cursor_source(&mut self, ends: &[&str], purpose: EmbeddedSqlKind) -> Result<RowSource> {
        let source = self.parse_row_source(ends)?;
        if let RowSource::Static(query) = source {
            self.code.sql[query].purpose = purpose;
        }
        Ok(source)
    }

    fn parse_call(&mut self) -> Result<Op> {
        let (first, mut arguments) = (self.at, Vec::new());
        self.take_text_until(&["("])?;
        self.expect("(")?;
        while !self.eat(")") {
            self.at += if self.is_word_at(1, "=>") || self.is_word_at(1, ":=") { 2 } else { 0 };
            let target = self
                .take_variable()
                .filter(|it| self.next_is_any_of(&[",", ")"]) && self.check_assignable(it.slot).is_ok());
            arguments.push(target);
            self.take_text_until(&[")", ","])?;
            self.eat(",");
        }
        let statement = self.add_sql(self.text_since(first).to_owned(), EmbeddedSqlKind::Statement);
        Ok(Op::Run(RowSource::Static(statement), RowUsage::Outputs(arguments)))
    }

    /// The slot of a cursor variable.
    fn parse_cursor_variable(&mut self) -> Result<usize> {
        match self.take_variable() {
            Some(AssignmentTarget { slot, field: None }) => Ok(slot),
            Some(_) => Err(syntax_error("cursor variable must be a simple variable")),
            None => Err(self.unknown_variable_error()),
        }
    }

    fn parse_open_cursor(&mut self) -> Result<Op> {
        self.expect("open")?;
        let slot = self.parse_cursor_variable()?;
        if self.cursors.contains_key(&slot) {
            return Ok(Op::Open(slot, RowSource::Static(self.parse_bound_cursor_query(slot)?)));
        }
        // Every cursor can go backward.
        if !self.eat("scroll") {
            self.eat("no scroll");
        }
        self.expect("for")?;
        Ok(Op::Open(slot, self.parse_cursor_source(&[";"], EmbeddedSqlKind::Cursor)?))
    }

    /// The query that a cursor was declared with, after the steps that assign its arguments.
    pub(super) fn parse_bound_cursor_query(&mut self, cursor: usize) -> Result<EmbeddedSqlId> {
        let (query, slots) = self.cursors.get(&cursor).cloned().unwrap_or_default();
        self.code.sql[query].purpose = EmbeddedSqlKind::Cursor;
        let name = self.code.variables[cursor].name.clone();
        match (slots.is_empty(), self.eat("(")) {
            (true, false) => return Ok(query),
            (true, true) => return Err(syntax_error(format!("cursor \"{name}\" has no arguments"))),
            (false, false) => return Err(syntax_error(format!("cursor \"{name}\" has arguments"))),
            (false, true) => {}
        }
        let mut given = Vec::new();
        while given.is_empty() || self.eat(",") {
            let slot = match self.name_at(0).filter(|_| self.is_word_at(1, ":=") || self.is_word_at(1, "=>")) {
                Some(argument) => {
                    self.at += 2;
                    let found = slots.iter().find(|slot| self.code.variables[**slot].name == argument);
                    *found.ok_or_else(|| {
                        syntax_error(format!("cursor \"{name}\" has no argument named \"{argument}\""))
                    })?
                }
                None => *slots
                    .get(given.len())
                    .ok_or_else(|| syntax_error(format!("too many arguments for cursor \"{name}\"")))?,
            };
            if given.contains(&slot) {
                let argument = &self.code.variables[slot].name;
                return Err(syntax_error(format!(
                    "value for parameter \"{argument}\" of cursor \"{name}\" specified more than once"
                )));
            }
            given.push(slot);
            let value = self.parse_expression(&[")", ","])?;
            self.emit(Op::Assign(AssignmentTarget { slot, field: None }, value));
        }
        if given.len() < slots.len() {
            return Err(syntax_error(format!("not enough arguments for cursor \"{name}\"")));
        }
        self.expect(")").map(|()| query)
    }

    /// FETCH and MOVE.
    fn parse_fetch(&mut self) -> Result<Op> {
        let moves = self.name()? == "move";
        let (direction, count) = self.parse_fetch_direction()?;
        if !self.eat("from") {
            self.eat("in");
        }
        let cursor = self.parse_cursor_variable()?;
        if moves {
            return Ok(Op::Fetch { cursor, direction, count, targets: Vec::new() });
        }
        if matches!(direction, FetchDirection::Rows(rows) if rows.unsigned_abs() > 1 || count.is_some()) {
            return Err(Error::unsupported("FETCH statement cannot return multiple rows", "Use a FOR loop."));
        }
        self.expect("into")?;
        Ok(Op::Fetch { cursor, direction, count, targets: self.parse_assignment_targets()? })
    }

    fn parse_fetch_direction(&mut self) -> Result<(FetchDirection, Option<EmbeddedSqlId>)> {
        use FetchDirection::{Absolute, Relative, Rows};
        const ENDS: [&str; 2] = ["from", "in"];
        let plain = [
            ("next", Rows(1)),
            ("prior", Rows(-1)),
            ("first", Absolute(1)),
            ("last", Absolute(-1)),
            ("all", Rows(i64::MAX)),
            ("forward all", Rows(i64::MAX)),
            ("backward all", Rows(-i64::MAX)),
        ];
        let is_cursor = |reader: &BodyParser<'_>| {
            reader.is_word_at(1, "into") || reader.is_word_at(1, ";") || reader.is_word_at(1, ".")
        };
        if !is_cursor(self)
            && let Some((_, direction)) = plain.into_iter().find(|(words, _)| self.eat(words))
        {
            return Ok((direction, None));
        }
        let counted =
            [("absolute", Absolute(1)), ("relative", Relative(1)), ("forward", Rows(1)), ("backward", Rows(-1))];
        let direction =
            counted.into_iter().find(|(word, _)| self.eat(word)).map_or(Rows(1), |(_, direction)| direction);
        let has_count = !self.next_is_any_of(&ENDS) && !is_cursor(self);
        Ok((direction, has_count.then(|| self.parse_expression(&ENDS)).transpose()?))
    }
}

//! The statements that run SQL: embedded ones with their INTO, PERFORM, EXECUTE, CALL, and those of cursors.

use super::code::{AssignmentTarget, Op, RowSource, RowUsage, SqlId, SqlPurpose};
use super::reader::{BodyReader, syntax};
use crate::FetchDirection;
use quorate_types::error::{Error, Result};

impl BodyReader<'_> {
    pub(super) fn query_statement(&mut self) -> Result<()> {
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
                let text = &self.until(&[";"])?[word.len()..];
                Op::Run(
                    RowSource::Static(self.add_sql(format!("SELECT{text}"), SqlPurpose::Statement)),
                    RowUsage::Discard,
                )
            }
            "execute" => self.execute()?,
            "call" => self.call()?,
            "open" => self.open_cursor()?,
            "fetch" | "move" => self.fetch()?,
            "close" => self.expect("close").and_then(|()| self.cursor()).map(Op::Close)?,
            "commit" | "rollback" => {
                self.at += 1;
                if self.eat("and chain") {
                    return Err(Error::unsupported("AND CHAIN is not supported in a routine", "Leave it out."));
                }
                self.eat("and no chain");
                Op::EndTransaction(word == "commit")
            }
            _ => self.embedded()?,
        };
        self.emit(op);
        Ok(())
    }

    /// A statement of SQL. Its INTO may stand anywhere outside of parentheses, but for that of INSERT and MERGE.
    fn embedded(&mut self) -> Result<Op> {
        let (mut text, mut usage) = (String::new(), RowUsage::Nothing);
        loop {
            let first = self.at;
            self.until(&[";", "into"])?;
            while self.is(0, "into")
                && ["insert", "merge"]
                    .iter()
                    .any(|verb| self.since(self.at.saturating_sub(1)).eq_ignore_ascii_case(verb))
            {
                self.at += 1;
                self.until(&[";", "into"])?;
            }
            text = format!("{text} {}", self.since(first));
            if !self.is(0, "into") {
                return Ok(Op::Run(
                    RowSource::Static(self.add_sql(text.trim().to_owned(), SqlPurpose::Statement)),
                    usage,
                ));
            }
            if matches!(usage, RowUsage::Into { .. }) {
                return Err(self.complaint("INTO specified more than once"));
            }
            usage = self.destination()?;
        }
    }

    /// `INTO [STRICT] target, ...`
    fn destination(&mut self) -> Result<RowUsage> {
        self.expect("into")?;
        Ok(RowUsage::Into { strict: self.eat("strict"), targets: self.targets()? })
    }

    fn execute(&mut self) -> Result<Op> {
        const ENDS: [&str; 3] = [";", "into", "using"];
        self.expect("execute")?;
        let (text, mut usage, mut parameters) = (self.expression(&ENDS)?, RowUsage::Discard, Vec::new());
        loop {
            if self.is(0, "into") && matches!(usage, RowUsage::Discard) {
                usage = self.destination()?;
            } else if parameters.is_empty() && self.eat("using") {
                parameters = self.expressions(&ENDS)?;
            } else {
                return Ok(Op::Run(RowSource::Dynamic(text, parameters), usage));
            }
        }
    }

    /// A query or an EXECUTE, before one of `ends`.
    pub(super) fn source(&mut self, ends: &[&str]) -> Result<RowSource> {
        if !self.eat("execute") {
            return self.statement_until(ends).map(RowSource::Static);
        }
        let text = self.expression(&[ends, &["using"]].concat())?;
        Ok(RowSource::Dynamic(text, if self.eat("using") { self.expressions(ends)? } else { Vec::new() }))
    }

    /// Like [`BodyReader::source`], for rows that are fetched later.
    pub(super) fn cursor_source(&mut self, ends: &[&str]) -> Result<RowSource> {
        let source = self.source(ends)?;
        if let RowSource::Static(query) = source {
            self.code.sql[query].purpose = SqlPurpose::Cursor;
        }
        Ok(source)
    }

    fn call(&mut self) -> Result<Op> {
        let (first, mut arguments) = (self.at, Vec::new());
        self.until(&["("])?;
        self.expect("(")?;
        while !self.eat(")") {
            self.at += if self.is(1, "=>") || self.is(1, ":=") { 2 } else { 0 };
            let target = self.variable().filter(|it| self.is_any(&[",", ")"]) && self.assignable(it.slot).is_ok());
            arguments.push(target);
            self.until(&[")", ","])?;
            self.eat(",");
        }
        let statement = self.add_sql(self.since(first).to_owned(), SqlPurpose::Statement);
        Ok(Op::Run(RowSource::Static(statement), RowUsage::Outputs(arguments)))
    }

    /// The slot of a cursor variable.
    fn cursor(&mut self) -> Result<usize> {
        match self.variable() {
            Some(AssignmentTarget { slot, field: None }) => Ok(slot),
            Some(_) => Err(syntax("cursor variable must be a simple variable")),
            None => Err(self.unknown_variable()),
        }
    }

    fn open_cursor(&mut self) -> Result<Op> {
        self.expect("open")?;
        let slot = self.cursor()?;
        if self.cursors.contains_key(&slot) {
            return Ok(Op::Open(slot, RowSource::Static(self.bound_query(slot)?)));
        }
        // Every cursor can go backward.
        if !self.eat("scroll") {
            self.eat("no scroll");
        }
        self.expect("for")?;
        Ok(Op::Open(slot, self.cursor_source(&[";"])?))
    }

    /// The query that a cursor was declared with, after the steps that assign its arguments.
    pub(super) fn bound_query(&mut self, cursor: usize) -> Result<SqlId> {
        let (query, slots) = self.cursors.get(&cursor).cloned().unwrap_or_default();
        self.code.sql[query].purpose = SqlPurpose::Cursor;
        let name = self.code.variables[cursor].name.clone();
        match (slots.is_empty(), self.eat("(")) {
            (true, false) => return Ok(query),
            (true, true) => return Err(syntax(format!("cursor \"{name}\" has no arguments"))),
            (false, false) => return Err(syntax(format!("cursor \"{name}\" has arguments"))),
            (false, true) => {}
        }
        let mut given = Vec::new();
        while given.is_empty() || self.eat(",") {
            let slot = match self.name_at(0).filter(|_| self.is(1, ":=") || self.is(1, "=>")) {
                Some(argument) => {
                    self.at += 2;
                    let found = slots.iter().find(|slot| self.code.variables[**slot].name == argument);
                    *found.ok_or_else(|| syntax(format!("cursor \"{name}\" has no argument named \"{argument}\"")))?
                }
                None => *slots
                    .get(given.len())
                    .ok_or_else(|| syntax(format!("too many arguments for cursor \"{name}\"")))?,
            };
            if given.contains(&slot) {
                let argument = &self.code.variables[slot].name;
                return Err(syntax(format!(
                    "value for parameter \"{argument}\" of cursor \"{name}\" specified more than once"
                )));
            }
            given.push(slot);
            let value = self.expression(&[")", ","])?;
            self.emit(Op::Assign(AssignmentTarget { slot, field: None }, value));
        }
        if given.len() < slots.len() {
            return Err(syntax(format!("not enough arguments for cursor \"{name}\"")));
        }
        self.expect(")").map(|()| query)
    }

    /// FETCH and MOVE.
    fn fetch(&mut self) -> Result<Op> {
        let moves = self.name()? == "move";
        let (direction, count) = self.direction()?;
        if !self.eat("from") {
            self.eat("in");
        }
        let cursor = self.cursor()?;
        if moves {
            return Ok(Op::Fetch { cursor, direction, count, targets: Vec::new() });
        }
        if matches!(direction, FetchDirection::Rows(rows) if rows.unsigned_abs() > 1 || count.is_some()) {
            return Err(Error::unsupported("FETCH statement cannot return multiple rows", "Use a FOR loop."));
        }
        self.expect("into")?;
        Ok(Op::Fetch { cursor, direction, count, targets: self.targets()? })
    }

    fn direction(&mut self) -> Result<(FetchDirection, Option<SqlId>)> {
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
        let is_cursor = |reader: &BodyReader<'_>| reader.is(1, "into") || reader.is(1, ";") || reader.is(1, ".");
        if !is_cursor(self)
            && let Some((_, direction)) = plain.into_iter().find(|(words, _)| self.eat(words))
        {
            return Ok((direction, None));
        }
        let counted =
            [("absolute", Absolute(1)), ("relative", Relative(1)), ("forward", Rows(1)), ("backward", Rows(-1))];
        let direction =
            counted.into_iter().find(|(word, _)| self.eat(word)).map_or(Rows(1), |(_, direction)| direction);
        let has_count = !self.is_any(&ENDS) && !is_cursor(self);
        Ok((direction, has_count.then(|| self.expression(&ENDS)).transpose()?))
    }
}

//! IF, CASE, the loops, EXIT and RETURN.

use super::code::{AssignmentTarget, EmbeddedSqlKind, LoopIteration, Op, RowSource, RowUsage, VariableType};
use super::reader::{BodyParser, syntax_error};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};

impl BodyParser<'_> {
    pub(super) fn parse_if(&mut self) -> Result<()> {
        self.place.1 = "at IF";
        let mut jumps = Vec::new();
        self.expect("if")?;
        while jumps.is_empty() || self.eat("elsif") || self.eat("elseif") {
            let condition = self.parse_expression(&["then"])?;
            jumps.push(self.parse_then_branch(condition, &["elsif", "elseif", "else", "end"])?);
        }
        if self.eat("else") {
            self.parse_statements(&["end"])?;
        }
        jumps.into_iter().for_each(|jump| self.patch_jump(jump));
        self.expect("end if")
    }

    /// THEN and its statements; returns the jump that follows them.
    fn parse_then_branch(&mut self, condition: usize, ends: &[&str]) -> Result<usize> {
        self.expect("then")?;
        let skip = self.emit(Op::JumpUnless(condition, 0));
        self.parse_statements(ends)?;
        let jump = self.emit(Op::Jump(0));
        self.patch_jump(skip);
        Ok(jump)
    }

    pub(super) fn parse_case(&mut self) -> Result<()> {
        self.place.1 = "at CASE";
        self.expect("case")?;
        let (outer, mut operand) = (self.scope, None);
        if !self.is_word_at(0, "when") {
            let value = self.parse_expression(&["when"])?;
            let name = format!("case {}", self.code.variables.len());
            let slot = self.code.add_variable(&mut self.scope, &name, VariableType::Any);
            self.emit(Op::Assign(AssignmentTarget { slot, field: None }, value));
            operand = Some(name);
        }
        let mut jumps = Vec::new();
        while self.eat("when") {
            let condition = match &operand {
                None => self.parse_expression(&["then"])?,
                Some(name) => {
                    let values = self.take_text_until(&["then"])?;
                    self.add_sql(format!("SELECT \"{name}\" IN ({values})"), EmbeddedSqlKind::Expression)
                }
            };
            jumps.push(self.parse_then_branch(condition, &["when", "else", "end"])?);
        }
        if self.eat("else") {
            self.parse_statements(&["end"])?;
        } else {
            self.emit(Op::CaseNotFound);
        }
        jumps.into_iter().for_each(|jump| self.patch_jump(jump));
        self.scope = outer;
        self.expect("end case")
    }

    pub(super) fn parse_loop(&mut self, label: String) -> Result<()> {
        let (outer, number) = (self.scope, self.code.loops);
        self.enter_construct(label);
        let iterates = self.next_is_any_of(&["for", "foreach"]);
        let (again, exit) = if iterates {
            self.code.loops += 1;
            let (targets, iteration) =
                if self.eat("foreach") { self.parse_foreach_header()? } else { self.parse_for_header()? };
            self.emit(Op::BeginLoop(number, iteration));
            let next = self.emit(Op::Next { number, targets, exit: 0 });
            (next, Some(next))
        } else if self.eat("while") {
            self.place.1 = "at WHILE";
            let condition = self.parse_expression(&["loop"])?;
            let test = self.emit(Op::JumpUnless(condition, 0));
            (test, Some(test))
        } else {
            self.place.1 = "at LOOP";
            (self.code.steps.len(), None)
        };
        if let Some(construct) = self.open.last_mut() {
            (construct.again, construct.exits) = (Some(again), Vec::from_iter(exit));
        }
        self.expect("loop")?;
        self.parse_statements(&["end"])?;
        self.emit(Op::Jump(again));
        self.expect("end loop")?;
        self.scope = outer;
        self.leave_construct()?;
        if iterates {
            self.emit(Op::EndLoop(number));
        }
        Ok(())
    }

    fn parse_foreach_header(&mut self) -> Result<(Vec<AssignmentTarget>, LoopIteration)> {
        self.place.1 = "at FOREACH over array";
        let (targets, mut slice) = (self.parse_assignment_targets()?, 0);
        if self.eat("slice") {
            slice = self.text(0).parse().map_err(|_| self.unexpected_token_error())?;
            self.at += 1;
        }
        self.expect("in array")?;
        Ok((targets, LoopIteration::Elements(self.parse_expression(&["loop"])?, slice)))
    }

    /// The head of a FOR. A loop over integers or over a cursor declares its variable.
    fn parse_for_header(&mut self) -> Result<(Vec<AssignmentTarget>, LoopIteration)> {
        self.expect("for")?;
        let (first, name) = (self.at, self.name_at(0).unwrap_or_default());
        self.take_text_until(&["in"])?;
        let has_one_name = self.at == first + 1;
        self.expect("in")?;
        let (iteration, own) = self.parse_iteration()?;
        if let Some(ty) = own {
            if !has_one_name {
                return Err(syntax_error("this FOR loop must have only one target variable"));
            }
            return Ok((
                vec![AssignmentTarget { slot: self.code.add_variable(&mut self.scope, &name, ty), field: None }],
                iteration,
            ));
        }
        let end = std::mem::replace(&mut self.at, first);
        if self.code.resolve_variable(self.scope, &self.peek_dotted_name()).is_none() {
            return Err(syntax_error(
                "loop variable of loop over rows must be a record variable or list of scalar variables",
            ));
        }
        let targets = self.parse_assignment_targets()?;
        self.expect("in")?;
        self.at = end;
        Ok((targets, iteration))
    }

    /// After IN; with the type of the variable that the loop declares.
    fn parse_iteration(&mut self) -> Result<(LoopIteration, Option<VariableType>)> {
        if self.is_word_at(0, "execute") {
            self.place.1 = "at FOR over EXECUTE statement";
            return Ok((LoopIteration::Rows(self.parse_cursor_source(&["loop"], EmbeddedSqlKind::Loop)?), None));
        }
        let cursor = self
            .code
            .resolve_variable(self.scope, &self.peek_dotted_name())
            .filter(|(slot, _)| self.cursors.contains_key(slot));
        if let Some((slot, _)) = cursor {
            self.place.1 = "at FOR over cursor";
            self.take_variable();
            return Ok((
                LoopIteration::Cursor(slot, RowSource::Static(self.parse_bound_cursor_query(slot)?)),
                Some(VariableType::Record),
            ));
        }
        let (reverse, first) = (self.eat("reverse"), self.at);
        self.take_text_until(&["loop", ".."])?;
        let is_range = self.is_word_at(0, "..");
        self.at = first;
        if !is_range {
            self.place.1 = "at FOR over SELECT rows";
            return match reverse {
                true => Err(syntax_error("cannot specify REVERSE in query FOR loop")),
                false => Ok((LoopIteration::Rows(self.parse_cursor_source(&["loop"], EmbeddedSqlKind::Loop)?), None)),
            };
        }
        self.place.1 = "at FOR with integer loop variable";
        let from = self.parse_expression(&[".."])?;
        self.expect("..")?;
        let to = self.parse_expression(&["loop", "by"])?;
        let by = self.eat("by").then(|| self.parse_expression(&["loop"])).transpose()?;
        Ok((LoopIteration::Range { from, to, by, reverse }, Some(VariableType::Fixed(Type::Int4))))
    }

    /// EXIT and CONTINUE.
    pub(super) fn parse_exit_or_continue(&mut self) -> Result<()> {
        let exits = self.name()? == "exit";
        self.place.1 = if exits { "at EXIT" } else { "at CONTINUE" };
        let label = (!self.next_is_any_of(&["when", ";"])).then(|| self.name()).transpose()?;
        let found =
            self.open.iter().rposition(|it| label.as_ref().map_or(it.again.is_some(), |label| it.label == *label));
        let at = found.ok_or_else(|| match &label {
            Some(label) => syntax_error(format!(
                "there is no label \"{label}\" attached to any block or loop enclosing this statement"
            )),
            None if exits => syntax_error("EXIT cannot be used outside a loop, unless it has a label"),
            None => syntax_error("CONTINUE cannot be used outside a loop"),
        })?;
        let condition = self.eat("when").then(|| self.parse_expression(&[";"])).transpose()?;
        let skip = condition.map(|condition| self.emit(Op::JumpUnless(condition, 0)));
        match self.open[at].again {
            _ if exits => {
                let jump = self.emit(Op::Jump(0));
                self.open[at].exits.push(jump);
            }
            Some(again) => {
                self.emit(Op::Jump(again));
            }
            None => {
                return Err(syntax_error(format!(
                    "block label \"{}\" cannot be used in CONTINUE",
                    self.open[at].label
                )));
            }
        }
        skip.into_iter().for_each(|skip| self.patch_jump(skip));
        Ok(())
    }

    pub(super) fn parse_return(&mut self) -> Result<()> {
        self.expect("return")?;
        let mismatch = |message: &'static str| Error::new(SqlState::DATATYPE_MISMATCH, message);
        let heading = self.heading;
        let is_variable =
            self.code.resolve_variable(self.scope, &self.peek_dotted_name()).is_some() && !heading.returns_set;
        let op = if !is_variable && self.eat("query") {
            self.place.1 = "at RETURN QUERY";
            if !heading.returns_set {
                return Err(mismatch("cannot use RETURN QUERY in a non-SETOF function"));
            }
            Op::Run(self.parse_row_source(&[";"])?, RowUsage::Append)
        } else if !is_variable && self.eat("next") {
            self.place.1 = "at RETURN NEXT";
            match (heading.returns_set, heading.has_outputs) {
                (false, _) => return Err(mismatch("cannot use RETURN NEXT in a non-SETOF function")),
                (true, false) => Op::ReturnNext(Some(self.parse_expression(&[";"])?)),
                (true, true) if self.is_word_at(0, ";") => Op::ReturnNext(None),
                (true, true) => {
                    return Err(mismatch("RETURN NEXT cannot have a parameter in function with OUT parameters"));
                }
            }
        } else {
            self.place.1 = "at RETURN";
            let refusal = match () {
                () if heading.returns_set => mismatch("RETURN cannot have a parameter in function returning set")
                    .with_hint("Use RETURN NEXT or RETURN QUERY."),
                () if heading.is_procedure => syntax_error("RETURN cannot have a parameter in a procedure"),
                () if heading.has_outputs => mismatch("RETURN cannot have a parameter in function with OUT parameters"),
                () if heading.returns_void => mismatch("RETURN cannot have a parameter in function returning void"),
                () => {
                    let value = self.parse_expression(&[";"])?;
                    self.emit(Op::Return(Some(value)));
                    return Ok(());
                }
            };
            if self.is_word_at(0, ";") { Op::Return(None) } else { return Err(refusal) }
        };
        self.emit(op);
        Ok(())
    }
}

//! Blocks: their declarations, statements and handlers.

use super::code::{
    AssignmentTarget, ExceptionHandler, Op, RoutineCode, RoutineSignature, SqlPurpose, VariableConflict, VariableType,
};
use super::reader::{BodyReader, OpenConstruct, pieces, syntax};
use crate::TypeClause;
use crate::front::read_part;
use crate::statement::ddl::routine;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, interrupt, stack};

/// Limit on the nesting of statements.
const MAX_DEPTH: usize = 1_000;

/// Reads a body in PL/pgSQL.
pub fn parse(body: &str, heading: &RoutineSignature<'_>) -> Result<RoutineCode> {
    quorate_types::meter::run(|| {
        crate::lex::weight::charge(body);
        read(body, heading)
    })
}

fn read(body: &str, heading: &RoutineSignature<'_>) -> Result<RoutineCode> {
    let (code, scope) = RoutineCode::begin(heading);
    let (open, cursors, pieces) = (Vec::new(), Default::default(), pieces(body)?);
    let mut reader = BodyReader { heading, body, pieces, at: 0, code, scope, open, cursors, depth: 0, place: (1, "") };
    match reader.whole() {
        Ok(()) => Ok(reader.code),
        Err(error) => Err(error.without_span().with_context(format!(
            "compilation of PL/pgSQL function \"{}\" near line {}",
            heading.name,
            reader.line()
        ))),
    }
}

impl BodyReader<'_> {
    fn whole(&mut self) -> Result<()> {
        self.code.add_variable(&mut self.scope, "$0", VariableType::Result);
        self.code.found = Some(self.code.add_variable(&mut self.scope, "found", VariableType::Fixed(Type::Bool)));
        while self.eat("#") {
            self.option()?;
        }
        let label = self.label()?;
        self.block(label)?;
        self.eat(";");
        if self.at < self.pieces.len() {
            return Err(self.unexpected());
        }
        if self.heading.has_outputs || self.heading.returns_set || self.heading.returns_void {
            self.place.1 = "at RETURN";
            self.emit(Op::Return(None));
        }
        Ok(())
    }

    fn option(&mut self) -> Result<()> {
        let choices = [
            ("error", VariableConflict::Error),
            ("use_variable", VariableConflict::UseVariable),
            ("use_column", VariableConflict::UseColumn),
        ];
        if self.eat("variable_conflict") {
            let found = choices.into_iter().find(|(word, _)| self.eat(word));
            self.code.conflict = found.ok_or_else(|| self.unexpected())?.1;
        } else if !self.eat("print_strict_params off") {
            return Err(Error::unsupported("this option of PL/pgSQL is not supported", "Leave it out."));
        }
        Ok(())
    }

    /// `<<label>>`; empty if there is none.
    fn label(&mut self) -> Result<String> {
        if !self.eat("<<") {
            return Ok(String::new());
        }
        let label = self.name()?;
        self.expect(">>").map(|()| label)
    }

    /// Begins a block or loop, with a scope of its own.
    pub(super) fn enter(&mut self, label: String) {
        self.code.add_name(&mut self.scope, &label, None);
        self.open.push(OpenConstruct { label, again: None, exits: Vec::new() });
    }

    /// Ends a block or loop after its END, where its label may be repeated.
    pub(super) fn leave(&mut self) -> Result<()> {
        let Some(OpenConstruct { label, exits, .. }) = self.open.pop() else { return Ok(()) };
        exits.into_iter().for_each(|exit| self.land(exit));
        match self.name_at(0) {
            None => Ok(()),
            Some(end) if end == label => self.name().map(drop),
            Some(end) if label.is_empty() => Err(syntax(format!("end label \"{end}\" specified for unlabeled block"))),
            Some(end) => Err(syntax(format!("end label \"{end}\" differs from block's label \"{label}\""))),
        }
    }

    fn block(&mut self, label: String) -> Result<()> {
        let outer = self.scope;
        self.enter(label);
        if self.eat("declare") {
            while !self.is(0, "begin") {
                if !self.eat("declare") {
                    self.declaration()?;
                }
            }
        }
        self.place = (self.line(), "during statement block entry");
        self.expect("begin")?;
        let entry = self.emit(Op::Nothing);
        self.statements(&["exception", "end"])?;
        if self.eat("exception") {
            self.handlers(entry)?;
        }
        self.expect("end")?;
        self.scope = outer;
        self.leave()
    }

    /// After EXCEPTION. The step at `entry` becomes the start of what the handlers guard.
    fn handlers(&mut self, entry: usize) -> Result<()> {
        let variables = self.code.add_variable(&mut self.scope, "sqlstate", VariableType::Fixed(Type::Text));
        self.code.add_variable(&mut self.scope, "sqlerrm", VariableType::Fixed(Type::Text));
        let (mut handlers, mut jumps) = (Vec::new(), vec![self.emit(Op::Jump(0))]);
        while handlers.is_empty() || self.is(0, "when") {
            self.expect("when")?;
            let mut conditions = Vec::new();
            while conditions.is_empty() || self.eat("or") {
                conditions.push(if self.eat("others") { None } else { Some(self.condition()?.1) });
            }
            self.expect("then")?;
            handlers.push(ExceptionHandler { conditions, start: self.code.steps.len() });
            self.statements(&["when", "end"])?;
            jumps.push(self.emit(Op::Jump(0)));
        }
        jumps.into_iter().for_each(|jump| self.land(jump));
        self.code.steps[entry].op = Op::Try { handlers, variables, end: self.code.steps.len() };
        Ok(())
    }

    fn declaration(&mut self) -> Result<()> {
        self.place = (self.line(), "during statement block local variable initialization");
        if self.name_at(0).is_some_and(|name| self.code.is_in_block(self.scope, &name)) {
            return Err(self.complaint("duplicate declaration"));
        }
        let name = self.name()?;
        if self.eat("alias for") {
            let Some(AssignmentTarget { slot, field: None }) = self.variable() else {
                let message = format!("variable \"{}\" does not exist", self.dotted().join("."));
                return Err(Error::new(SqlState::UNDEFINED_OBJECT, message));
            };
            self.code.add_name(&mut self.scope, &name, Some(slot));
        } else if self.eat("cursor") || self.eat("scroll cursor") || self.eat("no scroll cursor") {
            self.cursor_declaration(&name)?;
        } else {
            self.variable_declaration(&name)?;
        }
        self.expect(";")
    }

    fn variable_declaration(&mut self, name: &str) -> Result<()> {
        let is_constant = self.eat("constant");
        let ty = self.variable_type(&[";", "collate", "not", "default", ":=", "="])?;
        let has_collation = self.eat("collate");
        if has_collation && !["\"C\"", "\"POSIX\"", "\"default\""].iter().any(|bytewise| self.eat(bytewise)) {
            return Err(Error::unsupported(
                "COLLATE of a variable is not supported",
                "Put it where the variable is used.",
            ));
        }
        let not_null = self.eat("not null");
        let has_value = self.eat("default") || self.eat(":=") || self.eat("=");
        let value = has_value.then(|| self.expression(&[";"])).transpose()?;
        if not_null && !has_value {
            let message = format!("variable \"{name}\" must have a default value, since it's declared NOT NULL");
            return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message));
        }
        let slot = self.code.add_variable(&mut self.scope, name, ty);
        (self.code.variables[slot].is_constant, self.code.variables[slot].not_null) = (is_constant, not_null);
        self.code.variables[slot].has_collation = has_collation;
        self.emit(Op::Declare(slot, value));
        Ok(())
    }

    fn variable_type(&mut self, ends: &[&str]) -> Result<VariableType> {
        let first = self.at;
        if let Some(AssignmentTarget { slot, field }) = self.variable()
            && self.eat("% type")
        {
            return Ok(VariableType::Like(slot, field));
        }
        self.at = first;
        Ok(match self.until(ends)? {
            "" => return Err(self.complaint("missing data type declaration")),
            text if text.eq_ignore_ascii_case("record") => VariableType::Record,
            text => VariableType::Written(Box::<TypeClause>::new(read_part(text, routine::type_clause)?)),
        })
    }

    /// Parses a declaration after CURSOR. The variable's value is the cursor's name, which is that of the variable.
    fn cursor_declaration(&mut self, name: &str) -> Result<()> {
        let (outer, mut arguments) = (self.scope, Vec::new());
        self.code.add_name(&mut self.scope, name, None);
        if self.eat("(") {
            while arguments.is_empty() || self.eat(",") {
                let (argument, ty) = (self.name()?, self.variable_type(&[")", ","])?);
                arguments.push(self.code.add_variable(&mut self.scope, &argument, ty));
            }
            self.expect(")")?;
        }
        if !self.eat("is") {
            self.expect("for")?;
        }
        let query = self.statement_until(&[";"])?;
        self.scope = outer;
        let value = self.add_sql(format!("SELECT '{}'", name.replace('\'', "''")), SqlPurpose::Expression);
        let slot = self.code.add_variable(&mut self.scope, name, VariableType::Fixed(Type::Text));
        self.cursors.insert(slot, (query, arguments));
        self.emit(Op::Declare(slot, Some(value)));
        Ok(())
    }

    /// Statements up to one of `ends`.
    pub(super) fn statements(&mut self, ends: &[&str]) -> Result<()> {
        if self.depth >= MAX_DEPTH {
            return Err(crate::error::too_deep("nesting", MAX_DEPTH));
        }
        let place = self.place;
        self.depth += 1;
        while !self.is_any(ends) || self.is(1, ":=") {
            interrupt::spend(16)?;
            stack::deeper(|| self.statement())?;
            self.expect(";")?;
        }
        (self.depth, self.place) = (self.depth - 1, place);
        Ok(())
    }

    fn statement(&mut self) -> Result<()> {
        let label = self.label()?;
        self.place.0 = self.line();
        if self.is_assignment() {
            return self.assignment();
        }
        match self.text(0).to_ascii_lowercase().as_str() {
            "declare" | "begin" => self.block(label),
            "loop" | "while" | "for" | "foreach" => self.any_loop(label),
            _ if !label.is_empty() => Err(self.unexpected()),
            "if" => self.if_statement(),
            "case" => self.case_statement(),
            "exit" | "continue" => self.exit(),
            "return" => self.return_statement(),
            "raise" => self.raise(),
            "assert" => self.assertion(),
            "get" => self.diagnostics(),
            "null" => self.expect("null"),
            "" | "end" | "else" | "elsif" | "when" | "exception" | ";" => Err(self.unexpected()),
            _ => self.query_statement(),
        }
    }

    fn is_assignment(&self) -> bool {
        let parts = self.dotted();
        let next = self.text((2 * parts.len()).saturating_sub(1));
        !parts.is_empty()
            && (next == ":=" || next == "=" || next == "[" && self.code.find(self.scope, &parts).is_some())
    }

    fn assignment(&mut self) -> Result<()> {
        self.place.1 = "at assignment";
        let (first, parts) = (self.at, self.dotted());
        let (slot, _) = self.code.find(self.scope, &parts).ok_or_else(|| self.unknown_variable())?;
        self.assignable(slot)?;
        if let Some(target) = self.variable()
            && (self.eat(":=") || self.eat("="))
        {
            let value = self.expression(&[";"])?;
            self.emit(Op::Assign(target, value));
            return Ok(());
        }
        self.at = first;
        let part = self.until(&[":=", "="])?;
        self.at += 1;
        let value = self.until(&[";"])?;
        let whole = self.add_sql(format!("SELECT {part}, ({value})"), SqlPurpose::Part);
        self.emit(Op::Assign(AssignmentTarget { slot, field: None }, whole));
        Ok(())
    }
}

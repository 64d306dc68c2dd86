//! Blocks: their declarations, statements and handlers.

use super::code::{
    AssignmentTarget, EmbeddedSqlKind, ExceptionHandler, Op, RoutineCode, RoutineSignature, VariableConflict,
    VariableType,
};
use super::reader::{BodyParser, OpenConstruct, syntax_error, tokenize_body};
use crate::TypeClause;
use crate::front::parse_type_text;
use crate::statement::ddl::routine;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, interrupt, stack};

/// Limit on the nesting of statements.
const MAX_DEPTH: usize = 1_000;

/// Reads a body in PL/pgSQL.
pub fn parse(body: &str, heading: &RoutineSignature<'_>) -> Result<RoutineCode> {
    quorate_types::meter::run(|| {
        crate::lex::memory_charge::charge_parse_memory(body);
        read(body, heading)
    })
}

fn read(body: &str, heading: &RoutineSignature<'_>) -> Result<RoutineCode> {
    let (code, scope) = RoutineCode::for_signature(heading);
    let (open, cursors, pieces) = (Vec::new(), Default::default(), tokenize_body(body)?);
    let mut reader = BodyParser { heading, body, pieces, at: 0, code, scope, open, cursors, depth: 0, place: (1, "") };
    match reader.parse_body() {
        Ok(()) => Ok(reader.code),
        Err(error) => Err(error.without_span().with_context(format!(
            "compilation of PL/pgSQL function \"{}\" near line {}",
            heading.name,
            reader.line()
        ))),
    }
}

impl BodyParser<'_> {
    fn parse_body(&mut self) -> Result<()> {
        self.code.add_variable(&mut self.scope, "$0", VariableType::Result);
        self.code.found = Some(self.code.add_variable(&mut self.scope, "found", VariableType::Fixed(Type::Bool)));
        while self.eat("#") {
            self.parse_compiler_option()?;
        }
        let label = self.parse_label()?;
        self.parse_block(label)?;
        self.eat(";");
        if self.at < self.pieces.len() {
            return Err(self.unexpected_token_error());
        }
        if self.heading.has_outputs || self.heading.returns_set || self.heading.returns_void {
            self.place.1 = "at RETURN";
            self.emit(Op::Return(None));
        }
        Ok(())
    }

    fn parse_compiler_option(&mut self) -> Result<()> {
        let choices = [
            ("error", VariableConflict::Error),
            ("use_variable", VariableConflict::UseVariable),
            ("use_column", VariableConflict::UseColumn),
        ];
        if self.eat("variable_conflict") {
            let found = choices.into_iter().find(|(word, _)| self.eat(word));
            self.code.conflict = found.ok_or_else(|| self.unexpected_token_error())?.1;
        } else if !self.eat("print_strict_params off") {
            return Err(Error::unsupported("this option of PL/pgSQL is not supported", "Leave it out."));
        }
        Ok(())
    }

    /// `<<label>>`; empty if there is none.
    fn parse_label(&mut self) -> Result<String> {
        if !self.eat("<<") {
            return Ok(String::new());
        }
        let label = self.name()?;
        self.expect(">>").map(|()| label)
    }

    /// Begins a block or loop, with a scope of its own.
    pub(super) fn enter_construct(&mut self, label: String) {
        self.code.add_name(&mut self.scope, &label, None);
        self.open.push(OpenConstruct { label, again: None, exits: Vec::new() });
    }

    /// Ends a block or loop after its END, where its label may be repeated.
    pub(super) fn leave_construct(&mut self) -> Result<()> {
        let Some(OpenConstruct { label, exits, .. }) = self.open.pop() else { return Ok(()) };
        exits.into_iter().for_each(|exit| self.patch_jump(exit));
        match self.name_at(0) {
            None => Ok(()),
            Some(end) if end == label => self.name().map(drop),
            Some(end) if label.is_empty() => {
                Err(syntax_error(format!("end label \"{end}\" specified for unlabeled block")))
            }
            Some(end) => Err(syntax_error(format!("end label \"{end}\" differs from block's label \"{label}\""))),
        }
    }

    fn parse_block(&mut self, label: String) -> Result<()> {
        let outer = self.scope;
        self.enter_construct(label);
        if self.eat("declare") {
            while !self.is_word_at(0, "begin") {
                if !self.eat("declare") {
                    self.parse_declaration()?;
                }
            }
        }
        self.place = (self.line(), "during statement block entry");
        self.expect("begin")?;
        let entry = self.emit(Op::Nothing);
        self.parse_statements(&["exception", "end"])?;
        if self.eat("exception") {
            self.parse_exception_handlers(entry)?;
        }
        self.expect("end")?;
        self.scope = outer;
        self.leave_construct()
    }

    /// After EXCEPTION. The step at `entry` becomes the start of what the handlers guard.
    fn parse_exception_handlers(&mut self, entry: usize) -> Result<()> {
        let variables = self.code.add_variable(&mut self.scope, "sqlstate", VariableType::Fixed(Type::Text));
        self.code.add_variable(&mut self.scope, "sqlerrm", VariableType::Fixed(Type::Text));
        let (mut handlers, mut jumps) = (Vec::new(), vec![self.emit(Op::Jump(0))]);
        while handlers.is_empty() || self.is_word_at(0, "when") {
            self.expect("when")?;
            let mut conditions = Vec::new();
            while conditions.is_empty() || self.eat("or") {
                conditions.push(if self.eat("others") { None } else { Some(self.parse_error_condition()?.1) });
            }
            self.expect("then")?;
            handlers.push(ExceptionHandler { conditions, start: self.code.steps.len() });
            self.parse_statements(&["when", "end"])?;
            jumps.push(self.emit(Op::Jump(0)));
        }
        jumps.into_iter().for_each(|jump| self.patch_jump(jump));
        self.code.steps[entry].op = Op::Try { handlers, variables, end: self.code.steps.len() };
        Ok(())
    }

    fn parse_declaration(&mut self) -> Result<()> {
        self.place = (self.line(), "during statement block local variable initialization");
        if self.name_at(0).is_some_and(|name| self.code.is_declared_in_block(self.scope, &name)) {
            return Err(self.error_at_next_token("duplicate declaration"));
        }
        let name = self.name()?;
        if self.eat("alias for") {
            let Some(AssignmentTarget { slot, field: None }) = self.take_variable() else {
                let message = format!("variable \"{}\" does not exist", self.peek_dotted_name().join("."));
                return Err(Error::new(SqlState::UNDEFINED_OBJECT, message));
            };
            self.code.add_name(&mut self.scope, &name, Some(slot));
        } else if self.eat("cursor") || self.eat("scroll cursor") || self.eat("no scroll cursor") {
            self.parse_cursor_declaration(&name)?;
        } else {
            self.parse_variable_declaration(&name)?;
        }
        self.expect(";")
    }

    fn parse_variable_declaration(&mut self, name: &str) -> Result<()> {
        let is_constant = self.eat("constant");
        let ty = self.parse_variable_type(&[";", "collate", "not", "default", ":=", "="])?;
        let has_collation = self.eat("collate");
        if has_collation && !["\"C\"", "\"POSIX\"", "\"default\""].iter().any(|bytewise| self.eat(bytewise)) {
            return Err(Error::unsupported(
                "COLLATE of a variable is not supported",
                "Put it where the variable is used.",
            ));
        }
        let not_null = self.eat("not null");
        let has_value = self.eat("default") || self.eat(":=") || self.eat("=");
        let value = has_value.then(|| self.parse_expression(&[";"])).transpose()?;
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

    fn parse_variable_type(&mut self, ends: &[&str]) -> Result<VariableType> {
        let first = self.at;
        if let Some(AssignmentTarget { slot, field }) = self.take_variable()
            && self.eat("% type")
        {
            return Ok(VariableType::Like(slot, field));
        }
        self.at = first;
        Ok(match self.take_text_until(ends)? {
            "" => return Err(self.error_at_next_token("missing data type declaration")),
            text if text.eq_ignore_ascii_case("record") => VariableType::Record,
            text => VariableType::Written(Box::<TypeClause>::new(parse_type_text(text, routine::type_clause)?)),
        })
    }

    /// Parses a declaration after CURSOR. The variable's value is the cursor's name, which is that of the variable.
    fn parse_cursor_declaration(&mut self, name: &str) -> Result<()> {
        let (outer, mut arguments) = (self.scope, Vec::new());
        self.code.add_name(&mut self.scope, name, None);
        if self.eat("(") {
            while arguments.is_empty() || self.eat(",") {
                let (argument, ty) = (self.name()?, self.parse_variable_type(&[")", ","])?);
                arguments.push(self.code.add_variable(&mut self.scope, &argument, ty));
            }
            self.expect(")")?;
        }
        if !self.eat("is") {
            self.expect("for")?;
        }
        let query = self.parse_sql_until(&[";"])?;
        self.scope = outer;
        let value = self.add_sql(format!("SELECT '{}'", name.replace('\'', "''")), EmbeddedSqlKind::Expression);
        let slot = self.code.add_variable(&mut self.scope, name, VariableType::Fixed(Type::Text));
        self.cursors.insert(slot, (query, arguments));
        self.emit(Op::Declare(slot, Some(value)));
        Ok(())
    }

    /// Statements up to one of `ends`.
    pub(super) fn parse_statements(&mut self, ends: &[&str]) -> Result<()> {
        if self.depth >= MAX_DEPTH {
            return Err(crate::error::nesting_limit_error("nesting", MAX_DEPTH));
        }
        let place = self.place;
        self.depth += 1;
        while !self.next_is_any_of(ends) || self.is_word_at(1, ":=") {
            interrupt::spend(16)?;
            stack::with_enough_stack(|| self.statement())?;
            self.expect(";")?;
        }
        (self.depth, self.place) = (self.depth - 1, place);
        Ok(())
    }

    fn statement(&mut self) -> Result<()> {
        let label = self.parse_label()?;
        self.place.0 = self.line();
        if self.is_assignment() {
            return self.parse_assignment();
        }
        match self.text(0).to_ascii_lowercase().as_str() {
            "declare" | "begin" => self.parse_block(label),
            "loop" | "while" | "for" | "foreach" => self.parse_loop(label),
            _ if !label.is_empty() => Err(self.unexpected_token_error()),
            "if" => self.parse_if(),
            "case" => self.parse_case(),
            "exit" | "continue" => self.parse_exit_or_continue(),
            "return" => self.parse_return(),
            "raise" => self.parse_raise(),
            "assert" => self.parse_assert(),
            "get" => self.parse_get_diagnostics(),
            "null" => self.expect("null"),
            "" | "end" | "else" | "elsif" | "when" | "exception" | ";" => Err(self.unexpected_token_error()),
            _ => self.parse_query_statement(),
        }
    }

    fn is_assignment(&self) -> bool {
        let parts = self.peek_dotted_name();
        let next = self.text((2 * parts.len()).saturating_sub(1));
        !parts.is_empty()
            && (next == ":=" || next == "=" || next == "[" && self.code.resolve_variable(self.scope, &parts).is_some())
    }

    fn parse_assignment(&mut self) -> Result<()> {
        self.place.1 = "at assignment";
        let (first, parts) = (self.at, self.peek_dotted_name());
        let (slot, _) = self.code.resolve_variable(self.scope, &parts).ok_or_else(|| self.unknown_variable_error())?;
        self.check_assignable(slot)?;
        if let Some(target) = self.take_variable()
            && (self.eat(":=") || self.eat("="))
        {
            let value = self.parse_expression(&[";"])?;
            self.emit(Op::Assign(target, value));
            return Ok(());
        }
        self.at = first;
        let part = self.take_text_until(&[":=", "="])?;
        self.at += 1;
        let value = self.take_text_until(&[";"])?;
        let whole = self.add_sql(format!("SELECT {part}, ({value})"), EmbeddedSqlKind::Part);
        self.emit(Op::Assign(AssignmentTarget { slot, field: None }, whole));
        Ok(())
    }
}

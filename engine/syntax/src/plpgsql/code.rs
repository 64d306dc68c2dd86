//! `RoutineCode`: the variables of a body, its embedded SQL, and the steps that run it.

use crate::{FetchDirection, TypeClause};
use quorate_types::Type;
use quorate_types::error::SqlState;

/// An index into [`RoutineCode::sql`].
pub type EmbeddedSqlId = usize;

/// The names that are visible at one point of a body, as the index of the newest of them in `RoutineCode::names`.
pub type VariableScope = Option<usize>;

/// The variables that a trigger function begins with, in the order of their slots.
pub const TRIGGER_VARIABLES: [&str; 12] = [
    "new",
    "old",
    "tg_name",
    "tg_when",
    "tg_level",
    "tg_op",
    "tg_relid",
    "tg_relname",
    "tg_table_name",
    "tg_table_schema",
    "tg_nargs",
    "tg_argv",
];

/// The parts of a routine's signature that are needed to parse its body.
#[derive(Clone, Debug, Default)]
pub struct RoutineSignature<'a> {
    pub name: &'a str,
    /// The names of the variables that the call fills; empty for a parameter without one.
    pub given: Vec<&'a str>,
    /// The number of those variables that are parameters, and can be written as `$1`, `$2`, ...
    pub positional: usize,
    pub is_procedure: bool,
    pub has_outputs: bool,
    pub returns_set: bool,
    pub returns_void: bool,
}

/// The compiled body of a routine.
#[derive(Debug, Default)]
pub struct RoutineCode {
    /// The variables, by slot. Those that the call fills come first.
    pub variables: Vec<Variable>,
    pub sql: Vec<EmbeddedSql>,
    pub steps: Vec<Instruction>,
    pub conflict: VariableConflict,
    /// The number of parameters.
    pub positional: usize,
    /// The slot of FOUND.
    pub found: Option<usize>,
    /// The number of FOR and FOREACH loops.
    pub loops: usize,
    names: Vec<ScopeEntry>,
}

/// The meaning of a name that is both a variable and a column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum VariableConflict {
    #[default]
    Error,
    UseVariable,
    UseColumn,
}

/// A variable or alias; without a slot, the label that begins a block.
#[derive(Debug)]
struct ScopeEntry {
    text: String,
    slot: Option<usize>,
    before: VariableScope,
}

#[derive(Clone, Debug)]
pub struct Variable {
    pub name: String,
    pub ty: VariableType,
    pub is_constant: bool,
    pub not_null: bool,
    /// It is declared with COLLATE, so it does not take the collation of the arguments.
    pub has_collation: bool,
}

#[derive(Clone, Debug)]
pub enum VariableType {
    /// The type of the value that the call passes.
    Given,
    /// The routine's result type.
    Result,
    Fixed(Type),
    Written(Box<TypeClause>),
    /// The type of the variable in a slot, or of one of its fields.
    Like(usize, Option<String>),
    /// `record`: the type of the last row assigned.
    Record,
    /// The type of the last value assigned.
    Any,
}

/// An embedded statement or expression.
#[derive(Debug)]
pub struct EmbeddedSql {
    /// A whole statement; an expression has SELECT before it.
    pub text: String,
    pub scope: VariableScope,
    pub purpose: EmbeddedSqlKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EmbeddedSqlKind {
    Statement,
    /// The query of a cursor, whose rows WHERE CURRENT OF may ask for.
    Cursor,
    /// The query of a FOR loop that names no cursor.
    Loop,
    Expression,
    /// `SELECT a[i], (value)` stands for the variable `a` after `a[i] := value`.
    Part,
}

#[derive(Debug)]
pub struct Instruction {
    pub op: Op,
    /// Its line in the body; in SQL, the number of its statement.
    pub line: u32,
    /// The statement's name in the CONTEXT of an error, such as `at RAISE`.
    pub place: &'static str,
}

/// A variable that is assigned to, or one of its fields.
#[derive(Clone, Debug)]
pub struct AssignmentTarget {
    pub slot: usize,
    pub field: Option<String>,
}

/// A statement whose rows are wanted.
#[derive(Clone, Debug)]
pub enum RowSource {
    Static(EmbeddedSqlId),
    /// EXECUTE: the expressions of the text and of its parameters.
    Dynamic(EmbeddedSqlId, Vec<EmbeddedSqlId>),
}

/// The use that is made of a statement's rows.
#[derive(Debug)]
pub enum RowUsage {
    /// The statement must return no rows.
    Nothing,
    Discard,
    /// The first row is assigned to variables; with `strict` it must be the only one.
    Into {
        targets: Vec<AssignmentTarget>,
        strict: bool,
    },
    /// A CALL: for each argument, the variable that receives its output.
    Outputs(Vec<Option<AssignmentTarget>>),
    /// RETURN QUERY.
    Append,
    /// The rows are the result of a body in SQL.
    Result,
}

#[derive(Debug)]
pub enum LoopIteration {
    Range {
        from: EmbeddedSqlId,
        to: EmbeddedSqlId,
        by: Option<EmbeddedSqlId>,
        reverse: bool,
    },
    Rows(RowSource),
    /// A bound cursor: the slot of its name, and its query.
    Cursor(usize, RowSource),
    /// FOREACH, with the dimensions of each slice.
    Elements(EmbeddedSqlId, usize),
}

#[derive(Debug)]
pub enum Op {
    Nothing,
    /// Gives a variable its first value, or NULL.
    Declare(usize, Option<EmbeddedSqlId>),
    Assign(AssignmentTarget, EmbeddedSqlId),
    Jump(usize),
    JumpUnless(EmbeddedSqlId, usize),
    Run(RowSource, RowUsage),
    /// Starts the loop of this number.
    BeginLoop(usize, LoopIteration),
    /// Assigns the next item of a loop, or jumps.
    Next {
        number: usize,
        targets: Vec<AssignmentTarget>,
        exit: usize,
    },
    EndLoop(usize),
    /// The steps up to the first handler are undone if they fail. `variables` is the slot of SQLSTATE; SQLERRM follows.
    Try {
        handlers: Vec<ExceptionHandler>,
        variables: usize,
        end: usize,
    },
    Return(Option<EmbeddedSqlId>),
    ReturnNext(Option<EmbeddedSqlId>),
    Raise(Box<Raise>),
    /// RAISE without anything, in a handler.
    RaiseAgain,
    Assert(EmbeddedSqlId, Option<EmbeddedSqlId>),
    CaseNotFound,
    Diagnostics(Vec<(AssignmentTarget, DiagnosticItem)>),
    /// Opens the cursor whose name is in a slot.
    Open(usize, RowSource),
    /// FETCH; MOVE if there are no targets. A count replaces the number in the direction, and takes its sign.
    Fetch {
        cursor: usize,
        direction: FetchDirection,
        count: Option<EmbeddedSqlId>,
        targets: Vec<AssignmentTarget>,
    },
    Close(usize),
    /// COMMIT, or else ROLLBACK.
    EndTransaction(bool),
}

/// One WHEN of an EXCEPTION clause.
#[derive(Debug)]
pub struct ExceptionHandler {
    /// `None` is OTHERS.
    pub conditions: Vec<Option<SqlState>>,
    /// Its first step.
    pub start: usize,
}

#[derive(Debug)]
pub struct Raise {
    pub level: RaiseLevel,
    /// A condition as it was written, and its code.
    pub condition: Option<(String, SqlState)>,
    pub format: Option<String>,
    pub arguments: Vec<EmbeddedSqlId>,
    pub options: Vec<(DiagnosticItem, EmbeddedSqlId)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaiseLevel {
    /// DEBUG and LOG.
    Log,
    Info,
    Notice,
    Warning,
    Exception,
}

/// An item of GET DIAGNOSTICS, or an option of RAISE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiagnosticItem {
    RowCount,
    Context,
    State,
    Message,
    Detail,
    Hint,
    ErrorContext,
    Column,
    Constraint,
    Datatype,
    Table,
    Schema,
}

impl RoutineCode {
    /// Returns empty code, and the scope of the variables that the call fills.
    pub(super) fn for_signature(heading: &RoutineSignature<'_>) -> (RoutineCode, VariableScope) {
        let mut code = RoutineCode { positional: heading.positional, ..RoutineCode::default() };
        let mut scope = None;
        code.add_name(&mut scope, heading.name, None);
        for (at, name) in heading.given.iter().enumerate() {
            let slot = code.add_variable(&mut scope, name, VariableType::Given);
            if at < heading.positional {
                code.add_name(&mut scope, &format!("${}", at + 1), Some(slot));
            }
        }
        (code, scope)
    }

    /// Code for a statement that EXECUTE runs: it sees `positional` parameters, and no names.
    pub fn with_positional_parameters(positional: usize) -> RoutineCode {
        RoutineCode { positional, ..RoutineCode::default() }
    }

    pub(super) fn add_name(&mut self, scope: &mut VariableScope, text: &str, slot: Option<usize>) {
        self.names.push(ScopeEntry { text: text.to_owned(), slot, before: *scope });
        *scope = Some(self.names.len() - 1);
    }

    pub(super) fn add_variable(&mut self, scope: &mut VariableScope, name: &str, ty: VariableType) -> usize {
        self.variables.push(Variable {
            name: name.to_owned(),
            ty,
            is_constant: false,
            not_null: false,
            has_collation: false,
        });
        self.add_name(scope, name, Some(self.variables.len() - 1));
        self.variables.len() - 1
    }

    fn visible_names(&self, scope: VariableScope) -> impl Iterator<Item = &ScopeEntry> {
        let name = |scope: VariableScope| scope.map(|at| &self.names[at]);
        std::iter::successors(name(scope), move |last| name(last.before))
            .inspect(|_| quorate_types::meter::spend_or_unwind(1))
    }

    /// Whether the innermost block has a variable of this name.
    pub(super) fn is_declared_in_block(&self, scope: VariableScope, text: &str) -> bool {
        self.visible_names(scope).take_while(|name| name.slot.is_some()).any(|name| name.text == text)
    }

    /// The slot of the variable that a dotted name begins with, and how many of its parts that takes: two with a label.
    pub fn resolve_variable(&self, scope: VariableScope, parts: &[String]) -> Option<(usize, usize)> {
        let (first, mut in_block) = (parts.first()?, None);
        for name in self.visible_names(scope).filter(|_| parts.len() > 1) {
            match (name.slot, in_block) {
                (Some(slot), None) if name.text == parts[1] => in_block = Some(slot),
                (None, Some(slot)) if name.text == *first => return Some((slot, 2)),
                (None, _) => in_block = None,
                _ => {}
            }
        }
        self.visible_names(scope).filter(|name| name.text == *first).find_map(|name| Some((name.slot?, 1)))
    }
}

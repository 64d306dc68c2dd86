//! The definition of one view or routine, to read or to edit: `\sv`, `\sf`, `\ev`, `\ef`.

use super::definitions::query_text_rows;
use super::literal;
use super::routines::CREATE_ROUTINE_SQL;
use crate::client::SqlError;
use crate::repl::script::Script;
use crate::repl::shell::Shell;

const NEW_VIEW: &str = "CREATE VIEW name AS\nSELECT";
const NEW_FUNCTION: &str = "CREATE FUNCTION name()\nRETURNS integer\nLANGUAGE sql\nAS $function$\n\n$function$";

/// The statement that replaces a view by itself.
pub(super) fn of_view(shell: &mut Shell, name: &str) -> Result<String, SqlError> {
    // The options are part of it, since a replacement without them would drop a check option or a security barrier.
    let sql = format!(
        "SELECT relkind, format('%s.%I', relnamespace::regnamespace, relname), \
                ' WITH (' || array_to_string(reloptions, ', ') || ')', pg_get_viewdef(oid, true) \
         FROM pg_class WHERE oid = to_regclass({})",
        literal(name)
    );
    match query_text_rows(shell, &sql)?.pop() {
        Some([kind, view, options, query]) if kind == "v" => {
            Ok(format!("CREATE OR REPLACE VIEW {view}{options} AS\n{}", query.trim_end_matches(';')))
        }
        Some(_) => Err(SqlError::usage_error(format!("{name} is not a view"))
            .with_hint(format!(".schema {name} shows the definition of a table or a materialized view."))),
        None => Err(SqlError::usage_error(format!("there is no view {name}")).with_hint("\\dv lists them.")),
    }
}

/// The statement that creates a routine.
pub(super) fn of_routine(shell: &mut Shell, name: &str) -> Result<String, SqlError> {
    let ty = if name.contains('(') { "regprocedure" } else { "regproc" };
    let sql = format!("SELECT {CREATE_ROUTINE_SQL} FROM pg_proc p WHERE p.oid = {}::{ty}", literal(name));
    let found = query_text_rows(shell, &sql)?.pop();
    let [create] = found.ok_or_else(|| SqlError::usage_error(format!("there is no function {name}")))?;
    Ok(create.trim_end().to_owned())
}

/// `\ef [FUNCTION]`, `\ev [VIEW]`. A definition has no semicolon, so the saved text waits at the prompt, as in psql.
pub(super) fn edit(shell: &mut Shell, command: &str, name: &str, script: &mut Script) -> Result<(), SqlError> {
    let definition = match (command, name) {
        ("\\ev", "") => NEW_VIEW.to_owned(),
        ("\\ev", view) => of_view(shell, view)?,
        (_, "") => NEW_FUNCTION.to_owned(),
        (_, routine) => of_routine(shell, routine)?,
    };
    script.discard_interrupted_statement();
    let last = std::mem::replace(&mut shell.last, definition);
    let done = shell.edit(None);
    shell.last = last;
    done
}

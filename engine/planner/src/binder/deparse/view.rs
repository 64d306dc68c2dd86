//! The query of a view as `pg_get_viewdef` shows it. The original text is updated to the current names. Then `query.rs`
//! lays it out as PostgreSQL does, if it can deparse all its clauses.
//!
//! ```text
//!   kept                                 after t became u, and a became b
//!   SELECT t.a FROM t                    SELECT t.b AS a FROM u t
//!   SELECT a FROM t FULL JOIN s USING (a)    SELECT a FROM u t(a, c) FULL JOIN s USING (a)
//! ```
//! Where a name could come to mean something else, as in USING, the relation gets a list that gives its columns their old names.
//!
//! Invariant: CREATE VIEW on the text, without a list of columns, makes the same view, and that view shows the same
//! text.

use super::members::qualify_extension_members;
use crate::binder::query::column_name::name_of;
use crate::binder::scope::ident;
use crate::binder::view::{with_parsed_query, with_view_stack};
use crate::binder::{BindContext, Binder};
use crate::catalog::names::{object_sql_name, parse_qualified};
use crate::catalog::routine::Routine;
use crate::catalog::stored::{FromRelation, NameRef, NameTarget};
use crate::catalog::{CatalogView, ColumnId, Relation, SearchPath, StoredSql, Table, View, quote_ident};
use crate::parser::{TokenOutline, stack_allowance_for};
use quorate_sort::IndirectSort;
use quorate_types::error::{Error, Result};
use quorate_types::{ObjectKind, TypeContext};
use sqlparser::ast::{SelectItem, SetExpr};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The query of a view as a session with this search path and these settings would write it; `None` for a table.
pub fn view_text(
    catalog: &CatalogView,
    path: &SearchPath,
    types: &TypeContext,
    table: &Table,
    pretty: bool,
) -> Option<String> {
    let sql = text_with_current_names(catalog, path, table)?;
    let context = BindContext { catalog, path, sql: &sql, parameters: &[], literals: false, actor: None };
    let laid_out = quorate_types::meter::run(|| {
        with_view_stack(context, stack_allowance_for(&sql), |mut binder| {
            (binder.types, binder.views.only_defines, binder.reads_as_stored) = (types.clone(), true, true);
            (binder.layout_if_round_trips(&sql, pretty), binder.views.max_room)
        })
    });
    let as_written = || {
        qualify_extension_members(context, &|binder| with_parsed_query(&sql, |tree, _| binder.subquery(tree).map(drop)))
    };
    Some(format!("{};", laid_out.ok().flatten().unwrap_or_else(|| format!(" {}", as_written()))))
}

impl Binder<'_> {
    /// The query in PostgreSQL's layout, if that is read again as a query with the same columns.
    fn layout_if_round_trips(&mut self, sql: &str, pretty: bool) -> Result<Option<String>> {
        let columns = |binder: &mut Self, sql: &str| {
            let (query, names) = with_parsed_query(sql, |tree, _| binder.subquery(tree))?;
            Ok::<_, Error>((names, query.columns.into_iter().map(|col| col.ty).collect::<Vec<_>>()))
        };
        let before = columns(self, sql)?;
        let text = with_parsed_query(sql, |tree, _| self.query_text(tree, &before.0, pretty))?;
        Ok((columns(self, &text)? == before).then_some(text))
    }
}

/// The original text, with the current names.
pub(in crate::binder) fn text_with_current_names(
    catalog: &CatalogView,
    path: &SearchPath,
    table: &Table,
) -> Option<String> {
    let view = table.view.as_deref()?;
    let mut text = ViewTextEditor::new(catalog, path, view);
    let wanted: Vec<&str> = table.visible_columns().map(|(_, column)| column.name.as_str()).collect();
    let is_named = text.preserve_output_labels(&wanted, 0);
    let query = text.finish();
    if is_named {
        return Some(query);
    }
    let (alias, names) = (quote_ident(&table.name), wanted.iter().map(|name| quote_ident(name)).collect::<Vec<_>>());
    let items: Vec<String> = names.iter().map(|name| format!("{alias}.{name}")).collect();
    Some(format!("SELECT {}\n   FROM ({}) {alias}({})", items.join(",\n    "), query, names.join(", ")))
}

/// A statement of a standard body with the current names. The expression of RETURN cannot have a label.
pub(in crate::binder) fn statement_text(
    catalog: &CatalogView,
    path: &SearchPath,
    routine: &Routine,
    statement: &StoredSql,
    is_return: bool,
) -> String {
    let view = View { query: statement.clone(), ..View::default() };
    let mut text = ViewTextEditor::new(catalog, path, &view);
    text.number_ambiguous_parameters(routine);
    text.preserve_output_labels(&[], usize::from(is_return));
    text.finish()
}

struct ViewTextEditor<'t> {
    catalog: &'t CatalogView,
    path: &'t SearchPath,
    view: &'t View,
    outline: TokenOutline<'t>,
    /// The words that may name a column, other than as a field of a relation in FROM.
    bare: BTreeSet<String>,
    edits: Vec<(Range<usize>, String)>,
    /// The old names of the columns that are shown under new ones, by their first byte.
    renamed: BTreeMap<usize, String>,
}

impl<'t> ViewTextEditor<'t> {
    fn new(catalog: &'t CatalogView, path: &'t SearchPath, view: &'t View) -> ViewTextEditor<'t> {
        let outline = TokenOutline::of(view.query.original_text());
        let fields = view.query.name_refs().iter().filter(|place| matches!(place.name, NameTarget::Field(..)));
        let fields: BTreeSet<usize> = fields.map(|place| place.bytes.end).collect();
        let is_bare = |at: &usize| {
            !fields.contains(&outline.pieces[*at].bytes.end)
                && !outline.is_preceded_by(*at, "as")
                && !outline.is_word_at(at + 1, ".")
        };
        let bare = (0..outline.pieces.len()).filter(is_bare).filter_map(|at| outline.name(at)).collect();
        let edits = view.query.respelling_edits(catalog, path.database, Some(path));
        let mut text = ViewTextEditor { catalog, path, view, outline, bare, edits, renamed: BTreeMap::new() };
        text.update_names();
        text
    }

    fn finish(mut self) -> String {
        self.edits.indirect_sort_by_key(|(bytes, _)| (bytes.start, bytes.end));
        let text = self.catalog.with_stars_expanded(&self.view.query.edited(self.edits));
        self.catalog.qualify_built_in_calls(self.path, &text).into_owned()
    }

    /// Calls a parameter by its number if its name would now mean something else.
    fn number_ambiguous_parameters(&mut self, routine: &Routine) {
        let relation = |place: &NameRef| match &place.name {
            NameTarget::Source(FromRelation { relation: id, .. }) | NameTarget::Target(id, _) => Some(*id),
            _ => None,
        };
        let places = self.view.query.name_refs();
        let columns = places.iter().filter_map(relation).flat_map(|id| self.catalog.attributes_of(id));
        let columns: BTreeSet<&str> = columns.map(|(_, name)| name).collect();
        for NameRef { bytes, name } in places {
            let NameTarget::Variable(slot) = name else { continue };
            let is_lost = match parse_qualified(&self.outline.text[bytes.clone()]).as_deref() {
                Some([name]) => columns.contains(name.as_str()),
                parts => parts.and_then(<[_]>::first) != Some(&routine.name),
            };
            self.edits.extend(is_lost.then(|| (bytes.clone(), format!("(${})", slot + 1))));
        }
    }

    /// Gives relations and their columns their current names, and records the names that differ from those in the text.
    fn update_names(&mut self) {
        let (view, mut columns) = (self.view, Vec::new());
        let last_part = |text: &str| parse_qualified(text).and_then(|mut parts| parts.pop());
        for (bytes, new) in self.edits.iter().filter(|(bytes, _)| !bytes.is_empty()) {
            let old = last_part(&self.outline.text[bytes.clone()]).filter(|old| last_part(new).as_ref() != Some(old));
            self.renamed.extend(old.map(|old| (bytes.start, old)));
        }
        for place in view.query.name_refs() {
            match &place.name {
                NameTarget::Source(source) => {
                    columns.push((source, self.rename_from_item(&place.bytes, source, columns.len())))
                }
                NameTarget::Target(id, alias) => {
                    let Some(name) = object_sql_name(self.catalog, Some(self.path), ObjectKind::Relation, *id) else {
                        continue;
                    };
                    let alias = alias.as_ref().filter(|alias| last_part(&name).as_ref() != Some(alias));
                    let alias = alias.map(|alias| format!(" AS {}", quote_ident(alias)));
                    self.edits.push((place.bytes.clone(), name + &alias.unwrap_or_default()));
                }
                _ => {}
            }
        }
        for place in view.query.name_refs() {
            if let NameTarget::Field(number, id) = &place.name
                && let Some((source, now)) = columns.get(*number)
                && let (Some(old), Some(new)) = (name_in(&source.columns, *id), name_in(now, *id))
                && old != new
            {
                self.renamed.insert(place.bytes.start, old.to_owned());
                self.edits.push((place.bytes.clone(), format!("{}.{}", quote_ident(&source.alias), quote_ident(new))));
            }
        }
    }

    /// Names a relation in FROM; returns the names under which the text then has its columns.
    fn rename_from_item(
        &mut self,
        bytes: &Range<usize>,
        source: &FromRelation,
        number: usize,
    ) -> Vec<(ColumnId, String)> {
        let Some(relation) = self.catalog.relation(source.relation) else { return Vec::new() };
        let now: Vec<(ColumnId, String)> = match &relation {
            Relation::Table(table) => table.visible_columns().map(|(_, it)| (it.id, it.name.clone())).collect(),
            _ => source.columns.clone(),
        };
        // A WITH query of the same name would hide it.
        let is_hidden = (0..self.outline.pieces.len()).any(|at| {
            let next = if self.outline.is_word_at(at + 1, "(") {
                self.outline.closing_paren_index(at + 1) + 1
            } else {
                at + 1
            };
            let opens = self.outline.is_word_at(next, "as")
                && ["(", "materialized", "not"].iter().any(|it| self.outline.is_word_at(next + 1, it));
            opens && self.outline.name(at).as_deref() == Some(relation.name())
        });
        let path = Some(self.path).filter(|_| !is_hidden);
        let name = object_sql_name(self.catalog, path, ObjectKind::Relation, source.relation).unwrap_or_default();
        self.edits.push((bytes.clone(), name));
        let (alias, has_list) = self.alias_after(bytes, source);
        let own = quote_ident(&source.alias);
        if now == source.columns || !has_list && !self.may_capture_bare_name(source, &now) {
            if source.schema.is_some() && relation.name() != source.alias {
                self.edits.push((alias, format!(" {own}")));
            }
            return now;
        }
        let listed = |(id, name): &(ColumnId, String)| match name_in(&source.columns, *id) {
            Some(old) => quote_ident(old),
            None if self.joins_by_name()
                || self.bare.contains(name)
                || source.columns.iter().any(|(_, old)| old == name) =>
            {
                quote_ident(&format!("{name}_{}", number + 1))
            }
            None => quote_ident(name),
        };
        let list: Vec<String> = now.iter().map(listed).collect();
        self.edits.push((alias, format!(" {own}({})", list.join(", "))));
        Vec::new()
    }

    /// The bytes of the alias after the name of a relation, and whether it names columns.
    fn alias_after(&self, name: &Range<usize>, source: &FromRelation) -> (Range<usize>, bool) {
        let outline = &self.outline;
        let mut at = outline.token_index_at_byte(name.end);
        at += usize::from(outline.is_word_at(at, "*"));
        let start = outline.pieces[at - 1].bytes.end;
        if source.schema.is_some() {
            return (start..start, false);
        }
        at += usize::from(outline.is_word_at(at, "as"));
        let has_list = outline.is_word_at(at + 1, "(");
        let last = if has_list { outline.closing_paren_index(at + 1) } else { at };
        (start..outline.pieces.get(last).map_or(start, |piece| piece.bytes.end), has_list)
    }

    /// Whether a column that was added or renamed could change the meaning of a name without relation.
    fn may_capture_bare_name(&self, source: &FromRelation, now: &[(ColumnId, String)]) -> bool {
        now.iter().any(|(id, name)| {
            let old = name_in(&source.columns, *id);
            let is_bare = self.bare.contains(name) || old.is_some_and(|old| self.bare.contains(old));
            old != Some(name.as_str()) && (is_bare || self.joins_by_name())
        })
    }

    fn joins_by_name(&self) -> bool {
        self.bare.contains("natural")
    }

    /// Keeps the names of the items of all select lists, and gives those of the result the names of the view's columns.
    /// The first `skipped` lists are left alone. False if the result has no select list for that.
    fn preserve_output_labels(&mut self, wanted: &[&str], skipped: usize) -> bool {
        let outline = self.outline.clone();
        let selects = (0..outline.pieces.len()).filter(|at| outline.is_keyword(*at, "select"));
        let first = ["select", "union", "intersect", "except"];
        let result = (0..outline.pieces.len())
            .find(|at| outline.pieces[*at].depth == 0 && first.iter().any(|word| outline.is_keyword(*at, word)));
        let mut is_named = self.view.names == wanted;
        for select in selects.skip(skipped) {
            let items = outline.select_item_ranges(select);
            let is_result = Some(select) == result && items.len() == wanted.len();
            is_named |= is_result;
            for (place, item) in items.into_iter().enumerate() {
                let own = self.view.names.get(place).filter(|own| is_result && *own != wanted[place]);
                self.set_item_label(item, own.map(|_| wanted[place]));
                if let Some(own) = own {
                    self.replace_name_by_position(select, own, place + 1);
                }
            }
        }
        is_named
    }

    /// Gives an item the name `wanted`, or else the one that it had before its columns were renamed.
    fn set_item_label(&mut self, item: Range<usize>, wanted: Option<&str>) {
        let bytes = self.outline.bytes(item.clone());
        if wanted.is_none() && self.renamed.range(bytes.clone()).next().is_none() {
            return;
        }
        let (name, has_label) = name_of_item(&self.outline.text[bytes.clone()]);
        let is_lost = |name: &&str| !has_label && self.renamed.range(bytes.clone()).any(|(_, old)| old == name);
        let Some(name) = wanted.or(name.as_deref().filter(is_lost)).map(quote_ident) else { return };
        let last = item.end - 1;
        self.edits.push(match has_label {
            true if self.outline.is_preceded_by(last, "as") => (self.outline.bytes(last..item.end), name),
            true => (self.outline.bytes(last..item.end), format!("AS {name}")),
            false => (bytes.end..bytes.end, format!(" AS {name}")),
        });
    }

    /// Makes the keys of ORDER BY, GROUP BY and DISTINCT ON that name an item of the result give its position.
    fn replace_name_by_position(&mut self, select: usize, name: &str, position: usize) {
        let outline = &self.outline;
        let is_on = outline.is_word_at(select + 1, "distinct") && outline.is_word_at(select + 2, "on");
        let on = if is_on { select + 4..outline.closing_paren_index(select + 3) } else { 0..0 };
        let by =
            (select..outline.pieces.len()).find(|at| outline.pieces[*at].depth == 0 && outline.is_word_at(*at, "by"));
        let keys = by.map_or(0..0, |by| by..outline.pieces.len());
        let keys =
            on.filter(|at| outline.pieces[*at].depth == 1).chain(keys.filter(|at| outline.pieces[*at].depth == 0));
        for at in keys.filter(|at| outline.name(*at).as_deref() == Some(name)) {
            let begins = ["by", ",", "("].iter().any(|word| outline.is_preceded_by(at, word));
            let ends = matches!(outline.token_text(at + 1), "" | "," | ")") || outline.name(at + 1).is_some();
            if begins && ends {
                self.edits.push((outline.bytes(at..at + 1), position.to_string()));
            }
        }
    }
}

fn name_in(columns: &[(ColumnId, String)], id: ColumnId) -> Option<&str> {
    columns.iter().find(|(known, _)| *known == id).map(|(_, name)| name.as_str())
}

/// The name of an item of a select list, and whether a label gives it.
pub(in crate::binder) fn name_of_item(item: &str) -> (Option<String>, bool) {
    let found = with_parsed_query(&format!("SELECT {item}"), |query, _| {
        let SetExpr::Select(select) = &*query.body else { return Ok((None, false)) };
        Ok(match select.projection.first() {
            Some(SelectItem::ExprWithAlias { expr: _, alias }) => (Some(ident(alias)), true),
            Some(SelectItem::UnnamedExpr(expr)) => (name_of(expr), false),
            _ => (None, false),
        })
    });
    found.unwrap_or_default()
}

//! `CREATE TABLE (LIKE source INCLUDING ...)`: copies the columns of a relation, with their defaults, constraints and
//! indexes.

use super::key::{first_free_numbered_name, has_constraint, index_column_names};
use crate::binder::Binder;
use crate::binder::scope::name_span;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{CONSTRAINT_COMMENT_COLUMN, Column, ColumnId, Index, Relation, StatisticsObject, Table};
use crate::parser::LikeClause;
use crate::plan::RequiredPrivilege;
use crate::plan::changes::ddl::{CommentOn, CreateTable, NewCheck};
use quorate_types::Type;
use quorate_types::error::{Result, SqlState};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A relation whose columns were copied.
pub(in crate::binder) struct LikeSource<'l> {
    like: &'l LikeClause,
    source: Arc<Table>,
    /// The ids of its columns in the new table.
    ids: BTreeMap<ColumnId, ColumnId>,
}

impl LikeSource<'_> {
    fn new_column_id(&self, id: ColumnId) -> ColumnId {
        self.ids.get(&id).copied().unwrap_or(id)
    }

    /// An index of the source over the new columns.
    fn remap_index(&self, index: &Index) -> Index {
        let mut index = Index { parent: None, is_identity: false, is_clustered: false, ..index.clone() };
        index.columns.iter_mut().for_each(|key| key.column = self.new_column_id(key.column));
        index.include.iter_mut().for_each(|column| *column = self.new_column_id(*column));
        index.stored_sql_mut().for_each(|text| *text = text.remap_columns(&|id| self.new_column_id(id)));
        index
    }
}

impl Binder<'_> {
    /// Adds the columns of the source to the new table.
    pub(super) fn copy_columns_of<'l>(
        &mut self,
        like: &'l LikeClause,
        table: &mut Table,
        made: &mut CreateTable,
        taken: &mut Vec<String>,
    ) -> Result<LikeSource<'l>> {
        let (source, span) = (self.like_source(like)?, name_span(&like.source));
        super::create::check_column_count(table.columns.len() + source.visible_columns().count())?;
        let ids =
            source.visible_columns().map(|(_, column)| column.id).zip((table.next_column..).map(ColumnId)).collect();
        let copy = LikeSource { like, source: source.clone(), ids };
        for (_, old) in source.visible_columns() {
            if table.position_of_name(&old.name).is_some() {
                return self.fail(
                    SqlState::DUPLICATE_COLUMN,
                    format!("column \"{}\" specified more than once", old.name),
                    span,
                );
            }
            let mut column = Column::new(&old.name, old.ty.clone());
            // The new table has no rows, so a constraint that was NOT VALID is valid for it.
            (column.nullable, column.not_null_name) = match source.pending_not_null(old.id) {
                Some(check) => (false, check.name.clone()),
                None => (old.nullable, old.not_null_name.clone()),
            };
            if let Some(sequence) = self.identity_sequence(&source, old.id).filter(|_| like.includes("identity")) {
                let name = self.choose_name(table.schema, &table.name, Some(&old.name), "seq", taken);
                taken.push(name.clone());
                made.serials.push((table.columns.len(), name, sequence.options.clone()));
                column.identity = old.identity;
            } else if old.identity.is_none() && like.includes(if old.generated { "generated" } else { "defaults" }) {
                column.default =
                    old.default.as_ref().map(|default| default.remap_columns(&|id| copy.new_column_id(id)));
                (column.generated, column.is_virtual) = (old.generated, old.is_virtual);
            }
            self.copy_comment(&copy, (source.id.0, old.id.0), CommentOn::Column(copy.new_column_id(old.id)), made);
            table.add_column(column);
        }
        Ok(copy)
    }

    fn like_source(&self, like: &LikeClause) -> Result<Arc<Table>> {
        let as_type = sqlparser::ast::DataType::Custom(like.source.clone(), Vec::new());
        if self.find_relation(&like.source)?.is_none()
            && let Ok(ty) = self.data_type(&as_type)
            && let Type::Row(row) = &ty
        {
            self.require_type_use(&ty);
            return Ok(table_from_columns(row.fields.iter().map(|(name, ty)| Column::new(name, ty.clone()))));
        }
        let relation = self.relation(&like.source)?;
        self.require_privilege(RequiredPrivilege::Object {
            class: ObjectClass::Table,
            id: relation.oid(),
            rights: Rights::SELECT,
            any: false,
        });
        match relation {
            Relation::Table(table) => Ok(table),
            Relation::Virtual(system) => {
                Ok(table_from_columns(system.columns.iter().map(|(name, ty)| Column::new(name, ty.clone()))))
            }
            other => {
                let message = format!("relation \"{}\" is invalid in LIKE clause", other.name());
                self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(&like.source))
            }
        }
    }

    /// Copies the indexes of the source, under names of the new table.
    pub(super) fn copy_indexes(
        &mut self,
        copy: &LikeSource<'_>,
        table: &mut Table,
        made: &mut CreateTable,
        taken: &mut Vec<String>,
    ) -> Result<()> {
        let source = &copy.source;
        if !copy.like.includes("indexes") {
            return Ok(());
        }
        for old in source
            .all_indexes()
            .skip(usize::from(!source.has_primary_key()))
            .filter(|index| index.ready && !index.columns.is_empty())
        {
            let (mut index, is_primary) = (copy.remap_index(old), source.is_primary_key(old));
            if is_primary && (!table.primary.columns.is_empty() || table.indexes.iter().any(|it| it.primary_key)) {
                let message = format!("multiple primary keys for table \"{}\" are not allowed", table.name);
                return self.fail(SqlState::INVALID_TABLE_DEFINITION, message, name_span(&copy.like.source));
            }
            let columns = index_column_names(table, &index);
            index.name = match (is_primary, index.constraint) {
                (true, _) => self.choose_constraint_name(table, None, "pkey", taken),
                (false, true) => {
                    self.choose_constraint_name(table, Some(&columns), super::key::constraint_label(&index), taken)
                }
                (false, false) => self.choose_name(table.schema, &table.name, Some(&columns), "idx", taken),
            };
            taken.push(index.name.clone());
            for part in [0, CONSTRAINT_COMMENT_COLUMN] {
                self.copy_comment(copy, (old.oid(), part), CommentOn::Index(index.name.clone(), part), made);
            }
            if is_primary && !index.primary_key {
                table.primary = index.clone();
                made.copied.primary = Some(index);
            } else {
                table.indexes.push(index.clone());
                made.copied.indexes.push(index);
            }
        }
        Ok(())
    }

    /// Copies the CHECK constraints of the source, with their names.
    pub(super) fn copy_checks(&mut self, copy: &LikeSource<'_>, table: &Table, made: &mut CreateTable) -> Result<()> {
        for check in copy.source.checks.iter().filter(|check| copy.like.includes("constraints") && !check.is_not_null) {
            let name = check.name.clone();
            if has_constraint(table, &name) || made.checks.iter().any(|known| known.name == name) {
                let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
                return self.fail(SqlState::DUPLICATE_OBJECT, message, name_span(&copy.like.source));
            }
            let expression = check.expression.remap_columns(&|id| copy.new_column_id(id));
            let condition = self.stored_condition(table, &expression)?;
            self.copy_comment(copy, (check.id, 0), CommentOn::Check(name.clone()), made);
            made.checks.push(NewCheck { name, expression, condition, is_not_null: false });
        }
        Ok(())
    }

    /// Copies the statistics objects of the source, under names of the new table.
    pub(super) fn copy_statistics(&self, copy: &LikeSource<'_>, table: &Table, made: &mut CreateTable) {
        let (catalog, copied) = (self.context.catalog, &mut made.copied.statistics);
        for old in catalog.statistics_objects_of(copy.source.id).filter(|_| copy.like.includes("statistics")) {
            let names = old.columns.iter().filter_map(|id| Some(copy.source.column(*id)?.name.as_str()));
            let keys = Vec::from_iter(names.chain(old.expressions.iter().map(|_| "expr"))).join("_");
            let is_taken = |name: &str| {
                catalog.statistics_object_in(table.schema, name).is_some() || copied.iter().any(|it| it.0.name == name)
            };
            let new = StatisticsObject {
                name: first_free_numbered_name(&table.name, Some(&keys), "stat", &is_taken),
                columns: old.columns.iter().map(|id| copy.new_column_id(*id)).collect(),
                expressions: old
                    .expressions
                    .iter()
                    .map(|text| text.remap_columns(&|id| copy.new_column_id(id)))
                    .collect(),
                kinds: old.kinds.clone(),
                ..StatisticsObject::default()
            };
            let comment = catalog.comment(old.id, 0).filter(|_| copy.like.includes("comments"));
            copied.push((new, comment.map(str::to_owned)));
        }
    }

    fn copy_comment(&self, copy: &LikeSource<'_>, (object, part): (u32, u32), on: CommentOn, made: &mut CreateTable) {
        let comment = self.context.catalog.comment(object, part).filter(|_| copy.like.includes("comments"));
        made.copied.comments.extend(comment.map(|comment| (on, comment.to_owned())));
    }
}

/// A source that has columns and nothing else.
fn table_from_columns(columns: impl Iterator<Item = Column>) -> Arc<Table> {
    let mut table = Table { next_column: 1, ..Table::default() };
    for column in columns {
        table.add_column(column);
    }
    Arc::new(table)
}

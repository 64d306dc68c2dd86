//! A catalog for tests: DDL applied to descriptors, without storage.

use quorate_planner::binder::BindContext;
use quorate_planner::catalog::*;
use quorate_planner::compile::plan;
use quorate_planner::optimizer::OptimizerOptions;
use quorate_planner::parser::parse;
use quorate_planner::plan::changes::ddl::{AlterAction, CreateTable, NewIndex};
use quorate_planner::plan::{Ddl, Plan, PlanBody};
use quorate_types::Type;

pub(super) struct World {
    view: CatalogView,
    path: SearchPath,
    next: u32,
}

impl World {
    pub(super) fn new(ddl: &str) -> World {
        let database =
            Database { id: DatabaseId(5), name: "postgres".into(), locale: Default::default(), is_template: false };
        let schema = Schema { id: SchemaId(2200), database: database.id, name: "public".into(), node: None };
        let view = CatalogView::new(1, [Descriptor::Database(database), Descriptor::Schema(schema)]);
        let path = SearchPath::new(DatabaseId(5), vec!["public".into()]);
        let mut world = World { view, path, next: FIRST_USER_OID };
        for statement in parse(ddl).unwrap() {
            let mut planned = plan(&statement, world.context(ddl, &[]), OptimizerOptions::default()).unwrap();
            let body = std::mem::replace(&mut planned.body, PlanBody::Nothing);
            let PlanBody::Ddl(ddl) = body else { panic!("not DDL") };
            world.apply(*ddl);
        }
        world
    }

    pub(super) fn context<'a>(&'a self, sql: &'a str, parameters: &'a [Option<Type>]) -> BindContext<'a> {
        BindContext { catalog: &self.view, path: &self.path, sql, parameters, literals: false, actor: None }
    }

    pub(super) fn plan(&self, sql: &str, parameters: &[Option<Type>]) -> quorate_types::error::Result<Plan> {
        self.plan_with(sql, parameters, OptimizerOptions::default())
    }

    pub(super) fn plan_with(
        &self,
        sql: &str,
        parameters: &[Option<Type>],
        options: OptimizerOptions,
    ) -> quorate_types::error::Result<Plan> {
        let statements = parse(sql)?;
        plan(&statements[0], self.context(sql, parameters), options)
    }

    /// Plans the fingerprint of a text, as the plan cache does.
    pub(super) fn plan_fingerprint(&self, sql: &str) -> quorate_types::error::Result<Plan> {
        let found = quorate_planner::parser::fingerprint(sql).expect("has a fingerprint");
        let statements = parse(found.sql())?;
        let parameters = found.parameter_types();
        let context = BindContext { literals: true, ..self.context(found.sql(), &parameters) };
        plan(&statements[0], context, OptimizerOptions::default())
    }

    /// The table that was made first.
    pub(super) fn first_table(&self) -> &Table {
        self.view.tables_of(DatabaseId(5)).min_by_key(|table| table.id).unwrap()
    }

    pub(super) fn change_tables(&mut self, change: fn(&mut Table)) {
        for mut table in self.view.tables_of(DatabaseId(5)).map(|table| Table::clone(table)).collect::<Vec<_>>() {
            change(&mut table);
            self.view = self.view.with(Descriptor::Table(table));
        }
    }

    fn id(&mut self) -> u32 {
        self.next += 1;
        self.next
    }

    fn apply(&mut self, ddl: Ddl) {
        match ddl {
            Ddl::CreateTable(create) => self.create(*create),
            Ddl::CreateIndex { table, index, .. } => {
                let mut table = Table::clone(&table);
                table.indexes.push(self.index(index));
                self.view = self.view.with(Descriptor::Table(table));
            }
            Ddl::AlterTable { table, actions } => {
                for action in actions {
                    let AlterAction::AddForeignKey { key, .. } = action else { panic!("not in tests") };
                    self.add_foreign_key(table.id, key);
                }
            }
            other => panic!("not in tests: {other:?}"),
        }
    }

    fn index(&mut self, index: NewIndex) -> Index {
        Index { id: IndexId(self.id()), has_shapes: true, ..index }
    }

    fn create(&mut self, create: CreateTable) {
        let id = TableId(self.id());
        let mut columns = create.columns;
        for (place, name, _) in &create.serials {
            columns[*place].default = Some(quorate_planner::plan::changes::ddl::sequence_default(name));
        }
        let primary = match create.primary_key {
            Some(key) => self.index(key),
            None => {
                let row_id = ColumnId(columns.len() as u32 + 1);
                columns.push(Column { id: row_id, nullable: false, hidden: true, ..Column::new("rowid", Type::Int8) });
                let columns = vec![IndexColumn::ascending(row_id)];
                Index { id: IndexId(self.id()), columns, unique: true, ready: true, ..Index::default() }
            }
        };
        let indexes = create.unique.into_iter().map(|index| self.index(index)).collect();
        let checks = create
            .checks
            .into_iter()
            .map(|check| CheckConstraint {
                id: 0,
                name: check.name,
                expression: check.expression,
                validated: true,
                is_not_null: false,
            })
            .collect();
        let table = Table {
            id,
            schema: create.schema,
            name: create.name,
            next_column: columns.len() as u32 + 1,
            columns,
            primary,
            indexes,
            checks,
            ..Table::default()
        };
        self.view = self.view.with(Descriptor::Table(table));
        for key in create.foreign_keys {
            self.add_foreign_key(id, key);
        }
    }

    fn add_foreign_key(&mut self, child: TableId, key: quorate_planner::plan::changes::ddl::NewForeignKey) {
        let id = self.id();
        let mut table = Table::clone(self.view.table(child).unwrap());
        let key = ForeignKey { id, ..key.descriptor(child, true) };
        let parent = key.parent;
        table.foreign_keys.push(key);
        self.view = self.view.with(Descriptor::Table(table));
        let mut parent = Table::clone(self.view.table(parent).unwrap());
        parent.referenced_by.push(IncomingForeignKey { child, foreign_key: id, suspended: false });
        self.view = self.view.with(Descriptor::Table(parent));
    }
}

//! SeaORM, with its own migrations.

use chrono::{DateTime, NaiveDate};
use quorate::Database;
use sea_orm::entity::prelude::*;
use sea_orm::sea_query::extension::postgres::PgExpr;
use sea_orm::{IntoActiveModel, QueryOrder, RuntimeErr, Set, SqlErr, TransactionTrait};
use sea_orm_migration::{MigrationTrait, MigratorTrait, SchemaManager};
use serde_json::json;

mod author {
    use sea_orm::entity::prelude::*;

    #[sea_orm::model]
    #[derive(Clone, Debug, PartialEq, DeriveEntityModel)]
    #[sea_orm(table_name = "author")]
    pub struct Model {
        #[sea_orm(primary_key)]
        pub id: i64,
        #[sea_orm(unique)]
        pub name: String,
        #[sea_orm(column_type = "JsonBinary")]
        pub profile: Json,
        #[sea_orm(has_many)]
        pub books: HasMany<super::book::Entity>,
    }

    impl ActiveModelBehavior for ActiveModel {}
}

mod book {
    use sea_orm::entity::prelude::*;

    #[sea_orm::model]
    #[derive(Clone, Debug, PartialEq, DeriveEntityModel)]
    #[sea_orm(table_name = "book")]
    pub struct Model {
        #[sea_orm(primary_key, auto_increment = false)]
        pub id: Uuid,
        pub author_id: i64,
        pub title: String,
        pub pages: Option<i32>,
        pub rating: f64,
        pub in_print: bool,
        pub tags: Vec<String>,
        pub cover: Option<Vec<u8>>,
        pub published: Option<Date>,
        pub added: DateTimeUtc,
        #[sea_orm(belongs_to, from = "author_id", to = "id", on_delete = "Cascade")]
        pub author: HasOne<super::author::Entity>,
    }

    impl ActiveModelBehavior for ActiveModel {}
}

mod migration {
    use super::{author, book};
    use sea_orm::{DbBackend, Schema};
    use sea_orm_migration::prelude::*;

    #[derive(DeriveMigrationName)]
    pub struct Tables;

    #[async_trait::async_trait]
    impl MigrationTrait for Tables {
        async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
            let schema = Schema::new(DbBackend::Postgres);
            manager.create_table(schema.create_table_from_entity(author::Entity)).await?;
            manager.create_table(schema.create_table_from_entity(book::Entity)).await?;
            manager.create_index(Index::create().name("by_author").table("book").col("author_id").take()).await
        }

        async fn down(&self, manager: &SchemaManager) -> Result<(), DbErr> {
            manager.drop_table(Table::drop().table("book").table("author").take()).await
        }
    }
}

struct Migrator;

impl MigratorTrait for Migrator {
    fn migrations() -> Vec<Box<dyn MigrationTrait>> {
        vec![Box::new(migration::Tables)]
    }
}

async fn migrated() -> (Database, DatabaseConnection) {
    let db = Database::in_memory().await.unwrap();
    let orm = sea_orm::Database::connect(db.serve().await.unwrap()).await.unwrap();
    Migrator::up(&orm, None).await.unwrap();
    (db, orm)
}

async fn add_author(connection: &impl ConnectionTrait, name: &str) -> Result<author::Model, DbErr> {
    let profile = Set(json!({ "born": 1797 }));
    author::ActiveModel { name: Set(name.to_owned()), profile, ..Default::default() }.insert(connection).await
}

async fn names(connection: &impl ConnectionTrait) -> Vec<String> {
    let authors = author::Entity::find().order_by_asc(author::Column::Name).all(connection).await.unwrap();
    authors.into_iter().map(|author| author.name).collect()
}

#[tokio::test]
async fn migrations_run_once_and_are_undone() {
    let (_db, orm) = migrated().await;
    let schema = SchemaManager::new(&orm);
    Migrator::up(&orm, None).await.unwrap();
    assert!(schema.has_column("book", "tags").await.unwrap() && schema.has_index("book", "by_author").await.unwrap());
    add_author(&orm, "Shelley").await.unwrap();
    Migrator::fresh(&orm).await.unwrap();
    assert_eq!(names(&orm).await, [""; 0]);
    Migrator::down(&orm, None).await.unwrap();
    assert!(!schema.has_table("book").await.unwrap());
}

#[tokio::test]
async fn rows_are_written_joined_and_deleted() {
    let (_db, orm) = migrated().await;
    let mut abbott = add_author(&orm, "Abbott").await.unwrap().into_active_model();
    let shelley = add_author(&orm, "Shelley").await.unwrap();
    let book = book::Model {
        id: Uuid::from_u128(7),
        author_id: shelley.id,
        title: "Frankenstein".to_owned(),
        pages: None,
        rating: 4.5,
        in_print: true,
        tags: vec!["gothic".to_owned(), "naïve".to_owned()],
        cover: Some(vec![0, 255]),
        published: NaiveDate::from_ymd_opt(1818, 1, 1),
        added: DateTime::from_timestamp_micros(1_700_000_000_123_456).unwrap(),
    };
    assert_eq!(book.clone().into_active_model().insert(&orm).await.unwrap(), book);

    abbott.profile = Set(json!({ "born": 1838 }));
    let abbott = abbott.update(&orm).await.unwrap();
    let joined = author::Entity::find().find_with_related(book::Entity).all(&orm).await.unwrap();
    assert_eq!(joined, [(abbott, vec![]), (shelley, vec![book])]);
    assert_eq!(author::Entity::find().paginate(&orm, 1).num_pages().await.unwrap(), 2);

    let is_shelley = Expr::col(author::Column::Profile).contains(json!({ "born": 1797 }));
    assert_eq!(author::Entity::delete_many().filter(is_shelley).exec(&orm).await.unwrap().rows_affected, 1);
    assert_eq!(book::Entity::find().one(&orm).await.unwrap(), None);
}

#[tokio::test]
async fn a_pool_serves_many_tasks_beside_the_handle() {
    let (db, orm) = migrated().await;
    let mut tasks = tokio::task::JoinSet::new();
    for number in 0..30 {
        let orm = orm.clone();
        tasks.spawn(async move { add_author(&orm, &number.to_string()).await.unwrap() });
    }
    tasks.join_all().await;
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM author", ()).await.unwrap(), 30);
}

#[tokio::test]
async fn a_nested_transaction_survives_a_unique_violation() {
    let (_db, orm) = migrated().await;
    let outer = orm.begin().await.unwrap();
    add_author(&outer, "Shelley").await.unwrap();
    let inner = outer.begin().await.unwrap();
    add_author(&inner, "Abbott").await.unwrap();
    let error = add_author(&inner, "Shelley").await.unwrap_err();
    assert!(matches!(error.sql_err(), Some(SqlErr::UniqueConstraintViolation(_))), "{error:?}");
    inner.rollback().await.unwrap();
    assert_eq!(names(&orm).await, [""; 0]);
    outer.commit().await.unwrap();
    assert_eq!(names(&orm).await, ["Shelley"]);
}

#[tokio::test]
async fn write_skew_is_a_serialization_failure() {
    let (_db, orm) = migrated().await;
    let late = orm.begin().await.unwrap();
    let early = orm.begin().await.unwrap();
    assert_eq!(names(&late).await, names(&early).await);
    add_author(&early, "Shelley").await.unwrap();
    early.commit().await.unwrap();
    let finish = async {
        add_author(&late, "Abbott").await?;
        late.commit().await
    };
    let error = finish.await.unwrap_err();
    let (DbErr::Query(RuntimeErr::SqlxError(cause))
    | DbErr::Exec(RuntimeErr::SqlxError(cause))
    | DbErr::Conn(RuntimeErr::SqlxError(cause))) = &error
    else {
        panic!("{error:?}")
    };
    assert_eq!(cause.as_database_error().unwrap().code().unwrap(), "40001");
    assert_eq!(names(&orm).await, ["Shelley"]);
}

//! SeaORM on an embedded database, whose schema comes from Quorate's own migrations.

use sea_orm::{ActiveModelTrait, EntityTrait, Set};

mod author {
    use sea_orm::entity::prelude::*;

    #[derive(Clone, Debug, PartialEq, DeriveEntityModel)]
    #[sea_orm(table_name = "author")]
    pub struct Model {
        #[sea_orm(primary_key)]
        pub id: i64,
        pub name: String,
    }

    #[derive(Clone, Copy, Debug, EnumIter, DeriveRelation)]
    pub enum Relation {}

    impl ActiveModelBehavior for ActiveModel {}
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let db = quorate::Database::in_memory().await?; // or open("./data")
    db.migrate(&[("authors", "CREATE TABLE author (id bigserial PRIMARY KEY, name text NOT NULL)")]).await?;
    let orm = sea_orm::Database::connect(db.serve().await?).await?;

    let shelley = author::ActiveModel { name: Set("Shelley".to_owned()), ..Default::default() }.insert(&orm).await?;
    let authors = author::Entity::find().all(&orm).await?;
    assert_eq!(authors, [shelley]);
    println!("{authors:?}");

    orm.close().await?;
    Ok(db.close().await?)
}

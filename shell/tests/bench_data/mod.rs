//! The data of `quorate bench tpcc`: its load, its record, its checks and its cleanup, on Quorate and on PostgreSQL.

mod acid;
mod check;
mod command;
mod guard;
mod load;

use crate::nodes::restartable;
use quorate_bench::target::{Connection, Param, Row, Statement, Target, TargetError};
use quorate_bench::tpcc::{self, LoadPlan, Options, SchemaLayout};
use quorate_tests::postgres::{self, PostgresDirectory, PostgresServer};
use std::sync::Arc;

/// A load with 20 items, and 10 customers in a district. Its orders 8 to 10 are undelivered.
fn small_plan(warehouses: i64) -> LoadPlan {
    let mut plan = LoadPlan::new(&Options { warehouses, ..Options::default() }, SchemaLayout::Plain);
    (plan.size.items, plan.size.customers) = (20, 10);
    plan
}

async fn load(target: &Arc<dyn Target>, plan: &LoadPlan) -> Result<bool, TargetError> {
    plan.load(target.clone(), Arc::default()).await
}

async fn execute(target: &Arc<dyn Target>, sql: &str) {
    target.connect(0).await.unwrap().batch(sql).await.unwrap();
}

async fn query_text(target: &Arc<dyn Target>, sql: &str) -> String {
    target.connect(0).await.unwrap().query(sql).await.unwrap()[0][0].text().to_owned()
}

/// The violations that a check finds, as "2:1" for one of condition 2. A row count is named by the last word of its rule.
async fn violations(target: &dyn Target) -> String {
    let (conditions, _) = tpcc::check(target).await.unwrap();
    let broken = conditions.iter().filter(|condition| condition.violations != 0).map(|condition| {
        let name = condition.clause.strip_prefix("3.3.2.").or(condition.rule.split(' ').next_back());
        format!("{}:{}", name.unwrap(), condition.violations)
    });
    Vec::from_iter(broken).join(" ")
}

fn start_postgresql() -> Option<(PostgresServer, Arc<dyn Target>)> {
    let server = PostgresDirectory::create(&postgres::programs_or_skip()?, "C").unwrap().start(&[]).unwrap();
    let url = format!("postgres://postgres@127.0.0.1:{}/postgres", server.port());
    Some((server, Arc::new(restartable::postgres(vec![url]))))
}

type Rewrite = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// A target that changes the texts which its connections get through `batch`, such as BEGIN and COMMIT.
struct RewritingTarget(Arc<dyn Target>, Rewrite);

struct RewritingConnection(Box<dyn Connection>, Rewrite);

fn rewriting(target: &Arc<dyn Target>, rewrite: impl Fn(&str) -> String + Send + Sync + 'static) -> Arc<dyn Target> {
    Arc::new(RewritingTarget(target.clone(), Arc::new(rewrite)))
}

#[async_trait::async_trait]
impl Target for RewritingTarget {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        Ok(Box::new(RewritingConnection(self.0.connect(index).await?, self.1.clone())))
    }

    fn describe(&self) -> String {
        self.0.describe()
    }
}

#[async_trait::async_trait]
impl Connection for RewritingConnection {
    async fn run(&mut self, statement: &'static Statement, params: &[Param]) -> Result<Vec<Row>, TargetError> {
        self.0.run(statement, params).await
    }

    async fn batch(&mut self, sql: &str) -> Result<(), TargetError> {
        self.0.batch(&self.1(sql)).await
    }

    async fn query(&mut self, sql: &str) -> Result<Vec<Row>, TargetError> {
        self.0.query(sql).await
    }
}

//! Payments made by a procedure, and booked by triggers. However often a statement is run again, each trigger has fired
//! once for each committed row, and the writes of a block whose error was handled are gone.

use super::{Client, Outcome, Workload, split_at};
use parking_lot::Mutex;
use quorate_bench::target::{Isolation, Target, TargetError};
use rand::RngExt;
use std::collections::{BTreeMap, BTreeSet};

const PURSES: i64 = 6;

const SCHEMA: &str = "
    CREATE TABLE purse (id INT PRIMARY KEY, balance INT NOT NULL CHECK (balance >= 0), changes INT NOT NULL DEFAULT 0);
    CREATE TABLE payment (id INT PRIMARY KEY, amount INT NOT NULL);
    CREATE TABLE booking (purse INT NOT NULL, amount INT NOT NULL);
    CREATE FUNCTION counted() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.changes := OLD.changes + 1; RETURN NEW; END';
    CREATE FUNCTION booked() RETURNS trigger LANGUAGE plpgsql AS
        'BEGIN INSERT INTO booking VALUES (NEW.id, NEW.balance - OLD.balance); RETURN NULL; END';
    CREATE TRIGGER counted BEFORE UPDATE ON purse FOR EACH ROW EXECUTE FUNCTION counted();
    CREATE TRIGGER credited AFTER UPDATE ON purse FOR EACH ROW WHEN (NEW.balance > OLD.balance) EXECUTE FUNCTION booked();
    CREATE CONSTRAINT TRIGGER debited AFTER UPDATE ON purse INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.balance < OLD.balance) EXECUTE FUNCTION booked();
    CREATE PROCEDURE pay(number INT, payer INT, payee INT, due INT) LANGUAGE plpgsql AS '
    BEGIN
        UPDATE purse SET balance = balance + due WHERE id = payee;
        UPDATE purse SET balance = balance - due WHERE id = payer;
        INSERT INTO payment VALUES (number, due);
    EXCEPTION WHEN OTHERS THEN
        IF SQLSTATE <> ''23514'' THEN RAISE; END IF;
        INSERT INTO payment VALUES (number, 0);
    END'";

/// Each counts the rows that break an invariant.
const INVARIANTS: [(&str, &str); 2] = [
    (
        "purses differ from their bookings",
        "SELECT count(*) FROM purse WHERE (balance - 10, changes) <> \
         (SELECT coalesce(sum(amount), 0), count(*) FROM booking WHERE booking.purse = purse.id)",
    ),
    (
        "bookings differ from the payments",
        "SELECT abs((SELECT coalesce(sum(abs(amount)), 0) FROM booking) - (SELECT 2 * coalesce(sum(amount), 0) FROM payment))",
    ),
];

/// The workload.
#[derive(Default)]
pub struct TriggersWorkload {
    /// By number; unknown while it is under way.
    payments: Mutex<BTreeMap<i64, Outcome>>,
    found: Mutex<Vec<String>>,
}

#[async_trait::async_trait]
impl Workload for TriggersWorkload {
    async fn set_up(&self, target: &dyn Target) -> Result<(), TargetError> {
        let mut connection = target.connect(0).await?;
        connection.batch(SCHEMA).await?;
        connection.batch(&format!("INSERT INTO purse SELECT generate_series(1, {PURSES}), 10")).await?;
        split_at(target, 0, "purse", PURSES / 2).await;
        Ok(())
    }

    async fn step(&self, client: &mut Client) {
        if client.rng.random_bool(0.15) {
            let (what, sql) = INVARIANTS[client.rng.random_range(0..INVARIANTS.len())];
            if client.single(sql).await.0.is_some_and(|rows| rows[0][0].int() != 0) {
                self.found.lock().push(format!("client {} saw at {} us that {what}", client.process, client.now()));
            }
            return;
        }
        let number = {
            let mut payments = self.payments.lock();
            let number = payments.len() as i64;
            payments.insert(number, Outcome::Unknown);
            number
        };
        let payer = client.rng.random_range(1..=PURSES);
        let payee = (payer + client.rng.random_range(1..PURSES) - 1) % PURSES + 1;
        let call = format!("CALL pay({number}, {payer}, {payee}, {})", client.rng.random_range(1..12));
        let levels = [Isolation::Serializable, Isolation::RepeatableRead, Isolation::ReadCommitted];
        let level = levels.get(client.rng.random_range(0..5));
        let outcome = match level {
            None => client.single(&call).await.1,
            Some(level) => {
                let done = match client.begin(*level).await {
                    Ok(()) => client.query(&call).await,
                    Err(error) => Err(error),
                };
                client.end(done).await.1
            }
        };
        self.payments.lock().insert(number, outcome);
    }

    async fn split(&self, target: &dyn Target, node: usize, at: u64) {
        let table = if at.is_multiple_of(3) { "payment" } else { "purse" };
        split_at(target, node, table, 1 + i64::try_from(at).unwrap_or(0) % PURSES).await;
    }

    fn query(&self) -> &'static str {
        "SELECT * FROM purse"
    }

    async fn check(&self, target: &dyn Target) -> Result<Vec<String>, TargetError> {
        let mut connection = target.connect(0).await?;
        let mut found = self.found.lock().clone();
        for (what, sql) in INVARIANTS {
            if connection.query(sql).await?[0][0].int() != 0 {
                found.push(what.to_owned());
            }
        }
        let stored: BTreeSet<i64> =
            connection.query("SELECT id FROM payment").await?.iter().map(|row| row[0].int()).collect();
        for (number, outcome) in self.payments.lock().iter() {
            match (outcome, stored.contains(number)) {
                (Outcome::Committed, false) => found.push(format!("payment {number} was told and is lost")),
                (Outcome::Aborted, true) => found.push(format!("payment {number} was refused and is there")),
                _ => {}
            }
        }
        Ok(found)
    }
}

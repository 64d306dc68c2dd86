//! The nine tables (clause 1.3), their indexes and foreign keys.

use crate::target::{Connection, TargetError};

/// The tables, parents first.
pub const TABLES: [&str; 9] =
    ["warehouse", "district", "customer", "history", "orders", "new_order", "item", "stock", "order_line"];

/// The column of the warehouse in each of [`TABLES`].
const WAREHOUSE_COLUMNS: [Option<&str>; 9] = [
    Some("w_id"),
    Some("d_w_id"),
    Some("c_w_id"),
    Some("h_w_id"),
    Some("o_w_id"),
    Some("no_w_id"),
    None,
    Some("s_w_id"),
    Some("ol_w_id"),
];

/// The way in which the tables are declared. The statements and the checks are the same for both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum SchemaLayout {
    /// As the specification has them.
    #[default]
    Plain,
    /// Every table but `item` has a list partition for each warehouse.
    Partitioned,
}

const CREATE_TABLES: [&str; 9] = [
    "CREATE TABLE warehouse (w_id INT NOT NULL, w_name VARCHAR(10), w_street_1 VARCHAR(20), w_street_2 VARCHAR(20), \
     w_city VARCHAR(20), w_state CHAR(2), w_zip CHAR(9), w_tax DECIMAL(4,4), w_ytd DECIMAL(12,2), PRIMARY KEY (w_id))",
    "CREATE TABLE district (d_id INT NOT NULL, d_w_id INT NOT NULL, d_name VARCHAR(10), d_street_1 VARCHAR(20), \
     d_street_2 VARCHAR(20), d_city VARCHAR(20), d_state CHAR(2), d_zip CHAR(9), d_tax DECIMAL(4,4), \
     d_ytd DECIMAL(12,2), d_next_o_id INT, PRIMARY KEY (d_w_id, d_id))",
    "CREATE TABLE customer (c_id INT NOT NULL, c_d_id INT NOT NULL, c_w_id INT NOT NULL, c_first VARCHAR(16), \
     c_middle CHAR(2), c_last VARCHAR(16), c_street_1 VARCHAR(20), c_street_2 VARCHAR(20), c_city VARCHAR(20), \
     c_state CHAR(2), c_zip CHAR(9), c_phone CHAR(16), c_since TIMESTAMP, c_credit CHAR(2), c_credit_lim DECIMAL(12,2), \
     c_discount DECIMAL(4,4), c_balance DECIMAL(12,2), c_ytd_payment DECIMAL(12,2), c_payment_cnt INT, \
     c_delivery_cnt INT, c_data VARCHAR(500), PRIMARY KEY (c_w_id, c_d_id, c_id))",
    "CREATE TABLE history (h_c_id INT, h_c_d_id INT, h_c_w_id INT, h_d_id INT, h_w_id INT, h_date TIMESTAMP, \
     h_amount DECIMAL(6,2), h_data VARCHAR(24))",
    "CREATE TABLE orders (o_id INT NOT NULL, o_d_id INT NOT NULL, o_w_id INT NOT NULL, o_c_id INT, \
     o_entry_d TIMESTAMP, o_carrier_id INT, o_ol_cnt INT, o_all_local INT, PRIMARY KEY (o_w_id, o_d_id, o_id))",
    "CREATE TABLE new_order (no_o_id INT NOT NULL, no_d_id INT NOT NULL, no_w_id INT NOT NULL, \
     PRIMARY KEY (no_w_id, no_d_id, no_o_id))",
    "CREATE TABLE item (i_id INT NOT NULL, i_im_id INT, i_name VARCHAR(24), i_price DECIMAL(5,2), i_data VARCHAR(50), \
     PRIMARY KEY (i_id))",
    "CREATE TABLE stock (s_i_id INT NOT NULL, s_w_id INT NOT NULL, s_quantity INT, s_dist_01 CHAR(24), \
     s_dist_02 CHAR(24), s_dist_03 CHAR(24), s_dist_04 CHAR(24), s_dist_05 CHAR(24), s_dist_06 CHAR(24), \
     s_dist_07 CHAR(24), s_dist_08 CHAR(24), s_dist_09 CHAR(24), s_dist_10 CHAR(24), s_ytd INT, s_order_cnt INT, \
     s_remote_cnt INT, s_data VARCHAR(50), PRIMARY KEY (s_w_id, s_i_id))",
    "CREATE TABLE order_line (ol_o_id INT NOT NULL, ol_d_id INT NOT NULL, ol_w_id INT NOT NULL, ol_number INT NOT NULL, \
     ol_i_id INT, ol_supply_w_id INT, ol_delivery_d TIMESTAMP, ol_quantity INT, ol_amount DECIMAL(6,2), \
     ol_dist_info CHAR(24), PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number))",
];

const INDEXES: [&str; 2] = [
    "CREATE INDEX customer_name ON customer (c_w_id, c_d_id, c_last, c_first)",
    "CREATE INDEX orders_customer ON orders (o_w_id, o_d_id, o_c_id, o_id)",
];

const FOREIGN_KEYS: [&str; 10] = [
    "ALTER TABLE district ADD CONSTRAINT d_w FOREIGN KEY (d_w_id) REFERENCES warehouse (w_id)",
    "ALTER TABLE customer ADD CONSTRAINT c_d FOREIGN KEY (c_w_id, c_d_id) REFERENCES district (d_w_id, d_id)",
    "ALTER TABLE history ADD CONSTRAINT h_c FOREIGN KEY (h_c_w_id, h_c_d_id, h_c_id) \
     REFERENCES customer (c_w_id, c_d_id, c_id)",
    "ALTER TABLE history ADD CONSTRAINT h_d FOREIGN KEY (h_w_id, h_d_id) REFERENCES district (d_w_id, d_id)",
    "ALTER TABLE orders ADD CONSTRAINT o_c FOREIGN KEY (o_w_id, o_d_id, o_c_id) \
     REFERENCES customer (c_w_id, c_d_id, c_id)",
    "ALTER TABLE new_order ADD CONSTRAINT no_o FOREIGN KEY (no_w_id, no_d_id, no_o_id) \
     REFERENCES orders (o_w_id, o_d_id, o_id)",
    "ALTER TABLE order_line ADD CONSTRAINT ol_o FOREIGN KEY (ol_w_id, ol_d_id, ol_o_id) \
     REFERENCES orders (o_w_id, o_d_id, o_id)",
    "ALTER TABLE order_line ADD CONSTRAINT ol_s FOREIGN KEY (ol_supply_w_id, ol_i_id) REFERENCES stock (s_w_id, s_i_id)",
    "ALTER TABLE stock ADD CONSTRAINT s_w FOREIGN KEY (s_w_id) REFERENCES warehouse (w_id)",
    "ALTER TABLE stock ADD CONSTRAINT s_i FOREIGN KEY (s_i_id) REFERENCES item (i_id)",
];

/// Drops the tables if they exist and recreates them, with their indexes.
pub async fn create(connection: &mut dyn Connection, layout: SchemaLayout, warehouses: i64) -> Result<(), TargetError> {
    for table in TABLES.iter().rev() {
        connection.batch(&format!("DROP TABLE IF EXISTS {table} CASCADE")).await?;
    }
    let keys = WAREHOUSE_COLUMNS.map(|column| column.filter(|_| layout == SchemaLayout::Partitioned));
    for (statement, key) in CREATE_TABLES.iter().zip(keys) {
        let partitioning = key.map(|column| format!(" PARTITION BY LIST ({column})")).unwrap_or_default();
        connection.batch(&format!("{statement}{partitioning}")).await?;
    }
    for statement in INDEXES {
        connection.batch(statement).await?;
    }
    if layout == SchemaLayout::Partitioned {
        for w in 1..=warehouses {
            let tables = TABLES.iter().zip(keys).filter(|(_, key)| key.is_some());
            let partition = |(table, _)| format!("CREATE TABLE {table}_{w} PARTITION OF {table} FOR VALUES IN ({w})");
            connection.batch(&Vec::from_iter(tables.map(partition)).join("; ")).await?;
        }
    }
    Ok(())
}

/// Adds the foreign keys (after the load).
pub async fn add_foreign_keys(connection: &mut dyn Connection) -> Result<(), TargetError> {
    for statement in FOREIGN_KEYS {
        connection.batch(statement).await?;
    }
    Ok(())
}

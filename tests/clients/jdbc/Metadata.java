import java.sql.*;
import java.util.*;

/** Prints what the driver tells of a small schema. */
public class Metadata {
    static final String SCHEMA = """
        CREATE SCHEMA shop;
        CREATE ROLE clerk;
        CREATE TYPE shop.mood AS ENUM ('sad', 'glad');
        CREATE DOMAIN shop.price AS numeric(9, 2) NOT NULL;
        CREATE TYPE shop.place AS (x int, y int);
        CREATE TABLE shop.customer (
            id serial PRIMARY KEY, name varchar(40) NOT NULL UNIQUE, mood shop.mood, tags text[], seen timestamptz(3));
        CREATE TABLE shop.line (
            customer int REFERENCES shop.customer ON DELETE CASCADE, nr bigint GENERATED ALWAYS AS IDENTITY,
            price shop.price, doubled int GENERATED ALWAYS AS (customer * 2) STORED, PRIMARY KEY (customer, nr));
        CREATE INDEX dear ON shop.line (price DESC) WHERE customer > 100;
        CREATE INDEX lower_name ON shop.customer (lower(name));
        CREATE VIEW shop.names AS SELECT name FROM shop.customer;
        COMMENT ON TABLE shop.customer IS 'buys';
        COMMENT ON COLUMN shop.customer.name IS 'in full';
        GRANT SELECT ON shop.line TO clerk;
        GRANT UPDATE (name) ON shop.customer TO clerk""";

    public static void main(String[] args) throws SQLException {
        Map<String, String> env = System.getenv();
        String url = "jdbc:postgresql://%s:%s/%s".formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE"));
        try (Connection connection = DriverManager.getConnection(url, env.get("PGUSER"), "")) {
            connection.createStatement().execute(SCHEMA);
            catalog(connection.getMetaData());
            statements(connection);
        }
    }

    static void catalog(DatabaseMetaData meta) throws SQLException {
        System.out.println(meta.getDatabaseProductName() + " " + meta.getMaxColumnNameLength() + " " + meta.getMaxColumnsInIndex());
        print("schemas", meta.getSchemas(null, "s%"));
        print("tables", meta.getTables(null, "shop", "%", null));
        print("columns", meta.getColumns(null, "shop", "%", "%"));
        print("primary keys", meta.getPrimaryKeys(null, "shop", "line"));
        print("imported keys", meta.getImportedKeys(null, "shop", "line"));
        print("exported keys", meta.getExportedKeys(null, "shop", "customer"));
        print("row identifier", meta.getBestRowIdentifier(null, "shop", "line", DatabaseMetaData.bestRowSession, false));
        for (String table : List.of("customer", "line")) {
            print("indexes", meta.getIndexInfo(null, "shop", table, false, true), "CARDINALITY", "PAGES");
        }
        print("table rights", meta.getTablePrivileges(null, "shop", "line"));
        print("column rights", meta.getColumnPrivileges(null, "shop", "customer", "name"));
        print("types", meta.getUDTs(null, "shop", "p%", null));
        print("functions", meta.getFunctions(null, "pg_catalog", "split_part"));
        print("arguments", meta.getFunctionColumns(null, "pg_catalog", "split_part", "%"));
        print("procedures", meta.getProcedures(null, "shop", "%"));
        try (ResultSet types = meta.getTypeInfo()) {
            while (types.next()) {
                if (Set.of("int4", "numeric", "mood").contains(types.getString(1))) {
                    System.out.println(types.getString(1) + " " + types.getInt("DATA_TYPE"));
                }
            }
        }
        System.out.println("keywords " + meta.getSQLKeywords().contains("ilike"));
    }

    static void statements(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        PreparedStatement insert = connection.prepareStatement("INSERT INTO shop.customer (name) VALUES (?)", new String[] {"id"});
        for (String name : List.of("ann", "bob", "cy")) {
            insert.setString(1, name);
            insert.addBatch();
        }
        insert.executeBatch();
        print("keys", insert.getGeneratedKeys());
        PreparedStatement query = connection.prepareStatement("SELECT *, 1.5 AS extra FROM shop.customer WHERE id > ? ORDER BY id");
        System.out.println(query.getParameterMetaData().getParameterTypeName(1));
        ResultSetMetaData columns = query.getMetaData();
        for (int at = 1; at <= columns.getColumnCount(); at++) {
            System.out.println(List.of(columns.getTableName(at), columns.getColumnName(at), columns.getColumnTypeName(at),
                columns.getPrecision(at), columns.isNullable(at), columns.isAutoIncrement(at)));
        }
        query.setInt(1, 0);
        query.setFetchSize(2);
        print("in portions", query.executeQuery());
        CallableStatement call = connection.prepareCall("{? = call upper(?)}");
        call.registerOutParameter(1, Types.VARCHAR);
        call.setString(2, "quiet");
        call.execute();
        System.out.println(call.getString(1));
        connection.commit();
    }

    static void print(String title, ResultSet rows, String... omitted) throws SQLException {
        ResultSetMetaData columns = rows.getMetaData();
        while (rows.next()) {
            List<String> values = new ArrayList<>();
            for (int at = 1; at <= columns.getColumnCount(); at++) {
                if (!List.of(omitted).contains(columns.getColumnName(at).toUpperCase())) {
                    values.add(rows.getString(at));
                }
            }
            System.out.println(title + " " + values);
        }
    }
}

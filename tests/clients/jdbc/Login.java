import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;

/** Logs in by the URL that it is given. The tests of certificates in shell/tests run it. */
public final class Login {
    private Login() {}

    public static void main(String[] arguments) throws SQLException {
        try (Connection connection = DriverManager.getConnection(arguments[0]);
                ResultSet rows = connection.createStatement().executeQuery("SELECT session_user")) {
            rows.next();
            System.out.println("logged in as " + rows.getString(1));
        }
    }
}

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.DriverManager;
import java.sql.SQLException;

/** Argument: a JDBC URL. Logs in once for each password on stdin, and prints the user or the error. */
public class Logins {
    public static void main(String[] arguments) throws Exception {
        var passwords = new BufferedReader(new InputStreamReader(System.in));
        for (String password; (password = passwords.readLine()) != null; ) {
            try (var connection = DriverManager.getConnection(arguments[0], "app", password);
                    var row = connection.createStatement().executeQuery("SELECT CURRENT_USER()")) {
                row.next();
                System.out.println(row.getString(1));
            } catch (SQLException error) {
                System.out.println(error.getMessage().replace('\n', ' '));
            }
        }
    }
}

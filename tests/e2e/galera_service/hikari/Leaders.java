import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/** The clients of tests/e2e/pools.py on HikariCP, one for each URL. Each commit prints: MEMBER SINCE UNTIL. */
public class Leaders {
    public static void main(String[] urls) {
        for (int i = 0; i < urls.length; i++) {
            HikariDataSource pool = new HikariDataSource();
            pool.setJdbcUrl(urls[i]);
            pool.setAutoCommit(false);
            int client = i;
            new Thread(() -> compete(pool, client)).start();
        }
    }

    static void compete(HikariDataSource pool, int client) {
        while (true) {
            try (Connection session = pool.getConnection(); Statement sql = session.createStatement()) {
                ResultSet asked = sql.executeQuery("SELECT GET_LOCK('leader', 1), @@wsrep_node_name");
                if (asked.next() && asked.getBoolean(1)) {
                    try {
                        hold(sql, asked.getString(2), client);
                    } finally {
                        pool.evictConnection(session); // back in the pool, it would keep the lock
                    }
                }
            } catch (SQLException | InterruptedException | RuntimeException error) {
                System.err.println(error);
            }
        }
    }

    static void hold(Statement sql, String member, int client) throws SQLException, InterruptedException {
        String beat = "UPDATE beats SET n = n + 1 WHERE IS_USED_LOCK('leader') = CONNECTION_ID() AND client = ";
        long since = System.nanoTime();
        for (long begun = since; sql.executeUpdate(beat + client) > 0; begun = System.nanoTime()) {
            Thread.sleep(700);
            sql.getConnection().commit();
            System.out.println(member + " " + since / 1e9 + " " + begun / 1e9);
        }
    }
}

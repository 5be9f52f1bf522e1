import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * A launcher that loads classes before it starts a server: {@code Preload LIST MAIN ARGUMENTS}.
 *
 * <p>A restarted node is a copy of a process that has not read its data yet. Everything that the
 * process has done until then costs no time in a restart.
 */
public final class Preload {
    public static void main(String[] arguments) throws Exception {
        for (String name : Files.readAllLines(Path.of(arguments[0]))) {
            load(name);
        }

        // ZooKeeper registers its parts with JMX, which takes long to start.
        ManagementFactory.getPlatformMBeanServer();

        Object rest = Arrays.copyOfRange(arguments, 2, arguments.length);
        Class.forName(arguments[1]).getMethod("main", String[].class).invoke(null, rest);
    }

    /** Loads and verifies a class. Its static initialisers run later, in their usual order. */
    private static void load(String name) throws ClassNotFoundException {
        try {
            // Reflection makes the JVM link the class.
            Class.forName(name, false, Preload.class.getClassLoader()).getDeclaredConstructors();
        } catch (LinkageError error) {
            // The class needs an optional library, so the server cannot use the class either.
        }
    }
}

import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import javax.management.JMException;
import javax.management.ObjectName;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;

/**
 * A launcher that prepares the JVM before it starts a class: {@code Preload LIST MAIN ARGUMENTS}.
 *
 * <p>Each execution runs in copies of the formed cluster, and a restarted node is a copy of a
 * process that has not read its data yet. Everything that a process has done before the copy costs
 * no time in an execution.
 */
public final class Preload {
    /** The time at which the cluster has formed, in milliseconds. It is less than `settle`. */
    private static final int FORMED = 30_000;

    public static void main(String[] arguments) throws Throwable {
        // Static initialisers read the system properties that the configuration sets.
        if (arguments[1].endsWith("QuorumPeerMain")) {
            new QuorumPeerConfig().parse(arguments[2]);
        }
        for (String name : Files.readAllLines(Path.of(arguments[0]))) {
            initialise(name);
        }
        WarmUp.run();

        // Executions are too short for the compiler: each copy would compile the same methods.
        // Only a restarted server finds this folder.
        if (Files.exists(Path.of("version-2"))) {
            stopCompiler();
        } else {
            new Thread(Preload::stopCompilerLater).start();
        }

        Object rest = Arrays.copyOfRange(arguments, 2, arguments.length);
        Class.forName(arguments[1]).getMethod("main", String[].class).invoke(null, rest);
    }

    private static void initialise(String name) throws ClassNotFoundException {
        try {
            Class.forName(name);
        } catch (LinkageError error) {
            // The class needs an optional library, so the server cannot use the class either.
        }
    }

    private static void stopCompilerLater() {
        try {
            Thread.sleep(FORMED);
            stopCompiler();
        } catch (InterruptedException | JMException error) {
            throw new IllegalStateException(error);
        }
    }

    /** Excludes all further methods from compilation. Compiled methods stay in use. */
    private static void stopCompiler() throws JMException {
        ManagementFactory.getPlatformMBeanServer()
                .invoke(
                        new ObjectName("com.sun.management:type=DiagnosticCommand"),
                        "compilerDirectivesAdd",
                        new Object[] {new String[] {"/here/no_compiler.json"}},
                        new String[] {String[].class.getName()});
    }
}

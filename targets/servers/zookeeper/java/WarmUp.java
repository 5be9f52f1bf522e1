import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.invoke.CallSite;
import java.lang.invoke.LambdaMetafactory;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.management.ManagementFactory;
import java.net.Socket;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import javax.management.timer.Timer;
import org.slf4j.LoggerFactory;

/**
 * Uses the libraries that ZooKeeper needs after a restart, so that the JVM links and compiles them.
 *
 * <p>The code must not write a file or open a connection. Each restart would begin at that point.
 */
final class WarmUp {
    private static final int ROUNDS = 40;

    static void run() throws Throwable {
        PrintStream log = System.err;
        OutputStream nowhere = new BufferedOutputStream(OutputStream.nullOutputStream());
        System.setErr(new PrintStream(nowhere, true));

        for (int round = 0; round < ROUNDS; round++) {
            createLambda();
            registerBean();
            useThreads();
            createSockets();

            String text = String.format("%s %d 0x%x", "round", round, round);
            LoggerFactory.getLogger(WarmUp.class).warn("{}", text, new IOException());
        }
        System.setErr(log);
    }

    /** Generates the class of a lambda, as the JVM does when it first reaches one. */
    private static void createLambda() throws Throwable {
        MethodHandles.Lookup lookup = MethodHandles.lookup();
        MethodType get = MethodType.methodType(Object.class);
        MethodType factory = MethodType.methodType(Supplier.class, Object.class);
        MethodHandle body =
                lookup.findVirtual(Object.class, "toString", MethodType.methodType(String.class));

        CallSite site = LambdaMetafactory.metafactory(lookup, "get", factory, get, body, get);
        site.getTarget().invoke("");
    }

    private static void registerBean() throws JMException {
        MBeanServer server = ManagementFactory.getPlatformMBeanServer();
        ObjectName name = new ObjectName("WarmUp:name0=first,name1=second");
        server.registerMBean(new Timer(), name);
        server.unregisterMBean(name);
    }

    private static void useThreads() throws Exception {
        ExecutorService pool = Executors.newCachedThreadPool();
        pool.submit(() -> List.of(1, 2).stream().distinct().collect(Collectors.toSet())).get();
        pool.shutdown();
    }

    private static void createSockets() throws IOException {
        try (Socket socket = new Socket();
                Selector selector = Selector.open();
                SocketChannel channel = SocketChannel.open()) {
            socket.setTcpNoDelay(true);
            channel.socket().setTcpNoDelay(true);
            channel.configureBlocking(false).register(selector, 0);
            selector.selectNow();
        }
    }
}

import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.util.TreeSet;
import java.util.concurrent.Executors;

/** Uses the features of the JVM that most servers need, and prints a line for each. */
public class Features {
  public static void main(String[] arguments) throws Exception {
    InetAddress host = InetAddress.getLocalHost();
    System.out.println("host " + host);

    TreeSet<String> addresses = new TreeSet<>();
    NetworkInterface.getByInetAddress(host)
        .inetAddresses()
        .forEach(address -> addresses.add(address.getHostAddress()));
    System.out.println("addresses " + addresses);

    NetworkInterface ethernet = NetworkInterface.getByName("eth0");
    System.out.println("eth0 " + ethernet.getInetAddresses().nextElement());

    System.out.println("threads " + Executors.newFixedThreadPool(2).submit(() -> 6 * 7).get());
    System.gc();
    new SecureRandom().nextLong();
    ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage();

    ServerSocketChannel listener = ServerSocketChannel.open().bind(new InetSocketAddress(host, 0));
    Selector selector = Selector.open();
    listener.configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT);
    SocketChannel.open(listener.getLocalAddress());
    System.out.println("selector " + selector.select());

    Path path = Files.createTempFile("data", null);
    FileChannel file = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    file.lock();
    file.map(FileChannel.MapMode.READ_WRITE, 0, 8).putLong(7);
    System.out.println("file " + ByteBuffer.wrap(Files.readAllBytes(path)).getLong());

    new ProcessBuilder("echo", "child").inheritIO().start().waitFor();
  }
}

import java.util.concurrent.locks.LockSupport;

/** One thread goes through two stages, and another thread prints each stage that it sees. */
public class Race {
    static volatile int stage;

    public static void main(String[] arguments) throws Exception {
        new Thread(() -> {
            LockSupport.parkNanos(3_600_000_000_000L);
            stage = 1;
            System.nanoTime();
            stage = 2;
        }).start();

        for (int seen = 0; ; Thread.sleep(100)) {
            if (stage != seen) {
                seen = stage;
                System.out.println("stage ".concat(Integer.toString(seen)));
            }
        }
    }
}

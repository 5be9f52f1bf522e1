/** A server with a thread that throws an exception after an hour. The server goes on. */
public class Throws {
    static void expire() {
        try {
            Thread.sleep(3_600_000);
        } catch (InterruptedException error) {
            return;
        }
        throw new IllegalStateException("session 17 has no owner");
    }

    public static void main(String[] arguments) throws InterruptedException {
        new Thread(Throws::expire, "reaper").start();
        Thread.sleep(Long.MAX_VALUE);
    }
}

package harness;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.json.JSONArray;
import org.json.JSONException;
import org.json.JSONObject;
import org.junit.Test;
import org.junit.runner.JUnitCore;
import org.junit.runner.RunWith;
import org.robolectric.RobolectricTestRunner;
import org.robolectric.annotation.Config;

/**
 * One process of the whole app under Robolectric, driven by phone.py. It is a single test that never ends, because the
 * native library can be loaded only once.
 *
 * <p>{@code POST /NAME} with a JSON array of arguments calls the public method of that name in one of
 * {@link #COMMANDS}, on the main thread. Between commands, the main thread plays Android's system services.
 */
@RunWith(RobolectricTestRunner.class)
@Config(sdk = {29, 36}, qualifiers = "w360dp-h640dp-xhdpi", shadows = {
    Connectivity.class, Page.class, WakeLocks.class, Services.Biometrics.class, Services.DialogResults.class,
    Services.FileSystem.class, Services.Nfc.class, Services.NfcTag.class, Services.Printing.class,
    Services.ServiceWorkers.class,
})
public final class AppProcess {
    private static final List<Class<?>> COMMANDS =
            List.of(Device.class, Observations.class, Page.class, Screen.class, Scheduler.class);
    private static final long TICK_MS = 10;

    private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

    public static void main(String[] arguments) {
        // As on Android, an uncaught exception ends the process.
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            System.out.println("VIOLATION uncaught " + error);
            error.printStackTrace();
            System.exit(1);
        });
        JUnitCore.main(AppProcess.class.getName());
    }

    @Test
    public void run() throws Exception {
        Device.install();
        System.setProperty("sun.net.httpserver.nodelay", "true");
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", this::serve);
        server.start();
        System.out.println("LISTENING " + server.getAddress().getPort());
        while (true) {
            Runnable task = tasks.poll(TICK_MS, TimeUnit.MILLISECONDS);
            Scheduler.tick();
            if (task != null) {
                task.run();
                Scheduler.tick();
            }
        }
    }

    private void serve(HttpExchange exchange) throws IOException {
        String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
        FutureTask<Object> task = new FutureTask<>(() -> call(exchange.getRequestURI().getPath().substring(1), body));
        tasks.add(task);
        try {
            respond(exchange, 200, new JSONArray().put(JSONObject.wrap(task.get())).toString());
        } catch (ExecutionException | InterruptedException error) {
            respond(exchange, 500, android.util.Log.getStackTraceString(error));
        }
    }

    private static Object call(String name, String json) throws ReflectiveOperationException, JSONException {
        JSONArray array = new JSONArray(json);
        Object[] arguments = new Object[array.length()];
        Arrays.setAll(arguments, index -> array.isNull(index) ? null : array.opt(index));
        for (Class<?> type : COMMANDS) {
            for (Method method : type.getMethods()) {
                if (method.getDeclaringClass() == type && method.getName().equals(name)) {
                    return method.invoke(null, arguments);
                }
            }
        }
        throw new NoSuchMethodException(name);
    }

    private static void respond(HttpExchange exchange, int status, String text) throws IOException {
        byte[] body = text.getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }
}

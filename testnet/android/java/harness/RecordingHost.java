package harness;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.hundi.Bridge;

/** Plays Android's side of the bridge: records host actions, and keeps the node's events for polling. */
final class RecordingHost implements Bridge.Host, Bridge.Listener {
    private static final Pattern ID = Pattern.compile("\"id\"\\s*:\\s*(\\d+|\"[^\"]*\")");
    private static final Pattern ACTION = Pattern.compile("\"action\"\\s*:\\s*\"([^\"]*)\"");
    private static final long POLL_MS = 10_000;

    private final List<String> actions = new ArrayList<>();
    private final List<String> events = new ArrayList<>();

    @Override
    public synchronized void handle(String request, Bridge.Page page) {
        String action = find(ACTION, request);
        actions.add(request);
        String result = switch (action) {
            case "unlock", "speak" -> Settings.get(action);
            case "share", "copy", "print", "leave", "secure", "awake", "offer", "fix" -> "ok";
            default -> "unknown-action";
        };
        String reply = result.equals("ok")
                ? "\"answer\":{}"
                : "\"refused\":{\"status\":409,\"code\":%1$s,\"detail\":%1$s}".formatted(Json.quote(result));
        page.post("{\"id\":" + find(ID, request) + "," + reply + "}");
    }

    @Override
    public synchronized void onEvent(String event) {
        events.add(event);
        notifyAll();
    }

    synchronized String actionsJson() {
        return actions.toString();
    }

    synchronized String eventsJson() {
        return events.toString();
    }

    /** Waits a while for events beyond the first {@code known}. */
    synchronized String pollEvents(int known) throws InterruptedException {
        if (events.size() <= known) {
            wait(POLL_MS);
        }
        return events.subList(Math.min(known, events.size()), events.size()).toString();
    }

    private static String find(Pattern field, String request) {
        Matcher match = field.matcher(request);
        if (!match.find()) {
            throw new IllegalArgumentException("malformed host request " + request);
        }
        return match.group(1);
    }
}

package org.hundi;

import org.json.JSONException;
import org.json.JSONObject;

/** JSON without checked exceptions. */
final class Json {
    private Json() {}

    /** Builds an object from alternating names and values. */
    static JSONObject object(Object... pairs) {
        return put(new JSONObject(), pairs);
    }

    /** Adds alternating names and values to an object, and returns it. */
    static JSONObject put(JSONObject object, Object... pairs) {
        try {
            for (int i = 0; i < pairs.length; i += 2) {
                object.put((String) pairs[i], pairs[i + 1]);
            }
        } catch (JSONException error) {
            throw new IllegalArgumentException(error);
        }
        return object;
    }

    /** Returns an empty object for anything that is not a JSON object. */
    static JSONObject parse(String text) {
        try {
            return text == null ? new JSONObject() : new JSONObject(text);
        } catch (JSONException error) {
            return new JSONObject();
        }
    }

    /** Returns "" for a missing or null field; {@code optString} would return "null" for the latter. */
    static String text(JSONObject object, String name) {
        return object.isNull(name) ? "" : object.optString(name);
    }
}

package org.hundi;

import android.content.Context;
import android.speech.tts.TextToSpeech;
import android.speech.tts.UtteranceProgressListener;
import android.speech.tts.Voice;
import android.util.Log;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Reads text aloud, only with voices on the device, so that no amount reaches a speech server. */
final class Speech {
    private static final long INIT_TIMEOUT_S = 10;
    private static final long IDLE_S = 120;
    private static final long AWAKE_MS = 15_000;

    private final Context context;
    private final Awake awake;
    /** Owns the engine, whose calls block. */
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private TextToSpeech engine;
    private Future<?> idle;
    /** Numbers the texts. Guarded by this. */
    private long last;

    Speech(Context context) {
        this.context = context;
        awake = new Awake(context, "hundi:speech");
    }

    /** Replies as soon as the text is queued. */
    void speak(final String text, final String language, final Reply reply) {
        final String id = begin();
        thread.execute(new Runnable() {
            @Override
            public void run() {
                Locale locale = Locale.forLanguageTag(language);
                // An engine from an earlier call may have been killed since.
                if ((engine != null && enqueue(id, text, locale)) || (reconnect() && enqueue(id, text, locale))) {
                    reply.done();
                } else {
                    end(id);
                    reply.refuse("no-voice", "no offline voice is installed for this language");
                }
                disconnectWhenIdle();
            }
        });
    }

    private synchronized String begin() {
        awake.hold(AWAKE_MS);
        return String.valueOf(++last);
    }

    /** Texts are spoken in order, so the phone may sleep after the last one. */
    private synchronized void end(String id) {
        if (String.valueOf(last).equals(id)) {
            awake.releaseIn(0);
        }
    }

    private boolean reconnect() {
        final CompletableFuture<Integer> result = new CompletableFuture<>();
        try {
            disconnect();
            engine = new TextToSpeech(context, new TextToSpeech.OnInitListener() {
                @Override
                public void onInit(int status) {
                    result.complete(status);
                }
            });
            engine.setOnUtteranceProgressListener(new Progress());
            return result.get(INIT_TIMEOUT_S, TimeUnit.SECONDS) == TextToSpeech.SUCCESS;
        } catch (ExecutionException | InterruptedException | TimeoutException | RuntimeException error) {
            Log.w(App.TAG, "Cannot start the speech engine", error);
            return false;
        }
    }

    private boolean enqueue(String id, String text, Locale locale) {
        try {
            Voice voice = findVoice(locale);
            return voice != null
                    && engine.setVoice(voice) == TextToSpeech.SUCCESS
                    && engine.speak(text, TextToSpeech.QUEUE_ADD, null, id) == TextToSpeech.SUCCESS;
        } catch (RuntimeException error) {
            Log.w(App.TAG, "The speech engine failed", error);
            return false;
        }
    }

    private Voice findVoice(Locale locale) {
        Set<Voice> voices = engine.getVoices();
        if (voices == null) {
            return null;
        }
        Voice best = null;
        for (Voice voice : voices) {
            // Engines name languages with two letters or with three.
            String language = voice.getLocale().getLanguage();
            boolean usable = (language.equals(locale.getLanguage()) || language.equals(locale.getISO3Language()))
                    && !voice.isNetworkConnectionRequired()
                    && !voice.getFeatures().contains(TextToSpeech.Engine.KEY_FEATURE_NOT_INSTALLED);
            if (usable && (best == null || voice.getLocale().getCountry().equals(Locale.getDefault().getCountry()))) {
                best = voice;
            }
        }
        return best;
    }

    private void disconnectWhenIdle() {
        if (idle != null) {
            idle.cancel(false);
        }
        idle = thread.schedule(new Runnable() {
            @Override
            public void run() {
                disconnect();
            }
        }, IDLE_S, TimeUnit.SECONDS);
    }

    private void disconnect() {
        TextToSpeech previous = engine;
        engine = null;
        if (previous != null) {
            previous.shutdown();
        }
    }

    private final class Progress extends UtteranceProgressListener {
        @Override
        public void onStart(String id) {
            awake.hold(AWAKE_MS);
        }

        @Override
        public void onDone(String id) {
            end(id);
        }

        @Override
        @SuppressWarnings("deprecation") // Still abstract, and its replacement calls it.
        public void onError(String id) {
            end(id);
        }
    }
}

package org.hundi;

import android.content.Context;
import android.graphics.Color;
import android.graphics.Insets;
import android.view.Gravity;
import android.view.MotionEvent;
import android.view.View;
import android.view.WindowInsets;
import android.widget.Button;
import android.widget.FrameLayout;
import android.widget.LinearLayout;
import android.widget.TextView;

/**
 * The root view. It keeps its content clear of system bars and the keyboard, and drops touches through overlays.
 * It also shows notices: on Android 10 a toast counts as an overlay, and would block the buttons below it.
 */
final class WalletFrame extends FrameLayout {
    private static final int MESSAGE_PADDING_DP = 24;
    private static final int NOTICE_PADDING_DP = 16;
    private static final long NOTICE_MS = 6_000;

    private final FrameLayout content;
    private final TextView notice;
    private final Runnable hideNotice = new Runnable() {
        @Override
        public void run() {
            notice.setVisibility(GONE);
        }
    };

    WalletFrame(Context context) {
        super(context);
        setFilterTouchesWhenObscured(true);
        content = new FrameLayout(context);
        addView(content);
        int padding = pixels(NOTICE_PADDING_DP);
        notice = new TextView(context);
        notice.setTextAppearance(android.R.style.TextAppearance_Material_Subhead);
        notice.setTextColor(Color.WHITE);
        notice.setBackgroundColor(context.getColor(R.color.notice));
        notice.setPadding(padding, padding, padding, padding);
        notice.setAccessibilityLiveRegion(ACCESSIBILITY_LIVE_REGION_POLITE);
        // Touches must not reach what the notice covers.
        notice.setClickable(true);
        notice.setVisibility(GONE);
        addView(notice, new LayoutParams(LayoutParams.MATCH_PARENT, LayoutParams.WRAP_CONTENT, Gravity.TOP));
    }

    /** Replaces the page or message. Null leaves the frame empty. */
    void setContent(View view) {
        content.removeAllViews();
        if (view != null) {
            content.addView(view);
        }
    }

    /** Shows a text above the content for a few seconds. */
    void showNotice(String text) {
        notice.setText(text);
        notice.setVisibility(VISIBLE);
        App.MAIN.removeCallbacks(hideNotice);
        App.MAIN.postDelayed(hideNotice, NOTICE_MS);
    }

    /** From Android 15 the window is edge to edge and never resized. With adjustResize, these include the keyboard. */
    @Override
    public WindowInsets onApplyWindowInsets(WindowInsets insets) {
        Insets bars = insets.getSystemWindowInsets();
        setPadding(bars.left, bars.top, bars.right, bars.bottom);
        return insets.consumeSystemWindowInsets().consumeStableInsets().consumeDisplayCutout();
    }

    @Override
    public boolean onFilterTouchEventForSecurity(MotionEvent event) {
        boolean allowed = super.onFilterTouchEventForSecurity(event);
        if (!allowed && event.getActionMasked() == MotionEvent.ACTION_DOWN) {
            showNotice(getContext().getString(R.string.obscured));
        }
        return allowed;
    }

    /** Shows a message and one button instead of the page. */
    void showMessage(String message, int label, final Runnable action) {
        int padding = pixels(MESSAGE_PADDING_DP);
        TextView text = new TextView(getContext());
        text.setTextAppearance(android.R.style.TextAppearance_Material_Subhead);
        text.setText(message);
        text.setPadding(0, 0, 0, padding);
        Button button = new Button(getContext());
        button.setText(label);
        button.setOnClickListener(new View.OnClickListener() {
            @Override
            public void onClick(View view) {
                action.run();
            }
        });
        LinearLayout column = new LinearLayout(getContext());
        column.setOrientation(LinearLayout.VERTICAL);
        column.setGravity(Gravity.CENTER);
        column.setPadding(padding, padding, padding, padding);
        column.addView(text);
        column.addView(button);
        setContent(column);
    }

    private int pixels(int dp) {
        return Math.round(dp * getResources().getDisplayMetrics().density);
    }
}

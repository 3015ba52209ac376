<?xml version="1.0" encoding="utf-8"?>
<!-- The colours of node/page/style.css. The WebView derives prefers-color-scheme from the parent theme. -->
<resources>
    <color name="cloth">#a12a1c</color>
    <color name="paper">#f5efe3</color>
    <color name="accent">#a12a1c</color>
    <color name="notice">#3a342e</color>
    <bool name="light">true</bool>

    <style name="Base" parent="@android:style/Theme.Material.Light.NoActionBar" />

    <style name="Wallet" parent="@style/Base">
        <item name="android:colorAccent">@color/accent</item>
        <item name="android:forceDarkAllowed">false</item>
        <item name="android:navigationBarColor">@color/paper</item>
        <item name="android:statusBarColor">@color/paper</item>
        <item name="android:windowBackground">@color/paper</item>
        <item name="android:windowLightNavigationBar">@bool/light</item>
        <item name="android:windowLightStatusBar">@bool/light</item>
    </style>
</resources>

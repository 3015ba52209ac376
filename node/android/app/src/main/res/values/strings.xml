<?xml version="1.0" encoding="utf-8"?>
<resources>
    <string name="channel_service">Background activity</string>
    <string name="channel_payments">Payments</string>
    <string name="service_title">The wallet is running</string>
    <string name="service_text">It exchanges payments with nearby phones and the bank.</string>
    <string name="nfc_tag">Payment requests and vouchers</string>
    <string name="unlock">Unlock the wallet</string>
    <string name="webview_old">The wallet needs Android System WebView %1$d or newer. Update it, then open the wallet again.</string>
    <string name="update">Update</string>
    <string name="page_failed">The wallet could not be shown. Close other apps and try again.</string>
    <string name="library_failed">This version of the app cannot run on this phone. Do not uninstall it. Show this to your bank:\n\n%1$s</string>
    <string name="retry">Try again</string>
    <string name="close">Close</string>
    <string name="bank_unreachable">The bank could not be reached. Check your internet connection.</string>
    <string name="link_refused">This is not a wallet link of your bank.</string>
    <string name="no_app">No app on this phone can open this.</string>
    <string name="obscured">Another app is drawing over the wallet. Close it, or switch off a screen dimmer, to continue.</string>
    <string name="download_saved">Saved in Downloads: %1$s</string>
    <string name="download_failed">The file could not be saved. Try it in a browser.</string>
    <string name="storage_title">Delete this wallet?</string>
    <string name="storage_unsettled">Payments and vouchers that the bank has not settled: %1$d. Deleting may lose them. Open the wallet with internet first.</string>
    <string name="storage_settled">The bank has settled all payments on this phone.</string>
    <string name="storage_unknown">The wallet cannot be read, and may hold payments that the bank does not have. Ask your bank first.</string>
    <string name="storage_keys">Deleting removes your keys, vouchers and groups from this phone for good. You will need a new invitation, and your offline limit stays reserved for up to ten days.</string>
    <string name="storage_open">Open the wallet</string>
    <string name="storage_delete">Delete</string>
</resources>

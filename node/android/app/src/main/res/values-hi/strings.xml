<?xml version="1.0" encoding="utf-8"?>
<resources>
    <string name="channel_service">बैकग्राउंड में काम</string>
    <string name="channel_payments">भुगतान</string>
    <string name="service_title">बटुआ चालू है</string>
    <string name="service_text">यह पास के फ़ोनों और बैंक से भुगतान लेता-देता है।</string>
    <string name="nfc_tag">भुगतान के अनुरोध और वाउचर</string>
    <string name="unlock">बटुआ खोलें</string>
    <string name="webview_old">बटुए को Android System WebView %1$d या उससे नया चाहिए। उसे अपडेट करें, फिर बटुआ दोबारा खोलें।</string>
    <string name="update">अपडेट करें</string>
    <string name="page_failed">बटुआ नहीं खुल सका। दूसरे ऐप बंद करके फिर कोशिश करें।</string>
    <string name="library_failed">ऐप का यह संस्करण इस फ़ोन पर नहीं चल सकता। इसे हटाएँ नहीं। अपने बैंक को यह दिखाएँ:\n\n%1$s</string>
    <string name="retry">फिर कोशिश करें</string>
    <string name="close">बंद करें</string>
    <string name="bank_unreachable">बैंक से संपर्क नहीं हो सका। अपना इंटरनेट जाँचें।</string>
    <string name="link_refused">यह आपके बैंक के बटुए का लिंक नहीं है।</string>
    <string name="no_app">इस फ़ोन का कोई ऐप इसे नहीं खोल सकता।</string>
    <string name="obscured">कोई दूसरा ऐप बटुए के ऊपर दिख रहा है। आगे बढ़ने के लिए उसे, या स्क्रीन धुंधली करने वाले ऐप को, बंद करें।</string>
    <string name="download_saved">डाउनलोड में सहेजा गया: %1$s</string>
    <string name="download_failed">फ़ाइल सहेजी नहीं जा सकी। ब्राउज़र में कोशिश करें।</string>
    <string name="storage_title">यह बटुआ मिटाएँ?</string>
    <string name="storage_unsettled">बैंक में अभी पक्के नहीं हुए भुगतान और वाउचर: %1$d। मिटाने पर ये खो सकते हैं। पहले इंटरनेट के साथ बटुआ खोलें।</string>
    <string name="storage_settled">इस फ़ोन के सभी भुगतान बैंक में पक्के हो चुके हैं।</string>
    <string name="storage_unknown">बटुआ पढ़ा नहीं जा सका। इसमें ऐसे भुगतान हो सकते हैं जो बैंक के पास नहीं हैं। पहले अपने बैंक से पूछें।</string>
    <string name="storage_keys">मिटाने पर आपकी चाबियाँ, वाउचर और समूह इस फ़ोन से हमेशा के लिए हट जाएँगे। आपको नया निमंत्रण लेना होगा, और आपकी ऑफ़लाइन सीमा दस दिन तक रुकी रह सकती है।</string>
    <string name="storage_open">बटुआ खोलें</string>
    <string name="storage_delete">मिटाएँ</string>
</resources>

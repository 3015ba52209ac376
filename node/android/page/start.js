// The app's entry point. The wallet's modules read `localStorage` while they load, so it is restored first.

import "/page/crashes.js";
import { installStorage } from "/page/storage.js";

await installStorage();
await import("/page/app.js");

//! The start-up checks that need no store and no port, for `restore` and `doctor`.

use crate::http::public::Page;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_node::home::Home;

/// Returns why the files that the settings name would keep the gateway from starting.
pub fn preflight(home: &Home, settings: &Settings) -> Vec<String> {
    let public = settings.clone().config(home.clone()).public;
    let problems = [
        settings.clone().load(home.clone()).err().map(|it| it.to_string()),
        public.and_then(|it| Page::read(&it.page).err()).map(|it| it.to_string()),
    ];
    problems.into_iter().flatten().collect()
}

//! The event feed, webhooks and push notifications.

pub(crate) mod family;
pub(crate) mod feed;
pub(crate) mod push;
pub(crate) mod subjects;
pub(crate) mod webhook_client;
pub(crate) mod webhooks;

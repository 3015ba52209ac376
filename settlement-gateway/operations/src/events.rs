//! The event feed, webhooks and push notifications.

pub mod family;
pub mod feed;
pub mod push;
pub mod subjects;
pub mod webhooks;

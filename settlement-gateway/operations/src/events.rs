//! The event feed, webhooks and push notifications.

pub mod family;
pub mod feed;
pub mod push;
pub mod signals;
pub mod subjects;
pub mod webhooks;

//! The event feed, webhooks, push notifications and text alerts.

pub mod family;
pub mod feed;
pub mod push;
pub mod signals;
pub mod subjects;
pub mod text_alerts;
pub mod webhooks;

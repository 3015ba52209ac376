//! Background jobs that run beside the HTTP listeners.

pub(crate) mod expiry;
pub(crate) mod key_rotation;
pub(crate) mod limit_renewal;
pub(crate) mod mesh_access;
pub(crate) mod offline_policies;
pub(crate) mod operations_file;
pub(crate) mod replication;
pub(crate) mod web_push;
pub(crate) mod webhook_delivery;
pub(crate) mod write_probe;

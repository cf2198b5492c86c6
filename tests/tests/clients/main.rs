//! Every client and protocol against real nodes.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod boards;
mod bot_alarms;
mod calls;
mod chat_admin;
mod chat_alarms;
mod chat_binary;
mod chat_bots;
mod chat_files;
mod chat_messaging;
mod chat_rooms;
mod client_devices;
mod command_lines;
mod contract;
mod firmware;
mod grpc;
mod grpc_admin;
mod grpc_alarms;
mod grpc_python;
mod grpc_rooms;
mod grpc_user;
mod grpc_writes;
mod legacy;
mod legacy_long_use;
mod microbit;
mod names;
mod python_bots;
mod python_client;
mod rooms;
mod serial;
mod small_frames;
mod texts;
mod v2;
mod view_model;
mod webhooks;
mod wifi_sensor;

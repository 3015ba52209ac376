//! JNI exports for `org.hundi.Native`, which documents them.
#![allow(unsafe_code)] // Needed only for `no_mangle` on the exports.

use crate::node::Settings;
use crate::{App, files, incidents};
use jni::errors::{Result, ThrowRuntimeExAndDefault};
use jni::objects::{JByteArray, JClass, JString};
use jni::{Env, EnvUnowned};
use std::sync::{LazyLock, Once};
use zeroize::Zeroizing;

static APP: LazyLock<App> = LazyLock::new(|| {
    #[cfg(target_os = "android")]
    crate::ndk::start_logging();
    #[cfg(not(target_os = "android"))]
    hundi_node::telemetry::start();
    App::default()
});

/// Runs `body`, and turns a JNI error into a Java exception.
fn guarded<'a, T: Default>(
    mut env: EnvUnowned<'a>,
    body: impl FnOnce(&mut Env<'a>) -> Result<T>,
) -> T {
    env.with_env(body).resolve::<ThrowRuntimeExAndDefault>()
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_start<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
    config: JString<'a>,
    key: JByteArray<'a>,
) -> bool {
    guarded(env, |env| {
        let key = if key.is_null() { Vec::new() } else { env.convert_byte_array(key)? };
        let (app, config) = (&*APP, config.try_to_string(env)?);
        if let Ok(Settings { dir, .. }) = serde_json::from_str(&config) {
            static HOOK: Once = Once::new();
            HOOK.call_once(|| incidents::record_panics(dir));
        }
        Ok(app.start(&config, &Zeroizing::new(key)))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_call<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
    request: JString<'a>,
) -> JString<'a> {
    guarded(env, |env| {
        let response = APP.call(&request.try_to_string(env)?);
        env.new_string(response)
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_nextEvent<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
) -> JString<'a> {
    guarded(env, |env| env.new_string(APP.next_event()))
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_file<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
    path: JString<'a>,
) -> JByteArray<'a> {
    guarded(env, |env| match files::contents(&path.try_to_string(env)?) {
        Some(bytes) => env.byte_array_from_slice(bytes),
        None => Ok(JByteArray::default()),
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_fileHeaders<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
    path: JString<'a>,
) -> JString<'a> {
    guarded(env, |env| {
        let headers = files::headers(&path.try_to_string(env)?);
        env.new_string(headers)
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_apdu<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
    command: JByteArray<'a>,
) -> JByteArray<'a> {
    guarded(env, |env| {
        let response = APP.apdu(&env.convert_byte_array(command)?);
        env.byte_array_from_slice(&response)
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_radioEvent<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
    frame: JByteArray<'a>,
) {
    guarded(env, |env| env.convert_byte_array(frame).map(|frame| APP.radio().report(&frame)));
}

#[unsafe(no_mangle)]
extern "system" fn Java_org_hundi_Native_nextRadioCommand<'a>(
    env: EnvUnowned<'a>,
    _: JClass<'a>,
) -> JByteArray<'a> {
    guarded(env, |env| env.byte_array_from_slice(&APP.radio().next_command()))
}

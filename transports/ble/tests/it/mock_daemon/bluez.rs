//! Mock BlueZ daemon, which implements the D-Bus calls that the driver uses and records them. It
//! provides no sockets, so GATT client traffic is left to `hundi-testnet ble`.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use dbus::Message;
use dbus::arg::{PropMap, RefArg, Variant};
use dbus::channel::{MatchingReceiver, Sender};
use dbus::message::{MatchRule, SignalArgs};
use dbus::nonblock::stdintf::org_freedesktop_dbus::ObjectManager;
use dbus::nonblock::stdintf::org_freedesktop_dbus::PropertiesPropertiesChanged as Changed;
use dbus::nonblock::{MsgMatch, Proxy, SyncConnection};
use dbus_crossroads::{Context, Crossroads, IfaceBuilder};
use hundi_transports::ble::advertisement::{INFO, NOTIFY, SERVICE, WRITE};
use hundi_transports::conformance::PATIENCE;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

const ADAPTER: &str = "/org/bluez/hci0";

/// The calls that the mock daemon has recorded, and its configured responses.
#[derive(Default)]
pub(crate) struct MockState {
    pub(crate) powered: bool,
    /// Bus name and object path of each registered GATT application.
    pub(crate) applications: Vec<(String, String)>,
    pub(crate) advertisements: Vec<(String, String)>,
    /// Simulated duration of a registration.
    pub(crate) registering: Duration,
    /// Peak number of simultaneously registered advertisements.
    pub(crate) advertisements_max: usize,
    /// Bus names of the clients with a running discovery.
    pub(crate) discoveries: Vec<String>,
    /// Number of `StartDiscovery` calls.
    pub(crate) starts: usize,
    /// Device path of each `Connect` call.
    pub(crate) connects: Vec<String>,
    /// Whether `Connect` is never answered.
    pub(crate) connect_hangs: bool,
    pub(crate) disconnects: usize,
    pub(crate) removed: usize,
    /// INFO characteristic value of all remote devices.
    pub(crate) info: Vec<u8>,
    /// Number of characteristic reads.
    pub(crate) reads: usize,
}

/// The mock daemon.
pub(crate) struct Bluez {
    pub(crate) state: Arc<Mutex<MockState>>,
    connection: Arc<SyncConnection>,
    objects: Arc<Mutex<Crossroads>>,
    reader: JoinHandle<()>,
}

/// A characteristic of a remote device.
struct Remote {
    uuid: [u8; 16],
    state: Arc<Mutex<MockState>>,
}

/// A remote device.
struct Device {
    uuids: Vec<String>,
    connected: bool,
    state: Arc<Mutex<MockState>>,
}

pub(crate) fn format_uuid(uuid: [u8; 16]) -> String {
    let hex: Vec<String> = uuid.iter().map(|byte| format!("{byte:02x}")).collect();
    [&hex[..4], &hex[4..6], &hex[6..8], &hex[8..10], &hex[10..]].map(|part| part.concat()).join("-")
}

/// Returns the caller's bus name.
fn sender(context: &Context) -> String {
    context.message().sender().map(|name| name.to_string()).unwrap_or_default()
}

/// Returns a device's object path. The address is static random if the top two bits of `first` are
/// set.
fn path_of(first: u8, number: u8) -> String {
    format!("{ADAPTER}/dev_{first:02X}_00_00_00_00_{number:02X}")
}

pub(crate) fn device_path(number: u8) -> String {
    path_of(0xc0, number)
}

type Shared = Arc<Mutex<MockState>>;

impl Bluez {
    /// Starts a daemon without an adapter.
    pub(crate) async fn start() -> Self {
        let bluez = Self::unnamed();
        bluez.take_name().await;
        bluez
    }

    /// Starts a daemon whose adapter is already powered on when it appears on the bus.
    pub(crate) async fn start_with_adapter() -> Self {
        let bluez = Self::unnamed();
        bluez.state.lock().unwrap().powered = true;
        bluez.plug_in();
        bluez.take_name().await;
        bluez
    }

    /// Creates a daemon that has not yet claimed the `org.bluez` name.
    fn unnamed() -> Self {
        let (resource, connection) = dbus_tokio::connection::new_system_sync().unwrap();
        let reader = tokio::spawn(async move {
            resource.await;
        });
        let mut objects = Crossroads::new();
        objects.set_object_manager_support(Some(connection.clone()));
        let spawn = Box::new(|work| drop(tokio::spawn(work)));
        objects.set_async_support(Some((connection.clone(), spawn)));
        let manager = objects.object_manager();
        objects.insert("/", &[manager], ());
        let objects = Arc::new(Mutex::new(objects));
        let handler = objects.clone();
        connection.start_receive(
            MatchRule::new_method_call(),
            Box::new(move |message, connection| {
                let _ = handler.lock().unwrap().handle_message(message, connection);
                true
            }),
        );
        Bluez { state: Shared::default(), connection, objects, reader }
    }

    async fn take_name(&self) {
        // Retry, because dbus-tokio occasionally misses the reply to a call that is made while its
        // reader is starting on another thread.
        let mut named = self.connection.request_name("org.bluez", false, true, false).await;
        for _ in 0..3 {
            if named.is_err() {
                named = self.connection.request_name("org.bluez", false, true, false).await;
            }
        }
        named.unwrap();
    }

    /// Simulates a crash: the daemon leaves the bus and loses its state.
    pub(crate) async fn kill(self) {
        self.connection.release_name("org.bluez").await.unwrap();
        self.hang();
    }

    /// Simulates a hang: the daemon keeps its bus name but stops replying.
    pub(crate) fn hang(self) {
        self.reader.abort();
    }

    /// Adds the adapter.
    pub(crate) fn plug_in(&self) {
        let mut objects = self.objects.lock().unwrap();
        let adapter = objects.register("org.bluez.Adapter1", adapter);
        let gatt = objects.register("org.bluez.GattManager1", |b: &mut IfaceBuilder<Shared>| {
            register(b, "Application", |asked| &mut asked.applications);
        });
        let advertising = "org.bluez.LEAdvertisingManager1";
        let advertising = objects.register(advertising, |b: &mut IfaceBuilder<Shared>| {
            register(b, "Advertisement", |asked| &mut asked.advertisements);
            b.property("ActiveInstances").get(|_, asked| {
                Ok(u8::try_from(asked.lock().unwrap().advertisements.len()).unwrap())
            });
        });
        objects.insert(ADAPTER, &[adapter, gatt, advertising], self.state.clone());
    }

    /// Removes the adapter.
    pub(crate) fn unplug(&self) {
        let _: Option<Shared> = self.objects.lock().unwrap().remove(&ADAPTER.into());
    }

    /// Sets the adapter's power state and signals the change.
    pub(crate) fn set_powered(&self, powered: bool) {
        self.state.lock().unwrap().powered = powered;
        self.emit_property_changed(ADAPTER, "org.bluez.Adapter1", "Powered", Box::new(powered));
    }

    fn emit_property_changed(
        &self,
        path: &str,
        interface: &str,
        property: &str,
        value: Box<dyn RefArg>,
    ) {
        let changed = Changed {
            interface_name: interface.to_owned(),
            changed_properties: PropMap::from([(property.to_owned(), Variant(value))]),
            invalidated_properties: Vec::new(),
        };
        let path = dbus::Path::new(path.to_owned()).unwrap();
        self.connection.send(changed.to_emit_message(&path)).unwrap();
    }

    /// Adds a device with the hundi GATT service that advertises `session` and may already be
    /// connected.
    pub(crate) fn add_device(&self, number: u8, session: [u8; 16], connected: bool) {
        self.insert(device_path(number), vec![format_uuid(session)], connected);
    }

    /// Adds a device with a non-resolvable address, as a non-connectable peripheral has.
    pub(crate) fn add_non_connectable_device(&self, number: u8, session: [u8; 16]) {
        self.insert(path_of(0x3b, number), vec![format_uuid(session)], false);
    }

    /// Adds a connected node for which the daemon reports discovered services instead of advertised
    /// ones.
    pub(crate) fn add_device_with_cached_services(&self, number: u8) {
        let generic_access = "00001800-0000-1000-8000-00805f9b34fb".to_owned();
        self.insert(device_path(number), vec![generic_access, format_uuid(SERVICE)], true);
    }

    fn insert(&self, path: String, uuids: Vec<String>, connected: bool) {
        let mut objects = self.objects.lock().unwrap();
        let device = objects.register("org.bluez.Device1", device);
        let of = Device { uuids, connected, state: self.state.clone() };
        objects.insert(path.clone(), &[device], of);
        let service = objects.register("org.bluez.GattService1", |b: &mut IfaceBuilder<()>| {
            b.property("UUID").get(|_, ()| Ok(format_uuid(SERVICE)));
            b.property("Primary").get(|_, ()| Ok(true));
        });
        objects.insert(format!("{path}/service0001"), &[service], ());
        let characteristic = objects.register("org.bluez.GattCharacteristic1", characteristic);
        for (at, uuid) in (2..).zip([WRITE, NOTIFY, INFO]) {
            let remote = Remote { uuid, state: self.state.clone() };
            objects.insert(format!("{path}/service0001/char000{at}"), &[characteristic], remote);
        }
    }

    /// Disconnects a device, as if it had moved out of range.
    pub(crate) fn disconnect_device(&self, number: u8) {
        let path: dbus::Path<'static> = device_path(number).into();
        if let Some(device) = self.objects.lock().unwrap().data_mut::<Device>(&path) {
            device.connected = false;
        }
        self.emit_property_changed(&path, "org.bluez.Device1", "Connected", Box::new(false));
    }

    /// Waits until the driver has registered its service, and returns the characteristic with this
    /// UUID.
    pub(crate) async fn characteristic(&self, uuid: [u8; 16]) -> Characteristic {
        let (program, path) = loop {
            if let Some(known) = self.state.lock().unwrap().applications.last() {
                break known.clone();
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        };
        let proxy = self.proxy(&program, &path);
        let objects = proxy.get_managed_objects().await.unwrap();
        let wanted = format_uuid(uuid);
        let is_it = |interfaces: &HashMap<String, PropMap>| {
            let characteristic = interfaces.get("org.bluez.GattCharacteristic1");
            characteristic.is_some_and(|of| of["UUID"].0.as_str() == Some(&wanted))
        };
        let (path, _) = objects.into_iter().find(|(_, interfaces)| is_it(interfaces)).unwrap();
        Characteristic { proxy: self.proxy(&program, &path), path: path.to_string() }
    }

    fn proxy(&self, program: &str, path: &str) -> Proxy<'static, Arc<SyncConnection>> {
        Proxy::new(program.to_owned(), path.to_owned(), PATIENCE, self.connection.clone())
    }

    /// Returns a stream of the characteristic's future notifications to all centrals.
    pub(crate) async fn notifications(
        &self,
        of: &Characteristic,
    ) -> (MsgMatch, mpsc::Receiver<Vec<u8>>) {
        let (sender, receiver) = mpsc::channel(1_000);
        let path = of.path.clone();
        let rule = MatchRule::new_signal("org.freedesktop.DBus.Properties", "PropertiesChanged");
        let matching =
            self.connection.add_match(rule).await.unwrap().msg_cb(move |message: Message| {
                if message.path().is_some_and(|from| *from == *path)
                    && let Some(changed) = Changed::from_message(&message)
                    && let Some(value) =
                        dbus::arg::prop_cast::<Vec<u8>>(&changed.changed_properties, "Value")
                {
                    sender.try_send(value.clone()).unwrap();
                }
                true
            });
        (matching, receiver)
    }
}

/// A characteristic that the driver serves.
pub(crate) struct Characteristic {
    proxy: Proxy<'static, Arc<SyncConnection>>,
    path: String,
}

impl Characteristic {
    fn options(number: u8) -> PropMap {
        let device: dbus::Path<'static> = device_path(number).into();
        let mut options = PropMap::new();
        options.insert("device".to_owned(), Variant(Box::new(device)));
        options.insert("mtu".to_owned(), Variant(Box::new(185_u16)));
        options.insert("link".to_owned(), Variant(Box::new("LE".to_owned())));
        options
    }

    /// Forwards a write from the central with this number, as BlueZ would.
    pub(crate) async fn write(&self, number: u8, bytes: Vec<u8>) {
        let options = Characteristic::options(number);
        let interface = "org.bluez.GattCharacteristic1";
        let () = self.proxy.method_call(interface, "WriteValue", (bytes, options)).await.unwrap();
    }

    pub(crate) async fn read(&self, number: u8) -> Vec<u8> {
        let options = (Characteristic::options(number),);
        let interface = "org.bluez.GattCharacteristic1";
        let (value,): (Vec<u8>,) =
            self.proxy.method_call(interface, "ReadValue", options).await.unwrap();
        value
    }

    pub(crate) async fn subscribe(&self) {
        let interface = "org.bluez.GattCharacteristic1";
        let () = self.proxy.method_call(interface, "StartNotify", ()).await.unwrap();
    }
}

/// Adds `Register...` and `Unregister...` methods that maintain a list of registrations.
fn register(
    b: &mut IfaceBuilder<Shared>,
    what: &str,
    list: fn(&mut MockState) -> &mut Vec<(String, String)>,
) {
    type Options = (dbus::Path<'static>, PropMap);
    let (register, unregister) = (format!("Register{what}"), format!("Unregister{what}"));
    b.method_with_cr_async(
        register,
        ("path", "options"),
        (),
        move |mut context, objects, asked| {
            let (path, _): Options = asked;
            let asked = objects.data_mut::<Shared>(context.path()).unwrap().clone();
            let owner = sender(&context);
            async move {
                let registering = asked.lock().unwrap().registering;
                tokio::time::sleep(registering).await;
                let mut asked = asked.lock().unwrap();
                list(&mut asked).push((owner, path.to_string()));
                let advertisements = asked.advertisements.len();
                asked.advertisements_max = asked.advertisements_max.max(advertisements);
                context.reply(Ok(()))
            }
        },
    );
    b.method(unregister, ("path",), (), move |_, asked, (path,): (dbus::Path<'static>,)| {
        list(&mut asked.lock().unwrap()).retain(|(_, known)| *known != *path);
        Ok(())
    });
}

fn adapter(b: &mut IfaceBuilder<Shared>) {
    b.property("Address").get(|_, _| Ok("00:00:00:00:00:FF".to_owned()));
    b.property("AddressType").get(|_, _| Ok("public".to_owned()));
    b.property("Powered").get(|_, asked| Ok(asked.lock().unwrap().powered));
    b.property("Discovering").get(|_, asked| Ok(!asked.lock().unwrap().discoveries.is_empty()));
    b.method("SetDiscoveryFilter", ("filter",), (), |_, _, (_,): (PropMap,)| Ok(()));
    b.method("StartDiscovery", (), (), |context, asked, ()| {
        let mut asked = asked.lock().unwrap();
        asked.discoveries.push(sender(context));
        asked.starts += 1;
        Ok(())
    });
    b.method("StopDiscovery", (), (), |context, asked, ()| {
        // The client may also stop a discovery that it started on an earlier daemon.
        asked.lock().unwrap().discoveries.retain(|known| *known != sender(context));
        Ok(())
    });
    b.method("RemoveDevice", ("device",), (), |_, asked, (_,): (dbus::Path<'static>,)| {
        asked.lock().unwrap().removed += 1;
        Ok(())
    });
}

fn device(b: &mut IfaceBuilder<Device>) {
    b.property("AddressType").get(|_, _| Ok("random".to_owned()));
    b.property("Paired").get(|_, _| Ok(false));
    b.property("Trusted").get(|_, _| Ok(false));
    b.property("RSSI").get(|_, _| Ok(-40_i16));
    b.property("UUIDs").get(|_, device| Ok(device.uuids.clone()));
    b.property("ServiceData").get(|_, _| Ok(PropMap::new()));
    b.property("Connected").get(|_, device| Ok(device.connected));
    b.property("ServicesResolved").get(|_, device| Ok(device.connected));
    b.method_with_cr_custom::<(), (), _, _>("Connect", (), (), |mut context, objects, ()| {
        let device: &mut Device = objects.data_mut(context.path()).unwrap();
        let mut asked = device.state.lock().unwrap();
        asked.connects.push(context.path().to_string());
        if asked.connect_hangs {
            return None;
        }
        device.connected = true;
        context.reply(Ok(()));
        Some(context)
    });
    b.method("Disconnect", (), (), |_, device, ()| {
        device.connected = false;
        device.state.lock().unwrap().disconnects += 1;
        Ok(())
    });
}

fn characteristic(b: &mut IfaceBuilder<Remote>) {
    b.property("UUID").get(|_, remote| Ok(format_uuid(remote.uuid)));
    b.method("ReadValue", ("options",), ("value",), |_, remote, (_,): (PropMap,)| {
        let mut asked = remote.state.lock().unwrap();
        asked.reads += 1;
        Ok((asked.info.clone(),))
    });
}

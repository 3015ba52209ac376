//! Validates the Kubernetes manifest and runs its pods without a cluster. The test acts as the
//! kubelet, with directories as volumes and free local ports, and uses the real gateway and
//! PostgreSQL.

use hundi_kit::files::write_stub_wallet;
use hundi_kit::http::agent;
use hundi_kit::wait::until;
use hundi_kit::{Node, Program};
use hundi_testnet::town::paths::{self, Binaries};
use hundi_testnet::town::postgres::Server;
use rustix::process::Signal;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const MANIFEST: &str = include_str!("../../../docs/deploy/kubernetes.yml");
const IMAGES: [&str; 2] = [
    include_str!("../../../docs/deploy/Dockerfile"),
    include_str!("../../../docs/deploy/Dockerfile.wallet"),
];
/// Kubernetes versions to validate against: the oldest that the manifest supports, and the newest
/// that the validator knows.
const VERSIONS: [&str; 2] = ["1.27", "1.37"];
const TO_JSON: &str =
    "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(open(sys.argv[1])))))";
const LISTENERS: [&str; 4] = [
    "HUNDI_GATEWAY_LISTEN",
    "HUNDI_GATEWAY_MONITORING",
    "HUNDI_GATEWAY_PUBLIC",
    "HUNDI_GATEWAY_API",
];

type Variables = BTreeMap<String, String>;

/// Runs Python with the validator's packages, on a file that contains `manifest`.
fn python(args: &[&str], manifest: &str) -> Output {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), manifest).unwrap();
    let mut command = Command::new("python3");
    command.env("PYTHONPATH", paths::tools().unwrap().join("kubernetes"));
    command.args(args).arg(file.path()).output().unwrap()
}

fn resources() -> Vec<Value> {
    let output = python(&["-c", TO_JSON], MANIFEST);
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn of_kind<'a>(resources: &'a [Value], kind: &str) -> Vec<&'a Value> {
    resources.iter().filter(|it| it["kind"] == kind).collect()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn named<'a>(items: &'a Value, name: &Value) -> &'a Value {
    let found = list(items).iter().find(|it| it["name"] == *name);
    found.unwrap_or_else(|| panic!("no {name} in {items}"))
}

/// Returns the environment variables that the Dockerfiles set.
fn image_variables() -> Variables {
    let images = IMAGES.concat().replace("\\\n", " ");
    let lines = images.lines().filter_map(|line| line.strip_prefix("ENV "));
    let pairs = lines.flat_map(str::split_whitespace).map(|it| it.split_once('=').unwrap());
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Returns a container's environment. `store` holds the values of the secret `hundi-store`.
fn environment(resources: &[Value], container: &Value, store: &Value) -> Variables {
    let mut variables = image_variables();
    let settings = of_kind(resources, "ConfigMap")[0];
    assert_eq!(container["envFrom"][0]["configMapRef"]["name"], settings["metadata"]["name"]);
    for (name, value) in settings["data"].as_object().unwrap() {
        variables.insert(name.clone(), text(value).to_owned());
    }
    for variable in list(&container["env"]) {
        let secret = &variable["valueFrom"]["secretKeyRef"];
        assert_eq!(secret["name"], "hundi-store");
        let value = text(&store[text(&secret["key"])]);
        variables.insert(text(&variable["name"]).to_owned(), value.to_owned());
    }
    variables
}

/// Returns the listener variable that matches a named container port. Panics unless it binds
/// `0.0.0.0`.
fn listener(container: &Value, variables: &Variables, port: &Value) -> &'static str {
    let address = format!("0.0.0.0:{}", named(&container["ports"], port)["containerPort"]);
    let found = LISTENERS.into_iter().find(|it| variables[*it] == address);
    found.unwrap_or_else(|| panic!("nothing listens on {address}"))
}

#[test]
#[ignore = "packages: needs kubernetes"]
fn manifest_matches_kubernetes_schemas() {
    let validate = |version: &str, manifest: &str| {
        let output = python(&["-m", "kubernetes_validate", "--strict", "-k", version], manifest);
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        // An unknown kind only causes a warning, so count the resources that passed.
        (said.matches(" passed for resource ").count(), said)
    };
    let all = resources().len();
    for version in VERSIONS {
        let (passed, said) = validate(version, MANIFEST);
        assert_eq!(passed, all, "{said}");
    }
    let mistakes = [
        ("readinessProbe:", "readynessProbe:"),
        ("replicas: 3", "replicas: three"),
        ("policy/v1", "policy/v1beta1"),
    ];
    for (right, wrong) in mistakes {
        let (passed, said) = validate(VERSIONS[1], &MANIFEST.replace(right, wrong));
        assert_eq!(passed, all - 1, "{wrong}: {said}");
    }
}

#[test]
#[ignore = "packages: needs kubernetes"]
fn manifest_selectors_ports_and_timeouts_are_consistent() {
    let resources = resources();
    let set = &of_kind(&resources, "StatefulSet")[0]["spec"];
    let (labels, pod) = (&set["template"]["metadata"]["labels"], &set["template"]["spec"]);
    let gateway = &pod["containers"][0];
    let variables = environment(&resources, gateway, &json!({ "url": "", "password": "" }));

    let budget = &of_kind(&resources, "PodDisruptionBudget")[0]["spec"];
    let policy = &of_kind(&resources, "NetworkPolicy")[0]["spec"];
    let spread = list(&pod["topologySpreadConstraints"]).iter().map(|it| &it["labelSelector"]);
    for selector in spread.chain([&set["selector"], &budget["selector"], &policy["podSelector"]]) {
        assert_eq!(&selector["matchLabels"], labels);
    }
    let mut served = Vec::new();
    for service in of_kind(&resources, "Service") {
        assert_eq!(&service["spec"]["selector"], labels);
        let ports = list(&service["spec"]["ports"]).iter();
        served.extend(ports.map(|it| listener(gateway, &variables, &it["targetPort"])));
    }
    served.sort_unstable();
    assert_eq!(served, LISTENERS[..3], "all but the admin listener");
    assert!(variables["HUNDI_GATEWAY_API"].starts_with("127.0.0.1:"));
    for rule in list(&policy["ingress"]) {
        for port in list(&rule["ports"]) {
            let is_private =
                listener(gateway, &variables, &port["port"]) == "HUNDI_GATEWAY_MONITORING";
            assert_eq!(rule.get("from").is_some(), is_private, "{rule}");
        }
    }

    let user = &pod["securityContext"];
    assert!(IMAGES[0].contains(&format!("USER {}:{}\n", user["runAsUser"], user["runAsGroup"])));
    let delay_s: u64 =
        text(&gateway["lifecycle"]["preStop"]["exec"]["command"][1]).parse().unwrap();
    let drain_s: u64 = variables["HUNDI_GATEWAY_DRAIN_S"].parse().unwrap();
    assert!(pod["terminationGracePeriodSeconds"].as_u64().unwrap() > delay_s + drain_s * 5 / 4);
}

/// A pod of the StatefulSet. Each volume is a directory in `dir`.
struct Pod<'a> {
    resources: &'a [Value],
    spec: &'a Value,
    store: &'a Value,
    dir: PathBuf,
    /// Environment overrides for running locally: the listener addresses and the wallet's
    /// directory.
    local: Variables,
}

impl Pod<'_> {
    /// Prepares the volumes as the kubelet does under `fsGroup`. Only `state` outlives a pod.
    fn mount(&self, bank: &Path) {
        let state = self.dir.join("state");
        fs::create_dir_all(&state).unwrap();
        assert!(Command::new("chmod").args(["-R", "g+rwX"]).arg(state).status().unwrap().success());
        for volume in list(&self.spec["volumes"]) {
            let dir = self.dir.join(text(&volume["name"]));
            drop(fs::remove_dir_all(&dir));
            fs::create_dir(&dir).unwrap();
            fs::set_permissions(&dir, Permissions::from_mode(0o2777)).unwrap();
            let Some(secret) = volume.get("secret") else { continue };
            assert_eq!(secret["secretName"], "hundi-bank");
            let mode = u32::try_from(secret["defaultMode"].as_u64().unwrap()).unwrap() | 0o440;
            fs::create_dir(dir.join("..data")).unwrap();
            for source in ["genesis", "certificates", "keys/bank"].map(|it| bank.join(it)) {
                let name = source.file_name().unwrap();
                let file = Path::new("..data").join(name);
                fs::copy(&source, dir.join(&file)).unwrap();
                fs::set_permissions(dir.join(&file), Permissions::from_mode(mode)).unwrap();
                std::os::unix::fs::symlink(file, dir.join(name)).unwrap();
            }
        }
    }

    /// Builds a command with `container`'s environment, mapping its mount paths to local
    /// directories.
    fn command(&self, container: &Value, words: &[&str]) -> Command {
        let here = |value: &str| {
            // Mark each replaced path with a NUL byte, so that a later mount's path cannot match
            // inside it.
            let marked =
                list(&container["volumeMounts"]).iter().fold(value.to_owned(), |all, it| {
                    all.replace(text(&it["mountPath"]), &format!("\0{}", text(&it["name"])))
                });
            marked.replace('\0', &format!("{}/", self.dir.display()))
        };
        let gateway = Binaries::find().unwrap().gateway;
        let mut command = Command::new(words[0]);
        command.args(words[1..].iter().map(|it| here(it))).env_clear();
        command.env("PATH", format!("{}:/usr/bin:/bin", gateway.parent().unwrap().display()));
        command.env("TMPDIR", here("/tmp")).current_dir(self.dir.join("state"));
        for (name, value) in environment(self.resources, container, self.store) {
            let is_path = value.starts_with('/');
            command.env(name, if is_path { here(&value) } else { value });
        }
        command.envs(&self.local);
        command
    }

    fn start(&self, container: &Value) -> Program {
        let mut words: Vec<&str> = list(&container["command"]).iter().map(text).collect();
        if words.is_empty() {
            words.push("hundi-gateway");
        }
        words.extend(list(&container["args"]).iter().map(text));
        let log = File::options().create(true).append(true).open(self.dir.join("log")).unwrap();
        Program::start(self.command(container, &words).stderr(log)).unwrap()
    }

    fn gateway(&self) -> &Value {
        &self.spec["containers"][0]
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap()
    }

    fn responds(&self, port: &Value, path: &str) -> bool {
        let variables = environment(self.resources, self.gateway(), self.store);
        let address = &self.local[listener(self.gateway(), &variables, port)];
        agent().get(format!("http://{address}{path}")).call().is_ok_and(|it| it.status() == 200)
    }

    fn passes(&self, probe: &str) -> bool {
        let request = &self.gateway()[probe]["httpGet"];
        self.responds(&request["port"], text(&request["path"]))
    }

    /// Runs a gateway command as `kubectl exec` does.
    fn exec(&self, args: &[&str]) -> Value {
        let words = [&["hundi-gateway", "--json"], args].concat();
        let output = self.command(self.gateway(), &words).output().unwrap();
        assert!(output.status.success(), "{args:?}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }
}

/// Starts the pods at the same time, and waits until they are ready.
fn schedule(pods: &[Pod<'_>], bank: &Path) -> Vec<Program> {
    pods.iter().for_each(|pod| pod.mount(bank));
    for container in list(&pods[0].spec["initContainers"]) {
        let started: Vec<_> = pods.iter().map(|pod| pod.start(container)).collect();
        for (pod, mut init) in pods.iter().zip(started) {
            assert!(init.child.wait().unwrap().success(), "{}", pod.log());
        }
    }
    let mut running: Vec<_> = pods.iter().map(|pod| pod.start(pod.gateway())).collect();
    for (pod, gateway) in pods.iter().zip(&mut running) {
        for probe in ["startupProbe", "readinessProbe", "livenessProbe"] {
            until(probe, || {
                assert!(gateway.child.try_wait().unwrap().is_none(), "{}", pod.log());
                pod.passes(probe)
            });
        }
    }
    running
}

fn terminate(pod: &Pod<'_>, mut gateway: Program) {
    assert!(gateway.stop(Signal::TERM).unwrap(), "{}", pod.log());
    assert!(!pod.passes("readinessProbe"));
}

#[test]
#[ignore = "packages: needs kubernetes, postgres"]
fn pods_migrate_start_and_survive_rolling_restart() {
    let (server, dir) = (Server::start(None).unwrap(), tempfile::tempdir().unwrap());
    let (bank, page) = (dir.path().join("bank"), dir.path().join("page"));
    let node = Node::gateway(&bank).unwrap().init_bank("Sahakari", &[]).unwrap();
    write_stub_wallet(&page).unwrap();
    let wallet = &image_variables()["HUNDI_GATEWAY_PUBLIC_PAGE"];
    assert!(IMAGES[1].contains(&format!(" . {wallet}\n")), "the image has no {wallet}");

    let socket = server.dir().to_str().unwrap().replace('/', "%2F");
    let store = json!({ "url": format!("postgres://hundi@{socket}/postgres"), "password": "any" });
    let resources = resources();
    let set = &of_kind(&resources, "StatefulSet")[0]["spec"];
    assert_eq!(set["volumeClaimTemplates"][0]["metadata"]["name"], "state");
    let pod = |number: u64| {
        // Give each pod its own loopback address, so that no other test takes its ports while it is
        // down.
        let pid = std::process::id().to_be_bytes();
        let host = format!("127.{}.{}.{}", 200 + number, pid[2], pid[3].clamp(1, 254));
        let free = LISTENERS.map(|name| (name, TcpListener::bind((&*host, 0)).unwrap()));
        let addresses = free.iter().map(|(name, it)| (*name, it.local_addr().unwrap().to_string()));
        let local = addresses.chain([("HUNDI_GATEWAY_PUBLIC_PAGE", page.display().to_string())]);
        Pod {
            resources: &resources,
            spec: &set["template"]["spec"],
            store: &store,
            dir: dir.path().join(format!("pod-{number}")),
            local: local.map(|(name, value)| (name.to_owned(), value)).collect(),
        }
    };
    let pods: Vec<_> = (0..set["replicas"].as_u64().unwrap()).map(pod).collect();

    pods[0].mount(&bank);
    let mut unprepared = pods[0].start(pods[0].gateway());
    assert!(!unprepared.child.wait().unwrap().success(), "the init container is needed");
    fs::remove_file(pods[0].dir.join("log")).unwrap();

    let mut books = node.command(&["init", "--books"]);
    assert!(books.env("HUNDI_GATEWAY_STORE", text(&store["url"])).status().unwrap().success());
    let mut running = schedule(&pods, &bank);
    let opened = pods[0].exec(&["account", "open", "Asha", "--currency", "INR"]);
    let account = text(&opened["account"]);
    pods[1].exec(&["account", "fund", account, "12.5"]);

    // Rotate a key, and roll it out with a rolling restart.
    node.run(&["key", "rotate", "settle"]).unwrap();
    for at in (0..pods.len()).rev() {
        terminate(&pods[at], running.remove(at));
        running.insert(at, schedule(&pods[at..=at], &bank).remove(0));
        assert_eq!(list(&pods[at].exec(&["key", "list"])["certificates"]).len(), 3);
        pods[0].exec(&["account", "fund", account, "1"]);
    }
    assert_eq!(pods[2].exec(&["account", "fund", account, "1"])["balance_minor"], 1_650);
    pods[0].exec(&["backup", "/tmp/bank.backup"]);
    assert_eq!(pods[0].exec(&["audit"])["ok"], true);
    for (pod, gateway) in pods.iter().zip(running) {
        assert!(pod.responds(&json!("public"), "/"), "the wallet is served");
        terminate(pod, gateway);
        assert!(pod.dir.join("state/data/high-water.json").is_file());
        assert!(!pod.log().contains("HUNDI_GATEWAY_"), "a variable is no setting: {}", pod.log());
    }
}

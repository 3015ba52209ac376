//! PostgreSQL connection URLs: parsing, password lookup, and display without credentials.

use super::tls;
use hundi_service::pasted;
use std::ffi::OsString;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::{fmt, io};
use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode};

const PORT: u16 = 5432;

/// A libpq-style connection URL: `postgres://USER@HOST/DATABASE?…`. TCP connections use TLS with
/// hostname verification unless `sslmode=disable` is set.
#[derive(Clone, PartialEq, Eq)]
pub struct Address {
    config: Box<Config>,
    /// One configuration per host, so that an unresponsive host cannot block failover to the next.
    servers: Vec<Config>,
    /// The file of trusted CA certificates, or `None` without TLS.
    roots: Option<PathBuf>,
}

impl Address {
    /// Parses a connection URL. Returns `None` if it is invalid or makes TLS optional, as
    /// `sslmode=prefer` does.
    pub fn parse(url: &str) -> Option<Self> {
        if !["postgres://", "postgresql://"].iter().any(|scheme| url.starts_with(scheme)) {
            return None;
        }
        let (base, query) = url.split_once('?').unwrap_or((url, ""));
        let (mut mode, mut roots) = (None, None);
        // Default to the primary, because a standby may lag. The URL's own parameters come later
        // and override this.
        let mut others = vec!["target_session_attrs=read-write"];
        for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
            match parameter.split_once('=') {
                Some(("sslmode", value)) => mode = Some(value),
                Some(("sslrootcert", value)) => roots = Some(decode(value)?),
                _ => others.push(parameter),
            }
        }
        let others = others.join("&");
        let mut config = Config::from_str(&format!("{base}?{others}")).ok()?;
        let local = config.get_hosts().iter().all(|host| matches!(host, Host::Unix(_)));
        let secure = match mode {
            Some("disable") => false,
            Some("require" | "verify-ca" | "verify-full") if !local => true,
            None => !local,
            Some(_) => return None,
        };
        if config.get_hosts().is_empty() || (roots.is_some() && !secure) {
            return None;
        }
        let mut servers =
            split_hosts(base).map(|url| Config::from_str(&format!("{url}?{others}")).ok());
        let mut servers = servers.by_ref().collect::<Option<Vec<Config>>>()?;
        for config in servers.iter_mut().chain([&mut config]) {
            config.ssl_mode(if secure { SslMode::Require } else { SslMode::Disable });
        }
        let roots = secure.then(|| roots.unwrap_or_else(|| PathBuf::from(tls::ROOTS)));
        Some(Self { config: Box::new(config), servers, roots })
    }

    pub(super) fn roots(&self) -> Option<&Path> {
        self.roots.as_deref()
    }

    /// Returns each host's connection settings, in failover order. If the URL has no password, uses
    /// `PGPASSWORD` or the matching line of `PGPASSFILE`, as libpq does.
    pub(super) fn servers(
        &self,
        variable: impl Fn(&str) -> Option<OsString>,
    ) -> io::Result<Vec<Config>> {
        let mut servers = self.servers.clone();
        if self.config.get_password().is_some() {
            return Ok(servers);
        }
        if let Some(password) = variable("PGPASSWORD") {
            for server in &mut servers {
                server.password(password.as_encoded_bytes());
            }
        } else if let Some(file) = variable("PGPASSFILE").map(PathBuf::from) {
            if file.metadata()?.mode() & 0o077 != 0 {
                return Err(io::Error::other(format!(
                    "password file {} is accessible to other users: run `chmod 600` on it",
                    file.display()
                )));
            }
            let lines = pasted::text_of(&std::fs::read(&file)?).ok_or_else(|| {
                io::Error::other(format!("{} is not valid UTF-8: save it as UTF-8", file.display()))
            })?;
            for (server, place) in servers.iter_mut().zip(self.endpoints()) {
                if let Some(password) = lines.lines().find_map(|it| self.password_of(it, &place)) {
                    server.password(password);
                }
            }
        }
        Ok(servers)
    }

    /// Returns the password from a `HOST:PORT:DATABASE:USER:PASSWORD` line that matches this
    /// server. As in libpq, an unescaped colon ends the password.
    fn password_of(&self, line: &str, (names, port): &(Vec<String>, u16)) -> Option<String> {
        let mut fields = vec![String::new()];
        let mut letters = line.chars();
        while let Some(letter) = letters.next() {
            match letter {
                ':' if fields.len() == 5 => break,
                ':' => fields.push(String::new()),
                '\\' => fields.last_mut()?.extend(letters.next()),
                letter => fields.last_mut()?.push(letter),
            }
        }
        let [host, at, database, user, password] = <[String; 5]>::try_from(fields).ok()?;
        let named = |field: &str, is: &str| field == "*" || field == is;
        let here = names.iter().any(|name| named(&host, name)) && named(&at, &port.to_string());
        let who = self.config.get_user().unwrap_or_default();
        (here && named(&database, self.database()) && named(&user, who)).then_some(password)
    }

    fn database(&self) -> &str {
        let named = self.config.get_dbname().or_else(|| self.config.get_user());
        named.unwrap_or_default()
    }

    /// Lists each server's host names and port for matching against a password file. A Unix socket
    /// matches its directory or `localhost`.
    fn endpoints(&self) -> impl Iterator<Item = (Vec<String>, u16)> {
        let ports = self.config.get_ports();
        self.config.get_hosts().iter().enumerate().map(|(at, host)| {
            let port = ports.get(at).or(ports.first()).copied().unwrap_or(PORT);
            match host {
                Host::Tcp(name) => (vec![name.clone()], port),
                Host::Unix(dir) => (vec![dir.display().to_string(), "localhost".to_owned()], port),
            }
        })
    }
}

/// Splits a multi-host URL into one URL per host.
fn split_hosts(base: &str) -> impl Iterator<Item = String> {
    let (scheme, rest) = base.split_once("://").unwrap_or_default();
    let (authority, path) =
        rest.split_once('/').map_or((rest, None), |(it, path)| (it, Some(path)));
    let (who, hosts) =
        authority.rsplit_once('@').map_or((None, authority), |(who, it)| (Some(who), it));
    let who = who.map(|who| format!("{who}@")).unwrap_or_default();
    let path = path.map(|path| format!("/{path}")).unwrap_or_default();
    hosts.split(',').map(move |host| format!("{scheme}://{who}{host}{path}"))
}

/// Percent-decodes a URL parameter into a path.
fn decode(value: &str) -> Option<PathBuf> {
    let mut parts = value.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (code, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(code, 16).ok()?);
        bytes.extend(rest.as_bytes());
    }
    String::from_utf8(bytes).ok().map(PathBuf::from)
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts = self.config.get_hosts().iter().zip(self.endpoints());
        let places = hosts.map(|(host, (_, port))| match host {
            Host::Tcp(name) => format!("{name}:{port}"),
            // Show the socket path as written in the URL, so that errors identify the server.
            Host::Unix(dir) => format!("{}:{port}", dir.display().to_string().replace('/', "%2F")),
        });
        let places: Vec<String> = places.collect();
        write!(f, "postgres://{}/{}", places.join(","), self.database())
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Address({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn address(url: &str) -> Address {
        Address::parse(url).unwrap()
    }

    #[test]
    fn tcp_connections_require_verified_tls_unless_disabled() {
        let roots = |url| address(url).roots().map(Path::to_path_buf);
        assert_eq!(roots("postgres://hundi@db/hundi"), Some(tls::ROOTS.into()));
        let named = roots("postgres://hundi@db/hundi?sslmode=require&sslrootcert=%2Fetc/bank.pem");
        assert_eq!(named, Some("/etc/bank.pem".into()));
        assert_eq!(roots("postgres://hundi@db/hundi?sslmode=disable"), None);
        assert_eq!(roots("postgresql://hundi@%2Frun%2Fpostgresql/hundi"), None);
        for refused in [
            "postgres://hundi@db/hundi?sslmode=prefer",
            "postgres://hundi@db/hundi?sslmode=disable&sslrootcert=a",
            "postgres://hundi@%2Frun%2Fpostgresql/hundi?sslmode=verify-full",
            "postgres://hundi@db/hundi?sslmodus=disable",
            "postgres://",
            "mysql://hundi@db/hundi",
            "db",
        ] {
            assert_eq!(Address::parse(refused), None, "{refused}");
        }
    }

    #[test]
    fn unix_socket_url_display_round_trips() {
        let shown = address("postgres://hundi@%2Frun%2Fpostgresql/bank").to_string();
        assert_eq!(shown, "postgres://%2Frun%2Fpostgresql:5432/bank");
        assert_eq!(address(&shown).to_string(), shown);
    }

    #[test]
    fn password_is_used_but_never_displayed() {
        let url = address("postgres://hundi:open%20sesame@db:5433/bank");
        assert_eq!(
            format!("{url} {url:?}"),
            "postgres://db:5433/bank Address(postgres://db:5433/bank)"
        );
        let password = |url: &Address, variables: &[(&str, &str)]| {
            let find = |name: &str| variables.iter().find(|(it, _)| *it == name);
            let servers = url.servers(|name| find(name).map(|(_, value)| (*value).into()))?;
            let text = |it: &[u8]| String::from_utf8(it.to_vec()).unwrap();
            io::Result::Ok(servers.last().unwrap().get_password().map(text))
        };
        assert_eq!(password(&url, &[("PGPASSWORD", "no")]).unwrap().unwrap(), "open sesame");
        let url = address("postgres://hundi@db/bank");
        assert_eq!(password(&url, &[("PGPASSWORD", "yes")]).unwrap().unwrap(), "yes");
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("passwords");
        // The file starts with a byte order mark, as some editors write.
        let lines = "\u{feff}db:5432:bank:hundi:first\ndb:5432:other:hundi:no\n#x\ndb:*:bank:hundi:a\\:b:c\\\\\n*:*:*:*:last\n";
        std::fs::write(&file, lines).unwrap();
        let named = [("PGPASSFILE", file.to_str().unwrap())];
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o644)).unwrap();
        assert!(password(&url, &named).unwrap_err().to_string().contains("chmod 600"));
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o600)).unwrap();
        assert_eq!(password(&url, &named).unwrap().unwrap(), "first");
        std::fs::write(&file, lines.lines().skip(1).collect::<Vec<_>>().join("\n")).unwrap();
        assert_eq!(password(&url, &named).unwrap().unwrap(), "a:b", "as libpq reads it");
        // Each host gets the password from its own matching line.
        let both = address("postgres://hundi@db,other:5433/bank");
        let passwords = both.servers(|name| (name == "PGPASSFILE").then(|| file.clone().into()));
        let passwords: Vec<_> =
            passwords.unwrap().iter().map(|it| it.get_password().unwrap().to_vec()).collect();
        assert_eq!(passwords, [b"a:b".to_vec(), b"last".to_vec()]);
        let elsewhere = address("postgres://hundi@%2Frun/bank");
        assert_eq!(password(&elsewhere, &named).unwrap().unwrap(), "last");
    }
}

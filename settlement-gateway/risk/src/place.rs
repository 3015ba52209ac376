//! Geographic coordinates: parsing and great-circle distance.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

const EARTH_KM: f64 = 6_371.0;

/// A geographic location, in degrees.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Place {
    /// Degrees north of the equator.
    pub latitude: f64,
    /// Degrees east of Greenwich.
    pub longitude: f64,
}

impl Place {
    /// Whether latitude and longitude are in range.
    pub fn is_on_earth(&self) -> bool {
        self.latitude.abs() <= 90.0 && self.longitude.abs() <= 180.0
    }

    /// Returns the distance to `other`, by the haversine formula.
    pub fn kilometres(&self, other: &Self) -> f64 {
        let haversine = |degrees: f64| (degrees.to_radians() / 2.0).sin().powi(2);
        let across = self.latitude.to_radians().cos() * other.latitude.to_radians().cos();
        let half = haversine(other.latitude - self.latitude)
            + across * haversine(other.longitude - self.longitude);
        2.0 * EARTH_KM * half.sqrt().min(1.0).asin()
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.5}, {:.5}", self.latitude, self.longitude)
    }
}

impl FromStr for Place {
    type Err = &'static str;

    /// Parses decimal degrees, degrees-minutes-seconds with compass directions, or a map link.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.replace("%2C", ",").replace('−', "-");
        let numbers = |text: &str| -> Vec<f64> {
            let parts = text.split(|it: char| !it.is_ascii_digit() && !".-".contains(it));
            parts.filter(|it| !it.is_empty()).map_while(|it| it.parse().ok()).collect()
        };
        let degrees = |text: &str| {
            let sum = numbers(text)
                .into_iter()
                .rev()
                .reduce(|smaller, larger| larger + smaller / 60.0)?;
            Some(if text.ends_with(['S', 'W']) { -sum } else { sum })
        };
        let linked =
            ["@", "geo:", "q=", "query=", "mlat="].iter().find_map(|mark| text.split_once(mark));
        let both = match (linked, text.find(['N', 'S']), &numbers(&text)[..]) {
            (Some((_, rest)), ..) => {
                numbers(rest).first_chunk().map(|[north, east]| (*north, *east))
            }
            _ if text.contains('/') => None,
            (None, Some(at), _) => {
                let east = Some(text[at + 1..].trim_end()).filter(|it| it.ends_with(['E', 'W']));
                degrees(&text[..=at]).zip(east.and_then(degrees))
            }
            (None, None, [north, east]) if text.contains('.') => Some((*north, *east)),
            _ => None,
        };
        let place = both
            .map(|(latitude, longitude)| Self { latitude, longitude })
            .filter(Self::is_on_earth);
        place.ok_or(
            "invalid location: copy latitude and longitude from a map, as in 12.9716, 77.5946",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn great_circle_distances_match_known_values() {
        let place = |latitude, longitude| Place { latitude, longitude };
        // Test Delhi to Mumbai, a hop across the date line, and two antipodal points.
        let ways = [
            ((28.6139, 77.209), (19.076, 72.8777)),
            ((0.0, 179.95), (0.0, -179.95)),
            ((0.0, 0.0), (0.0, 180.0)),
        ];
        let far = ways.map(|(a, b)| place(a.0, a.1).kilometres(&place(b.0, b.1)).round());
        assert_eq!(far, [1_148.0, 11.0, 20_015.0]);
        assert!(!place(f64::NAN, 0.0).is_on_earth() && !place(91.0, 0.0).is_on_earth());
    }

    #[test]
    fn coordinates_are_parsed_from_degrees_and_map_links() {
        let read = |text: &str| text.parse::<Place>().ok().map(|it| it.to_string());
        for text in [
            " (12.5, −77.25) ",
            "12.5 -77.25",
            "12.5° N, 77.25° W",
            "12°30'0\"N 77°15'00.0\"W",
            "https://www.google.com/maps/place/Shop+24/@12.5,-77.25,17z/data=!3m1",
            "https://maps.example/?q=12.5%2C-77.25",
            "geo:12.5,-77.25",
        ] {
            assert_eq!(read(text).as_deref(), Some("12.50000, -77.25000"), "{text}");
        }
        for text in [
            "",
            "12,5",
            "12,5 77,25",
            "177.5, 12.5",
            "Shop 24, 5th Main",
            "https://maps.app.goo.gl/N4x7E",
        ] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}

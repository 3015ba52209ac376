// Where the payer is, for a bank that compares that with the shop's place.

/** Milliseconds for the phone to find it, and for its owner to answer the browser's question besides. */
const [FINDING, ASKING] = [4_000, 20_000];

const roughly = (degrees) => Math.round(degrees * 1_000) / 1_000;

/** To about a hundred metres; nothing if the owner says no, or the phone does not know well enough. The payment goes on either way. */
export const where = () => new Promise((found) => {
  const heard = ({ coords }) => found(coords.accuracy > 5_000 ? undefined : { latitude: roughly(coords.latitude), longitude: roughly(coords.longitude) });
  if (!navigator.geolocation) return found();
  setTimeout(found, ASKING);
  navigator.geolocation.getCurrentPosition(heard, () => found(), { timeout: FINDING, maximumAge: 120_000 });
});

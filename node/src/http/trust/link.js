const PROBE_MS = 3000;

const isThisSystem = (system) => new RegExp(system.dataset.agent).test(navigator.userAgent);
[...document.querySelectorAll("details")].find(isThisSystem)?.setAttribute("open", "");

const answers = (origin) => fetch(`${origin}/trust/probe`, { signal: AbortSignal.timeout(PROBE_MS) }).then(({ ok }) => ok, () => false);

/** The origin at which this device reaches the client, given the one that the server prefers. */
async function findClient({ origin, host, hostname }) {
  // The client itself links here, and its login belongs to this origin.
  if (location.protocol === "https:") return location.origin;
  const lacksMdns = hostname.endsWith(".local") && !(await answers(`http://${host}`));
  return lacksMdns ? `https://${location.host}` : origin;
}

const links = document.querySelectorAll("a.open");
const found = findClient(links[0]);
// The desktop client names the conversation of a call.
const query = new URLSearchParams(location.search);
const conversation = /^\d+$/.test(query.get("c")) ? `?c=${query.get("c")}` : "";
// An invitation is in the URL's fragment, which never reaches the server. So only a script can pass it on.
const destination = async () => `${await found}/${conversation}${location.hash}`;

query.set("lang", "en");
document.getElementById("english").href = `?${query}${location.hash}`;

for (const link of links) {
  link.hash = location.hash;
  link.onclick = async (event) => {
    event.preventDefault();
    location.assign(await destination());
  };
  destination().then((url) => (link.href = url));
}

// A device that is on its way to an invitation or a call, and accepts the certificate already, has nothing to do here.
if ((location.hash || conversation) && (await answers(await found))) location.replace(await destination());

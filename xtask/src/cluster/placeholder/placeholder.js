// Shows the progress of the build, and loads the real page once it is there. A reload keeps the invitation in the URL.

const POLL_INTERVAL_MS = 1000;

async function poll() {
  const response = await fetch("/");
  if (!response.ok) return;
  // The nodes' content security policy forbids DOMParser.
  const status = /id="build-status">([^<]*)/.exec(await response.text());
  if (status) {
    document.getElementById("build-status").textContent = status[1];
  } else {
    location.reload();
  }
}

// A request fails while its node is down. The next one may succeed.
setInterval(() => poll().catch(() => {}), POLL_INTERVAL_MS);

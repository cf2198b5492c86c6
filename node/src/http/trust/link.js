// An invitation is in the URL's fragment, which never reaches the server. So only a script can pass it on.
const open = document.getElementById("open");
open.hash = location.hash;

const fallback = document.getElementById("fallback");
fallback.querySelector("a").href = `https://${location.host}/${location.hash}`;
fallback.hidden = open.host === location.host;

const isThisSystem = (system) => new RegExp(system.dataset.agent).test(navigator.userAgent);
[...document.querySelectorAll("details")].find(isThisSystem)?.setAttribute("open", "");

// Refreshes the elements marked data-live from the page that the server renders for the current URL.
const refreshInterval = 2000;
const requestTimeout = 10000;
const typingDelay = 200;

const pauseButton = document.getElementById("pause");
const stoppedBanner = document.getElementById("stopped");
const form = document.querySelector("form");

let paused = false;
let timer;
let request;

// Changes only the nodes that differ, which preserves focus, scroll position, selected text and open <details>.
function patch(node, next) {
  if (node.isEqualNode(next)) return;
  if (node.nodeType !== Node.ELEMENT_NODE || node.nodeName !== next.nodeName || node.nodeName === "OPTION") {
    node.replaceWith(next.cloneNode(true));
    return;
  }
  for (const name of node.getAttributeNames()) {
    if (name !== "open" && !next.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  while (node.childNodes.length > next.childNodes.length) node.lastChild.remove();
  next.childNodes.forEach((child, i) => {
    if (node.childNodes[i]) patch(node.childNodes[i], child);
    else node.append(child.cloneNode(true));
  });
}

function connectionState() {
  if (!stoppedBanner.hidden || document.getElementById("stale")) return ["bad", "Disconnected"];
  return paused ? ["idle", "Paused"] : ["good", "Live"];
}

function showConnection() {
  const [tone, text] = connectionState();
  const badge = document.getElementById("connection");
  badge.className = `state ${tone}`;
  if (badge.textContent !== text) badge.textContent = text; // screen readers announce every assignment
}

async function refresh() {
  const { signal } = (request = new AbortController());
  try {
    const response = await fetch(location.href, { signal: AbortSignal.any([signal, AbortSignal.timeout(requestTimeout)]) });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (!page.getElementById("banners")) throw new Error(`unexpected response: ${response.status}`);
    for (const region of document.querySelectorAll("[data-live]")) patch(region, page.getElementById(region.id));
    stoppedBanner.hidden = true;
  } catch (error) {
    if (signal.aborted) return;
    console.warn(error);
    stoppedBanner.hidden = false;
  }
  showConnection();
  if (!paused) schedule(refreshInterval);
}

function cancel() {
  clearTimeout(timer);
  request?.abort();
}

function schedule(delay) {
  cancel();
  timer = setTimeout(refresh, delay);
}

form?.addEventListener("input", () => {
  const filters = [...new FormData(form)].filter(([, value]) => value);
  history.replaceState(null, "", `/?${new URLSearchParams(filters)}`);
  schedule(typingDelay);
});

pauseButton.addEventListener("click", () => {
  paused = !paused;
  pauseButton.textContent = paused ? "Resume updates" : "Pause updates";
  showConnection();
  if (paused) cancel();
  else schedule(0);
});

pauseButton.hidden = false;
showConnection();
schedule(refreshInterval);

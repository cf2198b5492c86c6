// Manages the browser's Web Push subscription. `src/browser/push.rs` decides when to subscribe and unsubscribe.

/** Timeout for subscribing. It is needed because Chromium never answers if it has no internet connection. */
const SUBSCRIBE_MS = 15_000;

const base64url = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
const installed = async () => navigator.serviceWorker?.getRegistration();

/** Subscribes with the cluster's VAPID public key, and resolves to the subscription's endpoint and its two keys. */
export function subscribe(applicationServerKey) {
  const subscribed = navigator.serviceWorker.ready.then(async ({ pushManager }) => {
    const old = await pushManager.getSubscription();
    const isCurrent = old && base64url(old.options.applicationServerKey) === applicationServerKey;
    if (!isCurrent) await old?.unsubscribe();
    const { endpoint, keys } = (isCurrent ? old : await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey })).toJSON();
    return [endpoint, keys.p256dh, keys.auth];
  });
  return Promise.race([subscribed, new Promise((_, reject) => setTimeout(reject, SUBSCRIBE_MS))]);
}

export function unsubscribe() {
  installed().then((it) => it?.pushManager.getSubscription()).then((it) => it?.unsubscribe()).catch(() => {});
}

/** The count and the ids of the last call of `showUnread`. */
let previous;

/**
 * Sets the badge of the app, and closes the pushed notifications of all conversations but the `unread` ones. That is a
 * list of ids, each followed by a space.
 */
export function showUnread(count, unread) {
  navigator.setAppBadge?.(count).catch(() => {});
  const ids = unread.split(" ");
  const hasOnlyGrown = previous?.ids.every((id) => ids.includes(id)) && (count > previous.count || ids.length > previous.ids.length);
  previous = { count, ids };
  // A new message leaves nothing to close, and its own notification is about to be shown. If the list is read at that
  // moment, Chromium drops the notification from it, and the page can then no longer close it.
  if (hasOnlyGrown) return;

  const close = (shown = []) => shown.filter(({ data, tag }) => data?.isPushed && !ids.includes(tag)).forEach((it) => it.close());
  installed().then((it) => it?.getNotifications()).then(close, () => {});
}

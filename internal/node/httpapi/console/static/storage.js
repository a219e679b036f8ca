// What survives a reload and ends with the tab: the user's credentials and searches.

// Behind a reverse proxy, the consoles of several databases can share an origin.
const storageKey = `weensydb ${location.pathname}`;

// A browser may refuse storage. The values then last as long as the page.
function withStorage(use) {
  try {
    return use(sessionStorage);
  } catch {
    return null;
  }
}

let values = withStorage(storage => JSON.parse(storage.getItem(storageKey))) ?? {};

export const recall = name => values[name];

export function remember(name, value) {
  values[name] = value;
  withStorage(storage => storage.setItem(storageKey, JSON.stringify(values)));
}

export function forgetAll() {
  values = {};
  withStorage(storage => storage.removeItem(storageKey));
}

// Requests to the server, for both pages.

const maxField = 20000; // characters; more than the server accepts, so that it reports the limit

// get returns the body of an answer, or throws an error for the user.
async function get(path, fields = {}) {
  const query = new URLSearchParams(Object.entries(fields).map(([name, value]) => [name, String(value).slice(0, maxField)]));
  let response, text;
  try {
    response = await fetch(`${path}?${query}`);
    text = await response.text();
  } catch {
    throw new Error("The server does not answer. Is “weensydb lab serve” still running?");
  }
  if (!response.ok) throw new Error(text.trim());
  return text;
}

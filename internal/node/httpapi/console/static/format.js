// Formats numbers and times. The API omits zero values, and sends 64-bit integers as strings.

export const none = '–';

export const integer = (n = 0) => BigInt(n).toLocaleString('en-US');

export const plural = (n = 0, noun, nouns = noun + 's') => `${integer(n)} ${String(n) === '1' ? noun : nouns}`;

export const node = (id, shard) => shard === undefined ? `node ${id}` : `node ${id} of shard ${shard}`;

const threeDigits = new Intl.NumberFormat('en-US', {maximumSignificantDigits: 3});
const compactDigits = new Intl.NumberFormat('en-US', {maximumSignificantDigits: 3, notation: 'compact'});
const short = n => n >= 100 ? integer(Math.round(n)) : threeDigits.format(n);

export const rate = n => n == null ? none : `${compactDigits.format(n < 100 ? Math.round(n * 10) / 10 : n)}/s`;

export const percent = share => share == null ? none : `${Number((100 * share).toFixed(1))}%`;

export function size(bytes = 0) {
  if (bytes === null) return none;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let n = Number(bytes), unit = 0;
  for (; n >= 1024 && unit < units.length - 1; unit++) n /= 1024;
  return `${short(n)} ${units[unit]}`;
}

// seconds parses a protobuf Duration, such as "1.500s".
export const seconds = (duration = '0s') => parseFloat(duration);

export function latency(s) {
  if (s == null) return none;
  return s === 0 ? '0' : s < 1e-3 ? `${short(s * 1e6)} µs` : s < 1 ? `${short(s * 1e3)} ms` : `${short(s)} s`;
}

// span formats a number of seconds with its two largest units.
export function span(s) {
  if (s < 10) return `${Math.max(0, s).toFixed(1)} s`;
  const parts = [[s / 86400, 'd'], [s / 3600 % 24, 'h'], [s / 60 % 60, 'min'], [s % 60, 's']].map(([n, unit]) => [Math.floor(n), unit]);
  const first = parts.findIndex(([n]) => n > 0);
  return parts.slice(first, first + 2).filter(([n]) => n > 0).map(part => part.join(' ')).join(' ');
}

// optionalSpan formats a Duration that may be unset.
export const optionalSpan = duration => duration === undefined ? none : span(seconds(duration));

// A client asks for no limit with the longest time that the protocol has, 34 years, which then counts down.
const unlimitedSeconds = 30 * 365 * 86400;

// remaining formats a Duration that is left of a wait or a lease.
export const remaining = (duration, suffix = '') => seconds(duration) > unlimitedSeconds ? 'no time limit' : span(seconds(duration)) + suffix;

const two = n => String(n).padStart(2, '0');

// clock and dateTime format a timestamp or Unix milliseconds in the browser's time zone.
export function clock(time) {
  const t = new Date(time);
  return [t.getHours(), t.getMinutes(), t.getSeconds()].map(two).join(':');
}

export function dateTime(time) {
  const t = new Date(time);
  return `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())} ${clock(t)}`;
}

// JavaScript reads every number of JSON as a double, while other languages also store 64-bit integers and decimals.

/** Strings are matched too, so that the digits in them are skipped. */
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Whether valid JSON has a number whose value changes if it is parsed and serialised again. */
export function hasInexactNumber(json: string): boolean {
  for (const [token] of json.matchAll(stringOrNumber)) {
    if (!token.startsWith('"') && !isExact(token)) return true;
  }
  return false;
}

function isExact(given: string): boolean {
  const number = Number(given);
  if (String(number) === given) return true;
  if (!Number.isFinite(number)) return false;
  const value = canonical(given);
  if (value === canonical(String(number))) return true;
  // Many libraries print a double with 17 digits, such as 0.10000000000000001. Its shorter form is the same double.
  const isInteger = /^-?\d+$/.test(given);
  return !isInteger && value === canonical(number.toPrecision(17));
}

/** One text for all spellings of a number's magnitude: its significant digits and its exponent. */
function canonical(number: string): string {
  const [mantissa, exponent = '0'] = number.split(/e/i);
  const [whole, fraction = ''] = mantissa.split('.');
  const digits = whole + fraction;
  const significant = /[1-9](?:\d*[1-9])?/.exec(digits);
  if (significant === null) return '0';
  return `0.${significant[0]}e${Number(exponent) + whole.length - significant.index}`;
}

// JavaScript reads every number of JSON as a double, while other languages also store 64-bit integers and decimals.

/** Strings are matched too, so that the digits in them are skipped. */
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

// The most digits that `toPrecision` gives.
const maxPrecision = 100;

/** One form for all spellings of a number's magnitude: its significant digits and its exponent. */
interface Decimal {
  digits: string;
  exponent: number;
}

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
  // From 1e21 an integer would get an exponent, with which other languages read it as a double, or not at all.
  const isInteger = /^-?[1-9]\d*$/.test(given);
  if (isInteger || !Number.isFinite(number)) return false;
  const value = decimal(given);
  return isSame(value, decimal(String(number))) || isPrinted(value, number);
}

/** Whether the decimal is this double, rounded to its own number of digits, as 0.10000000000000001 is for 0.1. */
function isPrinted(value: Decimal, number: number): boolean {
  if (value.digits.length > maxPrecision) return false;
  if (isSame(value, decimal(number.toPrecision(value.digits.length)))) return true;
  // `toPrecision` rounds a tie up, while `printf` may round it down.
  return isSame({ ...value, digits: `${value.digits}5` }, decimal(number.toPrecision(maxPrecision)));
}

function isSame(a: Decimal, b: Decimal): boolean {
  return a.digits === b.digits && a.exponent === b.exponent;
}

function decimal(number: string): Decimal {
  const [mantissa, exponent = '0'] = number.split(/e/i);
  const [whole, fraction = ''] = mantissa.split('.');
  const significant = /[1-9](?:\d*[1-9])?/.exec(whole + fraction);
  if (significant === null) return { digits: '0', exponent: 0 };
  return { digits: significant[0], exponent: Number(exponent) + whole.length - significant.index };
}

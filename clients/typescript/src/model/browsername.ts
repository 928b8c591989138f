// User agents also name the browsers and systems that they descend from, so the first match counts.
const BROWSERS: [string, RegExp][] = [
  ['Edge', /\bEdg(A|iOS)?\//],
  ['Opera', /\bOP[RT]\//],
  ['Samsung Internet', /\bSamsungBrowser\//],
  ['Firefox', /\b(Firefox|FxiOS)\//],
  ['Chrome', /(Chrome|CriOS)\//],
  ['Safari', /\bAppleWebKit\//],
]
const SYSTEMS: [string, RegExp][] = [
  ['iPhone', /\biPhone\b/],
  ['iPad', /\biPad\b/],
  ['Android', /\bAndroid\b/],
  ['ChromeOS', /\bCrOS\b/],
  ['Windows', /\bWindows\b/],
  ['macOS', /\bMacintosh\b/],
  ['Linux', /\bLinux\b/],
]

/** Returns a name for `deviceName`, such as "Firefox on Linux". Outside a browser, it returns undefined. */
export function browserName(
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-annotations -- The reference shows only written types.
  userAgent: string = (globalThis as { navigator?: Partial<Navigator> }).navigator?.userAgent ?? '',
): string | undefined {
  const find = (table: [string, RegExp][]) => table.find(([, pattern]) => pattern.test(userAgent))?.[0]
  const [browser, system] = [find(BROWSERS), find(SYSTEMS)]
  return browser && system ? `${browser} on ${system}` : browser
}

/** Returns the parts of a name that browserName() has made, so that an app can translate it. */
export function readBrowserName(name: string): { browser: string; system: string } | undefined {
  for (const [browser] of BROWSERS)
    for (const [system] of SYSTEMS) if (name === `${browser} on ${system}`) return { browser, system }
  return undefined
}

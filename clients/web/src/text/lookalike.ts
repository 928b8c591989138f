/** For each Latin letter, the digits and the Latin, Cyrillic, Greek and Armenian letters that look like it in one case. */
const ALIKE = {
  ...{ a: 'аαɑ', b: 'вьβ', c: 'сϲ', d: 'ԁ', e: 'еε', g: 'ɡց', h: 'Ηнһհ', j: 'јϳ', k: 'кκ', l: 'i1|ıǀіӏι', m: 'мμ' },
  ...{ n: 'Νηո', o: '0оοօ', p: 'рρ', q: 'ԛ', s: 'ѕ', t: 'тτ', u: 'υս', v: 'ν', w: 'ԝ', x: 'хχ', y: 'Υуүγ', z: 'ζ' },
}
const LATIN = new Map(Object.entries(ALIKE).flatMap(([latin, others]) => Array.from(others, other => [other, latin])))

/** Returns the same string for names that differ only in case, accents, spacing, punctuation or look-alike letters. */
export function lookOf(name: string): string {
  const toLatin = (letter: string) => LATIN.get(letter) ?? LATIN.get(letter.toLowerCase()) ?? letter.toLowerCase()
  const letters = Array.from(name.normalize('NFKD'), toLatin).join('')
  return letters.replace(/[^\p{L}\p{N}\p{S}]/gu, '').replaceAll('rn', 'm')
}

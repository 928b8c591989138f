/** Safari ends a composition before it reports the key that has confirmed it, and marks that key only with this code. */
const COMPOSING_KEY = 229

export const isComposing = (event: KeyboardEvent) =>
  event.isComposing || Reflect.get(event, 'keyCode') === COMPOSING_KEY

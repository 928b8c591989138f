import { useReducer } from 'preact/hooks'

/** Returns a function that renders the component again. */
export function useRefresh(): () => void {
  return useReducer((count: number) => count + 1, 0)[1] as () => void
}

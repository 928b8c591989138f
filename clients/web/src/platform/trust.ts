interface TrustedTypes {
  createPolicy(name: string, rules: { createScriptURL: () => string }): { createScriptURL(url: string): string }
}

/** The page and the service worker may each create one Trusted Types policy. It yields nothing but this URL. */
export function trust(url: string): string {
  const { trustedTypes } = self as { trustedTypes?: TrustedTypes }
  return trustedTypes?.createPolicy('catbird-worker', { createScriptURL: () => url }).createScriptURL(url) ?? url
}

// What the app uses of the OAuth library. The build shares this file with the service worker, and leaves out the rest.
export {
  atprotoLoopbackClientMetadata,
  BrowserOAuthClient,
  isAtprotoDid,
  OAuthCallbackError,
  oauthClientMetadataSchema,
  OAuthResolverError,
  OAuthResponseError,
  TokenInvalidError,
  TokenRefreshError,
  TokenRevokedError,
  type BrowserOAuthClientOptions,
} from '@atproto/oauth-client-browser'

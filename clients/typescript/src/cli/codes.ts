/** The errors after which a stored message waits, and is sent again later. */
export const REFUSED_FOR_NOW = ['NotAccepted', 'NotProtected', 'QuotaExceeded', 'UnconfirmedMembers']

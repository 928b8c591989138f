export { Avatar } from './Avatar.js'
export { Dialog } from './Dialog.js'
export { Icon, type IconName } from './Icon.js'
export { confirm, Overlays } from './overlays.js'
export { toast } from './Toasts.js'
export { PictureField } from './PictureField.js' // Parts that load on demand may share only what the first start has.

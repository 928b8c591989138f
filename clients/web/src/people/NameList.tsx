import { useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { countOthers } from '../text/format.js'
import { richList } from '../ui/rich.js'
import { byName } from './find.js'
import { Name } from './Name.js'

const STEP = 50

/** Names people in a sentence. It adds more on request, because each name can cost a lookup. */
export function NameList({ dids, first = 8 }: { dids: string[]; first?: number }) {
  const [added, setAdded] = useState(0)
  const count = first + added
  const more = (
    <button
      class="text-button"
      onClick={() => {
        setAdded(added + STEP)
      }}
    >
      {countOthers(dids.length - count)}
    </button>
  )
  const session = useSession()
  const { me } = session
  const you = dids.filter(did => did === me.did)
  const others = dids.filter(did => did !== me.did).slice(0, count - you.length)
  const names = [...you, ...byName(others, session)].map(did => <Name key={did} did={did} short />)
  return <>{richList(dids.length > count ? [...names, more] : names)}</>
}

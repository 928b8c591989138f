import { useState } from 'preact/hooks'
import { useSession } from '../session/session.js'
import { countOthers } from '../text/format.js'
import { richList } from '../ui/rich.js'
import { Name } from './Name.js'

const STEP = 50

/** Names people in a sentence. It adds more on request, because each name can cost a lookup. */
export function NameList({ dids, first = 8 }: { dids: string[]; first?: number }) {
  const [count, setCount] = useState(first)
  const more = (
    <button
      class="text-button"
      onClick={() => {
        setCount(count + STEP)
      }}
    >
      {countOthers(dids.length - count)}
    </button>
  )
  const { me } = useSession()
  const names = dids
    .toSorted((a, b) => Number(b === me.did) - Number(a === me.did))
    .slice(0, count)
    .map(did => <Name key={did} did={did} short />)
  return <>{richList(dids.length > count ? [...names, more] : names)}</>
}

// URL routing. The fragment selects a view: #member/m1 is one member, #backups is a list, and any other fragment is the
// overview.

// currentRoute returns the name of the view and its ID, which is '' for a list.
export function currentRoute() {
  const [name, ...rest] = location.hash.slice(1).split('/')
  const id = rest.join('/')
  try {
    return {name, id: decodeURIComponent(id)}
  } catch {
    return {name, id} // a stray %
  }
}

export const addressOf = (name, id) => `#${name}/${encodeURIComponent(id)}`

// linkTo returns content for setContent that links to a view, or '' without an ID.
export const linkTo = (name, id, text = id) => id ? {text, href: addressOf(name, id)} : ''

// Names of well-known chains, by chain ID prefix.
const names = {
  'aca376f206b8fc25': 'Vaulta (EOS)',
  '73e4385a2708e6d7': 'Jungle 4 testnet',
  '4667b205c6838ef7': 'Telos',
  '1eaa0824707c8c16': 'Telos testnet',
  '1064487b3cd1a897': 'WAX',
  'f16b1833c747c436': 'WAX testnet',
  '384da888112027f0': 'XPR Network',
  '71ee83bcf52142d6': 'XPR testnet'
}

export const chainName = id => id ? `on ${names[id.slice(0, 16)] ?? `chain ${id.slice(0, 8)}`}` : ''

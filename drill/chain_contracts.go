package drill

import _ "embed" // the contracts

// The contracts of a sandbox's chain, assembled by wabt's wat2wasm. Their sources describe the arguments of their
// actions.
//
//go:generate wat2wasm contract/boot.wat -o contract/boot.wasm
//go:generate wat2wasm contract/system.wat -o contract/system.wasm
//go:generate wat2wasm contract/producers.wat -o contract/producers.wasm
var (
	//go:embed contract/boot.wasm
	bootCode []byte
	//go:embed contract/system.wasm
	systemCode []byte
	//go:embed contract/producers.wasm
	producersCode []byte
)

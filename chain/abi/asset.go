package abi

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"regexp"
	"strconv"
	"strings"
)

// The chain's limits for an asset.
const (
	maxPrecision = 18
	maxAmount    = 1<<62 - 1
)

var (
	codePattern   = regexp.MustCompile(`^[A-Z]{0,7}$`)
	symbolPattern = regexp.MustCompile(`^(\d{1,2}),([A-Z]{1,7})$`)
	assetPattern  = regexp.MustCompile(`^(-?\d+)(?:\.(\d{1,18}))? ([A-Z]{1,7})$`)
)

// appendSymbolCode escapes the code's characters, because a contract can store arbitrary bytes.
func appendSymbolCode(dst []byte, code uint64) []byte {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], code)
	return appendEscaped(dst, b[:(bits.Len64(code)+7)/8])
}

func appendSymbol(dst []byte, symbol uint64) []byte {
	return appendSymbolCode(append(strconv.AppendUint(dst, symbol&0xff, 10), ','), symbol>>8)
}

func appendAsset(dst []byte, amount int64, symbol uint64) []byte {
	if amount < 0 {
		dst = append(dst, '-')
	}
	var buffer [20]byte
	digits := strconv.AppendUint(buffer[:0], magnitude(amount), 10)
	precision := int(symbol & 0xff)
	whole := max(len(digits)-precision, 0)
	if whole == 0 {
		dst = append(dst, '0')
	}
	dst = append(dst, digits[:whole]...)
	if precision > 0 {
		dst = append(dst, '.')
		for range precision - len(digits) {
			dst = append(dst, '0')
		}
		dst = append(dst, digits[whole:]...)
	}
	return appendSymbolCode(append(dst, ' '), symbol>>8)
}

// packPadded appends text, zero-padded to size bytes.
func packPadded(dst []byte, text string, size int) []byte {
	return append(append(dst, text...), make([]byte, size-len(text))...)
}

func packSymbolCode(dst []byte, text string) ([]byte, error) {
	if !codePattern.MatchString(text) {
		return nil, errors.New("must be up to 7 capital letters, such as EOS")
	}
	return packPadded(dst, text, 8), nil
}

func packSymbol(dst []byte, text string) ([]byte, error) {
	if text == "0," { // a symbol that was never set
		return packPadded(dst, "", 8), nil
	}
	if parts := symbolPattern.FindStringSubmatch(text); parts != nil {
		if precision, err := strconv.Atoi(parts[1]); err == nil && precision <= maxPrecision {
			return packPadded(append(dst, byte(precision)), parts[2], 7), nil
		}
	}
	return nil, errors.New(`must be a precision up to 18, a comma and up to 7 capital letters, such as "4,EOS"`)
}

func packAsset(dst []byte, text string) ([]byte, error) {
	if text == "0 " { // an asset that was never set
		return packPadded(dst, "", 16), nil
	}
	parts := assetPattern.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return nil, errors.New(`must be an amount with all the token's decimals and its symbol, such as "1.0000 EOS"`)
	}
	amount, err := strconv.ParseInt(parts[1]+parts[2], 10, 64)
	if err != nil || magnitude(amount) > maxAmount {
		return nil, errors.New("the amount is too large for an asset")
	}
	dst = binary.LittleEndian.AppendUint64(dst, uint64(amount))
	return packPadded(append(dst, byte(len(parts[2]))), parts[3], 7), nil
}

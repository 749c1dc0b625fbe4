package store

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"roundtable/internal/textfile"
)

// A credentials file is parsed like shell assignments, but nothing in it is ever run. Unlike in a shell, spaces around
// the = are allowed, and ; & | < > ( ) within a value are literal, because connection strings and signatures are full
// of them.

// blanks is for a character class. A web page may have put a special space or an invisible character anywhere.
const blanks = ` \t\p{Zs}\p{Cf}`

var (
	// filler matches what may appear before or between assignments.
	filler = regexp.MustCompile(`^(?:[` + blanks + `;]+|\\\n|#[^\n]*|(?:export|readonly|declare[` + blanks + `]+-x)\b|` +
		`set[` + blanks + `]+[-+][aeu]+\b)`)
	// assignmentStart matches a name and its =, if it has one.
	assignmentStart = regexp.MustCompile(`^([A-Za-z_]\w*)(?:[` + blanks + `]*(=)|[ \t\p{Zs};\n]|$)`)
	leadingBlanks   = regexp.MustCompile(`^[` + blanks + `]*`)
	// nextStatement matches what may follow a value.
	nextStatement = regexp.MustCompile(`^(?:$|[\n#;]|[A-Za-z_]\w*=)`)
	// separator matches a semicolon that ends a value.
	separator = regexp.MustCompile(`^;(?:$|[` + blanks + `\n]|export\b|(?:AWS|AZURE|GOOGLE)_\w+=)`)
	variable  = regexp.MustCompile(`^\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})`)
)

// Credentials file errors. None quotes the file's contents.
var (
	errNoAssignment = errors.New("expected NAME=value")
	errEnvName      = errors.New("the name is not a known variable of a cloud provider: " +
		"AWS_..., GOOGLE_..., AZURE_..., STORAGE_EMULATOR_HOST, SSL_CERT_FILE")
	errOpenQuote     = errors.New("the closing quote is missing")
	errUnquotedSpace = errors.New("the value continues after a space: put it in quotes, or begin a comment with #")
	errExpansion     = errors.New("only $NAME and ${NAME} are expanded, and no command is run: " +
		"write the value itself, in single quotes")
	errUnset = errors.New("the value refers to a variable that is not set: if the $ is literal, use single quotes")
)

type envParser struct {
	rest string
	env  []string
}

func isPassword(name string) bool { return strings.HasSuffix(name, "_PASSWORD") }

// parseEnv parses the text for ReadEnv. On error it also returns the line number.
func parseEnv(data []byte) (env []string, line int, err error) {
	if len(data) > maxEnv {
		return nil, 1, errors.New("the file is larger than 64 KiB")
	}
	text := textfile.UnixLines(string(data))
	p := envParser{rest: text}
	for p.rest != "" {
		if err := p.statement(); err != nil {
			before := text[:len(text)-len(p.rest)]
			wrongLine, _, _ := strings.Cut(text[strings.LastIndexByte(before, '\n')+1:], "\n")
			return nil, 1 + strings.Count(before, "\n"), textfile.Explain(err, wrongLine)
		}
	}
	return p.env, 0, nil
}

// take consumes prefix if present.
func (p *envParser) take(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, prefix)
	return found
}

func (p *envParser) skipBlanks() { p.take(leadingBlanks.FindString(p.rest)) }

// statement reads one assignment, or something that has no effect.
func (p *envParser) statement() error {
	if skip := filler.FindString(p.rest); p.take("\n") || (skip != "" && p.take(skip)) {
		return nil
	}
	m := assignmentStart.FindStringSubmatch(p.rest)
	switch {
	case m == nil, m[2] == "" && p.lookUp(m[1]) == nil:
		return errNoAssignment
	case !envNames.MatchString(m[1]):
		return errEnvName
	case m[2] == "": // export NAME
		p.take(m[1])
		return nil
	}
	p.take(m[0])
	var value string
	var err error
	before := len(p.rest)
	p.skipBlanks()
	if len(p.rest) == before || !strings.HasPrefix(p.rest, "#") {
		if value, err = p.value(); err != nil {
			return err
		}
	}
	p.skipBlanks()
	if !nextStatement.MatchString(p.rest) && !strings.HasPrefix(p.rest, "\\\n") {
		return errUnquotedSpace
	}
	if strings.ContainsAny(value, "\x00\n") || len(value) > maxEnv {
		return errors.New("the value is too long, or contains a zero byte or a line break")
	}
	if !isPassword(m[1]) && !fileVariable.MatchString(m[1]) {
		value = textfile.CleanIfPasted(value)
	}
	p.env = append(p.env, m[1]+"="+value)
	return nil
}

// value reads one word.
func (p *envParser) value() (string, error) {
	var b strings.Builder
	if home := p.lookUp("HOME"); home != nil && p.take("~/") {
		b.WriteString(*home + "/")
	}
	for quote := byte(0); b.Len() <= maxEnv; {
		if p.rest == "" || p.rest[0] == '\n' {
			if quote != 0 {
				return "", errOpenQuote
			}
			break
		}
		c := p.rest[0]
		length := 1
		r, _ := utf8.DecodeRuneInString(p.rest)
		isBlank := c == '\t' || unicode.Is(unicode.Zs, r)
		switch {
		case c == quote:
			quote = 0
		case quote == '\'':
			b.WriteByte(c)
		case quote == 0 && (isBlank || (c == ';' && separator.MatchString(p.rest))):
			return b.String(), nil
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
		case c == '\\' && len(p.rest) > 1 && (quote == 0 || strings.IndexByte("$`\"\\\n", p.rest[1]) >= 0):
			length = 2
			if p.rest[1] != '\n' {
				b.WriteByte(p.rest[1])
			}
		case c == '$' || c == '`':
			text, err := p.expand(quote != 0)
			if err != nil {
				return "", err
			}
			b.WriteString(text)
			length = 0
		default:
			b.WriteByte(c)
		}
		p.rest = p.rest[length:]
	}
	return b.String(), nil
}

// expand parses an expression that starts with a dollar sign or a backquote.
func (p *envParser) expand(quoted bool) (string, error) {
	if m := variable.FindStringSubmatch(p.rest); m != nil {
		value := p.lookUp(m[1] + m[2])
		if value == nil { // a shell would silently drop that part of a secret
			return "", errUnset
		}
		p.take(m[0])
		return *value, nil
	}
	special := "{([0123456789@*#?-$!"
	if !quoted {
		special += `'"`
	}
	if !p.take("$") || (p.rest != "" && strings.IndexByte(special, p.rest[0]) >= 0) {
		return "", errExpansion
	}
	return "$", nil
}

// lookUp returns a variable from an earlier line or the environment, or nil if unset.
func (p *envParser) lookUp(name string) *string {
	value, set := os.LookupEnv(name)
	for _, pair := range p.env {
		if v, found := strings.CutPrefix(pair, name+"="); found {
			value = v
			set = true
		}
	}
	if !set {
		return nil
	}
	return &value
}

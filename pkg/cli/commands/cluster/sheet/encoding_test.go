package sheet

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestARefusedSheetIsReadOnceItIsSavedAsUTF8(t *testing.T) {
	const text = "name,till-id\nKöln,007\n"
	for _, refused := range []encoding.Encoding{
		unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
		utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
	} {
		saved, err := refused.NewEncoder().String(text)
		require.NoError(t, err)
		_, err = Read(strings.NewReader(saved), headings)
		assert.ErrorContains(t, err, "save it as UTF-8", refused)
	}
	sheet, err := Read(strings.NewReader(text), headings)
	require.NoError(t, err)
	assert.Equal(t, [][]string{{"Köln", "007"}}, texts(sheet))
}

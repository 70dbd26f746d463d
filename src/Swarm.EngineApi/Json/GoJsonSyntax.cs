// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EngineApi.Json;

/// <summary>
/// Finds the first syntax error in a JSON text, and describes it with the texts of Go's JSON reader, because users of Docker know them.
/// </summary>
internal ref struct GoJsonSyntax
{
    private const string IncompleteText = "unexpected EOF";

    private readonly ReadOnlySpan<byte> _text;
    private int _at;

    private GoJsonSyntax(ReadOnlySpan<byte> text) => _text = text;

    private enum Part
    {
        Value,
        FirstItem,
        Name,
        FirstName,
        Colon,
        AfterValue,
    }

    /// <summary>Checks the first value of a text.</summary>
    /// <param name="text">The text.</param>
    /// <param name="end">The position after the value, or of the error.</param>
    /// <returns>The error. Null if the value is valid.</returns>
    public static string? FindError(ReadOnlySpan<byte> text, out int end)
    {
        var syntax = new GoJsonSyntax(text);
        string? error = syntax.ReadValue();
        end = syntax._at;
        return error;
    }

    // A client can open any number of lists and objects, so this method does not call itself.
    private string? ReadValue()
    {
        var isObject = new Stack<bool>();
        Part part = Part.Value;
        while (part != Part.AfterValue || isObject.Count > 0)
        {
            SkipSpaces();
            if (_at == _text.Length)
            {
                return part == Part.Value && isObject.Count == 0 ? "got EOF while reading request body" : IncompleteText;
            }

            char next = (char)_text[_at];
            string? error = null;
            switch (part)
            {
                case Part.FirstItem when next == ']':
                case Part.FirstName when next == '}':
                case Part.AfterValue when next == (isObject.Peek() ? '}' : ']'):
                    _at++;
                    isObject.Pop();
                    part = Part.AfterValue;
                    break;
                case Part.AfterValue when next == ',':
                    _at++;
                    part = isObject.Peek() ? Part.Name : Part.Value;
                    break;
                case Part.AfterValue:
                    return Describe(isObject.Peek() ? "after object key:value pair" : "after array element");
                case Part.Colon when next == ':':
                    _at++;
                    part = Part.Value;
                    break;
                case Part.Colon:
                    return Describe("after object key");
                case Part.Name or Part.FirstName when next == '"':
                    error = ReadString();
                    part = Part.Colon;
                    break;
                case Part.Name or Part.FirstName:
                    return Describe("looking for beginning of object key string");
                default:
                    if (next is '{' or '[')
                    {
                        _at++;
                        isObject.Push(next == '{');
                        part = next == '{' ? Part.FirstName : Part.FirstItem;
                        break;
                    }

                    error = ReadSimpleValue(next);
                    part = Part.AfterValue;
                    break;
            }

            if (error is not null)
            {
                return error;
            }
        }

        return null;
    }

    private string? ReadSimpleValue(char first) =>
        first switch
        {
            '"' => ReadString(),
            't' => ReadWord("true"),
            'f' => ReadWord("false"),
            'n' => ReadWord("null"),
            '-' or (>= '0' and <= '9') => ReadNumber(),
            _ => Describe("looking for beginning of value"),
        };

    private string? ReadString()
    {
        for (_at++; _at < _text.Length; _at++)
        {
            byte next = _text[_at];
            if (next == '"')
            {
                _at++;
                return null;
            }

            if (next < ' ')
            {
                return Describe("in string literal");
            }

            if (next == '\\' && ReadEscape() is { } error)
            {
                return error;
            }
        }

        return IncompleteText;
    }

    private string? ReadEscape()
    {
        const int HexDigits = 4;
        if (++_at == _text.Length)
        {
            return IncompleteText;
        }

        if (_text[_at] != 'u')
        {
            return "\"\\/bfnrt"u8.Contains(_text[_at]) ? null : Describe("in string escape code");
        }

        for (int i = 0; i < HexDigits; i++)
        {
            if (++_at == _text.Length)
            {
                return IncompleteText;
            }

            if (!char.IsAsciiHexDigit((char)_text[_at]))
            {
                return Describe("in \\u hexadecimal character escape");
            }
        }

        return null;
    }

    private string? ReadWord(string word)
    {
        for (int i = 1; i < word.Length; i++)
        {
            if (++_at == _text.Length)
            {
                return IncompleteText;
            }

            if (_text[_at] != word[i])
            {
                return Describe($"in literal {word} (expecting '{word[i]}')");
            }
        }

        _at++;
        return null;
    }

    // Numbers have no zeros at the start. So the second digit of "01" is a character after the number.
    private string? ReadNumber()
    {
        Skip('-');
        if (!Skip('0') && ReadDigits("in numeric literal") is { } first)
        {
            return first;
        }

        if (Skip('.') && ReadDigits("after decimal point in numeric literal") is { } fraction)
        {
            return fraction;
        }

        if (!Skip('e') && !Skip('E'))
        {
            return null;
        }

        if (!Skip('+'))
        {
            Skip('-');
        }

        return ReadDigits("in exponent of numeric literal");
    }

    private string? ReadDigits(string context)
    {
        int start = _at;
        while (_at < _text.Length && char.IsAsciiDigit((char)_text[_at]))
        {
            _at++;
        }

        if (_at > start)
        {
            return null;
        }

        return _at == _text.Length ? IncompleteText : Describe(context);
    }

    private bool Skip(char expected)
    {
        bool isNext = _at < _text.Length && _text[_at] == expected;
        _at += isNext ? 1 : 0;
        return isNext;
    }

    private void SkipSpaces()
    {
        while (_at < _text.Length && " \t\r\n"u8.Contains(_text[_at]))
        {
            _at++;
        }
    }

    private readonly string Describe(string context)
    {
        char next = (char)_text[_at];
        string shown = next switch
        {
            '\'' => "\\'",
            '\\' => "\\\\",
            '\n' => "\\n",
            '\r' => "\\r",
            '\t' => "\\t",
            < ' ' or '\u007f' => $"\\x{(int)next:x2}",
            _ => next.ToString(),
        };
        return $"invalid character '{shown}' {context}";
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using CsCheck;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Tests.Json;

/// <summary>Compares descriptions of syntax errors with the texts of Go's package encoding/json.</summary>
public sealed class GoJsonSyntaxTests
{
    [Theory]
    [InlineData("{bad", "invalid character 'b' looking for beginning of object key string")]
    [InlineData("""{"a":1,}""", "invalid character '}' looking for beginning of object key string")]
    [InlineData("""{"a" 1}""", "invalid character '1' after object key")]
    [InlineData("""{"a":1 "b":2}""", "invalid character '\"' after object key:value pair")]
    [InlineData("""{"a":01}""", "invalid character '1' after object key:value pair")]
    [InlineData("[1 2]", "invalid character '2' after array element")]
    [InlineData("[1,]", "invalid character ']' looking for beginning of value")]
    [InlineData("{'a':1}", "invalid character '\\'' looking for beginning of object key string")]
    [InlineData("tru e", "invalid character ' ' in literal true (expecting 'e')")]
    [InlineData("[-]", "invalid character ']' in numeric literal")]
    [InlineData("[1.]", "invalid character ']' after decimal point in numeric literal")]
    [InlineData("[1e+]", "invalid character ']' in exponent of numeric literal")]
    [InlineData("\"a\nb\"", "invalid character '\\n' in string literal")]
    [InlineData("""["\x"]""", "invalid character 'x' in string escape code")]
    [InlineData("""["\u00g0"]""", "invalid character 'g' in \\u hexadecimal character escape")]
    [InlineData("""{"Name":"we""", "unexpected EOF")]
    [InlineData("""{"Name":"web","Mode":{""", "unexpected EOF")]
    [InlineData("""["\u00""", "unexpected EOF")]
    [InlineData(" \n", "got EOF while reading request body")]
    public void FindError_InvalidText_HasTheTextOfGo(string text, string error) =>
        Assert.Equal(error, GoJsonSyntax.FindError(Encoding.UTF8.GetBytes(text), out _));

    [Fact]
    public void FindError_AnyText_HasTheSameResultAsTheLibrary() =>
        Gen.Char["{}[]:,\"\\/truefalsn0123.+-eE \n"]
            .Array[0, 12]
            .Select(static chars => new string(chars))
            .Seeded()
            .Sample(static text =>
            {
                byte[] bytes = Encoding.UTF8.GetBytes(text);
                bool isValid = GoJsonSyntax.FindError(bytes, out int end) is null && string.IsNullOrWhiteSpace(text[end..]);
                return isValid == IsValid(bytes);
            });

    [Fact]
    public void FindError_ManyOpenLists_NeedsNoStack() =>
        Assert.Equal("unexpected EOF", GoJsonSyntax.FindError(Encoding.UTF8.GetBytes(new string('[', 1_000_000)), out _));

    private static bool IsValid(byte[] text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}

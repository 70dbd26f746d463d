// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Text;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// An encoding that writes each value of a repeated header on a separate line. .NET normally joins them with commas, which Docker Engine
/// reads as a single value, leaving <c>docker build</c> unable to find its files. Thread-safe.
/// </summary>
internal sealed class RepeatedHeader(string name) : Encoding
{
    // A lone surrogate can't be encoded in UTF-8, so it never appears in a client's header.
    private const string Separator = "\uD800";

    private readonly string _next = $"\r\n{name}: ";

    /// <summary>Marks a request's multi-value headers to be written as separate lines.</summary>
    public static void Keep(HttpRequestHeaders headers)
    {
        foreach ((string name, HeaderStringValues values) in headers.NonValidated.Where(static h => h.Value.Count > 1).ToArray())
        {
            headers.Remove(name);
            headers.TryAddWithoutValidation(name, string.Join(Separator, values));
        }
    }

    public static Encoding Select(string name, HttpRequestMessage request) =>
        request.Headers.NonValidated.TryGetValues(name, out HeaderStringValues values)
        && values.Any(static v => v.Contains(Separator, StringComparison.Ordinal))
            ? new RepeatedHeader(name)
            : UTF8;

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        GetBytes(chars.AsSpan(charIndex, charCount), bytes.AsSpan(byteIndex));

    public override int GetBytes(ReadOnlySpan<char> chars, Span<byte> bytes) => UTF8.GetBytes(Expand(chars), bytes);

    public override int GetByteCount(char[] chars, int index, int count) => UTF8.GetByteCount(Expand(chars.AsSpan(index, count)));

    public override int GetMaxByteCount(int charCount) => UTF8.GetMaxByteCount(charCount * _next.Length);

    public override int GetCharCount(byte[] bytes, int index, int count) => UTF8.GetCharCount(bytes, index, count);

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) =>
        UTF8.GetChars(bytes, byteIndex, byteCount, chars, charIndex);

    public override int GetMaxCharCount(int byteCount) => UTF8.GetMaxCharCount(byteCount);

    private string Expand(ReadOnlySpan<char> value) => value.ToString().Replace(Separator, _next, StringComparison.Ordinal);
}

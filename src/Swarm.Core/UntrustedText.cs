// SPDX-License-Identifier: Apache-2.0
using System.Text.Unicode;

namespace Swarm.Core;

/// <summary>Sanitizes untrusted strings, such as messages from other nodes, for logs and terminals. Thread-safe.</summary>
public static class UntrustedText
{
    /// <summary>
    /// Replaces control characters, line separators and bidirectional overrides with spaces, so that a string cannot forge or hide other
    /// output. The result is a single line of the same length.
    /// </summary>
    public static string Sanitize(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Any(IsUnsafe) ? string.Concat(text.Select(static c => IsUnsafe(c) ? ' ' : c)) : text;
    }

    /// <summary>
    /// Truncates a string to at most <paramref name="maxLength"/> UTF-16 code units, including a trailing ellipsis, without splitting a
    /// surrogate pair. The limit must be at least 2.
    /// </summary>
    public static string Truncate(string text, int maxLength)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Length <= maxLength ? text : $"{text[..(maxLength - (char.IsHighSurrogate(text[maxLength - 2]) ? 2 : 1))]}…";
    }

    /// <summary>Sanitizes a string like <see cref="Sanitize"/>, but preserves line feeds.</summary>
    public static string SanitizeLines(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return string.Join('\n', text.Split('\n').Select(Sanitize));
    }

    /// <summary>Determines whether a string is nonempty, within the length limit, valid UTF-16 and free of control characters.</summary>
    public static bool IsPrintable(string text, int maxLength)
    {
        ArgumentNullException.ThrowIfNull(text);

        // UTF-8 cannot encode a lone surrogate, so distinct keys could collide.
        return text.Length > 0 && text.Length <= maxLength && Utf16.IsValid(text) && !text.Any(char.IsControl);
    }

    private static bool IsUnsafe(char c) => char.IsControl(c) || (int)c is (>= 0x2028 and <= 0x202e) or (>= 0x2066 and <= 0x2069);
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Text;

namespace Swarm.Core.Internal;

/// <summary>
/// Parses single values of specs: sizes, numbers of CPUs, ratios and pairs. The errors describe the valid format. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SpecText
{
    /// <summary>Parses KEY=VALUE. A text without = is a key with an empty value.</summary>
    /// <param name="text">The text.</param>
    /// <returns>The key and the value.</returns>
    public static KeyValuePair<string, string> ParsePair(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        return equals < 0 ? new(text, "") : new(text[..equals], text[(equals + 1)..]);
    }

    /// <summary>Parses a number of bytes, for example 512m, 1GiB or 4096.</summary>
    /// <param name="text">The text. Units are powers of 1024.</param>
    /// <returns>The number of bytes.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Bytes"/>: the text is not a number of bytes.</exception>
    public static long ParseBytes(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string lower = text.Trim().ToLowerInvariant();
        int end = lower.AsSpan().IndexOfAnyExcept("0123456789.");
        string unit = end < 0 ? "" : lower[end..].Trim();
        int power = unit.TrimEnd('b').TrimEnd('i') switch
        {
            "" => 0,
            "k" => 1,
            "m" => 2,
            "g" => 3,
            "t" => 4,
            "p" => 5,
            _ => -1,
        };
        decimal scale = 1L << (10 * Math.Max(power, 0));
        bool ok = decimal.TryParse(
            end < 0 ? lower : lower[..end],
            NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture,
            out decimal number
        );
        TextRules.Bytes.Require(ok && power >= 0 && number <= long.MaxValue / scale);
        return (long)(number * scale);
    }

    /// <summary>Parses a number of CPUs, for example 0.5 or 2.</summary>
    /// <param name="text">The text.</param>
    /// <returns>The number in billionths of a CPU.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="TextRules.Cpus"/> or <see cref="TextRules.CpuDigits"/>: the text is not a number of CPUs.
    /// </exception>
    public static long ParseCpus(string text)
    {
        bool ok = decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal cpus);
        TextRules.Cpus.Require(ok && cpus < 1_000_000);
        decimal nanos = cpus * 1_000_000_000m;
        TextRules.CpuDigits.Require(nanos == decimal.Truncate(nanos));
        return (long)nanos;
    }

    /// <summary>Parses a ratio, for example 0.25.</summary>
    /// <param name="text">The text.</param>
    /// <returns>A number from 0 to 1.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Ratio"/>: the text is not a ratio.</exception>
    public static float ParseRatio(string text)
    {
        bool ok = float.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out float ratio);
        TextRules.Ratio.Require(ok && ratio is >= 0 and <= 1);
        return ratio;
    }

    /// <summary>Converts a word of Docker's flags and of Compose files, such as <c>on-failure</c>, to the value with this name.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="word">The word. The caller has checked it.</param>
    /// <returns>The value. Null if the word is null or empty.</returns>
    /// <exception cref="ArgumentException">No value has this name.</exception>
    public static T? ParseWord<T>(string? word)
        where T : struct, Enum =>
        string.IsNullOrEmpty(word) ? null : Enum.Parse<T>(word.Replace("-", "", StringComparison.Ordinal), ignoreCase: true);

    /// <summary>Splits comma-separated fields. Quotes protect a comma inside a field.</summary>
    /// <param name="text">The fields.</param>
    /// <returns>The separate fields.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Quote"/>: a closing quote is missing.</exception>
    internal static IReadOnlyList<string> SplitFields(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var parts = new List<string>();
        var part = new StringBuilder();
        bool quoted = false;
        for (int i = 0; i < text.Length; i++)
        {
            char c = text[i];
            if (quoted && c == '"' && i + 1 < text.Length && text[i + 1] == '"')
            {
                part.Append(c);
                i++;
            }
            else if (c == '"' && (quoted || part.Length == 0))
            {
                quoted = !quoted;
            }
            else if (c == ',' && !quoted)
            {
                parts.Add(part.ToString());
                part.Clear();
            }
            else
            {
                part.Append(c);
            }
        }

        TextRules.Quote.Require(!quoted);
        parts.Add(part.ToString());
        return parts;
    }

    /// <summary>Splits a command line into words, with the quotes and comments of a shell. Nothing else has a meaning.</summary>
    /// <remarks>As in Docker, a backslash outside single quotes protects the next character, and is always removed.</remarks>
    /// <param name="text">The command line.</param>
    /// <returns>The words.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Quote"/>: a closing quote is missing.</exception>
    public static IReadOnlyList<string> SplitWords(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var words = new List<string>();
        StringBuilder? word = null;
        char quote = '\0';
        for (int i = 0; i < text.Length; i++)
        {
            char c = text[i];
            if (c == '\\' && quote != '\'' && i + 1 < text.Length)
            {
                word = (word ?? new StringBuilder()).Append(text[++i]);
            }
            else if (quote != '\0')
            {
                word = c == quote ? word : word!.Append(c);
                quote = c == quote ? '\0' : quote;
            }
            else if (c is '\'' or '"')
            {
                word ??= new StringBuilder();
                quote = c;
            }
            else if (c == '#' && word is null)
            {
                i = text.IndexOf('\n', i) is >= 0 and var end ? end : text.Length;
            }
            else if (!char.IsWhiteSpace(c))
            {
                word = (word ?? new StringBuilder()).Append(c);
            }
            else if (word is not null)
            {
                words.Add(word.ToString());
                word = null;
            }
        }

        TextRules.Quote.Require(quote == '\0');
        return word is null ? words : [.. words, word.ToString()];
    }

    /// <summary>Parses the permissions of a file, for example 0440.</summary>
    /// <param name="text">An octal number.</param>
    /// <param name="max">The highest valid mode, as an octal number.</param>
    /// <returns>The mode with the bits of Unix.</returns>
    internal static uint ParseMode(string text, string max)
    {
        bool digits = text.Length is >= 1 and <= 5 && !text.AsSpan().ContainsAnyExcept("01234567");
        TextRules.FileMode.Require(digits && Convert.ToUInt32(text, 8) <= Convert.ToUInt32(max, 8), text, max);
        return Convert.ToUInt32(text, 8);
    }
}

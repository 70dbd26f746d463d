// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Swarm.Api;

namespace Swarm.Core;

/// <summary>Parses spec values in the syntax of Docker's command line and Compose files. Thread-safe.</summary>
/// <remarks>
/// Error messages describe the expected syntax. Most omit the input, so callers should add the value and where it came from.
/// </remarks>
public static partial class SpecParser
{
    /// <summary>Splits <c>KEY=VALUE</c> at the first equals sign. Without one, the value is empty.</summary>
    public static KeyValuePair<string, string> ParsePair(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        return equals < 0 ? new(text, "") : new(text[..equals], text[(equals + 1)..]);
    }

    /// <summary>Parses a size such as <c>512m</c>, <c>1GiB</c> or <c>4096</c> into bytes. Units are powers of 1024.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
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
        long bytes = (long)(number * scale);
        TextRules.Bytes.Require(!WasRoundedToZero(text, bytes));
        return bytes;
    }

    /// <summary>Parses a CPU count below one million, such as <c>0.5</c>, into billionths of a CPU.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static long ParseCpus(string text)
    {
        bool ok = decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal cpus);
        TextRules.Cpus.Require(ok && cpus < 1_000_000);
        decimal nanos = cpus * 1_000_000_000m;
        TextRules.CpuDigits.Require(nanos == decimal.Truncate(nanos) && !WasRoundedToZero(text, (long)nanos));
        return (long)nanos;
    }

    /// <summary>Parses a ratio from 0 to 1, such as <c>0.25</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static float ParseRatio(string text)
    {
        bool ok = float.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out float ratio);
        TextRules.Ratio.Require(ok && ratio is >= 0 and <= 1);
        return ratio;
    }

    /// <summary>
    /// Converts a keyword such as <c>on-failure</c> to the enum member of that name. Returns null for a null or empty string.
    /// </summary>
    /// <exception cref="ArgumentException">The enum has no such member.</exception>
    public static T? ParseEnum<T>(string? word)
        where T : struct, Enum =>
        string.IsNullOrEmpty(word) ? null : Enum.Parse<T>(word.Replace("-", "", StringComparison.Ordinal), ignoreCase: true);

    /// <summary>Splits comma-separated fields. Quoted fields may contain commas.</summary>
    /// <param name="text">The string to split.</param>
    /// <returns>The individual fields.</returns>
    /// <exception cref="SwarmException">InvalidArgument: a closing quote is missing.</exception>
    public static IReadOnlyList<string> SplitFields(string text)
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

    /// <summary>Splits a command line into words, honoring shell-style quoting and comments but no other shell syntax.</summary>
    /// <remarks>As in Docker, a backslash outside single quotes always escapes the next character and is removed.</remarks>
    /// <param name="text">The command line.</param>
    /// <exception cref="SwarmException">InvalidArgument: a closing quote is missing.</exception>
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

    /// <summary>
    /// Parses octal Unix permissions such as <c>0440</c>, up to the octal limit <paramref name="max"/>, such as <c>0777</c>.
    /// </summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static uint ParseMode(string text, string max)
    {
        bool digits = text.Length is >= 1 and <= 5 && !text.AsSpan().ContainsAnyExcept("01234567");
        TextRules.FileMode.Require(digits && Convert.ToUInt32(text, 8) <= Convert.ToUInt32(max, 8), text, max);
        return Convert.ToUInt32(text, 8);
    }

    /// <summary>
    /// Parses Docker's <c>--external-ca</c> syntax, <c>protocol=cfssl,url=URL[,cacert=FILE]</c>, loading the file with
    /// <paramref name="readFile"/>. Omit <c>cacert</c> if the CA uses the cluster's current root. Other fields become options of the CA.
    /// </summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static ExternalCA ParseExternalCa(string text, Func<string, string> readFile)
    {
        ArgumentNullException.ThrowIfNull(text);
        ArgumentNullException.ThrowIfNull(readFile);
        var ca = new ExternalCA();
        bool hasProtocol = false;
        foreach (string field in SplitFields(text))
        {
            (string key, string value) = ParsePair(field);
            switch (key.Trim().ToLowerInvariant())
            {
                case "protocol":
                    hasProtocol = string.Equals(value, "cfssl", StringComparison.OrdinalIgnoreCase);
                    break;
                case "url":
                    ca.Url = value;
                    break;
                case "cacert":
                    ca.CaCert = ByteString.CopyFromUtf8(readFile(value));
                    break;
                case { Length: > 0 } option:
                    ca.Options[option] = value;
                    break;
            }
        }

        TextRules.ExternalCa.Require(hasProtocol && ca.Url.Length > 0);
        return ca;
    }

    /// <summary>
    /// Suggests the closest known name for a misspelled one. Returns null if none is within <paramref name="maxDistance"/> inserted,
    /// deleted, replaced or transposed characters.
    /// </summary>
    public static string? FindSimilar(string name, IEnumerable<string> known, int maxDistance) =>
        known.Where(k => EditDistance.Between(name, k) <= maxDistance).MinBy(k => EditDistance.Between(name, k));

    // A limit of zero is no limit at all, so only a written zero may produce it.
    private static bool WasRoundedToZero(string text, long value) => value == 0 && text.AsSpan().ContainsAnyInRange('1', '9');
}

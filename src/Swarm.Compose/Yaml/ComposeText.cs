// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Parses Compose scalar values. Error messages describe the expected format.</summary>
internal static partial class ComposeText
{
    /// <summary>The highest mode without special bits: 0777.</summary>
    public const uint MaxPermissions = 0x1FF;

    /// <summary>The highest mode with all special bits: 07777.</summary>
    public const uint MaxMode = 0xFFF;

    // Docker uses floating-point numbers, which lose precision beyond this many digits.
    private const int MaxDigits = 15;

    /// <summary>Parses a boolean in any YAML 1.1 spelling.</summary>
    /// <returns>The value.</returns>
    public static bool ParseFlag(string text) =>
        text.ToLowerInvariant() switch
        {
            "true" or "yes" or "on" or "y" => true,
            "false" or "no" or "off" or "n" => false,
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, "use true or false"),
        };

    /// <summary>Parses a non-negative integer.</summary>
    public static ulong ParseNumber(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
            ? number
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, "use an integer such as 3");

    /// <summary>Parses a signed integer.</summary>
    /// <returns>The number.</returns>
    public static long ParseSigned(string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, "use an integer such as 3 or -1");

    /// <summary>Parses a duration. As in Docker Compose, it can have days and weeks.</summary>
    public static TimeSpan ParseDuration(string text) =>
        GoDuration.Parse(
            DaysOrWeeks()
                .Replace(text, static match =>
                {
                    decimal number = decimal.Parse(match.Value[..^1], CultureInfo.InvariantCulture);
                    return string.Create(CultureInfo.InvariantCulture, $"{number * (match.Value[^1] == 'w' ? 7 * 24 : 24)}h");
                })
        );

    /// <summary>Parses a file mode.</summary>
    /// <param name="text">
    /// An octal number with a leading 0, or a decimal number as in JSON. <c>0440</c> and <c>288</c> are equivalent.
    /// </param>
    /// <param name="max">The highest valid mode.</param>
    /// <returns>The Unix mode bits.</returns>
    public static uint ParseMode(string text, uint max)
    {
        string digits = text.StartsWith("0o", StringComparison.Ordinal) ? text[2..] : text;
        bool isOctal = text.StartsWith('0') && digits.Length is > 0 and <= 5 && !digits.AsSpan().ContainsAnyExceptInRange('0', '7');
        uint mode = isOctal ? Convert.ToUInt32(digits, 8) : 0;
        bool isValid = isOctal || uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out mode);
        return isValid && mode <= max ? mode : throw new SwarmException(SwarmErrorCode.InvalidArgument, "use an octal mode such as 0440");
    }

    /// <summary>Normalizes an unquoted value the way Docker does, by parsing and reformatting numbers and booleans.</summary>
    /// <param name="text">The value in the file, for example 1.50, 010, 0x1F or True.</param>
    /// <returns>The canonical form, such as 1.5, 8 or 31. Other strings and very large numbers are returned unchanged.</returns>
    public static string Normalize(string text)
    {
        if (text is "True" or "TRUE" or "False" or "FALSE")
        {
            return text.ToLowerInvariant();
        }

        if (text is not [(>= '0' and <= '9') or '+' or '-' or '.', ..])
        {
            return text;
        }

        string number = text.Replace("_", "", StringComparison.Ordinal);
        (string digits, int radix, string valid) = (number[0] is '+' or '-' ? number[1..] : number) switch
        {
            ['0', 'x', .. var rest] => (rest, 16, "0123456789abcdefABCDEF"),
            ['0', 'b', .. var rest] => (rest, 2, "01"),
            ['0', 'o', .. var rest] => (rest, 8, "01234567"),
            ['0', .. var rest] => (rest, 8, "01234567"),
            var rest => (rest, 10, "0123456789"),
        };
        if (digits.Length > 0 && !digits.AsSpan().ContainsAnyExcept(valid))
        {
            return digits.Length > MaxDigits
                ? text
                : (Convert.ToInt64(digits, radix) * (number[0] == '-' ? -1 : 1)).ToString(CultureInfo.InvariantCulture);
        }

        return
            decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal value)
            && number.Length <= MaxDigits
            && Math.Abs(value) is 0 or (>= 0.0001M and < 1e15M)
            ? value.ToString("0.###############", CultureInfo.InvariantCulture)
            : text;
    }

    [GeneratedRegex(@"(?<![0-9.])[0-9]{1,9}(?:\.[0-9]{1,9})?[dw]")]
    private static partial Regex DaysOrWeeks();
}

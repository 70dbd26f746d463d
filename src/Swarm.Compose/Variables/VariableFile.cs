// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Parses <c>.env</c> files, which are made of NAME=VALUE lines. Lines that start with <c>#</c> are comments.</summary>
internal static class VariableFile
{
    /// <summary>Parses an env file, in Docker Compose format, that supplies variables for interpolating Compose files.</summary>
    /// <remarks>
    /// <para>An inline comment must be preceded by a space. A leading <c>export</c> is ignored.</para>
    /// <para>Quoted values can span lines. Unquoted and double-quoted values are interpolated. Escapes such as <c>\n</c> are recognized
    /// only in double quotes.</para>
    /// </remarks>
    /// <param name="file">The file name, for error messages.</param>
    /// <param name="text">The file contents.</param>
    /// <param name="expand">Interpolates a value. It is called before the next value is read.</param>
    /// <returns>The variables. Names without a value are omitted, so the user's environment supplies them.</returns>
    /// <exception cref="SwarmException">The file is malformed.</exception>
    public static IEnumerable<KeyValuePair<string, string>> ReadVariables(
        string file,
        string text,
        Func<ComposePosition, string, string> expand
    )
    {
        string[] lines = EnvironmentFile.SplitLines(text);
        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i].Trim();
            if (line.Length == 0 || line[0] == '#')
            {
                continue;
            }

            const string Export = "export";
            bool isExport =
                line.Length > Export.Length && line.StartsWith(Export, StringComparison.Ordinal) && char.IsWhiteSpace(line[Export.Length]);
            line = isExport ? line[Export.Length..].TrimStart() : line;
            var at = new ComposePosition(file, i + 1, "");

            // A YAML-style colon is also accepted as the separator.
            int separator = line.AsSpan().IndexOfAny('=', ':');
            string name = (separator < 0 ? line : line[..separator]).TrimEnd();
            ComposeRules.Value.Require(EnvironmentFile.IsName(name), at, EnvironmentFile.NameAdvice);
            if (separator < 0)
            {
                continue;
            }

            string value = line[(separator + 1)..].TrimStart();
            if (value.Length > 0 && value[0] is '"' or '\'')
            {
                // Use the untrimmed line, because trailing whitespace is significant in a multiline value.
                int start = lines[i].IndexOf(value[0], lines[i].IndexOf(line[separator], StringComparison.Ordinal));
                char quote = value[0];
                var quoted = new StringBuilder();
                value = lines[i][(start + 1)..];
                int end;
                while ((end = FindClosingQuote(value, quote)) < 0 && i + 1 < lines.Length)
                {
                    quoted.Append(value).Append('\n');
                    value = lines[++i];
                }

                string rest = end < 0 ? "" : value[(end + 1)..].TrimStart();
                ComposeRules.Value.Require(
                    end >= 0,
                    at,
                    $"the value of {name} has no closing quote: add it, or write \\\\ for a backslash before it"
                );
                ComposeRules.Value.Require(
                    rest.Length == 0 || rest[0] == '#',
                    at,
                    $"only a comment can follow the value of {name}: remove \"{rest}\""
                );
                value = quoted.Append(value, 0, end).ToString();
                yield return new(name, quote == '\'' ? value.Replace("\\'", "'", StringComparison.Ordinal) : expand(at, Unescape(value)));
                continue;
            }

            int comment = value.IndexOf(" #", StringComparison.Ordinal);
            yield return new(name, expand(at, (comment < 0 ? value : value[..comment]).TrimEnd()));
        }
    }

    /// <summary>Determines whether a value is enclosed in matching quotes.</summary>
    /// <returns>True if the value is quoted.</returns>
    public static bool IsQuoted(string value) => value.Length >= 2 && value[0] is '"' or '\'' && value[^1] == value[0];

    // A backslash escapes the next character.
    private static int FindClosingQuote(string value, char quote)
    {
        for (int i = 0; i < value.Length; i++)
        {
            if (value[i] == quote)
            {
                return i;
            }

            i += value[i] == '\\' ? 1 : 0;
        }

        return -1;
    }

    // Unrecognized escapes are kept literally. The result is interpolated next, so an escaped dollar sign becomes $$.
    private static string Unescape(string text)
    {
        const string Letters = "abfnrtv\\\"";
        const string Characters = "\a\b\f\n\r\t\v\\\"";
        var result = new StringBuilder(text.Length);
        for (int i = 0; i < text.Length; i++)
        {
            char next = text[i] == '\\' && i + 1 < text.Length ? text[i + 1] : ' ';
            int escape = Letters.IndexOf(next, StringComparison.Ordinal);
            result.Append(next == '$' ? "$$" : (escape < 0 ? text[i] : Characters[escape]).ToString());
            i += next == '$' || escape >= 0 ? 1 : 0;
        }

        return result.ToString();
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Parses a container's env file. As in <c>docker service create</c>, quotes and trailing comments are part of a value.</summary>
public static class EnvironmentFile
{
    /// <summary>What to tell the user about a line that has no valid name.</summary>
    public const string NameAdvice = "use NAME=VALUE, with a name without spaces";

    /// <summary>Parses the NAME=VALUE lines. Lines that start with <c>#</c> are comments.</summary>
    /// <param name="text">The file contents.</param>
    /// <param name="find">Looks up the value for a line without <c>=</c>. The line is skipped if this returns null.</param>
    /// <param name="reject">Creates the error for the number of a line that has no valid name.</param>
    public static IEnumerable<(int Line, string Name, string Value)> Parse(
        string text,
        Func<string, string?> find,
        Func<int, SwarmException> reject
    )
    {
        string[] lines = SplitLines(text);
        for (int i = 0; i < lines.Length; i++)
        {
            // Files that were concatenated have a byte order mark where each began.
            string line = lines[i].TrimStart('\uFEFF').TrimStart();
            if (line.Length == 0 || line[0] == '#')
            {
                continue;
            }

            string[] parts = line.Split('=', 2);
            string name = IsName(parts[0]) ? parts[0] : throw reject(i + 1);
            if ((parts.Length == 2 ? parts[1] : find(name)) is { } value)
            {
                yield return (i + 1, name, value);
            }
        }
    }

    /// <summary>Splits at LF, CRLF and CR. Unicode's other line separators are part of a value.</summary>
    public static string[] SplitLines(string text) => text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);

    /// <summary>Determines whether a variable's name is valid.</summary>
    public static bool IsName(string name) => name.Length > 0 && !name.Any(char.IsWhiteSpace);
}

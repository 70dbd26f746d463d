// SPDX-License-Identifier: Apache-2.0
using System.CommandLine.Parsing;
using Swarm.Core;
using Swarm.Unix;

namespace Swarmd;

/// <summary>Reads the file of an argument such as <c>@/etc/swarmd/options</c>.</summary>
internal static class OptionsFile
{
    /// <summary>Splits a file into arguments. Double quotes keep spaces, and a line that starts with <c>#</c> is a comment.</summary>
    public static bool TryRead(string path, out IReadOnlyList<string>? arguments, out string? error)
    {
        arguments = null;
        error = null;
        List<string> all = [];
        try
        {
            foreach ((int index, string line) in EnvironmentFile.SplitLines(UserFiles.ReadText(path)).Index())
            {
                string[] words = line.TrimStart().StartsWith('#') ? [] : [.. CommandLineParser.SplitCommandLine(line)];
                if (FindMistake(words) is { } mistake)
                {
                    error = $"{path}:{index + 1}: {mistake}";
                    return false;
                }

                all.AddRange(words);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            error = $"cannot read the options file: {e.Message}";
            return false;
        }

        arguments = all;
        return true;
    }

    private static string? FindMistake(string[] words) =>
        words switch
        {
            _ when Array.Exists(words, IsSingleQuoted) => "single quotes would be part of the value. Use double quotes.",
            _ when Array.Exists(words, static word => word.StartsWith('@')) =>
                "an options file cannot include another. Pass both to swarmd.",
            _ when words.Contains("#") => "a comment needs a line of its own.",
            _ when words.Zip(words.Skip(1)).Any(IsSplitValue) => "a value with spaces needs double quotes.",
            _ => null,
        };

    private static bool IsSplitValue((string First, string Second) pair) =>
        !pair.Second.StartsWith('-')
        && pair.First.StartsWith("--", StringComparison.Ordinal)
        && pair.First.Contains('=', StringComparison.Ordinal);

    private static bool IsSingleQuoted(string word) => word.StartsWith('\'') || word.Contains("='", StringComparison.Ordinal);
}

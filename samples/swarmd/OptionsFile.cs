// SPDX-License-Identifier: Apache-2.0
using System.CommandLine.Parsing;
using Swarm.Core;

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
                if (Array.Exists(words, IsSingleQuoted))
                {
                    error = $"{path}:{index + 1}: single quotes would be part of the value. Use double quotes.";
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

    private static bool IsSingleQuoted(string word) => word.StartsWith('\'') || word.Contains("='", StringComparison.Ordinal);
}

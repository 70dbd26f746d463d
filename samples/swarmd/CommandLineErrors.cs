// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Parsing;
using Swarm.Core;

namespace Swarmd;

/// <summary>Describes errors in the swarmd options, which often come from a hand-edited file.</summary>
internal static class CommandLineErrors
{
    private const int MaxDistance = 3;

    /// <summary>Describes the parse errors.</summary>
    /// <param name="parsed">A command line that failed to parse.</param>
    /// <returns>One message per error.</returns>
    public static IEnumerable<string> Describe(ParseResult parsed)
    {
        OptionResult[] repeated =
        [
            .. parsed
                .CommandResult.Children.OfType<OptionResult>()
                .Where(static o => o.IdentifierTokenCount > 1 && o.Option.Arity.MaximumNumberOfValues <= 1),
        ];
        if (repeated.Length > 0)
        {
            return repeated.Select(static o => $"{o.Option.Name} was specified {o.IdentifierTokenCount} times. Specify it only once.");
        }

        string[] known = [.. parsed.CommandResult.Command.Options.Select(static o => o.Name)];
        IEnumerable<string> unknown = parsed.UnmatchedTokens.Where(static t => t.StartsWith('-')).Select(t => DescribeUnknown(t, known));
        return unknown.Any() ? unknown : parsed.Errors.Select(static e => e.Message).Distinct(StringComparer.Ordinal);
    }

    private static string DescribeUnknown(string token, string[] known)
    {
        string name = token.Split('=', ' ')[0];
        return SpecParser.FindSimilar(name, known, MaxDistance) is { } similar
            ? $"unknown option '{name}'. Did you mean {similar}?"
            : $"unknown option '{name}'. Run 'swarmd --help' to list all options.";
    }
}

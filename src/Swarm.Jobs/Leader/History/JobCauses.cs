// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Finds the errors that differ only in their values, such as ids and addresses. Pure.</summary>
internal static class JobCauses
{
    // FNV-1a, by Fowler, Noll and Vo.
    private const ulong Basis = 14695981039346656037;
    private const ulong Prime = 1099511628211;

    // A short number after these words says what has happened, and not to whom.
    private const int MaxCodeLength = 6;
    private static readonly string[] BeforeCodes = ["code", "error", "errno", "http", "smtp", "sqlstate", "status", "success", "was"];

    private const string Quotes = "'\"(„“«";
    private const string QuoteEnds = "'\")“”»";

    /// <summary>Gets the cause of a job that has failed, or waits for a retry. 0 for all other claims.</summary>
    public static ulong Of(Claim job) =>
        job is { State: State.Failed } or { State: State.Waiting, Failures: > 0 } && ClaimRules.Of(job.Work).IsJob ? Of(job.Error) : 0;

    /// <summary>Gets a hash of the words of an error. It leaves out texts in quotes or brackets, and words with a digit, an at sign or a slash.</summary>
    public static ulong Of(string error)
    {
        ulong hash = Basis;
        ReadOnlySpan<char> previous = "";
        for (ReadOnlySpan<char> rest = error.AsSpan().TrimStart(); !rest.IsEmpty; rest = rest.TrimStart())
        {
            int quote = Quotes.IndexOf(rest[0], StringComparison.Ordinal);
            int quoted = quote < 0 ? 0 : rest[1..].IndexOf(QuoteEnds[quote]) + 1;
            int space = rest[quoted..].IndexOf(' ');
            ReadOnlySpan<char> word = space < 0 ? rest : rest[..(quoted + space)];
            bool isValue = IsValue(word, previous);
            foreach (char letter in quoted == 0 ? word : [])
            {
                // Some scripts have no spaces, so a whole sentence is one word.
                if (!isValue || char.GetUnicodeCategory(letter) == UnicodeCategory.OtherLetter)
                {
                    hash = unchecked((hash ^ letter) * Prime);
                }
            }

            previous = word;
            rest = rest[word.Length..];
        }

        return hash | 1;
    }

    private static bool IsValue(ReadOnlySpan<char> word, ReadOnlySpan<char> previous)
    {
        if (word.EndsWith("Exception:", StringComparison.Ordinal))
        {
            return false;
        }

        if (word.Length <= MaxCodeLength && previous.EndsWith("Exception:", StringComparison.Ordinal))
        {
            return false;
        }

        foreach (string name in BeforeCodes)
        {
            if (word.Length <= MaxCodeLength && previous.TrimEnd(':').Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return false;
            }
        }

        return word.ContainsAnyInRange('0', '9') || word.ContainsAny('@', '/', '\\');
    }
}

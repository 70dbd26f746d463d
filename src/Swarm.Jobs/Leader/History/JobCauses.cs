// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Groups errors that differ only in embedded values, such as ids and addresses. Stateless.</summary>
internal static class JobCauses
{
    // FNV-1a, by Fowler, Noll and Vo.
    private const ulong Basis = 14695981039346656037;
    private const ulong Prime = 1099511628211;

    // A short number after one of these words is an error code rather than an id, so it is part of the cause.
    private const int MaxCodeLength = 6;
    private static readonly string[] BeforeCodes = ["code", "error", "errno", "http", "smtp", "sqlstate", "status", "success", "was"];

    // These words also precede counts and ids, so only a number in the range of HTTP's and SMTP's errors is a code.
    private static readonly string[] BeforeStatuses =
    [
        "answered",
        "got",
        "received",
        "replied",
        "responded",
        "response",
        "returned",
        "returns",
        "with",
    ];

    private const string Quotes = "'\"(„“«";
    private const string QuoteEnds = "'\")“”»";

    /// <summary>Gets the cause hash for a failed or retrying job, or 0 for any other claim.</summary>
    public static ulong Of(Claim job)
    {
        bool hasFailed = job.State == State.Failed || (job.State == State.Waiting && job.Failures > 0);
        return hasFailed && ClaimRules.Of(job.Work).IsJob ? Of(job.Error) : 0;
    }

    /// <summary>Hashes an error message, ignoring quoted or parenthesized text and words that contain a digit, at sign or slash.</summary>
    /// <remarks>Error codes count, and so does a quoted message that follows one, as in <c>Error 1: 'no such table'</c>.</remarks>
    public static ulong Of(string error)
    {
        ulong hash = Basis;
        ReadOnlySpan<char> previous = "";
        bool followsCode = false;
        for (ReadOnlySpan<char> rest = error.AsSpan().TrimStart(); !rest.IsEmpty; rest = rest.TrimStart())
        {
            int quote = followsCode ? -1 : Quotes.IndexOf(rest[0], StringComparison.Ordinal);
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

            followsCode = !isValue && word.EndsWith(':') && word.ContainsAnyInRange('0', '9');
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

        if (word.Length <= MaxCodeLength && IsOneOf(previous, BeforeCodes))
        {
            return false;
        }

        if (IsStatus(word.TrimEnd(".,:;")) && IsOneOf(previous, BeforeStatuses))
        {
            return false;
        }

        return word.ContainsAnyInRange('0', '9') || word.ContainsAny('@', '/', '\\');
    }

    private static bool IsStatus(ReadOnlySpan<char> word) => word is ['4' or '5', _, _] && !word.ContainsAnyExceptInRange('0', '9');

    private static bool IsOneOf(ReadOnlySpan<char> word, string[] names)
    {
        foreach (string name in names)
        {
            if (word.TrimEnd(':').Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return false;
    }
}

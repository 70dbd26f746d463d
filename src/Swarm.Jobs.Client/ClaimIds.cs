// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Builds and parses work ids (<c>job/mail</c>) and claim ids (<c>job/mail/order-7</c>). Thread-safe.</summary>
public static class ClaimIds
{
    /// <summary>The resource kind that stores a <see cref="WorkStatus"/>.</summary>
    public const string WorkResourceKind = "swarm.ext.v1.work";

    /// <summary>The work id shared by all locks.</summary>
    public const string Locks = "lock/";

    /// <summary>The suffix of a job kind that handles another kind's failures.</summary>
    public const string FailureSuffix = ".failed";

    // Indexed by WorkKind.
    private static readonly string[] Prefixes = ["job/", "key/", "leader/", Locks];

    /// <summary>Builds a work id. Names are case-insensitive.</summary>
    public static string OfWork(WorkKind kind, string name) => Prefixes[(int)kind] + name.ToLowerInvariant();

    /// <summary>Builds a claim id. Keys are case-sensitive.</summary>
    public static string Of(string work, string key) => $"{work}/{key}";

    /// <summary>Gets the id of a claim.</summary>
    public static string Of(Claim claim) => Of(claim.Work, claim.Key);

    /// <summary>Gets the id of the claim that a command targets.</summary>
    public static string Of(ClaimCommand command) => Of(command.Work, command.Key);

    /// <summary>Gets the kind of work from its id, or null if the id is invalid.</summary>
    public static WorkKind? GetKind(string work)
    {
        for (int i = 0; i < Prefixes.Length; i++)
        {
            if (work.StartsWith(Prefixes[i], StringComparison.Ordinal))
            {
                return (WorkKind)i;
            }
        }

        return null;
    }

    /// <summary>Extracts the name from a work id.</summary>
    public static string GetName(string work) => work[(work.IndexOf('/', StringComparison.Ordinal) + 1)..];

    /// <summary>Describes work for a message, for example "the job kind 'mail'".</summary>
    public static string Describe(string work) =>
        GetKind(work) switch
        {
            WorkKind.Job => $"the job kind '{GetName(work)}'",
            WorkKind.Keyed => $"the keyed work '{GetName(work)}'",
            WorkKind.LeaderOnly => $"the leader-only work '{GetName(work)}'",
            _ => "the lock table",
        };

    /// <summary>Describes a claim for a message, for example "the job 'mail:order-7'".</summary>
    public static string Describe(Claim claim) =>
        GetKind(claim.Work) switch
        {
            WorkKind.Job => $"the job '{GetName(claim.Work)}:{claim.Key}'",
            WorkKind.Keyed => $"the key '{claim.Key}' of {Describe(claim.Work)}",
            WorkKind.Lock => $"the lock '{claim.Lock?.Name}'",
            _ => Describe(claim.Work),
        };

    /// <summary>
    /// Determines whether a work name is valid. Job kinds and keyed work cannot contain a slash, which keeps claim ids unique.
    /// </summary>
    public static bool IsValidName(WorkKind kind, string name) =>
        kind switch
        {
            WorkKind.Lock => name.Length == 0,
            WorkKind.LeaderOnly => IsValidKey(name),
            _ => name.Length is > 0 and <= ClaimLimits.MaxNameLength
                && name.All(static c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.'),
        };

    /// <summary>Describes the names that <see cref="IsValidName"/> accepts.</summary>
    public static string DescribeValidNames(WorkKind kind) =>
        kind == WorkKind.LeaderOnly
            ? $"1 to {ClaimLimits.MaxKeyLength} characters"
            : $"1 to {ClaimLimits.MaxNameLength} letters, digits, dots, hyphens and underscores";

    /// <summary>Determines whether a string is a valid work id, as produced by <see cref="OfWork"/>.</summary>
    public static bool IsValidWork(string work)
    {
        string name = GetName(work);
        return GetKind(work) is { } kind && IsValidName(kind, name) && OfWork(kind, name) == work;
    }

    /// <summary>Determines whether a string is a valid key, job id, group or lock name.</summary>
    public static bool IsValidKey(string text) => UntrustedText.IsPrintable(text, ClaimLimits.MaxKeyLength);
}

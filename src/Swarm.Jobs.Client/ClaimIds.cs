// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The ids of work and of claims, such as <c>job/mail</c> and <c>job/mail/order-7</c>. Thread-safe.</summary>
public static class ClaimIds
{
    /// <summary>The kind of the resources that contain a <see cref="WorkStatus"/>.</summary>
    public const string WorkResourceKind = "swarm.ext.v1.work";

    /// <summary>The id of the work that contains all locks.</summary>
    public const string Locks = "lock/";

    /// <summary>The suffix of the job kind that handles the failures of another one.</summary>
    public const string FailureSuffix = ".failed";

    // In the order of WorkKind.
    private static readonly string[] Prefixes = ["job/", "key/", "leader/", Locks];

    /// <summary>Gets the id of work. Names ignore case.</summary>
    public static string OfWork(WorkKind kind, string name) => Prefixes[(int)kind] + name.ToLowerInvariant();

    /// <summary>Gets the id of a claim. Keys are case-sensitive.</summary>
    public static string Of(string work, string key) => $"{work}/{key}";

    /// <summary>Gets the id of a claim.</summary>
    public static string Of(Claim claim) => Of(claim.Work, claim.Key);

    /// <summary>Gets the id of the claim that a command targets.</summary>
    public static string Of(ClaimCommand command) => Of(command.Work, command.Key);

    /// <summary>Gets the kind of work from its id. Null if the id is not valid.</summary>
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

    /// <summary>Gets the name of work from its id.</summary>
    public static string GetName(string work) => work[(work.IndexOf('/', StringComparison.Ordinal) + 1)..];

    /// <summary>Describes work for a message, for example "the job kind 'mail'".</summary>
    public static string Describe(string work) =>
        GetKind(work) switch
        {
            WorkKind.Job => $"the job kind '{GetName(work)}'",
            WorkKind.Keyed => $"the keyed work '{GetName(work)}'",
            WorkKind.LeaderOnly => $"the leader-only work '{GetName(work)}'",
            _ => "the table of locks",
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

    /// <summary>Gets whether work can have a name. The names of job kinds and keyed work have no slash, so the id of each claim is unique.</summary>
    public static bool IsValidName(WorkKind kind, string name) =>
        kind switch
        {
            WorkKind.Lock => name.Length == 0,
            WorkKind.LeaderOnly => IsValidKey(name),
            _ => name.Length is > 0 and <= ClaimLimits.MaxNameLength
                && name.All(static c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.'),
        };

    /// <summary>Says which names <see cref="IsValidName"/> accepts.</summary>
    public static string DescribeValidNames(WorkKind kind) =>
        kind == WorkKind.LeaderOnly
            ? $"1 to {ClaimLimits.MaxKeyLength} characters"
            : $"1 to {ClaimLimits.MaxNameLength} letters, digits, dots, hyphens and underscores";

    /// <summary>Gets whether a text is a result of <see cref="OfWork"/> for a valid name.</summary>
    public static bool IsValidWork(string work)
    {
        string name = GetName(work);
        return GetKind(work) is { } kind && IsValidName(kind, name) && OfWork(kind, name) == work;
    }

    /// <summary>Gets whether a text can be a key, the id of a job, a group or the name of a lock.</summary>
    public static bool IsValidKey(string text) => ForeignText.IsPrintable(text, ClaimLimits.MaxKeyLength);
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The shutdown deadlines for jobs, keys and locks, measured from the start of the shutdown. Null means no limit.</summary>
/// <param name="Timeout">When the host gives up.</param>
/// <param name="CancelLocks">When locks are canceled and the application's hosted services stop, at the latest.</param>
internal sealed record WorkDeadlines(TimeSpan? Timeout, TimeSpan? CancelLocks)
{
    public static readonly WorkDeadlines Unlimited = new(Timeout: null, CancelLocks: null);

    /// <summary>The default shutdown timeout of a .NET host. It bounds the wait for a leader if the host sets no limit.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Gets the time when jobs and keys are canceled, regardless of their grace period.</summary>
    public TimeSpan? CancelWork => CancelLocks - Reserve;

    /// <summary>Gets the time when the node stops even if work ignores its token.</summary>
    public TimeSpan? AbandonWork => Timeout - (Reserve / 2);

    private TimeSpan? Reserve => Timeout - CancelLocks;
}

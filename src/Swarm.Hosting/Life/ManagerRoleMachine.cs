// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting;

/// <summary>
/// Decides when the manager part of a node starts and stops, and when its data is deleted. This depends on the role in the certificate, the
/// membership in the Raft group and earlier failures. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
internal sealed class ManagerRoleMachine
{
    /// <summary>The delay after the first failure. Each further failure doubles it.</summary>
    public static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>The maximum delay between two attempts to start the manager part.</summary>
    public static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    /// <summary>The time that a removed member waits for its next certificate. It was probably demoted.</summary>
    public static readonly TimeSpan RoleWait = TimeSpan.FromSeconds(5);

    private bool _isLogUnusable;
    private int _failures;
    private DateTimeOffset _lastStart = DateTimeOffset.MinValue;
    private DateTimeOffset _nextStart = DateTimeOffset.MinValue;

    /// <summary>Gets whether the managers removed this member, and its data was not deleted yet.</summary>
    public bool IsMemberRemoved { get; private set; }

    /// <summary>
    /// Gets whether a manager can never continue with its log: the log lost entries, or a part of it is damaged. Other failures of the
    /// disk can end, for example if it was full.
    /// </summary>
    /// <param name="failure">The failure of the log.</param>
    /// <returns>True if the manager needs a new log.</returns>
    public static bool NeedsNewLog(Exception failure) =>
        (failure is SwarmException ? failure.InnerException : failure) is RaftStateException or LogCorruptedException;

    /// <summary>Selects the next step.</summary>
    /// <param name="role">The role in the certificate of the node.</param>
    /// <param name="part">The state of the manager part.</param>
    /// <param name="now">The current time.</param>
    /// <returns>The step to execute. Call this method again after it, and after each change.</returns>
    public ManagerRoleStep Next(NodeRole role, ManagerPartState part, DateTimeOffset now)
    {
        if (part == ManagerPartState.Ended || (part == ManagerPartState.Running && role != NodeRole.Manager))
        {
            return new ManagerRoleStep.Stop();
        }

        if (role != NodeRole.Manager)
        {
            return new ManagerRoleStep.BecomeWorker();
        }

        if (IsMemberRemoved)
        {
            return new ManagerRoleStep.BecomeNewMember();
        }

        return part == ManagerPartState.Running || _isLogUnusable ? new ManagerRoleStep.Idle()
            : now < _nextStart ? new ManagerRoleStep.Wait(_nextStart - now)
            : new ManagerRoleStep.Start();
    }

    /// <summary>The manager part was started.</summary>
    /// <param name="now">The current time.</param>
    public void OnStarted(DateTimeOffset now) => _lastStart = now;

    /// <summary>The manager part could not start, or its log failed later.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="now">The current time.</param>
    /// <returns>The delay until the next start. Null if a start cannot help, because the manager needs a new log.</returns>
    public TimeSpan? OnFailed(Exception failure, DateTimeOffset now)
    {
        if (NeedsNewLog(failure))
        {
            _isLogUnusable = true;
            return null;
        }

        // A manager that worked for a long time starts again quickly. If a disk stays full, each start fails soon.
        _failures = _lastStart > DateTimeOffset.MinValue && now - _lastStart > MaxRetryDelay ? 0 : _failures;
        _lastStart = DateTimeOffset.MinValue;
        TimeSpan delay = FirstRetryDelay * (1 << Math.Min(_failures++, 6));
        return Delay(delay < MaxRetryDelay ? delay : MaxRetryDelay, now);
    }

    /// <summary>The managers removed this member from the Raft group.</summary>
    public void OnMemberRemoved() => IsMemberRemoved = true;

    /// <summary>The managers rejected this node, because it was removed from the cluster.</summary>
    /// <param name="now">The current time.</param>
    public void OnNodeRemoved(DateTimeOffset now) => Delay(MaxRetryDelay, now);

    /// <summary>The data of the manager was deleted.</summary>
    /// <param name="delay">The minimum time until the next start.</param>
    /// <param name="now">The current time.</param>
    public void OnDataDeleted(TimeSpan delay, DateTimeOffset now)
    {
        (IsMemberRemoved, _isLogUnusable, _failures) = (false, false, 0);
        Delay(delay, now);
    }

    private TimeSpan Delay(TimeSpan delay, DateTimeOffset now)
    {
        _nextStart = now + delay;
        return delay;
    }
}

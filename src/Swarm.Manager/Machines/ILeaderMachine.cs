// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A deterministic state machine that processes committed changes and is active while this manager is the leader.</summary>
public interface ILeaderMachine
{
    /// <summary>
    /// The object kinds whose changes trigger a step. Changes to other kinds may not be delivered. List each kind before any that reference
    /// it.
    /// </summary>
    IReadOnlyCollection<ObjectKind> Kinds { get; }

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    DateTimeOffset? NextTimer { get; }

    /// <summary>Gets the pending outputs, which the runner executes after each input.</summary>
    MachineOutputs Outputs { get; }

    /// <summary>Called when this manager becomes the leader.</summary>
    void StartLeading(IStoreReader view, DateTimeOffset now);

    /// <summary>Called when this manager loses leadership.</summary>
    void StopLeading();

    /// <summary>Called when this manager shuts down. The default implementation calls <see cref="StopLeading"/>.</summary>
    void Stop() => StopLeading();

    /// <summary>
    /// Called once with the full state, before any other method. Does nothing by default, since leader-only state machines read the state
    /// in <see cref="StartLeading"/>.
    /// </summary>
    void OnReset(IStoreReader view, DateTimeOffset now) { }

    /// <summary>Processes committed changes.</summary>
    /// <param name="view">The state after the changes.</param>
    /// <param name="changes">
    /// The changes, which may be computed lazily, so enumerate them only once. If the runner fell behind, they are coalesced to one per
    /// object.
    /// </param>
    void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now);

    /// <summary>Processes all timers that are due.</summary>
    void OnTimer(DateTimeOffset now);

    /// <summary>Called when a write completes and the stream is ready for the next message.</summary>
    void OnDrained(long stream, DateTimeOffset now) { }

    /// <summary>Called when a stream closes.</summary>
    void OnStreamClosed(long stream, DateTimeOffset now) { }
}

/// <summary>Errors returned by leader state machines. Agents match on the messages, so do not change them.</summary>
internal static class LeaderErrors
{
    /// <summary>This manager cannot serve the call.</summary>
    public static SwarmException NotLeader() =>
        new(SwarmErrorCode.NotLeader, "This manager is not the leader. Try another manager, or try again in a moment.");

    /// <summary>The node has no session and must register again.</summary>
    public static SwarmException NotRegistered() => new(SwarmErrorCode.NotFound, SwarmKitTexts.NodeNotRegistered);

    /// <summary>The session or stream was closed, and the node must reconnect.</summary>
    public static SwarmException MustDisconnect() => new(SwarmErrorCode.Aborted, "node must disconnect");
}

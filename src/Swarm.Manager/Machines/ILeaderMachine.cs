// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A deterministic state machine that processes committed changes, and works while this manager is the leader.</summary>
internal interface ILeaderMachine
{
    /// <summary>
    /// The kinds of objects whose changes start a step. Changes of other kinds are not always delivered. List a kind before the kinds that
    /// refer to it.
    /// </summary>
    IReadOnlyCollection<ObjectKind> Kinds { get; }

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    DateTimeOffset? NextTimer { get; }

    /// <summary>The outputs. The runner executes them after each input.</summary>
    MachineOutputs Outputs { get; }

    /// <summary>This manager became the leader.</summary>
    void StartLeading(IStoreReader view, DateTimeOffset now);

    /// <summary>This manager is no longer the leader.</summary>
    void StopLeading();

    /// <summary>This manager stops. By default, this is the same as <see cref="StopLeading"/>.</summary>
    void Stop() => StopLeading();

    /// <summary>
    /// Processes the complete state. Called once, before the other methods. Does nothing by default: a state machine that works only on the
    /// leader reads the state in <see cref="StartLeading"/>.
    /// </summary>
    void OnReset(IStoreReader view, DateTimeOffset now) { }

    /// <summary>Processes committed changes.</summary>
    /// <param name="view">The state after the changes.</param>
    /// <param name="changes">
    /// The changes. Enumerate them only once, because they can be calculated during the enumeration. If the runner was too slow, they
    /// contain each changed object only once.
    /// </param>
    void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now);

    /// <summary>Processes all timers that are due.</summary>
    void OnTimer(DateTimeOffset now);

    /// <summary>A message was written to a stream. The stream can now send the next message.</summary>
    void OnDrained(long stream, DateTimeOffset now) { }

    /// <summary>A stream ended.</summary>
    void OnStreamClosed(long stream, DateTimeOffset now) { }
}

/// <summary>Errors that the state machines of the leader return. Agents compare the texts, so do not change them.</summary>
internal static class LeaderErrors
{
    /// <summary>This manager cannot serve the call.</summary>
    public static SwarmException NotLeader() =>
        new(SwarmErrorCode.NotLeader, "This manager is not the leader. Try another manager, or try again in a moment.");

    /// <summary>The node has no session. It must register again.</summary>
    public static SwarmException NotRegistered() => new(SwarmErrorCode.NotFound, SwarmKitTexts.NodeNotRegistered);

    /// <summary>The session or the stream has ended. The node must connect again.</summary>
    public static SwarmException MustDisconnect() => new(SwarmErrorCode.Aborted, "node must disconnect");
}

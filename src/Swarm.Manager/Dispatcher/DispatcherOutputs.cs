// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Collects the outputs of all state machines of the dispatcher, in order. Not thread-safe.</summary>
internal sealed class DispatcherOutputs : MachineOutputs
{
    private long _lastWrite;

    /// <summary>Adds a write to the store.</summary>
    /// <returns>The number of the write. Its result has the same number.</returns>
    public long Post(DispatcherCommand command)
    {
        Add(new DispatcherOutput.Post(++_lastWrite, command));
        return _lastWrite;
    }
}

/// <summary>An output of <see cref="DispatcherMachine"/>. <see cref="DispatcherService"/> executes it.</summary>
internal abstract record DispatcherOutput : MachineOutput
{
    /// <summary>Submit a write to the store, then report the result. Keep the order of the writes.</summary>
    public sealed record Post(long Id, DispatcherCommand Command) : DispatcherOutput;

    /// <summary>Check whether the process of the former leader has ended, and report it if so.</summary>
    public sealed record CheckFormerLeader : DispatcherOutput;

    /// <summary>Check whether the process of a follower has ended. If so, report this with the nodes that it served.</summary>
    public sealed record CheckManager(string ManagerId, IReadOnlyList<string> NodeIds) : DispatcherOutput;

    /// <summary>Send changes of sessions to the leader, then report the response.</summary>
    public sealed record Report(ServedNodeChanges Changes) : DispatcherOutput;

    /// <summary>Call <see cref="DispatcherMachine.ExpectLeader"/> with the current time.</summary>
    public sealed record ExpectLeader : DispatcherOutput;

    /// <summary>Close the link to the leader, and open a new one.</summary>
    public sealed record CloseLink : DispatcherOutput;

    /// <summary>Request the data of a secret for one task from its driver, then report the response.</summary>
    public sealed record RequestSecret(long Request, SecretSpec Secret, ClusterTask Task) : DispatcherOutput;
}

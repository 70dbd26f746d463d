// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Collects the outputs of the dispatcher's state machines, in order. This type is not thread-safe.</summary>
internal sealed class DispatcherOutputs : MachineOutputs
{
    private long _lastWrite;

    /// <summary>Queues a store write.</summary>
    /// <returns>A sequence number that correlates the write with its result.</returns>
    public long Post(DispatcherCommand command)
    {
        Add(new DispatcherOutput.Post(++_lastWrite, command));
        return _lastWrite;
    }
}

/// <summary>An action requested by <see cref="DispatcherMachine"/> and executed by <see cref="DispatcherService"/>.</summary>
internal abstract record DispatcherOutput : MachineOutput
{
    /// <summary>Submits a store write and reports the result. Writes must be submitted in order.</summary>
    public sealed record Post(long Id, DispatcherCommand Command) : DispatcherOutput;

    /// <summary>Checks whether the former leader's process has exited, and reports it if so.</summary>
    public sealed record CheckFormerLeader : DispatcherOutput;

    /// <summary>Checks whether a follower's process has exited and, if so, reports the nodes it was serving.</summary>
    public sealed record CheckManager(string ManagerId, IReadOnlyList<string> NodeIds) : DispatcherOutput;

    /// <summary>Calls <see cref="DispatcherMachine.OnThreadPoolChecked"/> after passing through the thread pool's queue.</summary>
    public sealed record CheckThreadPool : DispatcherOutput;

    /// <summary>Sends session changes to the leader and reports the response.</summary>
    public sealed record Report(ServedNodeChanges Changes) : DispatcherOutput;

    /// <summary>Calls <see cref="DispatcherMachine.ExpectLeader"/> with the current time.</summary>
    public sealed record ExpectLeader : DispatcherOutput;

    /// <summary>Closes the link to the leader and opens a new one.</summary>
    public sealed record CloseLink : DispatcherOutput;

    /// <summary>Fetches a task's secret from its driver and reports the response.</summary>
    public sealed record RequestSecret(long Request, SecretSpec Secret, ClusterTask Task) : DispatcherOutput;
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>A task that really runs in a test cluster.</summary>
public sealed class RunningTask
{
    internal RunningTask(string node, string serviceId, ulong slot, string taskId)
    {
        Node = node;
        ServiceId = serviceId;
        Slot = slot;
        TaskId = taskId;
    }

    /// <summary>Gets the name of the node.</summary>
    public string Node { get; }

    /// <summary>Gets the id of the service.</summary>
    public string ServiceId { get; }

    /// <summary>Gets the slot in the service, from 1; 0 for a task of a global service.</summary>
    public ulong Slot { get; }

    /// <summary>Gets the id of the task.</summary>
    public string TaskId { get; }

    // Completes when the task is cancelled, or when a test ends it. Continuations run in the mailbox of the task.
    internal TaskCompletionSource Failure { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

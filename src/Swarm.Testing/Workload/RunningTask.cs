// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>A task that is currently executing in a test cluster.</summary>
public sealed class RunningTask
{
    internal RunningTask(string node, string serviceId, ulong slot, string taskId)
    {
        Node = node;
        ServiceId = serviceId;
        Slot = slot;
        TaskId = taskId;
    }

    /// <summary>Gets the name of the node running the task.</summary>
    public string Node { get; }

    /// <summary>Gets the service ID.</summary>
    public string ServiceId { get; }

    /// <summary>Gets the one-based slot number, or 0 if the service is global.</summary>
    public ulong Slot { get; }

    /// <summary>Gets the task ID.</summary>
    public string TaskId { get; }

    // Signaled when the task is canceled or a test completes or fails it. Continuations run on the task's mailbox.
    internal TaskCompletionSource Failure { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>
/// A controller whose container or port status can change without a task state change, such as when a running task binds a port.
/// </summary>
public interface ITaskStatusNotifier
{
    /// <summary>
    /// Raised on any thread when the status from <see cref="IContainerStatusSource"/> or <see cref="IPortStatusSource"/> changes. Handlers
    /// must not block or throw; post longer work to a mailbox.
    /// </summary>
    event EventHandler? StatusChanged;
}

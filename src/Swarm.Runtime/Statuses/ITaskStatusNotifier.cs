// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>
/// A controller whose container or port status can change while the task state stays the same. Example: a running task selects its port.
/// </summary>
public interface ITaskStatusNotifier
{
    /// <summary>
    /// Raised when the status of <see cref="IContainerStatusSource"/> or <see cref="IPortStatusSource"/> has changed. Can be raised on any
    /// thread. Handlers must return immediately and must not throw. For longer work, post to a mailbox.
    /// </summary>
    event EventHandler? StatusChanged;
}

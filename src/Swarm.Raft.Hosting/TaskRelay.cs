// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>
/// Keeps <c>WaitAsync</c> in the caller's synchronization context. On a task that runs its continuations asynchronously, it would complete
/// on the thread pool, which a simulation doesn't control.
/// </summary>
internal static class TaskRelay
{
    internal static Task InContext(this Task task) => SynchronizationContext.Current is null ? task : RelayAsync(task);

    internal static Task<T> InContext<T>(this Task<T> task) => SynchronizationContext.Current is null ? task : RelayAsync(task);

    private static async Task RelayAsync(Task task) => await task;

    private static async Task<T> RelayAsync<T>(Task<T> task) => await task;
}

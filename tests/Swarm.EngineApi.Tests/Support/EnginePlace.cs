// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Internal;
using Swarm.Raft.Storage;
using Swarm.Runtime;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>The parts of a node that survive a restart.</summary>
/// <param name="name">The node name.</param>
/// <param name="number">The node number. Its address is 10.0.0.NUMBER.</param>
internal sealed class EnginePlace(string name, int number)
{
    private int _runningWork;

    public string Name => name;

    public int Number => number;

    public InMemoryNodeIdentityStore Identity { get; } = new();

    public SimulatedDisk Disk { get; } = new((ulong)number);

    /// <summary>Gets the number of tasks currently running <see cref="EngineKit.Work"/>.</summary>
    public int RunningWork => Volatile.Read(ref _runningWork);

    public async Task WorkAsync(InProcessTaskContext context, CancellationToken stop)
    {
        context.WriteLine("started");
        context.WriteErrorLine("no input");
        Interlocked.Increment(ref _runningWork);
        try
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop);
        }
        finally
        {
            Interlocked.Decrement(ref _runningWork);
        }
    }
}

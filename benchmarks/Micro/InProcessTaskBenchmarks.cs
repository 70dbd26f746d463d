// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;

namespace Micro;

/// <summary>Measures the executor's time to prepare, start, stop and remove one in-process task.</summary>
[MemoryDiagnoser]
public class InProcessTaskBenchmarks
{
    private const int Tasks = 10_000;
    private readonly ClusterTask[] _tasks = new ClusterTask[Tasks];
    private InProcessExecutor _executor = null!;

    [GlobalSetup]
    public void Setup()
    {
        _executor = new InProcessExecutor(new ThreadPoolMailboxFactory(TimeProvider.System));
        _executor.Register("idle", static async (_, stop) =>
        {
            var stopped = new TaskCompletionSource();
            await using CancellationTokenRegistration registration = stop.Register(stopped.SetResult);
            await stopped.Task;
        });
        for (int i = 0; i < Tasks; i++)
        {
            _tasks[i] = new ClusterTask
            {
                Id = $"task{i}",
                Spec = new TaskSpec { Generic = InProcessExecutor.Pack(new InProcessSpec { Name = "idle" }) },
            };
        }
    }

    [Benchmark(OperationsPerInvoke = Tasks)]
    public async System.Threading.Tasks.Task LifeOfTenThousandAtOnce()
    {
        var controllers = new ITaskController[Tasks];
        for (int i = 0; i < Tasks; i++)
        {
            controllers[i] = _executor.CreateController(_tasks[i], ITaskDependencies.None);
            await controllers[i].PrepareAsync();
            await controllers[i].StartAsync();
        }

        foreach (ITaskController controller in controllers)
        {
            await controller.ShutdownAsync();
            await controller.RemoveAsync();
            await controller.DisposeAsync();
        }
    }
}

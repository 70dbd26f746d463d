// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Micro;

/// <summary>Measures reads and writes on a store with 10,000 tasks in 100 services. Writes are timed from command to commit.</summary>
[MemoryDiagnoser]
public class StoreBenchmarks : IDisposable
{
    private const int Tasks = 10_000;
    private const int Services = 100;

    private readonly BenchmarkMailbox _mailbox = new();
    private readonly string[] _ids = new string[Tasks];
    private StoreWriter _writer = null!;
    private LocalProposer _log = null!;
    private int _next;

    /// <summary>Fills the store.</summary>
    [GlobalSetup]
    public void Fill()
    {
        _log = new LocalProposer(_mailbox);
        _writer = new(new(), _log, [], _mailbox, seed: 1);
        _writer.Start();
        _mailbox.RunAll();
        var random = new SeededRandom(1);
        byte[] bytes = new byte[SwarmId.RandomBytes];
        for (int i = 0; i < Tasks; i++)
        {
            int n = i;
            random.NextBytes(bytes);
            _ids[i] = SwarmId.Format(bytes);
            _ = _writer.SubmitAsync("fill", tx => tx.Create(
                    new ClusterTask
                    {
                        Id = _ids[n],
                        ServiceId = $"service-{n % Services}",
                        Slot = (ulong)(n / Services) + 1,
                        NodeId = $"node-{n % 1000}",
                        DesiredState = TaskState.Running,
                        Status = new() { State = TaskState.Running },
                        Spec = new() { Container = new() { Image = "nginx" } },
                        ServiceAnnotations = new() { Name = $"web-{n % Services}" },
                    }
                ));
            _mailbox.RunAll();
        }
    }

    /// <summary>Stops the writer.</summary>
    [GlobalCleanup]
    public void Dispose()
    {
        _ = _writer.DisposeAsync().AsTask();
        _log.Dispose();
        _mailbox.RunAll();
        GC.SuppressFinalize(this);
    }

    /// <summary>Updates the status of several tasks in one command and waits for the commit.</summary>
    [Benchmark]
    [Arguments(1)]
    [Arguments(200)]
    public bool Transaction(int updates)
    {
        System.Threading.Tasks.Task done = _writer.SubmitAsync("status", tx =>
        {
            for (int i = 0; i < updates; i++)
            {
                _next = (_next + 7919) % Tasks;
                ClusterTask task = tx.Get<ClusterTask>(_ids[_next])!;
                tx.Update(task.WithStatus(new ClusterTaskStatus { State = TaskState.Running, Timestamp = tx.Now }));
            }
        });
        _mailbox.RunAll();
        return done.IsCompletedSuccessfully;
    }

    /// <summary>Reads one task by ID.</summary>
    [Benchmark]
    public ClusterTask? Get()
    {
        _next = (_next + 7919) % Tasks;
        return _writer.Committed.Get<ClusterTask>(_ids[_next]);
    }

    /// <summary>Reads a service's 100 tasks through the index.</summary>
    [Benchmark]
    public int TasksByService()
    {
        int count = 0;
        foreach (ClusterTask task in _writer.Committed.TasksByService("service-42"))
        {
            count += task.Id.Length;
        }

        return count;
    }

    /// <summary>Reads all tasks in order.</summary>
    [Benchmark]
    public int All()
    {
        int count = 0;
        foreach (ClusterTask task in _writer.Committed.All<ClusterTask>())
        {
            count += task.Id.Length;
        }

        return count;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>Measures the cost of commands and controllers on a leader with the standard controllers and 100 nodes with agents.</summary>
internal sealed class CostWorld : IDisposable
{
    private const int Nodes = 100;

    private readonly ManualMailbox _mailbox = new(new FakeTimeProvider());
    private readonly ReadCounter _reads = new();
    private readonly LocalProposer _log;
    private readonly StoreWriter _writer;
    private readonly FeedReader _changes;
    private readonly SimulatedAgents _agents;

    /// <summary>Creates the leader.</summary>
    /// <param name="countReads">Whether to count the objects that controllers read. This increases the allocated bytes.</param>
    public CostWorld(bool countReads)
    {
        IReadOnlyList<Func<IController>> controllers = OrchestrationControllers.Default();
        if (countReads)
        {
            controllers = [.. controllers.Select(CountReads)];
        }

        _log = new LocalProposer(_mailbox);
        _writer = new StoreWriter(new StoreWriterOptions(), _log, controllers, _mailbox, seed: 1);
        _writer.Start();
        _mailbox.Pump();
        _changes = _writer.Feed.Subscribe(int.MaxValue);
        Run(static tx =>
        {
            for (int i = 0; i < Nodes; i++)
            {
                tx.Create(
                    new Node
                    {
                        Id = $"n{i}",
                        Spec = new NodeSpec(),
                        Description = new NodeDescription { Resources = new Resources { MemoryBytes = 64L << 30 } },
                        Status = new NodeStatus { State = NodeStatus.Types.State.Ready },
                    }
                );
            }
        });
        _agents = new SimulatedAgents(_writer.Feed, Run);
    }

    public StoreView State => _writer.Committed;

    public void Dispose()
    {
        _agents.Dispose();
        _changes.Dispose();
        _log.Dispose();
    }

    /// <summary>Runs a command, then runs the controllers until they are idle.</summary>
    public void Run(Action<IStoreTransaction> command)
    {
        Task done = _writer.SubmitAsync("test", command);
        _mailbox.Pump();
        Assert.True(done.IsCompletedSuccessfully && _writer.Counters.IsIdle);
    }

    /// <summary>Runs the agents until they have nothing left to report.</summary>
    public void RunAgents() => _agents.Run();

    public Costs Measure(Action work)
    {
        CountActions();
        long reads = _reads.Count;
        long bytes = GC.GetAllocatedBytesForCurrentThread();
        work();
        bytes = GC.GetAllocatedBytesForCurrentThread() - bytes;
        return new Costs(bytes, _reads.Count - reads, CountActions());
    }

    /// <summary>Creates a service and waits until all its tasks are assigned to nodes.</summary>
    public Costs CreateService(string id, int replicas)
    {
        Costs costs = Measure(() =>
            Run(tx =>
                tx.Create(
                    new Service
                    {
                        Id = id,
                        SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                        Spec = TestSpecs.Replicated(id, (ulong)replicas, static s =>
                            s.Update = new UpdateConfig { Parallelism = 100, Monitor = new Duration() }
                        ),
                    }
                )
            )
        );
        Assert.Equal(replicas, State.TasksByService(id).Count(static t => t.ObservedState() == TaskState.Assigned));
        return costs;
    }

    /// <summary>Updates the spec of a running service and waits until all its tasks have been replaced.</summary>
    public Costs UpdateService(string id, Func<ServiceSpec, ServiceSpec> change)
    {
        Costs costs = Measure(() =>
        {
            Run(tx =>
            {
                Service service = tx.Get<Service>(id)!;
                tx.Update(service.WithSpec(change(service.Spec)).WithSpecVersion(new ObjectVersion { Index = tx.EntryIndex }));
            });
            RunAgents();
        });
        Service updated = State.Get<Service>(id)!;
        Assert.Equal(UpdateStatus.Types.UpdateState.Completed, updated.UpdateStatus.State);
        int running = State
            .TasksByService(id)
            .Count(t => t.SpecVersion.Equals(updated.SpecVersion) && t.ObservedState() == TaskState.Running);
        Assert.Equal(updated.Spec.Replicated.Replicas, (ulong)running);
        return costs;
    }

    private long CountActions()
    {
        long actions = 0;
        while (_changes.TryRead(out FeedItem? item))
        {
            actions += item.Changes.Count;
        }

        return actions;
    }

    private Func<IController> CountReads(Func<IController> create) => () => new CountingController(create(), _reads);
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Store;

namespace Swarm.Manager.Tests.Sandboxing;

/// <summary>A simulated manager with one node, whose task statuses the test controls.</summary>
internal sealed class SandboxWorld
{
    public SandboxWorld(int maxRecords = 50_000, bool verifies = true)
    {
        World = new ManagerWorld(
            features: [.. SwarmManager.DefaultFeatures.OfType<BuiltInFeature>(), new SandboxFeature { MaxRecords = maxRecords }],
            verifies: verifies
        );
        Client = new Sandboxes.SandboxesClient(World.Local.Invoker);
        Worker = World.JoinedNode();
        Worker.ReportsTasks = false;
        Worker.Engine = new EngineDescription { Labels = { [NodeCapabilities.Label(NodeCapabilities.Supervision)] = "true" } };
        Wait(1);
    }

    public ManagerWorld World { get; }

    public FakeNode Worker { get; }

    public Sandboxes.SandboxesClient Client { get; }

    public ClusterTask[] Tasks => [.. World.State.TasksByService("")];

    public SandboxPoolInfo Pool => Call(c => c.ListPoolsAsync(new())).Pools.Single();

    public static Duration Seconds(int seconds) => new() { Seconds = seconds };

    public static SandboxSpec Spec(Action<SandboxSpec>? change = null)
    {
        var spec = new SandboxSpec
        {
            Task = new TaskSpec { Container = new ContainerSpec { Image = "lab:1" } },
            Lifetime = Seconds(100),
            PlacementTimeout = Seconds(5),
            StartTimeout = Seconds(20),
            LostAfter = Seconds(15),
        };
        change?.Invoke(spec);
        return spec;
    }

    public static SandboxSpec RunSpec() =>
        Spec(static spec =>
        {
            spec.IsRun = true;
            spec.Lifetime = Seconds(10);
            spec.Labels[TaskSettings.TimeoutLabel.Name] = "1m";
            spec.Labels[TaskSettings.HoldLabel.Name] = "true";
            spec.Labels[TaskSettings.MaxOutputLabel.Name] = "1024";
        });

    public static string AssertFails(StatusCode code, Action call)
    {
        RpcException error = Assert.ThrowsAny<RpcException>(call);
        Assert.Equal(code, error.StatusCode);
        return error.Status.Detail;
    }

    public T Call<T>(Func<Sandboxes.SandboxesClient, AsyncUnaryCall<T>> call) => World.Ask(async () => await call(Client));

    public SandboxInfo Create(string id, SandboxSpec spec) => Call(c => c.CreateSandboxAsync(new() { Id = id, Spec = spec }));

    public SandboxInfo Start(string id, SandboxSpec spec)
    {
        Create(id, spec);
        Report(TaskState.Running);
        return Get(id);
    }

    public SandboxInfo Claim(string id) => Call(c => c.CreateSandboxAsync(new() { Id = id, Pool = "pool" }));

    public List<SandboxInfo> ClaimTogether(int count, string prefix) =>
        World.Ask(async () =>
        {
            AsyncUnaryCall<SandboxInfo>[] calls =
            [
                .. Enumerable.Range(0, count).Select(i => Client.CreateSandboxAsync(new() { Id = $"{prefix}{i}", Pool = "pool" })),
            ];
            List<SandboxInfo> claimed = [];
            foreach (AsyncUnaryCall<SandboxInfo> call in calls)
            {
                claimed.Add(await call);
            }

            return claimed;
        });

    public SandboxInfo Get(string id) => Call(c => c.GetSandboxAsync(new() { Sandbox = new() { Id = id } }));

    public void SetPool(SandboxSpec spec, uint size)
    {
        Call(c =>
            c.SetPoolAsync(
                new()
                {
                    Name = "pool",
                    Spec = spec,
                    Size = size,
                }
            )
        );
        Wait(0.1);
    }

    public void Wait(double seconds) => World.Loop.RunFor(TimeSpan.FromSeconds(seconds));

    public void Write(Action<IStoreTransaction> write) => World.Do(World.Mailbox, () => World.Manager.Writer.SubmitAsync("test", write));

    /// <summary>Advances every placed task that has not reached a state yet.</summary>
    public void Report(TaskState state, string error = "", string message = "") =>
        Write(tx =>
        {
            foreach (ClusterTask task in tx.TasksByNode(Worker.Id).Where(t => t.ObservedState() < state && t.HoldsResources()))
            {
                tx.Update(
                    task.WithStatus(
                        new ClusterTaskStatus
                        {
                            State = state,
                            Err = error,
                            Message = message,
                        }
                    )
                );
            }
        });

    public void ChangeNode(Func<Node, Node> change) => Write(tx => tx.Update(change(tx.Get<Node>(Worker.Id)!)));

    public void SetNodeState(NodeStatus.Types.State state, string message = "") =>
        ChangeNode(node => node.WithStatus(node.Status.WithState(state).WithMessage(message)));

    public void StartNewTerm()
    {
        ulong term = World.Manager.Writer.LeadingTerm;
        World.Manager.Consensus.Proposer.StepDown(term, "test");
        World.Until(() => World.Manager.Writer.LeadingTerm > term);
    }
}

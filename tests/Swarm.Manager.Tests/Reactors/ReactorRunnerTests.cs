// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager.Tests.Reactors;

/// <summary>Tests when reactors of the application are created, called and disposed.</summary>
public sealed class ReactorRunnerTests
{
    [Fact]
    public void Reactor_ReceivesTheState_ThenTheChangesOfItsKinds_AndCanWrite()
    {
        var world = new ManagerWorld();
        var reactor = new Recorder();
        Start(world, () => reactor);
        world.Until(() => reactor.Events.Count == 1);

        world.CreateService("web", 1);
        world.Until(() => reactor.Events.Count == 2);

        Assert.Equal(["state with 0 services", "Create web"], reactor.Events);
        world.Until(() => world.State.All<Config>().Any(static c => c.Spec.Annotations.Name == "saw-web"));
    }

    [Fact]
    public void LeadershipLost_ReactorIsDisposed_AndTheNextTermHasANewOne()
    {
        var world = new ManagerWorld();
        var reactors = new List<Recorder>();
        Start(world, () => Add(reactors));
        world.Until(() => reactors.Count == 1 && reactors[0].Events.Count == 1);

        world.Manager.Consensus.StepDown();
        world.Until(() => reactors.Count == 2 && reactors[1].Events.Count == 1);

        Assert.Equal((true, false), (reactors[0].IsDisposed, reactors[1].IsDisposed));
    }

    [Fact]
    public void Reactor_ThatThrows_IsCreatedAgainAfterADelay()
    {
        var world = new ManagerWorld();
        var reactors = new List<Recorder>();
        Start(world, () => Add(reactors, fails: reactors.Count == 0));
        world.Until(() => reactors.Count == 1 && reactors[0].IsDisposed);
        DateTimeOffset failed = world.Loop.Now;

        world.Until(() => reactors.Count == 2 && reactors[1].Events.Count == 1);

        Assert.True(world.Loop.Now - failed >= ReactorRunner.RetryDelay);
    }

    private static Recorder Add(List<Recorder> reactors, bool fails = false)
    {
        reactors.Add(new Recorder(fails));
        return reactors[^1];
    }

    private static void Start(ManagerWorld world, Func<IReactor> create) =>
        new ReactorRunner(create, world.Manager.Writer, world.Mailbox, NullLogger.Instance).Start();

    private sealed class Recorder(bool fails = false) : IReactor, IDisposable
    {
        public List<string> Events { get; } = [];

        public bool IsDisposed { get; private set; }

        public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Service];

        public Task OnStateAsync(ReactorContext context, CancellationToken cancellationToken)
        {
            Events.Add($"state with {context.State.Count<Service>()} services");
            return fails ? throw new InvalidOperationException("a defect") : Task.CompletedTask;
        }

        public async Task OnChangesAsync(IReadOnlyList<StoreChange> changes, ReactorContext context, CancellationToken cancellationToken)
        {
            foreach (StoreChange change in changes)
            {
                string name = ((Service)change.Subject).Spec.Annotations.Name;
                Events.Add($"{change.Action} {name}");
                var spec = new ConfigSpec { Annotations = new Annotations { Name = $"saw-{name}" } };
                await context.Writer.SubmitAsync(
                    "test.saw",
                    tx => tx.Create(new Config { Id = tx.Ids.NewId(), Spec = spec }),
                    cancellationToken
                );
            }
        }

        public void Dispose() => IsDisposed = true;
    }
}

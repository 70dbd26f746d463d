// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager.Tests.Reactors;

/// <summary>Tests when reactors are created, invoked and disposed.</summary>
public sealed class ReactorRunnerTests
{
    [Fact]
    public void Reactor_ReceivesTheState_ThenTheChangesOfItsKinds()
    {
        var world = new ManagerWorld();
        var reactor = new Recorder();
        Start(world, () => reactor);
        world.Until(() => reactor.Events.Count == 1);

        world.CreateService("web", 1);
        world.Until(() => reactor.Events.Count == 2);

        Assert.Equal(["state with 0 services", "Create web"], reactor.Events);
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

        Assert.True(world.Loop.Now - failed >= TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Reactor_ThatThrowsOnEveryChange_BacksOffFurtherEachTime()
    {
        var world = new ManagerWorld();
        var faults = new ExtensionFaults(NullLogger.Instance);
        var reactors = new List<FailsOnChange>();
        new ReactorRunner(Create, world.Manager.Writer, world.Mailbox, faults).Start();
        TimeSpan delay = TimeSpan.Zero;

        for (int failures = 1; failures <= 5; failures++)
        {
            world.Until(() => reactors.Count == failures && faults.Problems.Count == 0);
            world.CreateService($"web{failures}", 0);
            world.Until(() => faults.Problems.Count > 0);
            Assert.Contains("is failing: IOException: boom", Assert.Single(faults.Problems), StringComparison.Ordinal);
            DateTimeOffset failed = world.Loop.Now;
            world.Until(() => reactors.Count > failures);
            delay = world.Loop.Now - failed;
        }

        Assert.InRange(delay.TotalSeconds, 15, 17);

        IReactor Create()
        {
            reactors.Add(new FailsOnChange());
            return reactors[^1];
        }
    }

    private static Recorder Add(List<Recorder> reactors, bool fails = false)
    {
        reactors.Add(new Recorder(fails));
        return reactors[^1];
    }

    private static void Start(ManagerWorld world, Func<IReactor> create) =>
        new ReactorRunner(create, world.Manager.Writer, world.Mailbox, new ExtensionFaults(NullLogger.Instance)).Start();

    private sealed class FailsOnChange : IReactor
    {
        public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Service];

        public Task OnStateAsync(StoreView state, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken) =>
            throw new IOException("boom");
    }

    private sealed class Recorder(bool fails = false) : IReactor, IDisposable
    {
        public List<string> Events { get; } = [];

        public bool IsDisposed { get; private set; }

        public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Service];

        public Task OnStateAsync(StoreView state, CancellationToken cancellationToken)
        {
            Events.Add($"state with {state.Count<Service>()} services");
            return fails ? throw new InvalidOperationException("a defect") : Task.CompletedTask;
        }

        public Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken)
        {
            foreach (StoreChange change in changes)
            {
                string name = ((Service)change.Subject).Spec.Annotations.Name;
                Events.Add($"{change.Action} {name}");
            }

            return Task.CompletedTask;
        }

        public void Dispose() => IsDisposed = true;
    }
}

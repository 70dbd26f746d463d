// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Hosting.Tests;

public sealed class ControllerFaultTests
{
    private string _bug = "";

    [Fact]
    public void Controller_ThrowsOnAStoredLabel_BacksOffWhileOtherServicesRun()
    {
        ExtendedCluster world = Start(static context =>
        {
            foreach (Service service in context.Head.All<Service>())
            {
                _ = int.Parse(service.Spec.Annotations.Labels.GetValueOrDefault("ttl", "0"), CultureInfo.InvariantCulture);
            }

            return false;
        });
        ulong term = world.Node.Manager!.Writer.LeadingTerm;

        world.Create("odd", 0, static spec => spec.Annotations.Labels["ttl"] = "1h");
        world.Create("other");
        world.RunFor(200);

        Assert.Single(world.Running("other"));
        world.UntilDegraded("controller 'mine'");
        Assert.Equal(9, world.CountLines("FormatException")); // After 0, 1, 3, 7, 15, 31, 63, 123 and 183 seconds.
        world.Remove("odd");
        world.UntilHealthy();
        Assert.Equal(term, world.Node.Manager.Writer.LeadingTerm);
    }

    [Theory]
    [InlineData("factory", "controller 'custom-1'")]
    [InlineData("Name", "controller 'DelegateController'")]
    [InlineData("Initialize", "bug in Initialize")]
    [InlineData("OnChanged", "bug in OnChanged")]
    [InlineData("Reconcile Dispose", "bug in Reconcile")]
    [InlineData("timer", "bug in timer")]
    [InlineData("halfway", "bug in halfway")]
    [InlineData("oversized", "make the change smaller")]
    [InlineData("message", "its Message threw")]
    [InlineData("nested", "never nested")]
    [InlineData("returns-true", "did not become idle")]
    [InlineData("overdue", "did not become idle")]
    [InlineData("rewrites", "did not become idle")]
    public void Controller_WithABug_IsNamedAndRecovers(string bug, string problem)
    {
        _bug = bug;
        ExtendedCluster world = Start(Misbehave);

        world.UntilDegraded(problem);
        world.Create("other");
        world.Until(() => world.Running("other").Length == 1);
        Assert.Empty(world.State.All<Config>());

        _bug = "";
        world.UntilHealthy();
        Assert.Equal(0, world.CountLines("stopped leading"));
    }

    [Fact]
    public void Controller_WritesInEveryTurnOfABusyCluster_IsNotSuspended()
    {
        // Stands in for other writers: it changes something in every turn.
        const int Turns = IsolatedController.MaxBusyTurns + 10;
        int turns = 0;
        StoreWriter? writer = null;
        void Add() => _ = writer!.SubmitAsync("test", static tx => CreateConfig(tx, 1));
        ExtendedCluster world = Start(context =>
        {
            if (
                context.Head.All<Config>().FirstOrDefault() is { } config
                && context.TryUpdate(tx => tx.Remove<Config>(config.Id))
                && ++turns < Turns
            )
            {
                Add();
            }

            return false;
        });
        writer = world.Node.Manager!.Writer;

        Add();
        world.Until(() => turns == Turns);

        Assert.Equal(0, world.CountLines("controller 'mine'"));
    }

    [Theory]
    [InlineData("Reconcile")]
    [InlineData("Dispose")]
    public void Term_Ends_DisposesTheControllerAndClearsItsProblem(string bug)
    {
        _bug = bug;
        ExtendedCluster world = Start(static _ => false);

        world.Cluster.LoseLeadership(TimeSpan.Zero);
        Assert.True(world.Cluster.Loop.RunUntil(() => !world.Node.Manager!.Writer.IsLeading, TimeSpan.FromMinutes(1)));

        Assert.Empty(world.Node.Manager!.ExtensionProblems);
        Assert.NotEqual(0, world.CountLines(bug));
        world.Until(() => world.Node.Manager.Writer.IsLeading);
    }

    private static void CreateConfig(IStoreTransaction tx, int bytes)
    {
        string id = tx.Ids.NewId();
        var spec = new ConfigSpec
        {
            Annotations = new Annotations { Name = id },
            Data = ByteString.CopyFrom(new byte[bytes]),
        };
        tx.Create(new Config { Id = id, Spec = spec });
    }

    private bool Misbehave(IControllerContext context)
    {
        switch (_bug)
        {
            case "timer" when context.DueTimers.Count > 0:
                Fail("timer");
                break;
            case "timer" or "overdue":
                context.SetTimer("retry", context.Now.AddSeconds(_bug == "timer" ? 2 : 0));
                break;
            case "halfway":
                return !context.TryUpdate(tx =>
                {
                    CreateConfig(tx, 1);
                    Fail("halfway");
                });
            case "oversized":
                return !context.TryUpdate(static tx => Array.ForEach([400_000, 400_000, 400_000], bytes => CreateConfig(tx, bytes)));
            case "message":
                throw new BrokenException();
            case "nested":
                return !context.TryUpdate(_ => context.TryUpdate(static tx => CreateConfig(tx, 1)));
            case "rewrites" when context.Head.All<Node>().FirstOrDefault() is { Status.State: NodeStatus.Types.State.Ready } node:
                return !context.TryUpdate(tx =>
                    tx.Update(node.WithSpec(node.Spec.WithAnnotations(new Annotations { Labels = { ["run"] = tx.Ids.NewId() } })))
                );
        }

        return _bug == "returns-true";
    }

    private ExtendedCluster Start(Func<IControllerContext, bool> reconcile)
    {
        return new(new() { Controllers = [Create] });

        IController Create()
        {
            Fail("factory");
            return new DelegateController(reconcile, Fail);
        }
    }

    private void Fail(string call)
    {
        if (_bug.Contains(call, StringComparison.Ordinal))
        {
            throw new InvalidOperationException($"bug in {call}");
        }
    }

    private sealed class BrokenException : Exception
    {
        public override string Message => throw new NotSupportedException();
    }
}

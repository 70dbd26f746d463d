// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Hosting.Tests.Reconcilers;

/// <summary>Checks the reconciler guarantees under random edits, exceptions, timeouts, leader kills and partitions.</summary>
public sealed class ReconcilerSimulationTests
{
    private static readonly string[] Names = ["a", "b", "c", "d", "e", "f"];

    [Fact]
    public void Reconciler_UnderLeaderKillsAndPartitions_KeepsItsGuarantees() => TestSeeds.Of(fast: 2, all: 100).ForEach(Simulate);

    private static void Simulate(ulong seed)
    {
        using var world = new ReconcilerWorld(seed);
        var random = world.Loop.ForkRandom();
        Dictionary<string, int> external = [];
        Dictionary<string, int> acknowledged = [];
        List<string> violations = [];
        bool hasFaults = true;
        world.OnCall = ReconcileAsync;
        world.Start(managers: 3);

        for (int round = 0; round < 6; round++)
        {
            for (int edit = 0; edit < 10; edit++)
            {
                Edit(Names[random.Next(Names.Length)]);
                Run(random.Next(10) / 10.0);
            }

            if (random.Next(3) == 0)
            {
                world.Kill(world.Leader, silently: random.Next(2) == 0);
            }
            else
            {
                world.Isolate(world.Leader);
            }

            Run(1 + random.Next(10));
            world.StopFaults();
            world.PowerOnAll();
            Run(5);
        }

        hasFaults = false;
        Run(75);

        Assert.Empty(violations);
        Assert.Contains(world.Calls, static call => call.Stop.IsCancellationRequested);
        var widgets = world.Call(static c => c.Resources.ListAsync(ReconcilerWorld.Widgets));
        Assert.Equal(acknowledged, external);
        Assert.Equal(acknowledged, widgets.ToDictionary(static w => w.Id, static w => w.Spec.Size));
        Assert.All(widgets, static w =>
            Assert.Equal((w.Generation, w.Spec.Size, (string?)null), (w.ObservedGeneration, w.Status!.Size, w.Error))
        );
        Assert.All(world.Machines, static m => Assert.Empty(m.Node.Manager!.ExtensionProblems));

        void Edit(string name)
        {
            var widget = world.Call(c => c.Resources.FindAsync(ReconcilerWorld.Widgets, name));
            if (widget is { IsDeleting: true })
            {
                return;
            }

            if (widget is not null && random.Next(3) == 0)
            {
                world.Remove(name);
                acknowledged.Remove(widget.Id);
                return;
            }

            widget = widget is null ? world.Create(name) : world.Update(widget, acknowledged[widget.Id] + 1);
            acknowledged[widget.Id] = widget.Spec.Size;
        }

        async Task ReconcileAsync(WidgetCall call)
        {
            Check(world.Calls.Count(c => c.IsRunning && c.Widget.Name == call.Widget.Name) == 1, "calls overlap");
            Check(world.Calls.Count(c => c.IsRunning && c.Host == call.Host) <= 4, "too many calls");
            Check(!world.Calls.Exists(c => c.Widget.Id == call.Widget.Id && c.Widget.Generation > call.Widget.Generation), "stale read");
            call.Note = $"{world.Calls.Count - 1}";
            try
            {
                await call.WorkAsync(hasFaults && random.Next(6) == 0 ? 100 : random.Next(3));
            }
            catch (OperationCanceledException)
            {
                // Unwinds slowly, and then claims a success that must be discarded.
                await call.HangAsync(1);
                return;
            }

            if (call.Widget.IsDeleting)
            {
                external.Remove(call.Widget.Id);
            }
            else
            {
                external[call.Widget.Id] = call.Widget.Spec.Size;
            }

            if (hasFaults && random.Next(5) == 0)
            {
                throw new IOException("injected");
            }
        }

        void Run(double seconds)
        {
            for (double elapsed = 0; elapsed < seconds; elapsed += 0.25)
            {
                world.RunFor(0.25);
                Array.ForEach(Names, name => CheckStatus(world.Find(name)));
            }
        }

        void CheckStatus(CustomResource<WidgetSpec, WidgetStatus>? widget)
        {
            if (widget?.Status is { } status)
            {
                WidgetCall author = world.Calls[int.Parse(status.Note, CultureInfo.InvariantCulture)];
                Check(!author.Stop.IsCancellationRequested, "status from a canceled call");
                Check(author.Widget.Id == widget.Id && author.Widget.Generation == widget.ObservedGeneration, "misattributed status");
            }
        }

        // An assertion inside the reconciler would only be retried.
        void Check(bool holds, string violation)
        {
            if (!holds)
            {
                violations.Add($"{world.Loop.Now:HH:mm:ss.fff} {violation}");
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Agent.Assignments;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Assignments;

public sealed class AssignmentsMachineTests
{
    [Fact]
    public void Step_Complete_PutsDependenciesBeforeTasks()
    {
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        var outputs = machine.Step(
            Samples.Complete(
                "1",
                Samples.Put(Samples.Task("t1")),
                Samples.Put(new Secret { Id = "x" }),
                Samples.Put(new Config { Id = "c" })
            )
        );
        Assert.Equal(["+secret x", "+config c", "+task t1"], outputs.Select(Text));
    }

    [Fact]
    public void Step_Complete_ReplacesWhatWasThere()
    {
        var machine = new AssignmentsMachine(["old", "kept"]);
        machine.BeginStream();
        var outputs = machine.Step(Samples.Complete("1", Samples.Put(Samples.Task("kept")), Samples.Put(Samples.Task("new"))));
        Assert.Equal(["+task kept", "+task new", "-task old"], outputs.Select(Text));
    }

    // A new leader can briefly have less data than the previous one.
    [Fact]
    public void Step_CompleteWithoutUsedDependencies_KeepsThemUntilNothingUsesThem()
    {
        ClusterTask task = Samples.Task("t1");
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "s", ResourceType = ResourceType.Secret });
        task.Spec.Container = new ContainerSpec();
        task.Spec.Container.Secrets.Add(new SecretReference { SecretId = "file" });
        task.Spec.Container.Configs.Add(new ConfigReference { ConfigId = "c" });
        var volume = new VolumeAssignment
        {
            Id = "v",
            Secrets =
            {
                new VolumeSecret { Key = "key", Secret = "storage" },
            },
        };
        AssignmentChange[] secrets =
        [
            .. ((string[])["s", "s.t1", "s.t2", "file", "storage", "other"]).Select(static id => Samples.Put(new Secret { Id = id })),
        ];
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        machine.Step(Samples.Complete("1", [Samples.Put(task), Samples.Put(volume), Samples.Put(new Config { Id = "c" }), .. secrets]));
        machine.BeginStream();

        Assert.Equal(
            ["+volume v", "+task t1", "-secret other", "-secret s.t2"],
            machine.Step(Samples.Complete("2", Samples.Put(task), Samples.Put(volume))).Select(Text)
        );
        Assert.Equal(["-secret file"], machine.Step(Samples.Incremental("2", "3", Samples.RemoveSecret("file"))).Select(Text));
        Assert.Equal(["+secret s"], machine.Step(Samples.Incremental("3", "4", Samples.Put(new Secret { Id = "s" }))).Select(Text));
        Assert.Equal(
            ["-task t1", "-secret s.t1", "-config c"],
            machine.Step(Samples.Incremental("4", "5", Samples.RemoveTask("t1"))).Select(Text)
        );
        Assert.Equal(
            ["-volume v awaited", "-secret storage"],
            machine.Step(Samples.Incremental("5", "6", Samples.Remove(volume))).Select(Text)
        );
        Assert.Equal(["-secret s"], machine.Step(Samples.Complete("7")).Select(Text));
    }

    [Fact]
    public void Step_IncrementalInChain_PatchesAndRemovesDependenciesLast()
    {
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        machine.Step(Samples.Complete("1", Samples.Put(Samples.Task("t1")), Samples.Put(new Secret { Id = "x" })));
        var outputs = machine.Step(
            Samples.Incremental(
                "1",
                "2",
                Samples.RemoveSecret("x"),
                Samples.RemoveTask("t1"),
                Samples.Put(Samples.Task("t2")),
                Samples.RemoveTask("unknown")
            )
        );
        Assert.Equal(["+task t2", "-task t1", "-secret x"], outputs.Select(Text));
        Assert.Empty(machine.Step(Samples.Incremental("2", "3")));
    }

    [Fact]
    public void Step_Volumes_ComeAfterTheirSecretsAndBeforeTasks()
    {
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        var volume = new VolumeAssignment { Id = "v" };
        var outputs = machine.Step(
            Samples.Complete(
                "1",
                Samples.Put(Samples.Task("t1")),
                Samples.Put(volume),
                Samples.Remove(new VolumeAssignment { Id = "old" }),
                Samples.Put(new Secret { Id = "x" })
            )
        );
        Assert.Equal(["+secret x", "+volume v", "-volume old awaited", "+task t1"], outputs.Select(Text));
    }

    [Fact]
    public void Step_CompleteWithoutAVolume_ReleasesItWithoutAReport()
    {
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        machine.Step(Samples.Complete("1", Samples.Put(new VolumeAssignment { Id = "v" })));
        machine.BeginStream();
        Assert.Equal(["-volume v"], machine.Step(Samples.Complete("9")).Select(Text));
    }

    [Fact]
    public void Step_FirstCompleteSet_ReleasesVolumesFromBeforeTheRestart()
    {
        var machine = new AssignmentsMachine([], [new VolumeAssignment { Id = "kept" }, new VolumeAssignment { Id = "unknown" }]);
        machine.BeginStream();

        Assert.Equal(
            ["+volume kept", "-volume unknown"],
            machine.Step(Samples.Complete("1", Samples.Put(new VolumeAssignment { Id = "kept" }))).Select(Text)
        );
    }

    [Fact]
    public void Step_Gap_ChangesNothingUntilACompleteSet()
    {
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        machine.Step(Samples.Complete("1", Samples.Put(Samples.Task("t1"))));
        Assert.Equal(["gap 1 3"], machine.Step(Samples.Incremental("3", "4", Samples.RemoveTask("t1"))).Select(Text));
        Assert.Equal(["gap a complete set 4"], machine.Step(Samples.Incremental("4", "5", Samples.RemoveTask("t1"))).Select(Text));
        machine.BeginStream();
        Assert.Equal(["-task t1"], machine.Step(Samples.Complete("9")).Select(Text));
    }

    [Fact]
    public void Step_NewStreamBeginsIncremental_IsAGap()
    {
        var machine = new AssignmentsMachine([]);
        machine.BeginStream();
        machine.Step(Samples.Complete("1"));
        machine.BeginStream();
        Assert.Equal(["gap a complete set 1"], machine.Step(Samples.Incremental("1", "2")).Select(Text));
    }

    [Fact]
    public void Step_AnyMessages_FollowsTheModel()
    {
        // A complete or incremental message, with a matching or mismatched token, that updates and removes tasks and secrets.
        Gen<(bool Complete, bool InChain, (bool Task, bool Put, int Id)[] Changes)> message = Gen.Select(
            Gen.Bool,
            Gen.Frequency((9, Gen.Const(true)), (1, Gen.Const(false))),
            Gen.Select(Gen.Bool, Gen.Bool, Gen.Int[0, 4]).Array[0, 6]
        );
        message
            .Array[1, 20]
            .Seeded()
            .Sample(messages =>
            {
                var machine = new AssignmentsMachine([]);
                machine.BeginStream();
                SortedSet<string> model = [],
                    actual = [];
                string? token = null;
                int next = 0;
                foreach (var (complete, inChain, changes) in messages)
                {
                    string results = $"{++next}";
                    AssignmentChange[] wire = [.. changes.Select(ToWire)];
                    string applies = inChain ? token ?? "none" : "elsewhere";
                    var outputs = machine.Step(complete ? Samples.Complete(results, wire) : Samples.Incremental(applies, results, wire));
                    if (!complete && applies != token)
                    {
                        Assert.IsType<AssignmentOutput.Gap>(Assert.Single(outputs));
                        machine.BeginStream();
                        token = null;
                        continue;
                    }

                    token = results;
                    Model(model, complete, changes);
                    CheckOrder(outputs);
                    foreach (AssignmentOutput output in outputs)
                    {
                        string text = Text(output);
                        Assert.True(text[0] == '+' ? actual.Add(text[1..]) || true : actual.Remove(text[1..]), text);
                    }

                    Assert.Equal(model, actual);
                }
            });
    }

    private static void Model(SortedSet<string> model, bool complete, (bool Task, bool Put, int Id)[] changes)
    {
        if (complete)
        {
            model.Clear();
        }

        foreach ((bool task, bool put, int id) in changes)
        {
            string name = $"{(task ? "task" : "secret")} {id}";
            if (put)
            {
                model.Add(name);
            }
            else if (!complete)
            {
                model.Remove(name);
            }
        }
    }

    private static void CheckOrder(IReadOnlyList<AssignmentOutput> outputs)
    {
        int[] ranks =
        [
            .. outputs.Select(static output =>
                output switch
                {
                    AssignmentOutput.SecretUpdated or AssignmentOutput.ConfigUpdated => 0,
                    AssignmentOutput.TaskUpdated => 1,
                    AssignmentOutput.TaskRemoved => 2,
                    _ => 3,
                }
            ),
        ];
        Assert.Equal(ranks.Order(), ranks);
    }

    private static AssignmentChange ToWire((bool Task, bool Put, int Id) change) =>
        (change.Task, change.Put) switch
        {
            (true, true) => Samples.Put(Samples.Task($"{change.Id}")),
            (true, false) => Samples.RemoveTask($"{change.Id}"),
            (false, true) => Samples.Put(new Secret { Id = $"{change.Id}" }),
            (false, false) => Samples.RemoveSecret($"{change.Id}"),
        };

    private static string Text(AssignmentOutput output) =>
        output switch
        {
            AssignmentOutput.SecretUpdated put => $"+secret {put.Secret.Id}",
            AssignmentOutput.ConfigUpdated put => $"+config {put.Config.Id}",
            AssignmentOutput.TaskUpdated put => $"+task {put.Task.Id}",
            AssignmentOutput.TaskRemoved gone => $"-task {gone.Id}",
            AssignmentOutput.SecretRemoved gone => $"-secret {gone.Id}",
            AssignmentOutput.ConfigRemoved gone => $"-config {gone.Id}",
            AssignmentOutput.VolumeUpdated put => $"+volume {put.Volume.Id}",
            AssignmentOutput.VolumeRemoved gone => $"-volume {gone.Volume.Id}{(gone.IsAwaited ? " awaited" : "")}",
            AssignmentOutput.Gap gap => $"gap {gap.Expected} {gap.Actual}",
            _ => throw new InvalidOperationException(output.ToString()),
        };
}

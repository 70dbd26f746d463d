// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.Consensus;

public sealed class EntryReaderTests
{
    [Fact]
    public void Read_TasksWithEqualSpecs_ShareOneSpec()
    {
        ClusterTask other = TestObjects.Task("c", "n3", TaskState.Assigned, "secret");
        byte[] entry = Entry(TestObjects.Task("a", "n1"), TestObjects.Task("b", "n2"), other).ToByteArray();

        InternalRaftRequest read = new EntryReader().Read(entry);

        Assert.Equal(InternalRaftRequest.Parser.ParseFrom(entry), read);
        Assert.Same(read.Action[0].Task.Spec, read.Action[1].Task.Spec);
        Assert.NotSame(read.Action[0].Task.Spec, read.Action[2].Task.Spec);
    }

    [Fact]
    public void Read_TasksOfTwoEntries_ShareTheirEqualParts()
    {
        var reader = new EntryReader();

        ClusterTask a = reader.Read(Entry(Complete("a")).ToByteArray()).Action[0].Task;
        ClusterTask b = reader.Read(Entry(TestObjects.Task("other", "n2"), Complete("b")).ToByteArray()).Action[1].Task;

        Assert.Equal(Complete("b"), b);
        AssertSharedParts(a, b);
    }

    [Fact]
    public void ReadState_TasksOfARemovedService_ShareTheirEqualParts()
    {
        using var content = new MemoryStream();
        SnapshotWriter.Write(content, new ClusterSnapshot(), StoreView.FromObjects(1, [Complete("a"), Complete("b")]));
        content.Position = 0;

        StoreView state = new SnapshotReader(content).ReadState(1);

        Assert.Equal([Complete("a"), Complete("b")], state.All<ClusterTask>());
        AssertSharedParts(state.Get<ClusterTask>("a")!, state.Get<ClusterTask>("b")!);
    }

    // The specs overflow the caches, both in total size and in number.
    [Fact]
    public void WriteAndRead_ManyDifferentTasks_HaveTheResultOfTheLibrary()
    {
        byte[] unknownFields = [0xa0, 0x06, 1, 0xad, 0x06, 1, 2, 3, 4];
        InternalRaftRequest request = Entry([
            Complete("a"),
            Complete("b").WithSpec(new TaskSpec()),
            Complete("c").WithServiceAnnotations(null),
            new ClusterTask { Id = "d" },
            Complete("é").WithVolumes([new VolumeAttachment { Id = "volume" }]),
            ClusterTask.Parser.ParseFrom((byte[])[.. Complete("f").ToByteArray(), .. unknownFields]),
            .. Enumerable.Range(0, 5000).Select(static i => TestObjects.Task($"t{i}", "n1", TaskState.Running, $"{i}".PadLeft(i % 700))),
        ]);
        request.Id = ulong.MaxValue;
        request.Action.Insert(1, new StoreAction { Action = StoreActionKind.StoreActionUpdate, Node = TestObjects.Node("n1") });

        byte[] entry = new EntryWriter().Write(request);

        Assert.True(entry.AsSpan().SequenceEqual(request.ToByteArray()));
        Assert.Equal(request, new EntryReader().Read(entry));
    }

    [Fact]
    public void Write_TasksOfOneService_ConvertsTheirLabelsOnlyOnce()
    {
        const int Tasks = 1000;
        ClusterTask task = Complete("a").WithNetworks([]);
        task.Spec.Container.Labels.Add(Enumerable.Range(0, 50).ToDictionary(static i => $"label{i}", static _ => "value"));
        InternalRaftRequest request = Entry([.. Enumerable.Range(0, Tasks).Select(i => task.WithId($"t{i}"))]);
        long before = GC.GetAllocatedBytesForCurrentThread();

        byte[] entry = new EntryWriter().Write(request);

        // The protobuf library allocates every time it reads a map. The writer needs only two copies of each task.
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before - entry.Length) / Tasks, 0, 400);
    }

    // A corrupt entry must have the same effect on every manager, including those that use only the protobuf parser.
    [Fact]
    public void Read_AnyBytes_HasTheResultOfTheParser()
    {
        InternalRaftRequest request = Entry(Complete("a"), new ClusterTask { Id = "b" }, TestObjects.Task("c", ""));
        request.Id = 300;
        request.Action.Add(new StoreAction { Action = StoreActionKind.StoreActionUpdate, Node = TestObjects.Node("n1") });
        request.Action.Add(new StoreAction { Task = new ClusterTask { Id = "d" } });
        request.Action.Add(new StoreAction { Action = StoreActionKind.StoreActionRemove });
        byte[] entry = request.ToByteArray();
        for (int length = 0; length <= entry.Length; length++)
        {
            AssertSameResult(entry[..length]);
        }

        for (int i = 0; i < entry.Length; i++)
        {
            foreach (byte other in (byte[])[0, 1, 0x0a, 0x12, 0x1a, 0x22, 0x5a, 0x80, 0xff])
            {
                byte[] damaged = [.. entry];
                damaged[i] = other;
                AssertSameResult(damaged);
            }
        }
    }

    [Fact]
    public void Read_TaskWithTwoSpecs_MergesThem()
    {
        byte[] first = new ClusterTask { Spec = new TaskSpec { ForceUpdate = 1 } }.ToByteArray();
        byte[] second = new ClusterTask { Spec = new TaskSpec { LogDriver = new Driver { Name = "json-file" } } }.ToByteArray();

        // Each embedded message is prefixed with its tag and length.
        byte[] action = [0x08, 1, 0x22, (byte)(first.Length + second.Length), .. first, .. second];
        byte[] entry = [0x12, (byte)action.Length, .. action];

        TaskSpec spec = new EntryReader().Read(entry).Action[0].Task.Spec;

        Assert.Equal((1ul, "json-file"), (spec.ForceUpdate, spec.LogDriver.Name));
        AssertSameResult(entry);
    }

    private static ClusterTask Complete(string id)
    {
        ClusterTask task = TestObjects.Task(id, "n1", TaskState.Running);
        task.Meta = new()
        {
            Version = new() { Index = 9 },
            CreatedAt = new() { Seconds = 1 },
            UpdatedAt = new() { Seconds = 2 },
        };
        task.Spec.Container.Image = "registry.example.com/a-name-that-is-long-enough-to-convert-it-only-once";
        task.Annotations = new() { Name = "task" };
        task.Endpoint = new();
        task.LogDriver = new() { Name = "none" };
        task.SpecVersion = new() { Index = 4 };
        task.JobIteration = new() { Index = 5 };
        task.Networks.Add(
            new NetworkAttachment
            {
                Network = new() { Id = "front" },
                Addresses = { id },
            }
        );
        task.Networks.Add(new NetworkAttachment { Network = new() { Id = "back" } });
        task.Status.Message = "started";
        task.Status.Container = new() { ContainerId = id };
        task.Status.PortStatus = new();
        task.Status.AppliedBy = "manager";
        task.Status.AppliedAt = new Timestamp { Seconds = 2 };
        return task;
    }

    private static void AssertSharedParts(ClusterTask a, ClusterTask b)
    {
        Assert.All(Parts(a).Zip(Parts(b)), static pair => Assert.Same(pair.First, pair.Second));

        static object[] Parts(ClusterTask t) =>
            [
                t.Spec,
                t.SpecVersion,
                t.JobIteration,
                t.ServiceId,
                t.Annotations,
                t.ServiceAnnotations,
                t.Endpoint,
                t.LogDriver,
                t.Volumes,
                t.Networks[0].Network,
                t.Networks[1].Network,
                t.Meta.Version,
                t.Meta.CreatedAt,
                t.Meta.UpdatedAt,
                t.Status.Message,
                t.Status.PortStatus,
                t.Status.AppliedBy,
                t.Status.AppliedAt,
            ];
    }

    private static InternalRaftRequest Entry(params ClusterTask[] tasks)
    {
        var request = new InternalRaftRequest();
        request.Action.AddRange(tasks.Select(static t => new StoreAction { Action = StoreActionKind.StoreActionCreate, Task = t }));
        return request;
    }

    private static void AssertSameResult(byte[] entry)
    {
        InternalRaftRequest expected;
        try
        {
            expected = InternalRaftRequest.Parser.ParseFrom(entry);
        }
        catch (InvalidProtocolBufferException)
        {
            Assert.Throws<InvalidProtocolBufferException>(() => new EntryReader().Read(entry));
            return;
        }

        Assert.Equal(expected, new EntryReader().Read(entry));
    }
}

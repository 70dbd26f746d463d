// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Consensus;

public sealed class EntryReaderTests
{
    [Fact]
    public void Read_TasksWithEqualSpecs_ShareOneSpec()
    {
        ClusterTask other = TestObjects.Task("c", "n3", TaskState.Assigned, "secret");
        byte[] entry = Entry(TestObjects.Task("a", "n1"), TestObjects.Task("b", "n2"), other).ToByteArray();

        InternalRaftRequest read = EntryReader.Read(entry);

        Assert.Equal(InternalRaftRequest.Parser.ParseFrom(entry), read);
        Assert.Same(read.Action[0].Task.Spec, read.Action[1].Task.Spec);
        Assert.NotSame(read.Action[0].Task.Spec, read.Action[2].Task.Spec);
    }

    // Damaged entries must have the same effect on all managers, also on managers that use only the protobuf parser.
    [Fact]
    public void Read_AnyBytes_HasTheResultOfTheParser()
    {
        InternalRaftRequest request = Entry(TestObjects.Task("a", "n1"), new ClusterTask { Id = "b" }, TestObjects.Task("c", ""));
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
            foreach (byte other in (byte[])[0, 1, 0x1a, 0x22, 0x80, 0xff])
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

        // Each field with a message has a tag, then the length.
        byte[] action = [0x08, 1, 0x22, (byte)(first.Length + second.Length), .. first, .. second];
        byte[] entry = [0x12, (byte)action.Length, .. action];

        TaskSpec spec = EntryReader.Read(entry).Action[0].Task.Spec;

        Assert.Equal((1ul, "json-file"), (spec.ForceUpdate, spec.LogDriver.Name));
        AssertSameResult(entry);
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
            Assert.Throws<InvalidProtocolBufferException>(() => EntryReader.Read(entry));
            return;
        }

        Assert.Equal(expected, EntryReader.Read(entry));
    }
}

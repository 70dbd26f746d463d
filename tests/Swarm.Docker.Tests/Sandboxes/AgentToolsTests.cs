// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.AI;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Samples.Playground;
using Swarm.Testing;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Drives the Playground sample's tools with a scripted model, on fake containers.</summary>
[Level(TestLevel.Fast)]
public sealed class AgentToolsTests : IAsyncLifetime
{
    private const string Created = "[This is a new workspace.]\n";
    private static readonly SandboxBuilder Workspace = Sandbox.Image("shell").AllowDomains().SuspendWhenIdle(TimeSpan.FromMinutes(30));
    private static readonly (string, object) Write = ("write_file", new { path = "/notes", text = "say \"é\"\n" });
    private static readonly (string, object) Read = ("read_file", new { path = "/notes" });
    private TestCluster _cluster = null!;

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { ConfigureNode = node => node.UseFakeImage("shell", RunShellAsync) }
        );

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task ToolLoop_SharesOneWorkspace_AndReturnsErrorsAsResults()
    {
        string[] results = await ChatAsync(
            "alice",
            "1",
            Read,
            Write,
            Read,
            ("run_command", new { command = "cat" }),
            ("list_files", new { path = "/notes" }),
            ("read_file", new { path = "/../notes" })
        );

        Assert.StartsWith(Created + "Error:", results[0], StringComparison.Ordinal);
        Assert.Equal(["Saved.", "say \"é\"\n", "Exited with code 3\nsay \"é\"\n"], results[1..4]);
        Assert.All(results[4..], result => Assert.StartsWith("Error:", result, StringComparison.Ordinal));
    }

    [Fact]
    public async Task HugeOutputFilesAndListings_AreBounded()
    {
        string[] results = await ChatAsync(
            "alice",
            "1",
            ("run_command", new { command = "flood" }),
            ("read_file", new { path = "/huge" }),
            ("list_files", new { path = "/many" })
        );

        Assert.InRange(results[0].Length, 16 * 1024, 17 * 1024);
        Assert.Contains("1000000", results[1], StringComparison.Ordinal);
        Assert.InRange(results[1].Length, 1, 200);
        Assert.Equal(100, results[2].Count('\n'));
        Assert.All([results[0], results[2]], result => Assert.Contains("[Truncated", result, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("alice", "a/2")]
    [InlineData("bob", "a/1")]
    [InlineData("alice/a", "1")]
    public async Task OtherUserOrConversation_GetsItsOwnWorkspace(string user, string conversation)
    {
        await ChatAsync("alice", "a/1", Write);

        Assert.StartsWith(Created + "Error:", (await ChatAsync(user, conversation, Read))[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Resume_KeepsFiles_AndIsReportedOnce()
    {
        await ChatAsync("alice", "1", Write);
        await (await _cluster.Client.Sandboxes.ListAsync().SingleAsync()).SuspendAsync();

        string[] results = await ChatAsync("alice", "1", Read, Read);

        Assert.StartsWith("[Restarted", results[0], StringComparison.Ordinal);
        Assert.Equal("say \"é\"\n", results[1]);
    }

    [Fact]
    public async Task Undo_GoesBackToTheLastCheckpoint_WhichEndsWithItsWorkspace()
    {
        (string, object) checkpoint = ("checkpoint", new { });
        (string, object) undo = ("undo", new { });
        (string, object) spoil = ("write_file", new { path = "/notes", text = "spoiled" });

        string[] results = await ChatAsync("alice", "1", undo, checkpoint, Write, checkpoint, spoil, undo, Read);

        Assert.Equal(("Error: there is no checkpoint.", "say \"é\"\n"), (results[0], results[^1]));
        Assert.Equal(1, await CountCheckpointsAsync());

        await (await _cluster.Client.Sandboxes.ListAsync().SingleAsync()).RemoveAsync();
        await ChatAsync("bob", "1", checkpoint);
        Assert.Equal(2, await CountCheckpointsAsync());
        await ChatAsync("alice", "2", Write);
        Assert.True(await new AgentTools(_cluster.Client, Workspace, "bob", "1").RemoveWorkspaceAsync(CancellationToken.None));
        Assert.Equal(0, await CountCheckpointsAsync());

        async Task<int> CountCheckpointsAsync() => (await _cluster.Client.Snapshots.ListAsync()).Count(static s => !s.IsAutomatic);
    }

    [Fact]
    public async Task Workspace_HasNoDeadline_AndEachCallExtendsOneThatItsSpecSets()
    {
        await ChatAsync("alice", "1", Write);
        Assert.Null((await _cluster.Client.Sandboxes.ListAsync().SingleAsync()).ExpiresAt);
        Sandbox box = await _cluster.Client.Sandboxes.GetOrCreateAsync("workspace/bob/1", Workspace.ExpireAfter(TimeSpan.FromDays(1)));

        await ChatAsync("bob", "1", Write);

        await box.RefreshAsync();
        Assert.Equal(7, (box.ExpiresAt!.Value - box.CreatedAt).Days);
    }

    [Theory]
    [InlineData("recover")]
    [InlineData("undo")]
    public async Task LostWorkspace_IsKept_AndComesBackFromItsSnapshot(string tool)
    {
        await SetManagerAsync(Api.NodeSpec.Types.Availability.Pause);
        await ChatAsync("alice", "1", Write);
        await SetManagerAsync(Api.NodeSpec.Types.Availability.Active);
        Sandbox box = await _cluster.Client.Sandboxes.ListAsync().SingleAsync();
        await ChatAsync("alice", "1", ("checkpoint", new { }));
        await box.SuspendAsync();
        Assert.StartsWith("Error:", (await ChatAsync("alice", "1", Read, ("recover", new { })))[1], StringComparison.Ordinal);
        await _cluster.KillAsync(_cluster.Nodes.Single(node => node.Id == box.NodeId));
        await _cluster.Client.Nodes.RemoveAsync(box.NodeId, force: true);

        string[] results = await ChatAsync("alice", "1", Read, Read, (tool, new { }), Read);

        Assert.All(results[..2], result => MessageAssert.Mentions(result, "is lost", "minutes old"));
        Assert.Equal("say \"é\"\n", results[3]);

        Task SetManagerAsync(Api.NodeSpec.Types.Availability availability) =>
            _cluster.Client.Nodes.UpdateAsync(_cluster.Leader.Id, spec => spec.Availability = availability);
    }

    [Fact]
    public async Task ConcurrentConversations_StayWithinTheUsersLimit()
    {
        string[][] chats = await Task.WhenAll(Enumerable.Range(0, 12).Select(i => ChatAsync("alice", $"{i}", Write)));

        Assert.Equal(2, chats.Count(results => results[0].StartsWith("Error:", StringComparison.Ordinal)));
        Assert.Equal(10, await _cluster.Client.Sandboxes.ListAsync().CountAsync());
        Assert.Equal([Created + "Saved."], await ChatAsync("bob", "1", Write));
    }

    private static async Task<int> RunShellAsync(FakeProcess process)
    {
        switch (process.Command)
        {
            case ["sh", "-c", "cat"]:
                process.Write(process.Files["/notes"]);
                return 3;
            case ["sh", "-c", "flood"]:
                process.Write(new string('x', 1_000_000));
                process.Files["/huge"] = new byte[1_000_000];
                for (int i = 0; i < 500; i++)
                {
                    process.Files[$"/many/{i}"] = [];
                }

                return 0;
            default:
                return await process.RunUntilKilledAsync();
        }
    }

    private async Task<string[]> ChatAsync(string user, string conversation, params (string, object)[] calls)
    {
        var tools = new AgentTools(_cluster.Client, Workspace, user, conversation);
        using var model = new ScriptedModel(calls);
        using IChatClient agent = model.AsBuilder().UseFunctionInvocation().Build();
        await agent.GetResponseAsync("Go.", new() { Tools = [.. tools.CreateFunctions()] }).WaitAsync(TestLimits.Hang);
        return model.Results;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Agent.Tests.DataNode;

namespace Swarm.Agent.Tests;

/// <summary>Tests captures and restores of sandboxes, and how they meet the tasks' lifecycle.</summary>
public sealed class SandboxFilesTests
{
    private static readonly FileSet First = new() { TaskId = "t1" };
    private static readonly FileSet Fork = new() { TaskId = "fork" };

    private readonly DataNode _node = new();

    public SandboxFilesTests()
    {
        _node.Assign("t1", TaskState.Running);
        _node.FilesOf("t1")["/big"] = RandomBytes(700_000);
        _node.FilesOf("t1")["/old"] = [1];
    }

    [Fact]
    public void Capture_AfterChanges_StoresOnlyThoseAndRestoresAll()
    {
        NodeDataResult full = _node.Ask(Capture(First, "a"));
        _node.FilesOf("t1").Remove("/old");
        _node.FilesOf("t1")["/new"] = [2];
        _node.Restart();

        NodeDataResult changes = _node.Ask(Capture(First, "b", full.Layer));
        _node.Assign("fork", TaskState.Ready);
        _node.Ask(Restore(Fork, [full.Layer, changes.Layer]));

        Assert.Equal((true, false, null), (full.IsFull, changes.IsFull, changes.Journal));
        Assert.InRange(changes.Layer.Size, 1, 1000);
        Assert.Equal(_node.FilesOf("t1").ToDictionary(), _node.FilesOf("fork").ToDictionary());
        Assert.Null(_node.Ask(Capture(Fork, "c", full.Layer, changes.Layer)).Layer);
        Assert.Null(_node.Ask(Capture(Fork, "d", full.Layer, changes.Layer)).Layer);
    }

    [Theory]
    [InlineData("uncommitted")]
    [InlineData("base")]
    [InlineData("index")]
    public void Capture_EarlierStateIsInDoubt_IsFull(string problem)
    {
        Layer first = _node.Ask(Capture(First, "a")).Layer;
        _node.FilesOf("t1")["/new"] = [2];
        Layer second = _node.Ask(Capture(First, "b", first)).Layer;
        if (problem == "base")
        {
            _node.Disk.Delete("a.layer");
        }
        else if (problem == "index")
        {
            _node.Disk.FlipBit(_node.Disk.List().Keys.Single(static name => name.EndsWith(".index", StringComparison.Ordinal)), 40);
        }

        Assert.True(_node.Ask(Capture(First, "c", problem == "uncommitted" ? [first] : [first, second])).IsFull);
    }

    [Fact]
    public void Capture_RunningIsNotAllowed_WorksOnlyOnceSuspended()
    {
        NodeDataRequest request = Capture(First, "a");
        request.Capture.AllowsRunning = false;
        Assert.Equal(SwarmErrorCode.Aborted, _node.Fail(request).Code);
        _node.Assign("t1", TaskState.Shutdown);
        _node.Assign("t2", TaskState.Ready, resumes: "t1");
        Assert.Equal((TaskState.Ready, SwarmErrorCode.Aborted), (_node.StatusOf("t2").State, _node.Fail(request).Code));
        _node.Assign("t2", TaskState.Running, resumes: "t1");
        _node.Assign("t2", TaskState.Shutdown, resumes: "t1");
        _node.Restart();

        _node.Engine.Prune();
        Assert.True(_node.Ask(request).IsFull);

        _node.Engine.Prune();
        Assert.Equal(SwarmErrorCode.NotFound, _node.Fail(Capture(First, "b")).Code);
    }

    [Fact]
    public void Capture_SandboxResumes_IsAbortedAndLeavesNothing()
    {
        _node.Assign("t1", TaskState.Shutdown);
        _node.Engine.Latency = TimeSpan.FromSeconds(10);
        Task<NodeDataResult> capture = _node.Begin(Capture(First, "a"));
        _node.RunFor(15);
        _node.Engine.Latency = TimeSpan.Zero;
        Assert.NotEmpty(_node.Disk.List());

        _node.Assign("t2", TaskState.Running, resumes: "t1");

        Assert.Equal(TaskState.Running, _node.StatusOf("t2").State);
        Assert.Equal(SwarmErrorCode.Aborted, Assert.Throws<SwarmException>(() => _node.Await(capture)).Code);
        Assert.Empty(_node.Disk.List());
    }

    [Fact]
    public void Capture_FinishedResumeIsRemoved_Continues()
    {
        _node.Assign("t1", TaskState.Shutdown);
        _node.Assign("t2", TaskState.Running, resumes: "t1");
        _node.Assign("t2", TaskState.Shutdown, resumes: "t1");
        _node.Engine.Latency = TimeSpan.FromSeconds(5);
        Task<NodeDataResult> capture = _node.Begin(Capture(First, "a"));
        _node.RunFor(1);

        _node.Remove("t2");

        Assert.True(_node.Await(capture).IsFull);
    }

    [Fact]
    public void Restore_WithJournal_KeepsResultsAndRunsNothingTwice()
    {
        _node.Execute("t1", "small", "10");
        _node.Execute("t1", "large", "200000");
        _node.Execute("t1", "slow", "hang");
        NodeDataResult taken = _node.Ask(Capture(First, "a"));
        _node.Assign("fork", TaskState.Ready);

        _node.Ask(Restore(Fork, [taken.Layer], taken.Journal));
        _node.Ask(Restore(Fork, [taken.Layer], taken.Journal));
        _node.Restart();
        _node.Assign("fork", TaskState.Running);

        Assert.Equal(RandomBytes(10), _node.Execute("fork", "small", "10").Output);
        (byte[] output, TaskExit? exit) = _node.Execute("fork", "large", "200000");
        Assert.Equal(RandomBytes(200_000), output);
        Assert.True(exit is { ExitCode: 3, OutputTruncated: false, ErrorTruncated: false });
        Assert.Equal(TaskExit.Types.Outcome.NodeLost, _node.Execute("fork", "slow", "hang").Exit!.Outcome);
        Assert.Equal(3, _node.Commands);
    }

    [Fact]
    public void Restore_JournalIsNotOne_Fails()
    {
        Layer layer = _node.Ask(Capture(First, "a")).Layer;
        _node.Assign("fork", TaskState.Ready);

        Assert.Equal(SwarmErrorCode.InvalidArgument, _node.Fail(Restore(Fork, [layer], journal: layer)).Code);
    }

    [Fact]
    public void Restore_TaskHasStarted_IsRefused()
    {
        Layer layer = _node.Ask(Capture(First, "a")).Layer;

        Assert.Equal(SwarmErrorCode.FailedPrecondition, _node.Fail(Restore(First, [layer])).Code);
        Assert.Equal(SwarmErrorCode.NotFound, _node.Fail(Restore(Fork, [layer])).Code);
    }

    [Theory]
    [InlineData(false, TaskState.Running)]
    [InlineData(true, TaskState.Failed)]
    public void Restore_TaskIsReleasedMeanwhile_StartsOnlyWithAllFiles(bool fails, TaskState expected)
    {
        Layer layer = _node.Ask(Capture(First, "a")).Layer;
        _node.Assign("fork", TaskState.Ready);
        _node.Engine.Latency = TimeSpan.FromSeconds(2);
        _node.Engine.IsDiskFull = fails;
        Task<NodeDataResult> restore = _node.Begin(Restore(Fork, [layer]));
        _node.RunFor(0.5);

        _node.Assign("fork", TaskState.Running, seconds: 20);

        Assert.Equal((expected, fails), (_node.StatusOf("fork").State, restore.IsFaulted));
        Assert.Equal(fails, _node.Engine.Find("fork")!.MainProcess is null);
    }

    [Fact]
    public void Restore_LayerIsDamaged_ChangesNothingAndDeletesIt()
    {
        Layer layer = _node.Ask(Capture(First, "a")).Layer;
        _node.Assign("fork", TaskState.Ready);
        _node.FilesOf("fork")["/kept"] = [1];
        _node.Disk.FlipBit("a.layer", 600_000);

        Assert.Equal(NodeData.DamagedReason, _node.Fail(Restore(Fork, [layer])).Reason);
        Assert.Equal(["/kept"], _node.FilesOf("fork").Keys);
        Assert.Null(_node.Disk.GetLength("a.layer"));
    }

    [Fact]
    public void Remove_Workspace_DeletesItsIndexButNotItsLayer()
    {
        _node.Ask(Capture(First, "a"));

        _node.Remove("t1");

        Assert.Equal(["a.layer"], _node.Disk.List().Keys);
    }

    [Fact]
    public void LoadImage_AfterAPrune_NeedsTheCopy()
    {
        ImageSource image = _node.Ask(new() { Describe = First }).Image;
        Layer copy = _node
            .Ask(
                new()
                {
                    SaveImage = new() { Image = image, Layer = NewLayer("image") },
                }
            )
            .Layer;
        _node.Remove("t1");
        _node.Engine.Prune();

        Assert.Equal(SwarmErrorCode.NotFound, _node.Fail(new() { LoadImage = new() { Image = image } }).Code);
        Assert.Equal(
            image,
            _node
                .Ask(
                    new()
                    {
                        LoadImage = new() { Image = image, Layer = WithKey(copy) },
                    }
                )
                .Image
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Core.Tests;

public sealed class StatusTextTests
{
    // Running clusters have these codes persisted on disk.
    [Theory]
    [InlineData("node-stopping", StatusReason.NodeStopping)]
    [InlineData("node-restarting", StatusReason.NodeRestarting)]
    [InlineData("node-ended", StatusReason.NodeExited)]
    [InlineData("task-ended-with-machine", StatusReason.TaskExitedWithMachine)]
    [InlineData("task-ended-with-node", StatusReason.TaskExitedWithNode)]
    [InlineData("data-gone", StatusReason.DataGone)]
    [InlineData("image-missing", StatusReason.ImageMissing)]
    [InlineData("image-denied", StatusReason.ImageDenied)]
    [InlineData("image-not-found", StatusReason.ImageNotFound)]
    [InlineData("command-not-found", StatusReason.CommandNotFound)]
    [InlineData("container-unhealthy", StatusReason.ContainerUnhealthy)]
    [InlineData("canaries-start", StatusReason.CanariesStarting)]
    [InlineData("canaries-wait", StatusReason.CanariesAwaitingPromotion)]
    [InlineData("canaries-promoted", StatusReason.CanariesPromoted)]
    [InlineData("update-from-zero", StatusReason.UpdateFromZero)]
    [InlineData("rolled-back-before-backup", StatusReason.RolledBackBeforeBackup)]
    public void Create_AnySentence_HasTheSameCode(string code, StatusReason reason)
    {
        string message = StatusText.Create("any words", reason);

        Assert.Equal($"any words [swarm.reason={code}]", message);
        Assert.Equal(reason, new UpdateStatus { Message = message }.GetReason());
        Assert.Equal("any words", StatusText.WithoutTags(message));
    }

    [Fact]
    public void Decisions_RewordedSentence_StayTheSame_AndTheSentenceAloneDecidesNothing()
    {
        Assert.True(CreateUpdating(StatusText.Create("other words", StatusReason.CanariesAwaitingPromotion)).HasWaitingCanaries());
        Assert.False(CreateUpdating(StatusText.Describe(StatusReason.CanariesAwaitingPromotion)).HasWaitingCanaries());
        Assert.True(CreateDisconnected(StatusText.Create("other words", StatusReason.NodeStopping)).IsLeaving());
        Assert.False(CreateDisconnected(StatusText.Describe(StatusReason.NodeStopping)).IsLeaving());
        Assert.True(
            new ClusterTaskStatus { Message = StatusText.Create("other words", StatusReason.TaskExitedWithNode) }.HasExitedWithHost()
        );
        Assert.False(new ClusterTaskStatus { Err = StatusText.Describe(StatusReason.TaskExitedWithNode) }.HasExitedWithHost());
    }

    [Theory]
    [InlineData("node is currently trying to find new manager", StatusReason.NodeReconnecting)]
    [InlineData("heartbeat failure", StatusReason.HeartbeatTimeout)]
    public void GetReason_NodeStatusOfSwarmKit_IsRecognized_AndWrittenInItsWords(string message, StatusReason reason)
    {
        Assert.Equal(reason, new NodeStatus { Message = message }.GetReason());
        Assert.Equal(message, StatusText.Create(reason));
    }

    [Theory]
    [InlineData("task rejected by constraint enforcer", "", StatusReason.TaskRejected)]
    [InlineData("starting", "starting container failed: no such file", StatusReason.ContainerNotStarted)]
    [InlineData("failed [swarm.reason=of-a-later-version]", "", StatusReason.None)]
    [InlineData("failed [swarm.reason=data-gone", "", StatusReason.None)]
    [InlineData("failed", "output of a task [swarm.reason=data-gone]", StatusReason.None)]
    public void GetReason_TaskStatusOfOthers_HasOnlyKnownReasons(string message, string error, StatusReason reason) =>
        Assert.Equal(reason, new ClusterTaskStatus { Message = message, Err = error }.GetReason());

    [Theory]
    [InlineData("any words [swarm.task=t1]", "t1")]
    [InlineData("update paused due to failure or early termination of task t1", "t1")]
    [InlineData("update paused due to no suitable node", null)]
    public void GetFailedTaskId_ReadsOurTag_OrTheWordsOfSwarmKit(string message, string? id) =>
        Assert.Equal(id, new UpdateStatus { Message = message }.GetFailedTaskId());

    [Fact]
    public void CreateFailure_ErrorOfATaskWithTags_ForgesNone()
    {
        var status = new UpdateStatus { Message = StatusText.CreateFailure("oops [swarm.reason=canaries-promoted] [swarm.task=t2]", "t1") };

        Assert.Equal((StatusReason.None, "t1"), (status.GetReason(), status.GetFailedTaskId()));
    }

    [Fact]
    public void Tag_InTheMiddleOfALongerText_IsReadAndOmitted()
    {
        var status = new UpdateStatus { Message = StatusText.CreateFailure("it has failed", "t1") + ". Try again" };

        Assert.Equal(("t1", "it has failed. Try again"), (status.GetFailedTaskId(), StatusText.WithoutTags(status.Message)));
    }

    [Fact]
    public void MountedVolumes_BesideAReason_KeepAllCharacters()
    {
        const string path = "/a, b] [swarm.reason=node-ended]%41";
        string message = StatusText.Create("any words", StatusReason.DataGone) + EngineVolumes.FormatMounted([("rows", "l1")], [path]);
        var task = new ClusterTask { Status = new ClusterTaskStatus { Message = message } };

        Assert.Equal("l1", EngineVolumes.GetIdentity(task, "rows"));
        Assert.Equal([path], EngineVolumes.GetAnonymous(task));
        Assert.Equal(StatusReason.DataGone, task.Status.GetReason());
    }

    private static Service CreateUpdating(string message) =>
        new()
        {
            UpdateStatus = new UpdateStatus { State = UpdateStatus.Types.UpdateState.Updating, Message = message },
        };

    private static Node CreateDisconnected(string message) =>
        new()
        {
            Status = new NodeStatus { State = NodeState.Disconnected, Message = message },
        };
}

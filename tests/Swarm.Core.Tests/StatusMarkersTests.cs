// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class StatusMarkersTests
{
    // These texts are on the disks of running clusters.
    [Theory]
    [InlineData("the host is stopping", StatusMarkers.NodeStopping)]
    [InlineData("the node is restarting", StatusMarkers.NodeRestarting)]
    [InlineData("node is currently trying to find new manager", StatusMarkers.NodeReconnecting)]
    [InlineData("the program of the node seems to have ended", StatusMarkers.NodeEnded)]
    [InlineData("task rejected by constraint enforcer", StatusMarkers.TaskRejected)]
    [InlineData("the work does not run, because the program of its node has restarted", StatusMarkers.TaskEndedWithNode)]
    [InlineData("does not exist on this node and cannot be pulled", StatusMarkers.ImageMissing)]
    [InlineData("starting container failed", StatusMarkers.ContainerNotStarted)]
    [InlineData("unhealthy container", StatusMarkers.ContainerUnhealthy)]
    [InlineData(" due to ", StatusMarkers.UpdateCause)]
    public void Marker_NeverChanges(string stored, string marker) => Assert.Equal(stored, marker);

    [Theory]
    [InlineData("update paused due to failure or early termination of task t1", true)]
    [InlineData("update paused due to failure or early termination of task t1. It cannot be rolled back: secret not found", true)]
    [InlineData("update paused due to failure or early termination of task t12", false)]
    public void NamesTask_ComparesTheWholeId(string message, bool expected) =>
        Assert.Equal(expected, StatusMarkers.NamesTask(new UpdateStatus { Message = message }, "t1"));
}

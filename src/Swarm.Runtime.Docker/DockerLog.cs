// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Docker;

/// <summary>Log messages for the Docker executor. Event IDs and names are public API, so do not change existing ones.</summary>
internal static partial class DockerLog
{
    [LoggerMessage(
        EventId = 601,
        Level = LogLevel.Warning,
        Message = "{Error}. Old task containers will be removed when the engine is reachable again."
    )]
    public static partial void WaitingForEngine(ILogger logger, string error);

    [LoggerMessage(
        EventId = 602,
        Level = LogLevel.Information,
        Message = "Task {TaskId}: removed its container because the task is no longer assigned to this node"
    )]
    public static partial void OrphanRemoved(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 638,
        Level = LogLevel.Information,
        Message = "Task {TaskId}: the cluster doesn't know this workspace, so its container was stopped and kept. "
            + "Call Sandboxes.AdoptAsync to use it again, or remove the container"
    )]
    public static partial void WorkspaceKept(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 603,
        Level = LogLevel.Error,
        Message = "Task {TaskId}: no longer assigned to this node, but its container could not be removed: {Error}"
    )]
    public static partial void OrphanNotRemoved(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 604, Level = LogLevel.Warning, Message = "Lost the event stream of the Docker Engine at {Endpoint}: {Error}")]
    public static partial void EventsStopped(ILogger logger, Uri endpoint, string error);

    [LoggerMessage(EventId = 605, Level = LogLevel.Information, Message = "The Docker Engine at {Endpoint} is reachable again")]
    public static partial void EngineReconnected(ILogger logger, Uri endpoint);

    [LoggerMessage(EventId = 606, Level = LogLevel.Warning, Message = "Image {Image}: {Error}. Using the existing image on this node.")]
    public static partial void LocalImageUsed(ILogger logger, string image, string error);

    [LoggerMessage(
        EventId = 625,
        Level = LogLevel.Warning,
        Message = "Secrets and configs are stored on the Docker Engine's disk while their containers exist, because {Reason}."
    )]
    public static partial void SecretsCopied(ILogger logger, string reason);

    [LoggerMessage(EventId = 607, Level = LogLevel.Warning, Message = "Failed to delete old task files: {Error}")]
    public static partial void OldFilesNotRemoved(ILogger logger, string error);

    [LoggerMessage(
        EventId = 608,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: stopped its container, which was restarted after the task had finished"
    )]
    public static partial void FinishedContainerStopped(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 609,
        Level = LogLevel.Error,
        Message = "Task {TaskId}: its container was restarted after the task had finished and could not be stopped: {Error}"
    )]
    public static partial void FinishedContainerNotStopped(ILogger logger, string taskId, string error);

    [LoggerMessage(
        EventId = 610,
        Level = LogLevel.Warning,
        Message = "The Docker Engine already has a different network named {Network}, "
            + "so the cluster network is named {EngineName} in the engine."
    )]
    public static partial void NetworkRenamed(ILogger logger, string network, string engineName);

    [LoggerMessage(
        EventId = 611,
        Level = LogLevel.Warning,
        Message = "Failed to update the Docker Engine's networks: {Error}. The node will retry."
    )]
    public static partial void NetworksNotUpdated(ILogger logger, string error);

    [LoggerMessage(EventId = 639, Level = LogLevel.Warning, Message = "Some DNS names are local to this node: {Problem}.")]
    public static partial void NamesOmitted(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 612,
        Level = LogLevel.Warning,
        Message = "Container {Container}: failed to stop an exec process whose client disconnected: {Error}. "
            + "It will exit when the container stops."
    )]
    public static partial void ExecNotStopped(ILogger logger, string container, string error);

    [LoggerMessage(
        EventId = 613,
        Level = LogLevel.Information,
        Message = "Started container {Container}, which the Docker Engine could not start because the cluster networks were not ready."
    )]
    public static partial void UserContainerStarted(ILogger logger, string container);

    [LoggerMessage(
        EventId = 614,
        Level = LogLevel.Warning,
        Message = "Container {Container} is no longer connected to network {Network}: {Error}. "
            + "Run 'docker network connect' to reconnect it."
    )]
    public static partial void NotReconnected(ILogger logger, string container, string network, string error);

    [LoggerMessage(
        EventId = 615,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: the Docker Engine cannot inspect its container: {Error}. The node will retry."
    )]
    public static partial void ContainerNotRead(ILogger logger, string taskId, string error);

    [LoggerMessage(
        EventId = 616,
        Level = LogLevel.Warning,
        Message = "Container {Container} lost its connection to network {Network} and has been reconnected."
    )]
    public static partial void ContainerReconnected(ILogger logger, string container, string network);

    [LoggerMessage(
        EventId = 617,
        Level = LogLevel.Warning,
        Message = "Task {TaskId} left files in {Path}, an anonymous volume that later tasks will not inherit. "
            + "The node will keep volume {Volume} until you remove it"
    )]
    public static partial void VolumeKept(ILogger logger, string taskId, string path, string volume);

    [LoggerMessage(
        EventId = 618,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: failed to remove its temporary volume {Volume}: {Error}"
    )]
    public static partial void VolumeNotRemoved(ILogger logger, string taskId, string volume, string error);

    [LoggerMessage(EventId = 619, Level = LogLevel.Warning, Message = "Cannot enforce the disk limit of container {Container}: {Error}")]
    public static partial void DiskNotLimited(ILogger logger, string container, string error);

    [LoggerMessage(
        EventId = 620,
        Level = LogLevel.Information,
        Message = "Task {TaskId}: creating its container again, after a prune or a request that got no answer"
    )]
    public static partial void ContainerRestored(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 621,
        Level = LogLevel.Warning,
        Message = "Cannot attach to container {Container}, so logging its output may take more CPU than its limit: {Error}"
    )]
    public static partial void OutputNotPaced(ILogger logger, string container, string error);

    [LoggerMessage(
        EventId = 626,
        Level = LogLevel.Warning,
        Message = "The Docker Engine uses cgroup v1, so socket buffers don't count toward the memory limit of runs and sandboxes. "
            + "Run hostile code only on a host with cgroup v2."
    )]
    public static partial void SocketBuffersNotLimited(ILogger logger);

    [LoggerMessage(
        EventId = 627,
        Level = LogLevel.Warning,
        Message = "Restored egress rules that another program had removed. In the meantime, {Count} running container(s) may have "
            + "reached forbidden addresses. Don't flush the firewall while containers have an egress policy."
    )]
    public static partial void EgressRulesRestored(ILogger logger, int count);

    [LoggerMessage(
        EventId = 628,
        Level = LogLevel.Warning,
        Message = "Deleting the files that task {TaskId} left in {Path}, an anonymous volume, because its service is in a crash loop. "
            + "Mount a named volume there to keep them"
    )]
    public static partial void VolumeDiscarded(ILogger logger, string taskId, string path);

    [LoggerMessage(
        EventId = 630,
        Level = LogLevel.Warning,
        Message = "The log driver of task {TaskId} keeps only one file, so each rotation drops all earlier output without a notice. "
            + "Set max-file to at least 2 wherever you set max-size: in services, or in the Docker Engine's log-opts."
    )]
    public static partial void LogKeepsOneFile(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 631,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: cannot verify that volume {Volume} still holds its data, because the volume was created manually and "
            + "the engine reports no stable creation time. Upgrade to Docker Engine 24, or drain the node before you recreate the volume."
    )]
    public static partial void VolumeNotVerified(ILogger logger, string taskId, string volume);
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Docker;

/// <summary>Log messages for the Docker executor. Event IDs and names are public API, so do not change existing ones.</summary>
internal static partial class DockerLog
{
    [LoggerMessage(
        EventId = 601,
        Level = LogLevel.Warning,
        Message = "{Error}. Containers of old tasks are removed when the engine is reachable again."
    )]
    public static partial void EngineAwaited(ILogger logger, string error);

    [LoggerMessage(
        EventId = 602,
        Level = LogLevel.Information,
        Message = "Task {TaskId}: removed its container, because this node no longer has the task"
    )]
    public static partial void UnknownRemoved(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 603,
        Level = LogLevel.Error,
        Message = "Task {TaskId}: this node no longer has the task, but cannot remove its container: {Error}"
    )]
    public static partial void UnknownNotRemoved(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 604, Level = LogLevel.Warning, Message = "Lost the event stream of the Docker Engine at {Endpoint}: {Error}")]
    public static partial void EventsStopped(ILogger logger, Uri endpoint, string error);

    [LoggerMessage(EventId = 605, Level = LogLevel.Information, Message = "The Docker Engine at {Endpoint} is reachable again")]
    public static partial void EngineBack(ILogger logger, Uri endpoint);

    [LoggerMessage(EventId = 606, Level = LogLevel.Warning, Message = "Image {Image}: {Error}. The existing image on this node is used.")]
    public static partial void LocalImageUsed(ILogger logger, string image, string error);

    [LoggerMessage(EventId = 607, Level = LogLevel.Warning, Message = "Cannot delete files of old tasks: {Error}")]
    public static partial void OldFilesNotRemoved(ILogger logger, string error);

    [LoggerMessage(
        EventId = 608,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: stopped its container, because it was started again after the task had ended"
    )]
    public static partial void EndedStopped(ILogger logger, string taskId);

    [LoggerMessage(
        EventId = 609,
        Level = LogLevel.Error,
        Message = "Task {TaskId}: its container was started again after the task had ended, but cannot be stopped: {Error}"
    )]
    public static partial void EndedNotStopped(ILogger logger, string taskId, string error);

    [LoggerMessage(
        EventId = 610,
        Level = LogLevel.Warning,
        Message = "The Docker Engine already has another network {Network}. The network of the cluster is named {EngineName} there."
    )]
    public static partial void NetworkRenamed(ILogger logger, string network, string engineName);

    [LoggerMessage(
        EventId = 611,
        Level = LogLevel.Warning,
        Message = "Cannot update the networks of the Docker Engine: {Error}. The node tries again."
    )]
    public static partial void NetworksNotUpdated(ILogger logger, string error);

    [LoggerMessage(
        EventId = 612,
        Level = LogLevel.Warning,
        Message = "Container {Container}: cannot stop a program whose client has disconnected: {Error}. It ends with the container."
    )]
    public static partial void ExecNotStopped(ILogger logger, string container, string error);

    [LoggerMessage(
        EventId = 613,
        Level = LogLevel.Information,
        Message = "Started container {Container}. The Docker Engine could not start it, because the networks of the cluster were not ready."
    )]
    public static partial void UserContainerStarted(ILogger logger, string container);

    [LoggerMessage(
        EventId = 614,
        Level = LogLevel.Warning,
        Message = "Container {Container} is no longer in the network {Network}: {Error}. Run 'docker network connect' for it."
    )]
    public static partial void NotReconnected(ILogger logger, string container, string network, string error);

    [LoggerMessage(
        EventId = 615,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: the Docker Engine cannot read its container: {Error}. The node tries again."
    )]
    public static partial void ContainerNotRead(ILogger logger, string taskId, string error);

    [LoggerMessage(
        EventId = 616,
        Level = LogLevel.Warning,
        Message = "Container {Container} had lost its link to the network {Network}. It is connected again."
    )]
    public static partial void ContainerConnectedAgain(ILogger logger, string container, string network);

    [LoggerMessage(
        EventId = 617,
        Level = LogLevel.Warning,
        Message = "Task {TaskId} has left files in {Path}, which is a volume without a name. No later task gets them. "
            + "The node keeps the volume {Volume} until you remove it"
    )]
    public static partial void VolumeKept(ILogger logger, string taskId, string path, string volume);

    [LoggerMessage(
        EventId = 618,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: cannot remove its temporary volume {Volume}: {Error}"
    )]
    public static partial void VolumeNotRemoved(ILogger logger, string taskId, string volume, string error);

    [LoggerMessage(EventId = 619, Level = LogLevel.Warning, Message = "Cannot enforce the disk limit of container {Container}: {Error}")]
    public static partial void DiskNotLimited(ILogger logger, string container, string error);
}

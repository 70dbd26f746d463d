// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests;

/// <summary>Creates small objects for tests.</summary>
internal static class TestObjects
{
    public static Node Node(string id, NodeStatus.Types.State state = NodeStatus.Types.State.Unknown) =>
        new()
        {
            Id = id,
            Spec = new NodeSpec { Annotations = new Annotations(), Membership = NodeSpec.Types.Membership.Accepted },
            Status = new NodeStatus { State = state },
        };

    public static ClusterTask Task(string id, string nodeId, TaskState state = TaskState.Assigned, params string[] secrets)
    {
        var container = new ContainerSpec { Image = "nginx" };
        container.Secrets.AddRange(secrets.Select(secret => new SecretReference { SecretId = secret, SecretName = secret }));
        return new ClusterTask
        {
            Id = id,
            NodeId = nodeId,
            ServiceId = "service",
            ServiceAnnotations = new Annotations { Name = "web" },
            Slot = 1,
            DesiredState = TaskState.Running,
            Spec = new TaskSpec { Container = container },
            Status = new ClusterTaskStatus { State = state },
        };
    }

    public static ClusterTask WithState(this ClusterTask task, TaskState state) => task.WithStatus(new ClusterTaskStatus { State = state });

    public static Secret Secret(string id, int size = 3) =>
        new()
        {
            Id = id,
            Spec = new SecretSpec
            {
                Annotations = new Annotations { Name = id },
                Data = ByteString.CopyFrom(new byte[size]),
            },
        };

    public static Config Config(string id, int size = 3) =>
        new()
        {
            Id = id,
            Spec = new ConfigSpec
            {
                Annotations = new Annotations { Name = id },
                Data = ByteString.CopyFrom(new byte[size]),
            },
        };

    /// <summary>A volume that the plugin has created.</summary>
    public static Volume Volume(string id, params VolumePublishStatus[] statuses) =>
        new()
        {
            Id = id,
            Spec = new VolumeSpec
            {
                Annotations = new Annotations { Name = id },
                Driver = new Driver { Name = "nfs" },
                AccessMode = new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() },
            },
            VolumeInfo = new VolumeInfo { VolumeId = "plugin-" + id },
            PublishStatus = { statuses },
        };

    public static Cluster Cluster() =>
        new()
        {
            Id = "cluster",
            Spec = ClusterBootstrap.DefaultSpec,
            RootCa = new RootCA { CaCert = ByteString.CopyFromUtf8("root") },
        };
}

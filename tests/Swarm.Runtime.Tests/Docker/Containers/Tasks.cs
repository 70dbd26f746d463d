// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Tests.Containers;

/// <summary>Creates tasks and contexts for plans.</summary>
internal static class Tasks
{
    public const string Directory = "/run/of-the-node";

    public static ClusterTask Of(Action<ContainerSpec>? with = null, Action<ClusterTask>? and = null)
    {
        var task = new ClusterTask
        {
            Id = "taskid",
            ServiceId = "serviceid",
            NodeId = "nodeid",
            Slot = 3,
            ServiceAnnotations = new Annotations { Name = "web", Labels = { ["tier"] = "front" } },
            Spec = new TaskSpec { Container = new ContainerSpec { Image = "busybox" } },
        };
        with?.Invoke(task.Spec.Container);
        and?.Invoke(task);
        return task;
    }

    public static ContainerPlan Plan(
        ClusterTask task,
        string engine = "1.47",
        string? directory = Directory,
        ITaskDependencies? dependencies = null
    ) =>
        ContainerPlanner.Plan(
            task,
            new ContainerPlanContext("owner", Version.Parse(engine), directory, dependencies ?? new Dependencies())
            {
                Node = Node,
                IsDevice = static path => path.StartsWith("/volumes/disk", StringComparison.Ordinal),
            }
        );

    public static TaskControllerException Rejection(ClusterTask task, string engine = "1.47", string? directory = Directory) =>
        Assert.Throws<TaskControllerException>(() => Plan(task, engine, directory));

    private static NodeDescription Node { get; } =
        new()
        {
            Hostname = "host",
            Platform = new Platform { Architecture = "amd64", Os = "linux" },
        };

    /// <summary>Contains every secret and config except "none".</summary>
    internal sealed class Dependencies : ITaskDependencies
    {
        public string? Templating { get; init; }

        public ByteString Data { get; init; } = ByteString.CopyFromUtf8("data");

        public Secret? GetSecret(string id) =>
            id == "none"
                ? null
                : new Secret
                {
                    Id = id,
                    Spec = new SecretSpec { Data = Data },
                };

        public Config? GetConfig(string id) =>
            id == "none"
                ? null
                : new Config
                {
                    Id = id,
                    Spec = new ConfigSpec { Data = Data, Templating = Templating is null ? null : new Driver { Name = Templating } },
                };

        public string? GetVolumePath(string id) => id == "none" ? null : "/volumes/" + id;
    }
}

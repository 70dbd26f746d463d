// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Tests.Containers;

public class VersionGatesTests
{
    private static readonly Dictionary<string, Func<ClusterTask>> _users = new(StringComparer.Ordinal)
    {
        ["an init process (init)"] = () => Tasks.Of(static s => s.Init = true),
        ["a volume label"] = () => Volume(static o => o.Labels["a"] = "b"),
        ["a mount's volume driver"] = () => Volume(static o => o.DriverConfig = new Driver { Name = "local" }),
        ["a health check start period"] = () => Health(new HealthConfig { StartPeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(1)) }),
        ["a named pipe mount"] = () =>
            Tasks.Of(static s =>
                s.Mounts.Add(
                    new Api.Mount
                    {
                        Type = MountType.Npipe,
                        Source = "p",
                        Target = "/p",
                    }
                )
            ),
        ["a published SCTP port"] = () =>
            Tasks.Of(and: static t =>
                t.Endpoint = new Endpoint
                {
                    Ports =
                    {
                        new PortConfig
                        {
                            Protocol = PortConfig.Types.Protocol.Sctp,
                            TargetPort = 1,
                            PublishMode = PortConfig.Types.PublishMode.Host,
                        },
                    },
                }
            ),
        ["a non-recursive bind"] = () => Bind(static o => o.Nonrecursive = true),
        ["a credential spec from a config"] = () =>
            Tasks.Of(static s => s.Privileges = new Privileges { CredentialSpec = new Privileges.Types.CredentialSpec { Config = "c" } }),
        ["a GPU or another device with a driver"] = () =>
            Tasks.Of(and: static t =>
                t.AssignedGenericResources.Add(
                    new GenericResource
                    {
                        NamedResourceSpec = new NamedGenericResource { Kind = "gpu", Value = "nvidia.com/gpu=0" },
                    }
                )
            ),
        ["a bind mount that creates its source"] = () => Bind(static o => o.Createmountpoint = true),
        ["a health check start interval"] = () =>
            Health(new HealthConfig { StartInterval = Duration.FromTimeSpan(TimeSpan.FromSeconds(1)) }),
        ["a recursive read-only bind mount"] = () => Bind(static o => o.Readonlyforcerecursive = true),
        ["a volume subpath"] = () => Volume(static o => o.Subpath = "x"),
        ["a tmpfs mount option"] = () =>
            Tasks.Of(static s =>
                s.Mounts.Add(
                    new Api.Mount
                    {
                        Type = MountType.Tmpfs,
                        Target = "/t",
                        TmpfsOptions = new Api.Mount.Types.TmpfsOptions { Options = """[["noexec"],["uid","1"]]""" },
                    }
                )
            ),
    };

    [Fact]
    public void Plan_EachGate_RejectsTheVersionBeforeAndTakesTheFirstThatHasIt()
    {
        Assert.Equal(_users.Keys.Order(), VersionGates.All.Select(static gate => gate.Name).Order());
        foreach (EngineFeature gate in VersionGates.All)
        {
            for (int minor = 24; minor <= 52; minor++)
            {
                ClusterTask task = _users[gate.Name]();
                if (minor >= gate.Since.Minor)
                {
                    Assert.NotNull(Tasks.Plan(task, $"1.{minor}"));
                    continue;
                }

                TaskControllerException error = Tasks.Rejection(task, $"1.{minor}");
                Assert.Contains($"{gate.Name} requires Docker Engine API {gate.Since} or newer", error.Message, StringComparison.Ordinal);
                Assert.EndsWith($"API 1.{minor}", error.Message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public void Plan_EngineOlderThanTheOldest_IsRejected() =>
        Assert.Contains("requires Docker Engine API 1.24", Tasks.Rejection(Tasks.Of(), "1.23").Message, StringComparison.Ordinal);

    private static ClusterTask Health(HealthConfig health) => Tasks.Of(spec => spec.Healthcheck = health);

    private static ClusterTask Bind(Action<Api.Mount.Types.BindOptions> with)
    {
        var options = new Api.Mount.Types.BindOptions();
        with(options);
        return Tasks.Of(spec =>
            spec.Mounts.Add(
                new Api.Mount
                {
                    Type = MountType.Bind,
                    Source = "/s",
                    Target = "/t",
                    Readonly = true,
                    BindOptions = options,
                }
            )
        );
    }

    private static ClusterTask Volume(Action<Api.Mount.Types.VolumeOptions> with)
    {
        var options = new Api.Mount.Types.VolumeOptions();
        with(options);
        return Tasks.Of(spec =>
            spec.Mounts.Add(
                new Api.Mount
                {
                    Type = MountType.Volume,
                    Source = "v",
                    Target = "/t",
                    VolumeOptions = options,
                }
            )
        );
    }
}
